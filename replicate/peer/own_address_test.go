package peer

import (
	"strings"
	"testing"
)

func TestARefusedNodeFillsInItsAddress(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ words, address, want string }{
		{"type `forebay operator add n4 ADDRESS`", "n4:1", "type `forebay operator add n4 n4:1`"},
		{"type `forebay operator add n4 ADDRESS`", "", "type `forebay operator add n4 ADDRESS`"},
		{"type `forebay operator add n44 ADDRESS`", "n4:1", "type `forebay operator add n44 ADDRESS`"},
		{"add it there", "n4:1", "add it there"},
	} {
		if got := (&Refusal{Words: c.words}).withAddress("n4", c.address).Words; got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestAnUnlistedNodeNamesItsAddress(t *testing.T) {
	t.Parallel()
	self := Self{Member: memberOf("n4", 1), Description: Description{Listed: []string{"n1"}}, Address: "n4:1"}
	words := Decide(self, nil, nil).Words
	for _, want := range []string{"`forebay operator add n4 n4:1`", "`forebay operator replace OLD n4 n4:1`"} {
		if !strings.Contains(words, want) {
			t.Errorf("%q lacks %s", words, want)
		}
	}
}
