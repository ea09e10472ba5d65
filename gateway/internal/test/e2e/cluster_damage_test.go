package e2e_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"forebay/internal/test/await"
)

// segments lists the files of a lane's log, oldest first.
func (g *gateway) segments(lane uint32) []string {
	g.t.Helper()
	found, err := filepath.Glob(filepath.Join(g.dataDir(), "lanes", fmt.Sprint(lane), "log", "*"))
	if err != nil || len(found) == 0 {
		g.t.Fatalf("no segments: %v", err)
	}
	return found // the names sort by age
}

// flip flips one bit of a file, fromEnd bytes before its end.
func flip(t *testing.T, path string, fromEnd int64) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	at := mustSize(t, f) - fromEnd
	b := make([]byte, 1)
	if _, err := f.ReadAt(b, at); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 0x10
	if _, err := f.WriteAt(b, at); err != nil {
		t.Fatal(err)
	}
}

// verify runs `forebay wal verify` on a lane.
func (g *gateway) verify(lane uint32) (said string, code int) {
	g.t.Helper()
	out, errs, code := g.command("wal", "verify", "--data-dir", g.dataDir(), "--lane", fmt.Sprint(lane))
	return out + errs, code
}

// awaitIntact waits until every lane of a node verifies, and returns how long that took.
func (c *cluster) awaitIntact(node int, within time.Duration) time.Duration {
	c.t.Helper()
	at, said := time.Now(), ""
	for lane := range uint32(nodes) {
		await.Within(c.t, fmt.Sprintf("lane %d of %s to be whole", lane, nodeID(node)), within, func() bool {
			c.nodes[node].alive()
			var code int
			said, code = c.nodes[node].verify(lane)
			return code == 0
		}, func() string { return said }, c.show)
	}
	return time.Since(at)
}

// FAULTS rows 9, 10 and 11: a bit flips in every lane's log of one node. The node leads one lane
// and follows in the others. The first flip is in an old segment that only the scrub reads. The
// second is right below the last synced byte. Both are found, logged, and repaired from the other
// nodes.
func TestClusterABitFlips(t *testing.T) {
	c := newCluster(t, 131, clusterOptions{wal: `compression = "none"
snapshotBytes = "1MiB"
scrubRate = "256MiB"`})
	c.up()
	c.awaitBalanced(time.Minute)
	c.p.send(t.Context(), 1200, heavy) // some 10 MB in each lane: several segments
	c.expected.update()
	c.caughtUp(time.Minute)
	const node = 1
	for _, where := range []struct {
		name string
		flip func(segments []string)
	}{
		{"in the oldest segment", func(s []string) { flip(t, s[0], 1<<20) }},
		{"in the last entries", func(s []string) { flip(t, s[len(s)-1], 20) }},
	} {
		c.load(1000)
		c.nodes[node].stop() // not a kill: the last bytes must be synced
		for lane := range uint32(nodes) {
			where.flip(c.nodes[node].segments(lane))
			if said, code := c.nodes[node].verify(lane); code != 1 {
				t.Errorf("lane %d: wal verify exits %d, want 1 for damage:\n%s", lane, code, said)
			}
		}
		at := time.Now()
		c.up()
		c.awaitIntact(node, time.Minute)
		t.Logf("rows 9 to 11: a bit %s of each lane of %s: mended, and all well, after %s", where.name,
			nodeID(node), time.Since(at).Round(time.Millisecond))
		c.awaitBalanced(time.Minute)
	}
	c.finish()
}

// FAULTS rows 7, 8 and 13 on one node of three. A torn tail and a tail of zeros are removed. A
// truncated log and a missing segment are repaired from the other nodes.
func TestClusterTornAndMissing(t *testing.T) {
	faults(t)
	c := newCluster(t, 132, clusterOptions{wal: `compression = "none"`})
	c.form(500)
	c.stopLoad()
	c.p.send(t.Context(), 1200, heavy)
	c.expected.update()
	c.caughtUp(time.Minute)
	c.load(500)
	for i, bad := range []struct {
		name string
		do   func(segments []string)
	}{
		{"garbage behind the end", func(s []string) { grow(t, s[len(s)-1], bytes.Repeat([]byte{0xd7, 3, 0x51}, 977)) }},
		{"zeros behind the end", func(s []string) { grow(t, s[len(s)-1], make([]byte, 70_000)) }},
		{"the last segment cut in half", func(s []string) { halve(t, s[len(s)-1]) }},
		{"the first segment missing", func(s []string) { remove(t, s[0]) }},
		{"a segment in the middle missing", func(s []string) { remove(t, s[len(s)/2]) }},
		{"the last segment missing", func(s []string) { remove(t, s[len(s)-1]) }},
		{"all but Raft's term and vote missing", func(s []string) {
			lane := filepath.Dir(filepath.Dir(s[0]))
			held, err := os.ReadDir(lane)
			if err != nil {
				t.Fatal(err)
			}
			for _, entry := range held {
				path := filepath.Join(lane, entry.Name())
				if entry.Name() != "stable.db" {
					if err := os.RemoveAll(path); err != nil {
						t.Fatal(err)
					}
				}
			}
		}},
	} {
		node := i % nodes
		c.nodes[node].kill9()
		for lane := range uint32(nodes) {
			bad.do(c.nodes[node].segments(lane))
		}
		at := time.Now()
		c.up()
		c.awaitIntact(node, time.Minute)
		t.Logf("rows 7, 8 and 13: %s of %s: well after %s", bad.name, nodeID(node),
			time.Since(at).Round(time.Millisecond))
	}
	c.finish()
}

func grow(t *testing.T, path string, tail []byte) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.Write(tail); err != nil {
		t.Fatal(err)
	}
}

func halve(t *testing.T, path string) {
	t.Helper()
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, info.Size()/2); err != nil {
		t.Fatal(err)
	}
}

func remove(t *testing.T, path string) {
	t.Helper()
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
}

// FAULTS row 12: the same entry is damaged on two nodes. Both are repaired from the third, even if
// it starts later.
func TestClusterTheSameEntryIsBadOnTwo(t *testing.T) {
	faults(t)
	c := newCluster(t, 133, clusterOptions{wal: `compression = "none"`})
	c.form(500)
	c.stopLoad()
	c.p.send(t.Context(), 600, heavy)
	c.expected.update()
	c.caughtUp(time.Minute)
	for _, late := range []bool{false, true} {
		c.stop()
		for node := range 2 {
			for lane := range uint32(nodes) {
				flip(t, c.nodes[node].segments(lane)[0], 1<<20)
			}
		}
		at := time.Now()
		if late {
			c.nodes[0].start()
			c.nodes[1].start()
			select { // long enough for them to give up, if they would
			case <-time.After(5 * time.Second):
			case <-t.Context().Done():
			}
		}
		c.up()
		for node := range 2 {
			c.awaitIntact(node, time.Minute)
		}
		t.Logf("row 12: the third comes later: %t; well after %s", late, time.Since(at).Round(time.Millisecond))
	}
	c.load(500)
	c.intake(c.lanes(), time.Now(), time.Minute)
	c.finish()
}
