package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/replicate"
	"forebay/wal"
)

// floorLane is a lane on a real log, whose use of the disk a test watches.
type floorLane struct {
	t    *testing.T
	dir  string
	log  *wal.Log
	lane *replicate.Lane
	term *replicate.Term
	next int64
}

const (
	floorSegment  = 16 << 10
	floorSnapshot = 100 << 10
	floorBlock    = 8 << 10
)

func newFloorLane(t *testing.T, edit func(*replicate.Config)) *floorLane {
	t.Helper()
	r := &floorLane{t: t, dir: t.TempDir()}
	var err error
	r.log, err = wal.Open(wal.Config{Dir: r.dir, SegmentSize: floorSegment, RingBytes: -1, Logger: slog.New(slog.DiscardHandler), OnFailure: func(err error) { t.Error(err) }})
	if err != nil {
		t.Fatal(err)
	}
	cfg := replicate.Config{
		NodeID: "n", Gateway: "g", Lanes: 1, Dir: r.dir, Store: r.log, SnapshotBytes: floorSnapshot, Retention: time.Millisecond,
		Lost: func(err error) { t.Error(err) },
	}
	edit(&cfg)
	if r.lane, err = replicate.Open(cfg); err != nil {
		t.Fatal(err)
	}
	terms, ctx, end, led := make(chan *replicate.Term), context.Context(nil), context.CancelFunc(nil), make(chan error, 1)
	ctx, end = context.WithCancel(context.Background())
	go func() {
		led <- r.lane.Lead(ctx, func(ctx context.Context, term *replicate.Term) { terms <- term; <-ctx.Done() })
	}()
	t.Cleanup(func() {
		end()
		_ = <-led
		if err := r.lane.Close(context.Background()); err != nil {
			t.Error(err)
		}
		if err := r.log.Close(); err != nil {
			t.Error(err)
		}
	})
	select {
	case r.term = <-terms:
	case err := <-led:
		t.Fatal(err)
	}
	if err := r.term.SetBases(t.Context(), []record.Base{{Topic: "a", TopicID: record.TopicID{1}}}); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *floorLane) sink(name string) {
	r.t.Helper()
	if err := r.term.AddSink(r.t.Context(), name, "somewhere", false); err != nil {
		r.t.Fatal(err)
	}
}

// batch takes in a block of about floorBlock bytes and cuts it.
func (r *floorLane) batch() {
	r.t.Helper()
	r.batchWithin(r.t.Context())
}

// batchWithin is batch with a context. It appends nothing if the intake stays paused until ctx
// ends.
func (r *floorLane) batchWithin(ctx context.Context) {
	r.t.Helper()
	var run record.Buffer
	run.Reset("a", record.TopicID{1}, 0, r.next)
	if err := run.Append(&record.Record{Offset: r.next, Value: make([]byte, floorBlock)}); err != nil {
		r.t.Fatal(err)
	}
	acked := make(chan error, 1)
	err := r.term.Append(ctx, record.NewSealer(record.None).Seal([]*record.Buffer{&run}, nil), func(err error) { acked <- err })
	if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		return
	}
	if err != nil {
		r.t.Fatal(err)
	}
	if err := <-acked; err != nil {
		r.t.Fatal(err)
	}
	r.next++
	if err := r.term.Cut(r.t.Context(), r.term.LastSeq()+1, time.Now().UnixMilli()); err != nil {
		r.t.Fatal(err)
	}
}

// deliver reads the next n batches of a sink, which must be there whole, and reports them done.
func (r *floorLane) deliver(sink string, n int) {
	r.t.Helper()
	for range n {
		s, _ := r.term.Sink(sink)
		records := 0
		err := r.term.Read(r.t.Context(), s.Cursor, record.ReadSoFar{}, nil, func(rec *record.Record) error {
			records++
			if rec.Offset != int64(s.Cursor)-1 || len(rec.Value) != floorBlock {
				return fmt.Errorf("it holds offset %d with %d bytes", rec.Offset, len(rec.Value))
			}
			return nil
		})
		if err != nil || records != 1 {
			r.t.Fatalf("batch %d, which %s still needs: %d records, %v", s.Cursor, sink, records, err)
		}
		if err := r.term.Done(r.t.Context(), record.Done{Sink: sink, Seq: s.Cursor, Attempts: 1}); err != nil {
			r.t.Fatal(err)
		}
	}
}

// awaitSnapshot waits for a snapshot that is due. On a fast disk the test would outrun the
// snapshots, and they would lie further apart than the interval. starts has the applied index
// before each batch.
func (r *floorLane) awaitSnapshot(starts []uint64) {
	r.t.Helper()
	const perInterval = floorSnapshot/floorBlock + 1
	if len(starts) < perInterval {
		return
	}
	oldest := starts[len(starts)-perInterval]
	await.That(r.t, "a snapshot", func() bool { return r.lane.Status().Snapshot > oldest }, func() string { return fmt.Sprintf("%+v", r.lane.Status()) })
}

// onDisk returns the size of the segments, as the file system reports it.
func (r *floorLane) onDisk() int64 {
	r.t.Helper()
	names, err := filepath.Glob(filepath.Join(r.dir, "log", "*"))
	if err != nil {
		r.t.Fatal(err)
	}
	var sum int64
	for _, name := range names {
		if info, err := os.Stat(name); err == nil { // otherwise it was just deleted
			sum += info.Size()
		}
	}
	return sum
}

// within waits until the disk holds no more than the kept batches and the bound.
func (r *floorLane) within(what string, bound int64) {
	r.t.Helper()
	const batch = floorBlock + 1<<10 // its cut, dones and frames included
	needed := int64(r.term.LastSeq()+1-r.term.FirstSeq()) * batch
	await.That(r.t, what, func() bool { return r.onDisk() <= needed+bound }, func() string {
		return fmt.Sprintf("%d bytes on disk, %d needed, bound %d more; floor %d, the log is %+v", r.onDisk(), needed, bound, r.term.Floor(), r.log.Stats())
	})
}

// Disk use stays within one segment and one snapshot interval of what the floor requires. Nothing
// that a sink still needs is deleted. The run is long, with a fast sink and a slow one that lags
// by up to hundreds of batches.
func TestSpaceComesBackWithinASegmentAndASnapshotInterval(t *testing.T) {
	t.Parallel()
	const lag, steps = 400, 4
	// The last entry of a snapshot interval may overshoot it.
	const bound = floorSegment + floorSnapshot + floorSnapshot/4
	r := newFloorLane(t, func(*replicate.Config) {})
	r.sink("fast")
	r.sink("slow")
	var starts []uint64
	for round := range 2 {
		for range lag {
			starts = append(starts, r.lane.AppliedIndex())
			r.batch()
			r.deliver("fast", 1)
			r.awaitSnapshot(starts)
		}
		if held := r.onDisk(); held < lag*floorBlock {
			t.Fatalf("round %d: the log has %d bytes, and the slow sink needs %d", round, held, lag*floorBlock)
		}
		for step := range steps {
			r.deliver("slow", lag/steps)
			slow, _ := r.term.Sink("slow")
			await.That(t, "what both sinks have to be released", func() bool { return r.term.FirstSeq() == slow.Cursor }, func() string { return fmt.Sprintf("%+v", r.term.FirstSeq()) })
			r.within(fmt.Sprintf("round %d, step %d: space to come back", round, step), bound)
		}
	}
	t.Logf("%d batches, %d bytes on disk at the end", r.next, r.onDisk())
}

// Released entries stay on the disk until their whole segment is deleted. The intake must not wait
// for that, even if the log has to shrink by exactly that amount.
func TestAFullLogMakesRoomWhereverItsFloorLies(t *testing.T) {
	t.Parallel()
	r := newFloorLane(t, func(cfg *replicate.Config) { cfg.Retention, cfg.MaxBytes = time.Hour, 4*floorSegment })
	r.sink("files")
	held := func() bool { reason, _ := r.term.Held(); return reason != "" }
	state := func() string {
		return fmt.Sprintf("batches %d to %d, floor %d, the log is %+v", r.term.FirstSeq(), r.term.LastSeq(), r.term.Floor(), r.log.Stats())
	}
	for range 5 {
		for !held() {
			// The intake may have just paused.
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			r.batchWithin(ctx)
			cancel()
		}
		sink, _ := r.term.Sink("files")
		r.deliver("files", int(r.term.LastSeq()+1-sink.Cursor))
		await.That(t, "the intake to go on", func() bool { return !held() }, state)
	}
}
