package e2e_test

import (
	"encoding/json"
	"fmt"
	"hash/maphash"
	"math"
	"path/filepath"
	"testing"
)

// replica is one node's copy of a lane's log, as the commands print it.
type replica struct {
	first, last uint64
	sums        map[uint64]uint64 // by entry: a hash of the lines printed for it
}

// logsAgree compares the copies of every lane, by entry and by record, over the range that all
// have. No node may be running.
func logsAgree(t *testing.T, all ...*gateway) {
	t.Helper()
	lanes, err := filepath.Glob(filepath.Join(all[0].dataDir(), "lanes", "*"))
	if err != nil || len(lanes) == 0 {
		t.Fatalf("no lanes to compare: %v", err)
	}
	for lane := range lanes {
		var copies []*replica
		from, to := uint64(0), uint64(math.MaxUint64)
		for _, n := range all {
			r := &replica{sums: map[uint64]uint64{}}
			r.read(n, "ls", "--entries", "-o", "json", "--lane", fmt.Sprint(lane))
			copies, from, to = append(copies, r), max(from, r.first), min(to, r.last)
		}
		if from > to {
			t.Errorf("lane %d: the copies have no entry in common: %d to %d", lane, from, to)
			continue
		}
		for i, r := range copies {
			r.read(all[i], "cat", "--lane", fmt.Sprint(lane), "--from", fmt.Sprint(from), "--to", fmt.Sprint(to))
		}
		different := 0
		for index := from; index <= to; index++ {
			for i, r := range copies[1:] {
				if r.sums[index] == 0 || r.sums[index] != copies[0].sums[index] {
					different++
					if different <= 5 {
						t.Errorf("lane %d: entry %d is not the same in %s and %s", lane, index,
							all[0].dataDir(), all[i+1].dataDir())
					}
				}
			}
		}
		t.Logf("lane %d: entries %d to %d compared, %d differ", lane, from, to, different)
	}
}

// read adds the output of a `forebay wal` command to the sums.
func (r *replica) read(g *gateway, args ...string) {
	g.t.Helper()
	g.lines(func(line []byte) {
		var at struct{ Index uint64 }
		if err := json.Unmarshal(line, &at); err != nil || at.Index == 0 {
			g.t.Fatalf("a line without its entry: %v: %.200s", err, line)
		}
		if r.first == 0 {
			r.first = at.Index
		}
		r.last = max(r.last, at.Index)
		var sum maphash.Hash
		sum.SetSeed(seed)
		fmt.Fprintln(&sum, r.sums[at.Index])
		_, _ = sum.Write(line)
		r.sums[at.Index] = sum.Sum64()
	}, append([]string{"wal"}, append(args, "--data-dir", g.dataDir())...)...)
}
