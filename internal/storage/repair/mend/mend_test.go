package mend

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"forebay/wal"
)

func TestMend(t *testing.T) {
	cases := map[string]struct {
		hurt    func(t *testing.T, dir string)
		entries uint64
	}{
		"a flipped bit":     {func(t *testing.T, dir string) { flip(t, dir, 2, 3*frame+200) }, 1},
		"a flipped length":  {func(t *testing.T, dir string) { flip(t, dir, 2, 3*frame) }, 1},
		"a flipped header":  {func(t *testing.T, dir string) { flip(t, dir, 2, 3*frame+30) }, 1},
		"in the tail":       {func(t *testing.T, dir string) { flip(t, dir, 10, 2*frame+100) }, 1},
		"a missing segment": {func(t *testing.T, dir string) { remove(t, segments(t, dir)[4]) }, 12},
		"a short segment": {func(t *testing.T, dir string) {
			if err := os.Truncate(segments(t, dir)[4], 5*frame+7); err != nil {
				t.Fatal(err)
			}
		}, 7},
	}
	nodes := cluster(t, 3, 125)
	home := nodes[0].cfg
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			nodes[0].cfg = logConfig(t.TempDir())
			if err := os.CopyFS(nodes[0].cfg.Dir, os.DirFS(home.Dir)); err != nil {
				t.Fatal(err)
			}
			tc.hurt(t, nodes[0].cfg.Dir)
			rep, err := Mend(t.Context(), mending(nodes, damageOf(t, nodes[0].cfg)))
			if err != nil || rep.Entries != tc.entries || rep.From["n2"] != tc.entries || rep.Quarantine == "" {
				t.Fatalf("%+v, %v; want %d entries of n2", rep, err, tc.entries)
			}
			wantWhole(t, nodes[0].cfg, 125)
		})
	}
}

func remove(t *testing.T, path string) {
	t.Helper()
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
}

// TestNoMoreIsSentThanWasLost: a log knows only how many bytes it lost at its end. A peer sends
// that much, however long its own log is.
func TestNoMoreIsSentThanWasLost(t *testing.T) {
	nodes := cluster(t, 2, 125)
	f := &fetcher{cfg: mending(nodes, nil), failed: map[string]PeerError{}}
	for name, tc := range map[string]struct {
		lost wal.Lost
		last uint64
	}{
		"all":                    {wal.Lost{}, 100},
		"two entries":            {wal.Lost{Bytes: 2 * frame}, 11},
		"the beginning of three": {wal.Lost{Bytes: 2*frame + 1}, 12},
		"some that must be":      {wal.Lost{Bytes: 2 * frame, Sure: 30}, 30},
	} {
		path := filepath.Join(t.TempDir(), "export")
		to, err := os.Create(path)
		if err != nil {
			t.Fatal(err)
		}
		tc.lost.Run = wal.Run{First: 10, Last: 100}
		if err := errors.Join(f.fetch(t.Context(), 0, []wal.Lost{tc.lost}, to), to.Close()); err != nil {
			t.Fatal(err)
		}
		x, err := wal.OpenExport(path)
		if err != nil {
			t.Fatal(err)
		}
		if want := (wal.Run{First: 10, Last: tc.last}); len(x.Runs) != 1 || x.Runs[0] != want {
			t.Errorf("%s: %v, want %v", name, x.Runs, want)
		}
		_ = x.Close()
	}
}

// TestTheSameEntryBadOnTwo covers FAULTS 12. The third node supplies the entry to both others.
func TestTheSameEntryBadOnTwo(t *testing.T) {
	nodes := cluster(t, 3, 125)
	flip(t, nodes[0].cfg.Dir, 3, 2*frame+200) // entry 39
	flip(t, nodes[1].cfg.Dir, 3, 2*frame+222)
	for _, order := range [][]*node{{nodes[0], nodes[1], nodes[2]}, {nodes[1], nodes[0], nodes[2]}} {
		rep, err := Mend(t.Context(), mending(order, damageOf(t, order[0].cfg)))
		if err != nil || rep.Entries != 1 {
			t.Fatalf("%+v, %v", rep, err)
		}
		wantWhole(t, order[0].cfg, 125)
	}
}

func TestTheSameEntryBadOnAll(t *testing.T) {
	nodes := cluster(t, 3, 125)
	for _, n := range nodes {
		flip(t, n.cfg.Dir, 3, 2*frame+200)
	}
	const want = "cannot repair the log of lane 7: no node has entry 39; n2: its copy of the entries is not intact either; n3: its copy of the entries is not intact either"
	cfg := mending(nodes, damageOf(t, nodes[0].cfg))

	// Nobody leads the lane. Mend logs the problem and gives nothing up.
	ctx, cancel := context.WithCancelCause(t.Context())
	said := &lines{want: want, met: func() { cancel(errors.New("said")) }}
	cfg.Logger = slog.New(slog.NewTextHandler(said, nil))
	if _, err := Mend(ctx, cfg); err == nil || err.Error() != "said" {
		t.Fatalf("without a leader: %v", err)
	}

	// Now another node leads. It can do so because it applied the entry long ago.
	nodes[2].set(125, 125, true)
	_, err := Mend(t.Context(), cfg)
	var failed *Error
	if !errors.As(err, &failed) || failed.Again() || !failed.Rebuild {
		t.Fatalf("%v, want an *Error that time does not mend", err)
	}
	if err.Error() != want {
		t.Errorf("got  %v\nwant %s", err, want)
	}
}

// lines takes a logger's output, and calls met when a line contains want.
type lines struct {
	want string
	met  func()
}

// Write implements io.Writer.
func (l *lines) Write(b []byte) (int, error) {
	if strings.Contains(string(b), l.want) {
		l.met()
	}
	return len(b), nil
}

func TestPeersThatAreAway(t *testing.T) {
	nodes := cluster(t, 3, 125)
	for _, n := range nodes[:2] {
		flip(t, n.cfg.Dir, 3, 2*frame+200)
	}
	nodes[1].set(125, 125, true)
	nodes[2].setClosed(true)
	cfg := mending(nodes, damageOf(t, nodes[0].cfg))
	_, err := Mend(t.Context(), cfg)
	var failed *Error
	if !errors.As(err, &failed) || !failed.Again() || !failed.Rebuild ||
		!strings.Contains(err.Error(), "no node has entry 39; n2: its copy of the entries is not intact either; n3: node n3 (") || !strings.Contains(err.Error(), "lane 7 is not available on this node") {
		t.Fatalf("%v", err)
	}
	cfg.Patience = patience
	time.AfterFunc(100*time.Millisecond, func() { nodes[2].setClosed(false) })
	if rep, err := Mend(t.Context(), cfg); err != nil || rep.From["n3"] != 1 {
		t.Fatalf("%+v, %v", rep, err)
	}
	wantWhole(t, nodes[0].cfg, 125)
}

// TestMendNeedsItsOwnDisk: Mend does not ask for a rebuild if the problem is local to this node.
// The same problem would stop a new copy.
func TestMendNeedsItsOwnDisk(t *testing.T) {
	nodes := cluster(t, 2, 125)
	l := mustOpen(t, nodes[0].cfg)
	_, err := Mend(t.Context(), mending(nodes, nil))
	var failed *Error
	if !errors.As(err, &failed) || failed.Rebuild || !errors.Is(err, wal.ErrInUse) {
		t.Errorf("of a log that is open: %v", err)
	}
	mustClose(t, l)
	flip(t, nodes[0].cfg.Dir, 3, 2*frame+200)
	write(t, filepath.Join(nodes[0].cfg.Dir, "quarantine"), "a file in the way")
	if _, err = Mend(t.Context(), mending(nodes, nil)); !errors.As(err, &failed) || failed.Rebuild {
		t.Errorf("without room for what is new: %v", err)
	}
}

// TestMendCannotEndARepairWhoseFileIsBad: another node can still send a new copy of the lane.
func TestMendCannotEndARepairWhoseFileIsBad(t *testing.T) {
	nodes := cluster(t, 2, 125)
	nodes[1].set(125, 125, true)
	write(t, filepath.Join(nodes[0].cfg.Dir, "repair"), "\x00\x00\x00")
	_, err := Mend(t.Context(), mending(nodes, damageOf(t, nodes[0].cfg)))
	var failed *Error
	if !errors.As(err, &failed) || !failed.Rebuild {
		t.Errorf("%v", err)
	}
}
