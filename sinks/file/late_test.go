package file

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"forebay/internal/record"
	"forebay/sinks/format"
	"forebay/sinks/lines"
	"forebay/sinks/sinktest"
)

// lateFS blocks the fourth use of a lane's lock until the test releases it. That use is the first
// publication.
type lateFS struct {
	fsys
	asked, release, over chan struct{}
}

func (f *lateFS) OpenLane(path string) (laneFile, error) {
	lane, err := f.fsys.OpenLane(path)
	return &lateLane{laneFile: lane, fs: f}, err
}

type lateLane struct {
	laneFile
	fs    *lateFS
	looks int
}

func (l *lateLane) TryLock() (bool, error) {
	l.looks++
	if l.looks == 4 {
		close(l.fs.asked)
		<-l.fs.release
	}
	return l.laneFile.TryLock()
}

func (l *lateLane) Unlock() error {
	err := l.laneFile.Unlock()
	if l.looks == 4 {
		close(l.fs.over)
	}
	return err
}

// A publication hangs and its sink is abandoned. It goes on while another sink of the same term is
// writing the batch.
func TestALatePublicationTakesNoUnfinishedFile(t *testing.T) {
	cfg, id := Config{Dir: t.TempDir()}, sinktest.Identity(1, 1)
	records := sinktest.Records(0, 5)
	for i := range records {
		records[i].Value = make([]byte, format.ChunkBytes)
	}
	old := newSink(t, cfg)
	late := &lateFS{fsys: old.dir.fs, asked: make(chan struct{}), release: make(chan struct{}), over: make(chan struct{})}
	old.dir.fs = late
	if err := old.Open(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	ctx, giveUp := context.WithCancel(t.Context())
	go func() {
		<-late.asked
		giveUp()
	}()
	if err := old.Deliver(ctx, sinktest.NewBatch(1, 1, records), sinktest.Accept); !errors.Is(err, context.Canceled) {
		t.Fatalf("a publication that hangs gave %v", err)
	}

	again := opened(t, cfg, id)
	batch := sinktest.NewBatch(1, 1, records)
	whole, broken := batch.Read, errors.New("broken off")
	batch.Read = func(ctx context.Context, fn func(*record.Record) error) error {
		left := 3
		return whole(ctx, func(r *record.Record) error {
			left--
			if left > 0 {
				return fn(r)
			}
			close(late.release)
			select {
			case <-late.over:
			case <-time.After(10 * time.Second):
				t.Error("the old publication did not go on")
			}
			return broken
		})
	}
	if err := again.Deliver(t.Context(), batch, sinktest.Accept); !errors.Is(err, broken) {
		t.Fatalf("an attempt that is broken off gave %v", err)
	}
	if err := again.Deliver(t.Context(), sinktest.NewBatch(1, 1, records), sinktest.Accept); err != nil {
		t.Fatal(err)
	}
	seen := readDir(t, cfg.Dir, lines.Base64)
	if len(seen) != 1 || len(seen[0].Records) != len(records) {
		t.Errorf("a consumer sees %d batches, want one of %d records", len(seen), len(records))
	}
}

// renamingFS publishes a temporary file just before its removal, as an abandoned call would.
type renamingFS struct {
	fsys
	final string
}

func (f *renamingFS) Remove(path string) error {
	if err := f.Publish(path, f.final); err != nil {
		return err
	}
	return f.fsys.Remove(path) // the file is gone by now
}

// A late publication counts as delivered. The batch is not written again, and there is no error.
func TestAPublicationWhileTheSinkOpens(t *testing.T) {
	cfg, id := Config{Dir: t.TempDir()}, sinktest.Identity(1, 1)
	before := opened(t, cfg, id)
	b := sinktest.NewBatch(1, 1, sinktest.Records(0, 3))
	if err := before.Deliver(t.Context(), b, sinktest.Accept); err != nil {
		t.Fatal(err)
	}
	final := filepath.Join(cfg.Dir, finalName(b.ID, ".jsonl"))
	if err := os.Rename(final, filepath.Join(cfg.Dir, before.tmpName("00000000000000000001"))); err != nil {
		t.Fatal(err)
	}
	again := newSink(t, cfg)
	again.dir.fs = &renamingFS{fsys: again.dir.fs, final: final}
	if err := again.Open(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	defer closeSink(t, again)
	again.dir.fs = osFS{}
	if err := again.Deliver(t.Context(), b, sinktest.Accept); err != nil {
		t.Error(err)
	}
}
