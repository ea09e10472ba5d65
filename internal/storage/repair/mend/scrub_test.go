package mend

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"forebay/internal/test/await"
	"forebay/wal"
)

// scrubbing returns a ScrubConfig with which node n scrubs continuously.
func scrubbing(n *node, nodes []*node, found func(error)) ScrubConfig {
	return ScrubConfig{
		Node: n.id, Hub: n.hub, Lanes: []uint32{7}, Copies: n.copies, Every: time.Millisecond, BytesPerSecond: 1 << 40, Logger: discard(),
		Peers: func() (ids []string) {
			for _, other := range nodes {
				if other != n {
					ids = append(ids, other.id)
				}
			}
			return ids
		},
		Found: func(_ uint32, err error) { found(err) },
	}
}

// scrub runs until something is found, and returns it.
func scrub(t *testing.T, n *node, nodes []*node) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	var first error
	if err := Scrub(ctx, scrubbing(n, nodes, func(err error) {
		if first == nil {
			first = err
		}
		cancel()
	})); err != nil {
		t.Fatal(err)
	}
	if first == nil {
		t.Fatal("nothing was found")
	}
	return first
}

// TestScrubFindsRot: a cold segment of an open log has rotted. The scrub finds the damage, and
// Mend repairs it.
func TestScrubFindsRot(t *testing.T) {
	nodes := cluster(t, 3, 125)
	cfg := nodes[0].cfg
	cfg.SnapshotIndex, cfg.SnapshotTerm = 100, 1
	flip(t, cfg.Dir, 3, 2*frame+200)
	flip(t, cfg.Dir, 5, 2*frame+200)
	l := mustOpen(t, cfg) // Open does not read those segments
	err := scrub(t, nodes[0], nodes)
	var damage *wal.CorruptError
	if !errors.As(err, &damage) || (damage.Index != 39 && damage.Index != 63) || !strings.HasSuffix(err.Error(), " (and 1 more)") || !strings.HasPrefix(err.Error(), "lane 7 of node n1: log is damaged: ") {
		t.Fatalf("%v", err)
	}
	mustClose(t, l)
	how := mending(nodes, err)
	how.SnapshotIndex, how.SnapshotTerm = 100, 1
	if rep, err := Mend(t.Context(), how); err != nil || rep.Entries != 2 || len(rep.Segments) != 2 {
		t.Fatalf("%+v, %v", rep, err)
	}
	wantWhole(t, nodes[0].cfg, 125)
}

// TestScrubWaitsForTheLanesToOpen: a node that has just started does not put off the first round
// by an hour.
func TestScrubWaitsForTheLanesToOpen(t *testing.T) {
	nodes := cluster(t, 3, 125)
	cfg := nodes[0].cfg
	cfg.SnapshotIndex, cfg.SnapshotTerm = 100, 1
	flip(t, cfg.Dir, 3, 2*frame+200)
	defer mustClose(t, mustOpen(t, cfg))
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	asked, found := 0, false
	how := scrubbing(nodes[0], nodes, func(error) { found = true; cancel() })
	how.Every = time.Hour
	how.Copies = func(lane uint32) (Copy, bool) {
		c, ok := nodes[0].copies(lane)
		asked++
		c.Open = asked > 3
		return c, ok
	}
	if err := Scrub(ctx, how); err != nil || !found {
		t.Fatalf("found %t, %v", found, err)
	}
}

// TestScrubOfWhatCannotBeReadAgain: the lane closes before the damage is read a second time. The
// scrub must not report the lane as whole.
func TestScrubOfWhatCannotBeReadAgain(t *testing.T) {
	nodes := cluster(t, 1, 125)
	flip(t, nodes[0].cfg.Dir, 3, 2*frame+200)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	asked := 0
	how := scrubbing(nodes[0], nil, func(err error) { t.Error(err) })
	how.Whole = func(uint32) { t.Error("it is called whole"); cancel() }
	how.Copies = func(lane uint32) (Copy, bool) {
		c, ok := nodes[0].copies(lane)
		asked++
		if asked > 3 { // twice to list its segments, and once to read them
			c.Open = false
		}
		if asked > 4 {
			cancel() // in the next round
		}
		return c, ok
	}
	if err := Scrub(ctx, how); err != nil || asked <= 4 {
		t.Errorf("asked %d times, %v", asked, err)
	}
}

// differing gives a node a log in which entry 39 has different data. All checksums are valid.
func differing(t *testing.T, n *node) {
	t.Helper()
	n.cfg = logConfig(t.TempDir())
	l := mustOpen(t, n.cfg)
	for i := uint64(1); i <= 125; i++ {
		e := entry(i, 1)
		if i == 39 {
			e.Data[5] ^= 1
		}
		if err := l.StoreLog(e); err != nil {
			t.Fatal(err)
		}
	}
	mustClose(t, l)
}

// TestScrubFindsADifference: the node that differs from the majority gets the finding, and mends
// its log from the others.
func TestScrubFindsADifference(t *testing.T) {
	nodes := cluster(t, 3, 125)
	differing(t, nodes[0])
	err := scrub(t, nodes[0], nodes)
	const want = "entry 39 of lane 7 differs between nodes: n1 disagrees with the majority (n1 has "
	if !strings.HasPrefix(err.Error(), want) {
		t.Fatalf("got  %v\nwant %s", err, want)
	}
	how := mending(nodes, err)
	how.SnapshotIndex, how.SnapshotTerm = 100, 1
	if rep, err := Mend(t.Context(), how); err != nil || rep.Entries != 1 {
		t.Fatalf("%+v, %v", rep, err)
	}
	wantWhole(t, nodes[0].cfg, 125)
}

// TestScrubSaysWhoDiffers: either another node differs from the majority, or there is no majority.
// In both cases nothing changes on this node.
func TestScrubSaysWhoDiffers(t *testing.T) {
	for _, size := range []int{2, 3} {
		nodes := cluster(t, size, 125)
		differing(t, nodes[1])
		reg := prometheus.NewRegistry()
		ctx, cancel := context.WithCancel(t.Context())
		cfg := scrubbing(nodes[0], nodes, func(err error) { t.Errorf("of %d nodes: %v", size, err) })
		cfg.Registerer = reg
		ended := make(chan error, 1)
		go func() { ended <- Scrub(ctx, cfg) }()
		await.That(t, "a difference is counted", func() bool { return counted(t, reg, "forebay_scrub_found_total", "elsewhere") > 0 })
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		if n, err := testutil.GatherAndCount(reg); err != nil || n > 0 {
			t.Errorf("%d metrics are left, %v", n, err)
		}
	}
}

// counted returns the value of a counter. If label is not empty, it selects the series.
func counted(t *testing.T, reg *prometheus.Registry, name, label string) float64 {
	t.Helper()
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == name && (label == "" || m.GetLabel()[0].GetValue() == label) {
				return m.GetCounter().GetValue()
			}
		}
	}
	return 0
}

func TestOddOnes(t *testing.T) {
	cases := map[string]struct {
		sums map[string]uint32
		want string
	}{
		"one of three":      {map[string]uint32{"a": 1, "b": 2, "c": 1}, "b"},
		"two of five":       {map[string]uint32{"a": 1, "b": 2, "c": 1, "d": 3, "e": 1}, "b d"},
		"one of two":        {map[string]uint32{"a": 1, "b": 2}, ""},
		"three of three":    {map[string]uint32{"a": 1, "b": 2, "c": 3}, ""},
		"two against two":   {map[string]uint32{"a": 1, "b": 2, "c": 1, "d": 2}, ""},
		"all are the same":  {map[string]uint32{"a": 1, "b": 1}, ""},
		"nobody but myself": {map[string]uint32{"a": 1}, ""},
	}
	for name, tc := range cases {
		if got := strings.Join(oddOnes(tc.sums), " "); got != tc.want {
			t.Errorf("%s: %q, want %q", name, got, tc.want)
		}
	}
}

// TestScrubWhileTheLogChanges appends, trims and truncates while two scrubs run. Neither scrub may
// report a finding.
func TestScrubWhileTheLogChanges(t *testing.T) {
	nodes := cluster(t, 2, 125)
	logs := make([]*wal.Log, len(nodes))
	for i, n := range nodes {
		logs[i] = mustOpen(t, n.cfg)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, len(nodes))
	regs := make([]*prometheus.Registry, len(nodes))
	for i, n := range nodes {
		cfg := scrubbing(n, nodes, func(err error) { t.Errorf("node %s: %v", n.id, err) })
		regs[i] = prometheus.NewRegistry()
		cfg.Registerer = regs[i]
		go func() { ended <- Scrub(ctx, cfg) }()
	}
	for next := uint64(126); next < 1500; next += 40 {
		for i, n := range nodes {
			l := logs[i]
			// Only the first node gets uncommitted entries, which are then replaced.
			if i == 0 {
				fill(t, l, next, next+19, next)
				if err := l.DeleteRange(next, next+19); err != nil {
					t.Fatal(err)
				}
			}
			fill(t, l, next, next+39, next+1)
			l.SetApplied(next + 39)
			n.set(next+39, next+39, i == 0)
			l.SetFloor(next - 80)
			if err := l.DeleteRange(1, next-90); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, reg := range regs {
		await.That(t, "something was read", func() bool { return counted(t, reg, "forebay_scrub_bytes_total", "") > 0 })
		if n := counted(t, reg, "forebay_scrub_found_total", "elsewhere"); n > 0 {
			t.Errorf("%v differences", n)
		}
	}
	cancel()
	for range nodes {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
}
