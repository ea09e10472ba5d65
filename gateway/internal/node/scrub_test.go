package node

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"forebay/gateway/internal/cluster/membership"
	"forebay/internal/storage/repair/mend"
	"forebay/internal/test/await"
	"forebay/replicate/peer"
	"forebay/wal"
)

// bareHost is lane 0 of a node that is not running. In a cluster it has no peers.
func bareHost(t *testing.T, onCorruption string, cluster bool) *localLane {
	t.Helper()
	p := newPlace(t, nil, "clicks")
	c := p.config()
	c.WAL.OnCorruption = onCorruption
	n := newNode(Options{Config: c, Logger: discard(), Stdout: p.stdout}, p.machine)
	if cluster {
		n.lanes.SetHub(new(peer.Hub))
	}
	dir, err := openNow(t, t.TempDir(), "n1", "g")
	if err != nil {
		t.Fatal(err)
	}
	return n.makeLanes(dir, membership.Bootstrap{Lanes: 1})[0]
}

// scrubbed returns the number of the scrub's findings. runs says whether there is a scrub.
func scrubbed(t *testing.T, n *Node) (found float64, runs bool) {
	t.Helper()
	families, err := n.metrics.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == "forebay_scrub_found_total" {
			for _, m := range f.GetMetric() {
				found += m.GetCounter().GetValue()
			}
			return found, true
		}
	}
	return 0, false
}

// A single node finds damage in old segments and goes on. Its status shows the place and the
// remedy for as long as the damage lasts.
func TestANodeByItselfLooksForRot(t *testing.T) {
	t.Parallel()
	r := newPlace(t, nil, "clicks").start()
	await.That(t, "a scrub to begin", func() bool { _, runs := scrubbed(t, r.Node); return runs })
	r.stop()

	local := bareHost(t, "stop", false)
	j := openJoint(t, local.dir.LanePath(0), nil)
	for range 12 {
		j.append(4, 4000)
	}
	names, err := filepath.Glob(local.dir.LanePath(0) + "/log/*")
	if err != nil || len(names) < 4 {
		t.Fatalf("%q, %v", names, err)
	}
	flip := func() {
		t.Helper()
		f, err := os.OpenFile(names[1], os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		b := make([]byte, 1)
		_, err = f.ReadAt(b, 500)
		b[0] ^= 1
		if _, again := f.WriteAt(b, 500); errors.Join(err, again, f.Close()) != nil {
			t.Fatal(err, again)
		}
	}
	flip()
	local.setLane(j.Lane)
	lifetime, end := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer end()
	local.node.scrub(lifetime, &running)
	await.That(t, "the rot to be shown", func() bool { return local.node.api().Status().Lanes[0].Problem != "" })
	for _, word := range []string{"log is damaged", names[1], "entry ", "`forebay wal verify -c "} {
		if said := local.node.api().Status().Lanes[0].Problem; !strings.Contains(said, word) {
			t.Errorf("it does not say %q: %s", word, said)
		}
	}
	if found, _ := scrubbed(t, local.node); found == 0 {
		t.Error("it is not counted")
	}
	flip()
	await.That(t, "the problem to be gone", func() bool { return local.node.api().Status().Lanes[0].Problem == "" })
	if len(local.node.fatal) > 0 {
		t.Errorf("the node ends: %v", <-local.node.fatal)
	}
}

// With wal.onCorruption = "stop", damage also ends a node of a cluster, whichever part finds it.
// The error says how the other nodes could help.
func TestDamageStopsANodeThatIsToldTo(t *testing.T) {
	damage := &wal.CorruptError{Dir: "d", Segment: "log/1", Index: 7}
	for name, find := range map[string]func(local *localLane){
		"a reader": func(local *localLane) { local.logFailed(damage) },
		"a scrub": func(local *localLane) {
			local.scrubFound(t.Context(), &mend.RotError{Node: "n1", Damage: []*wal.CorruptError{damage}})
		},
		"a start": func(local *localLane) { local.fail(local.mend(t.Context(), damage)) },
	} {
		t.Run(name, func(t *testing.T) {
			local := bareHost(t, "stop", true)
			find(local)
			if len(local.damaged) > 0 || len(local.node.fatal) != 1 {
				t.Fatalf("to be mended: %d; reasons to end: %d", len(local.damaged), len(local.node.fatal))
			}
			if err := <-local.node.fatal; !errors.Is(err, damage) || !strings.Contains(err.Error(), `wal.onCorruption = "repair"`) {
				t.Errorf("it ends with: %v", err)
			}
		})
	}
}

// The error about damage names its lane. Without --lane, the suggested command would check lane 0.
func TestDamageThatAReaderFindsNamesItsLane(t *testing.T) {
	local := bareHost(t, "stop", true)
	local.Number = 1
	local.logFailed(&wal.CorruptError{Dir: "d", Segment: "log/1", Index: 7})
	want := "`forebay wal verify " + local.node.config.Flag() + " --lane 1`"
	if err := <-local.node.fatal; !strings.Contains(err.Error(), want) {
		t.Errorf("it ends with: %v", err)
	}
}

// TestAFileThatWasNotLookedAtIsNotBad: a node with too many open files ends with that reason, and
// mends nothing.
func TestAFileThatWasNotLookedAtIsNotBad(t *testing.T) {
	local := bareHost(t, "repair", true)
	refusal := &fs.PathError{Op: "open", Path: "file", Err: syscall.EMFILE}
	local.logFailed(refusal)
	if len(local.damaged) > 0 || len(local.node.fatal) != 1 || !errors.Is(<-local.node.fatal, syscall.EMFILE) {
		t.Error("the log is mended")
	}
	// The log is damaged, and the system refuses to read its snapshot.
	dir := filepath.Join(local.dir.LanePath(0), "snapshots")
	if err := os.MkdirAll(dir, 0o750); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, "00000000000000000003-00000000000000000042.snap")
	if err := os.Symlink(path, path); err != nil {
		t.Fatal(err)
	}
	var anew *mend.RebuildError
	if err := local.mend(t.Context(), &wal.CorruptError{}); !errors.Is(err, syscall.ELOOP) || errors.As(err, &anew) {
		t.Errorf("a snapshot: %v", err)
	}
}
