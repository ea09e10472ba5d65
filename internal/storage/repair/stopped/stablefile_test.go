package stopped

import (
	"errors"
	"strings"
	"testing"

	"forebay/internal/storage/lanefile"
	"forebay/replicate/peer"
)

// TestTermAndVoteOfOneOfSeveral: a node with other voters does not renew its term and vote,
// because a second vote in a term could elect two leaders. They are not renewed either if another
// node is the only voter.
func TestTermAndVoteOfOneOfSeveral(t *testing.T) {
	three := []peer.Identity{{Node: "n1"}, {Node: "n2"}, {Node: "n3"}}
	for name, voters := range map[string][]peer.Identity{"three": three, "another": three[1:2], "nobody": nil} {
		f := &StableFile{Dir: t.TempDir(), Node: "n1", Gateway: "forebay"}
		f.addConfiguration(1, peer.ConfigurationOf(three[:1])) // it was the only voter at first
		f.addConfiguration(7, peer.ConfigurationOf(voters))
		if term, err := f.Renewal(); !errors.Is(err, ErrNotAlone) {
			t.Errorf("%s: term %d, %v", name, term, err)
		}
	}
}

// TestStableFileOfAnother: a whole file is refused if it belongs to another lane, or has outlived
// its log.
func TestStableFileOfAnother(t *testing.T) {
	f := &StableFile{Dir: t.TempDir(), Node: "n1", Gateway: "forebay"}
	if err := f.Check(); err != nil {
		t.Errorf("a lane that never was: %v", err)
	}
	if err := lanefile.MakeStable(f.Dir, lanefile.Owner{Node: "n2", Gateway: "forebay", Lane: 0}, 7); err != nil {
		t.Fatal(err)
	}
	if err := f.Check(); !errors.Is(err, lanefile.ErrForeign) || !strings.Contains(err.Error(), `its node is "n2", not "n1"`) {
		t.Errorf("another node's: %v", err)
	}
	f.Node = "n2"
	if err := f.Check(); !errors.Is(err, lanefile.ErrLogLost) {
		t.Errorf("without a log: %v", err)
	}
	f.Member = true // a leader may be about to send the log
	if err := f.Check(); err != nil {
		t.Errorf("of a member without a log: %v", err)
	}
}
