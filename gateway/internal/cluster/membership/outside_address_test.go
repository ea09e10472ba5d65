package membership

import (
	"strings"
	"testing"
)

func TestAWildcardIsNoAddressToAdd(t *testing.T) {
	t.Parallel()
	for _, listen := range []string{"0.0.0.0:8421", "[::]:8421", ":8421"} {
		if got := (view{}).explain(notAdded, nil, "this node", "n4", listen, "data"); !strings.Contains(got, "add n4 ADDRESS`") {
			t.Error(got)
		}
	}
}

func TestAnotherMembersAddressIsNoAddressToAdd(t *testing.T) {
	t.Parallel()
	v := view{roster: roster{"n4": {Address: "10.0.0.3:8421"}}}
	for _, s := range []status{notAdded, removed, replaced} {
		if got := v.explain(s, nil, "n3", "n3", "10.0.0.3:8421", "data"); !strings.Contains(got, "add n3 ADDRESS`") {
			t.Error(got)
		}
	}
}

func TestAnAddressThatTheFileHasFreedCanBeAdded(t *testing.T) {
	t.Parallel()
	v := view{roster: roster{"n3": {Address: "10.0.0.3:8421"}}}
	if got := v.explain(notAdded, listed{"n3": "10.0.1.3:8421"}, "n4", "n4", "10.0.0.3:8421", "data"); !strings.Contains(got, "add n4 10.0.0.3:8421`") {
		t.Error(got)
	}
}
