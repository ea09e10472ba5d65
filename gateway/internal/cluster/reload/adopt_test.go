package reload

import (
	"context"
	"errors"
	"testing"
)

// unreadable is a process whose file cannot be read.
type unreadable struct{ fakeProcess }

func (unreadable) Read(context.Context) (*Snapshot, error) {
	return nil, errors.New("permission denied")
}

// The fingerprint stays the same, so it does not show whether a node has the new token.
func TestANodeThatCannotTakeItsFileHasNotAdopted(t *testing.T) {
	f := newFleet(t)
	next := f.files.snapshot("[node]", "[node]\nlogLevel = \"debug\"")
	for _, n := range f.nodes {
		n.file = next
	}
	f.loses = func(node, _ string) bool { return node == "n3" }
	n := f.nodes["n3"]
	if result, err := f.nodes["n1"].Reload(t.Context(), Order{}); err != nil || result.Fingerprint != n.running.Fingerprint {
		t.Fatalf("%+v, %v", result, err)
	}
	n.Node = unreadable{fakeProcess{n}}
	n.adopt(t.Context(), n.sync())
	if len(n.sync().Away) == 0 {
		t.Fatal("it counts as having adopted the reload, and runs with its old keys")
	}
	n.Node = fakeProcess{n}
	n.adopt(t.Context(), n.sync())
	if away := n.sync().Away; len(away) > 0 || n.running != next {
		t.Errorf("with a readable file, %q are away", away)
	}
}
