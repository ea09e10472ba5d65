package membership

import (
	"strings"
	"testing"
)

func TestAWildcardIsNoAddressToAdd(t *testing.T) {
	t.Parallel()
	for _, listen := range []string{"0.0.0.0:8421", "[::]:8421", ":8421"} {
		if got := (view{}).explain(notAdded, "this node", "n4", listen, "data"); !strings.Contains(got, "add n4 ADDRESS`") {
			t.Error(got)
		}
	}
}
