package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"forebay/gateway/internal/recovery/waltool"
)

// A node loses its node.json. With the copy of that file, it keeps its identity. Without the copy,
// the others add it as a new incarnation, which keeps its log and gets a vote.
func TestANodeOfAClusterLosesItsIdentity(t *testing.T) {
	t.Parallel()
	c := formed(t)
	c.produce(0, 50)
	c.awaitDelivered(50)
	for _, names := range [][]string{{"node.json"}, {"node.json", "owner"}} {
		c.nodes[2].stop()
		data, before := c.places[2].path("data"), c.places[2].incarnation()
		for _, name := range names {
			if err := os.Remove(filepath.Join(data, name)); err != nil {
				t.Fatal(err)
			}
		}
		_ = c.places[2].mustFail("contains a log but no node.json", "`forebay wal repair -c ")
		said := repairLane0(t, data, waltool.ExpectedOwner{Node: "n3", Gateway: "forebay", Member: true})
		copied := len(names) == 1
		if strings.Contains(said, "recreated node.json from its backup copy") != copied || (c.places[2].incarnation() == before) != copied || strings.Contains(said, "from the log. The other voters (n1, n2)") == copied {
			t.Errorf("without %q: %q, incarnation %s, was %s", names, said, c.places[2].incarnation(), before)
		}
		c.start(2)
		c.awaitReady()
	}
	c.nodes[0].stop()
	c.produce(50, 50)
	c.awaitDelivered(100)
	c.nodes[1].stop()
	c.nodes[2].stop()
	c.wantOnce(100)
}

// repairLane0 runs `forebay wal repair`, and returns what it prints.
func repairLane0(t *testing.T, data string, expected waltool.ExpectedOwner) string {
	t.Helper()
	var said strings.Builder
	run := waltool.Repair{
		Target:  waltool.Target{Dir: filepath.Join(data, "lanes", "0"), ExpectedOwner: &expected},
		Console: waltool.Console{Out: &said, Err: &said},
		OpenLog: func(dir string, lockWait time.Duration) (waltool.Log, error) { return OpenStoppedLog(dir, lockWait) },
	}
	if err := run.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	return said.String()
}
