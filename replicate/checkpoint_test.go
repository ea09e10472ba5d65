package replicate

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"forebay/internal/base/checkpoint"
	"forebay/internal/record"
	"forebay/internal/storage/lanefile"
	"forebay/internal/test/await"
	"forebay/replicate/state"
	"forebay/wal"
)

const (
	agingRetention = 80 * time.Second
	// agingBound is the manual's bound for this retention. Time is virtual and the tests cut each
	// batch at once, so the last term needs only one check for releases and checkpointGrace.
	agingBound = agingRetention + checkpoint.MinInterval + agingRetention/10 + checkpointGrace + 2*time.Second
)

// aging is a lane whose nodes have real logs. Its tests judge the lane by the bytes in the files,
// and run in virtual time.
type aging struct {
	*group
	nodes map[string]*lane
	lead  *lane
}

// onOneAndThreeNodes runs a test on a standalone node and on a cluster.
func onOneAndThreeNodes(t *testing.T, test func(t *testing.T, a *aging)) {
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, newAging(t, size, nil)) })
		})
	}
}

func newAging(t *testing.T, size int, edit func(*Config)) *aging {
	a := &aging{nodes: map[string]*lane{}}
	a.group = newGroup(t, func(cfg *Config) {
		newest, err := NewestSnapshot(cfg.Dir)
		if err != nil {
			t.Fatal(err)
		}
		cfg.Retention, cfg.ElectionTimeout, cfg.Logger = agingRetention, time.Second, slog.New(slog.DiscardHandler)
		cfg.Store, err = wal.Open(wal.Config{
			Dir: cfg.Dir, SnapshotIndex: newest.Index, SnapshotTerm: newest.Term, SnapshotTaken: newest.TakenHere,
			KeepStart: KeepStart, Logger: cfg.Logger,
		})
		if err != nil {
			t.Fatal(err)
		}
		if size == 1 {
			cfg.Voters, cfg.Connect = nil, nil
		}
		if edit != nil {
			edit(cfg)
		}
	})
	for _, voter := range a.voters[:size] {
		a.start(voter.Node)
	}
	a.elect()
	a.lead.bases("a")
	a.lead.addSink("files")
	return a
}

func (a *aging) start(id string) {
	l := a.open(id)
	closeLane := l.stop
	l.stop = sync.OnceFunc(func() {
		closeLane()
		if err := l.store.(*wal.Log).Close(); err != nil {
			a.t.Error(err)
		}
	})
	a.t.Cleanup(l.stop)
	a.nodes[id] = l
}

func (a *aging) elect() { a.lead = a.leader(slices.Collect(maps.Values(a.nodes))...) }

func (a *aging) restartAll() {
	for _, l := range a.nodes {
		l.stop()
	}
	for id := range a.nodes {
		a.start(id)
	}
	a.elect()
}

func (a *aging) follower() string {
	if a.lead.cfg.NodeID == "n1" {
		return "n2"
	}
	return "n1"
}

// ingest appends one block with these values, and cuts its batch. It returns the first offset.
func (a *aging) ingest(values ...string) int64 {
	var run record.Buffer
	base := a.lead.next("a")
	run.Reset("a", topicA, 0, base)
	for i, value := range values {
		if err := run.Append(&record.Record{Topic: "a", Offset: base + int64(i), Value: []byte(value)}); err != nil {
			a.t.Fatal(err)
		}
	}
	a.lead.mustAppend(record.NewSealer(record.None).Seal([]*record.Buffer{&run}, nil))
	a.lead.cut()
	return base
}

func (a *aging) finish() { a.lead.done("files", a.lead.LastSeq()) }

func (a *aging) deliver(value string) {
	a.ingest(value)
	a.finish()
}

// refuse parks or drops a record of the last batch, with a reason that quotes it.
func (a *aging) refuse(offset int64, quote string, drop bool) {
	refused := refusal(offset)
	refused.Reason = record.StoredReason("invalid: " + record.Private(quote))
	if err := a.lead.term.Refuse(a.t.Context(), "files", a.lead.LastSeq(), drop, []record.Refusal{refused}); err != nil {
		a.t.Fatal(err)
	}
}

// files returns the content of every file of every node. It is complete, because it waits until
// all goroutines of the test are blocked.
func (a *aging) files() map[string]string {
	synctest.Wait()
	all := map[string]string{}
	for id := range a.nodes {
		err := filepath.WalkDir(a.dirs[id], func(path string, e os.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return err
			}
			content, err := os.ReadFile(path)
			all[path] = string(content)
			return err
		})
		if err != nil {
			a.t.Fatal(err)
		}
	}
	return all
}

func (a *aging) filesWith(text string) (paths []string) {
	for path, content := range a.files() {
		if strings.Contains(content, text) {
			paths = append(paths, path)
		}
	}
	return paths
}

func (a *aging) wantGone(text string) {
	a.t.Helper()
	if paths := a.filesWith(text); len(paths) > 0 {
		a.t.Errorf("%q is still in %v", text, paths)
	}
}

func (a *aging) wantKept(text string) {
	a.t.Helper()
	if paths := a.filesWith(text); len(paths) < len(a.nodes) {
		a.t.Errorf("%q is only in %v", text, paths)
	}
}

func (a *aging) wantIdle() {
	a.t.Helper()
	time.Sleep(2 * checkpoint.MinInterval)
	before := a.files()
	time.Sleep(agingBound)
	if !maps.Equal(before, a.files()) {
		a.t.Error("an idle lane changed its files")
	}
}

func (a *aging) wantParked(values ...string) {
	a.t.Helper()
	for id, l := range a.nodes {
		var got []string
		for _, ref := range l.Parked() {
			_, rec, err := l.ReadParked(a.t.Context(), ref.ID)
			if err != nil {
				a.t.Fatalf("%s: %v", id, err)
			}
			got = append(got, string(rec.Value))
		}
		if diff := cmp.Diff(values, got); diff != "" {
			a.t.Errorf("parked on %s: %s", id, diff)
		}
	}
}

func TestTheLastRecordLeavesTheDisk(t *testing.T) {
	onOneAndThreeNodes(t, func(_ *testing.T, a *aging) {
		a.deliver("secret")
		time.Sleep(agingRetention - time.Second)
		a.wantKept("secret")
		time.Sleep(agingBound - agingRetention)
		a.wantGone("secret")
		a.wantIdle()

		a.restartAll() // from a log that begins with its last checkpoint
		a.deliver("later")
		a.wantKept("later")
	})
}

func TestRestartsDoNotPostponeTheDeletion(t *testing.T) {
	onOneAndThreeNodes(t, func(_ *testing.T, a *aging) {
		a.deliver("secret")
		for end := time.Now().Add(agingBound); time.Now().Before(end); time.Sleep(checkpoint.MinInterval / 2) {
			a.restartAll()
		}
		a.wantGone("secret")
	})
}

func TestEveryRecordOfATrickleLeavesInTime(t *testing.T) {
	onOneAndThreeNodes(t, func(_ *testing.T, a *aging) {
		const every = 6 * time.Second
		a.refuse(a.ingest("parked", "record-0."), "parked", false)
		a.finish()
		for i := 1; i < 50; i++ {
			time.Sleep(every)
			a.deliver(fmt.Sprintf("record-%d.", i))
			if old := i - int(agingBound/every); old >= 0 {
				a.wantGone(fmt.Sprintf("record-%d.", old))
			}
			a.wantKept(fmt.Sprintf("record-%d.", max(i-int(agingRetention/every), 0)))
		}
		a.wantParked("parked")
	})
}

func TestParkedRecordsKeepOnlyThemselves(t *testing.T) {
	onOneAndThreeNodes(t, func(t *testing.T, a *aging) {
		base := a.ingest("neighbor", "erased", "waiting", "dropped")
		a.refuse(base+1, "erased", false)
		a.refuse(base+2, "waiting", false)
		a.refuse(base+3, "dropped", true)
		a.finish()
		time.Sleep(agingBound)
		a.wantGone("neighbor")
		a.wantGone("dropped")
		a.wantIdle()
		a.wantParked("erased", "waiting")

		if err := a.lead.term.Discard(t.Context(), []uint64{a.lead.Parked()[0].ID}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(agingBound)
		a.wantGone("erased")
		a.wantIdle()
		a.restartAll()
		time.Sleep(time.Second)
		a.wantParked("waiting")
	})
}

func TestAnUnfinishedBatchOutlivesTheRetention(t *testing.T) {
	onOneAndThreeNodes(t, func(t *testing.T, a *aging) {
		a.ingest("secret")
		time.Sleep(2 * agingBound)
		a.restartAll()
		var got []byte
		err := a.lead.ReadBatch(t.Context(), 1, nil, func(rec *record.Record) error {
			got = bytes.Clone(rec.Value)
			return nil
		})
		if err != nil || string(got) != "secret" {
			t.Fatalf("read %q, %v", got, err)
		}
		a.finish()
		time.Sleep(agingBound - agingRetention)
		a.wantGone("secret")
	})
}

func TestAReturningNodeDeletesWhatExpiredMeanwhile(t *testing.T) {
	// After the shorter absence the node receives entries, and after the longer one a snapshot.
	for _, away := range []time.Duration{agingRetention / 2, 2 * agingBound} {
		synctest.Test(t, func(t *testing.T) {
			a := newAging(t, 3, nil)
			a.refuse(a.ingest("parked", "secret"), "parked", false)
			a.finish()
			a.wantKept("secret")
			id := a.follower()
			a.nodes[id].stop()
			time.Sleep(away)
			a.start(id)
			time.Sleep(max(agingBound-away, 30*time.Second))
			a.wantGone("secret")
			a.wantParked("parked")

			a.restartAll()
			a.deliver("later")
			time.Sleep(time.Second)
			a.wantKept("later")
		})
	}
}

// A node is ready only once its log reaches as far as the leader's.
func TestAFollowerOfAnIdleLaneReachesTheEndOfTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAging(t, 3, nil)
		id := a.follower()
		a.nodes[id].stop()
		a.deliver("secret")
		time.Sleep(2 * agingBound)
		a.start(id)
		time.Sleep(30 * time.Second)
		if l := a.nodes[id]; l.snapshots.installCount() != 1 || l.Status().Last != a.lead.Status().Last {
			t.Errorf("after %d snapshots, the follower has %+v, and the leader %+v", l.snapshots.installCount(), l.Status(), a.lead.Status())
		}
	})
}

func TestCheckpointSnapshotsAreEqualOnAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAging(t, 3, nil)
		id := a.follower()
		a.nodes[id].stop()
		for range 3 {
			a.deliver("record")
			time.Sleep(checkpoint.MinInterval + time.Second)
		}
		a.start(id) // it applies all checkpoints in one group
		time.Sleep(30 * time.Second)
		synctest.Wait()
		want := a.lead.checkpointHistory().Indexes
		for id, l := range a.nodes {
			if diff := cmp.Diff(want, l.snapshots.indexes()); diff != "" || len(want) < 3 {
				t.Errorf("snapshots of %s, with checkpoints %v: %s", id, want, diff)
			}
			newest, _ := l.snapshots.newest()
			file, err := lanefile.ReadSnapshot(newest.Path)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(l.raft.GetConfiguration().Configuration(), file.Meta.Configuration); diff != "" {
				t.Errorf("members in the snapshot of %s: %s", id, diff)
			}
		}
	})
}

func TestABrieflyAbsentFollowerNeedsNoSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAging(t, 3, nil)
		id := a.follower()
		time.Sleep(checkpoint.MinInterval - time.Since(time.UnixMilli(a.lead.checkpointHistory().At)) - 100*time.Millisecond)
		a.cutOff(id)
		a.lead.bases("b")
		await.That(t, "a checkpoint", func() bool { return a.lead.checkpointHistory().Newest() > 0 })
		time.Sleep(100 * time.Millisecond)
		a.heal()
		time.Sleep(checkpoint.MinInterval)
		if l := a.nodes[id]; l.snapshots.installCount() > 0 || l.AppliedIndex() != a.lead.AppliedIndex() {
			t.Errorf("the follower is at entry %d after %d snapshots", l.AppliedIndex(), l.snapshots.installCount())
		}
	})
}

func TestNoCheckpointWhileANodeRunsAnOlderVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		previous, _ := state.ParseVersion("0.6")
		upgraded, upgrade := context.WithCancel(t.Context())
		defer upgrade()
		a := newAging(t, 3, func(cfg *Config) {
			cfg.Readable = func(entry []byte) error {
				if upgraded.Err() != nil {
					return nil
				}
				return previous.Allows(entry)
			}
		})
		a.deliver("secret")
		time.Sleep(agingBound)
		if h := a.lead.checkpointHistory(); h.Newest() > 0 || a.lead.Released() != 1 {
			t.Errorf("checkpoints %v, and batch %d is released", h, a.lead.Released())
		}
		upgrade()
		time.Sleep(agingBound - agingRetention)
		a.wantGone("secret")
	})
}

func TestAFailedSnapshotOfACheckpointIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAging(t, 1, nil)
		dir := a.lead.snapshots.dir
		if err := os.Remove(dir); err != nil {
			t.Fatal(err)
		}
		a.deliver("secret")
		time.Sleep(agingBound)
		a.wantKept("secret")
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		time.Sleep(snapshotRetry + 2*time.Second)
		a.wantGone("secret")
	})
}

func TestSnapshotsOfCheckpointsAreNotThinnedOut(t *testing.T) {
	s := &snapshotStore{floor: 3}
	for index := uint64(300); index > 0; index-- {
		s.list = append(s.list, &lanefile.Snapshot{Meta: raft.SnapshotMeta{Index: index, Size: 16 << 20}, Path: filepath.Join(t.TempDir(), "gone")})
	}
	if err := s.prune(0, []uint64{102, 101, 100, 1}); err != nil {
		t.Fatal(err)
	}
	kept := s.indexes()
	if at := slices.Index(kept, 102); at < 0 || !slices.Equal(kept[at:at+3], []uint64{102, 101, 100}) || slices.Contains(kept, 1) || len(kept) > 21 {
		t.Errorf("kept %v", kept)
	}
}
