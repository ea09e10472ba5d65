package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// After `operator remove` of all other nodes, damage ends the last node. The commands in its error
// bring it back, even without [cluster].
func TestTheLastNodeIsRepaired(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	f.start(0)
	f.says(0, "start Forebay on n2 and n3")
	if said := wants(t, exitTryAgain, "forebay operator peers --addr "+f.http[0]); !strings.Contains(said, "start Forebay on n2 and n3") {
		t.Errorf("a node that forms says: %s", said)
	}
	f.start(1, 2)
	f.on(0, "forebay operator peers --wait")
	f.on(2, "forebay operator remove n3 --wait") // typed on the node that leaves
	f.says(2, "this node was removed")
	if said := f.on(2, "forebay operator peers"); !strings.Contains(said, "problem: this node was removed") {
		t.Errorf("a node that was removed says: %s", said)
	}
	f.stop(2)
	f.on(0, "forebay operator remove n2 --wait")
	f.stop(1)
	f.stop(0)

	// The mark says how far the log is synced: without it, any entry may be missing at the end.
	if err := os.Truncate(filepath.Join(f.data(0), "lanes/1/mark"), 3); err != nil {
		t.Fatal(err)
	}
	segments, err := filepath.Glob(filepath.Join(f.data(0), "lanes/2/log/*"))
	if err != nil || flipped(segments[0]) != nil {
		t.Fatal(segments, err)
	}
	f.start(0)
	f.ends(0)
	recovery := ""
	for _, lane := range []string{"1", "2"} {
		next := wants(t, exitOK, "forebay wal repair -c "+f.config(0)+" --lane "+lane+" --lose-acknowledged --yes-lose forebay")
		if strings.Contains(next, "forebay operator recover") { // the repair cut off the removals
			recovery = only(t, next, "forebay operator recover")
		}
	}
	if recovery != "" {
		wants(t, exitOK, "echo forebay | "+recovery)
	}

	text, err := os.ReadFile(f.config(0))
	if err != nil {
		t.Fatal(err)
	}
	text = regexp.MustCompile(`\[cluster\][^\[]*`).ReplaceAll(text, nil)
	if err := os.WriteFile(f.config(0), text, 0o600); err != nil {
		t.Fatal(err)
	}
	f.launch(0)
	for _, lane := range []string{"0", "1", "2"} {
		f.says(0, "leading lane="+lane)
	}
	f.stop(0)
}
