package file

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"runtime"
	"slices"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/format/formattest"
	"forebay/sinks/sinktest"
)

// The number of batches in a run. One of them has no records.
const (
	batches = 4
	empty   = 3
)

const batchPrefix = "batch-"

func finalName(id record.BatchID, suffix string) string { return batchPrefix + id.String() + suffix }

// world is a log, a disk, and a consumer that takes away what lies below the cursor.
type world struct {
	t    *testing.T
	disk *memDisk
	term uint64
	// done is the sink's cursor in the log.
	done uint64
	// taken is what the consumer has moved away.
	taken map[string][]byte
	// hide is hideState for the next run. until is the last batch that it delivers, or 0 for all.
	hide  bool
	until uint64
	// split gives each batch three partitions, in the terms for which it is true.
	split func(term uint64) bool
	// positions is true if the sink gets positions.
	positions bool
}

func recordsOf(seq uint64) []record.Record {
	if seq == empty {
		return nil
	}
	return sinktest.Records(int64(seq)*100, 4)
}

// run plays one process. It opens the sink and delivers batches until the disk fails.
func (w *world) run() error {
	w.term++
	cfg := Config{Dir: "/out", HideState: w.hide}
	if w.term > 1 {
		cfg.Compression = None // the same form: the oracle reads lines
		cfg.Mapper = upper{}   // but another mapping
	}
	if w.split != nil && w.split(w.term) {
		cfg.Mapper, cfg.Layout = formattest.Spread(3), format.Layout{Path: fmt.Sprint("t", w.term, "={column.part}")}
	}
	s, err := New(cfg)
	if err != nil {
		w.t.Fatal(err)
	}
	s.dir.fs = w.disk
	ctx := w.t.Context()
	id := sinktest.Identity(w.term, w.done)
	id.Claimed, id.Held = w.done > 1, w.done // no crash may make the directory look restored
	id.Positions = w.textAt(w.done)
	if err := s.Open(ctx, id); err != nil {
		return err
	}
	defer closeSink(w.t, s)
	for w.done <= cmp.Or(w.until, batches) {
		b := sinktest.NewBatch(w.term, w.done, recordsOf(w.done))
		b.Positions = func() string { return w.textAt(b.ID.Seq + 1) }
		settle := func(context.Context, []record.Refusal) error { return nil }
		if err := s.Deliver(ctx, b, settle); err != nil {
			return err
		}
		w.done++
		if err := s.Advanced(ctx, record.BatchID{Seq: w.done}, record.BatchID{Seq: 1}); err != nil {
			return err
		}
		w.consume()
	}
	return nil
}

// consume takes the files below the cursor, as a job may at any time.
func (w *world) consume() {
	w.t.Helper()
	w.consumeBy("cursor-0")
	w.consumeBy(".cursor-0")
	w.consumeBy(nestedCursor)
}

func (w *world) consumeBy(cursorName string) {
	w.t.Helper()
	d := w.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	cursor := d.names[cursorName]
	if cursor == nil {
		return
	}
	limit := batchPrefix + strings.TrimSuffix(string(cursor.data), "\n")
	for _, name := range slices.Collect(maps.Keys(d.names)) {
		if _, ok := format.BatchOf(name); !ok || path.Base(name) >= limit {
			continue
		}
		if _, twice := w.taken[name]; twice {
			w.t.Fatalf("%s came a second time after it was taken away", name)
		}
		w.taken[name] = d.names[name].data
		delete(d.names, name)
		delete(d.durable, name)
	}
}

// check compares the taken files with the sent records.
func (w *world) check() {
	w.t.Helper()
	w.consume()
	taken := map[record.BatchID][]record.Record{}
	for name, content := range w.taken {
		id, _ := format.BatchOf(name)
		taken[id] = append(taken[id], parseFile(w.t, name, content, "base64")...)
	}
	if len(taken) != batches-1 {
		w.t.Fatalf("the consumer took %v, want %d batches", slices.Sorted(maps.Keys(w.taken)), batches-1)
	}
	for id, got := range taken {
		name := id.String()
		if w.split != nil {
			formattest.SortByOffset(got)
		}
		want := recordsOf(id.Seq)
		if len(got) != len(want) {
			w.t.Fatalf("%s has %d records, want %d", name, len(got), len(want))
		}
		for i, r := range got {
			if r.Offset != want[i].Offset || !bytes.EqualFold(r.Value, want[i].Value) {
				w.t.Fatalf("%s record %d is %v", name, i, r)
			}
		}
	}
	for name := range w.disk.names {
		if _, batch := format.BatchOf(name); batch || strings.Contains(name, "tmp-") {
			w.t.Fatalf("%s was left behind", name)
		}
	}
}

// The sink is stopped at each step by an error, by kill -9, and by each kind of power cut. In the
// end every batch is in exactly one file, even if the log lost its done entry.
func TestEveryStep(t *testing.T) {
	// The sink runs each step in a goroutine and waits for it. A second core would only be woken
	// for nothing, at every step.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	t.Run("flat", func(t *testing.T) { everyStep(t, false, nil) })
	t.Run("nested", func(t *testing.T) { everyStep(t, true, nil) })
	always, first := func(uint64) bool { return true }, func(term uint64) bool { return term == 1 }
	t.Run("split", func(t *testing.T) { everyStep(t, false, always) })
	t.Run("split and nested, then whole", func(t *testing.T) { everyStep(t, true, first) })
}

func everyStep(t *testing.T, hide bool, split func(uint64) bool) {
	clean := &world{t: t, disk: newMemDisk(), done: 1, taken: map[string][]byte{}, hide: hide, split: split}
	if err := clean.run(); err != nil {
		t.Fatal(err)
	}
	clean.check()
	steps := clean.disk.steps
	if steps < 50 {
		t.Fatalf("only %d steps were counted", steps)
	}
	for k := range steps {
		for _, c := range []cut{keepAll, dropAll, keepNames, keepContents} {
			t.Run(fmt.Sprintf("step %d, %v", k, c), func(t *testing.T) {
				w := &world{t: t, disk: newMemDisk(), done: 1, taken: map[string][]byte{}, hide: hide, split: split}
				w.disk.left, w.disk.crash = k, true
				if err := w.run(); err == nil {
					t.Skip("the last steps are not waited for")
				}
				w.disk.restart(c)
				w.consume()
				if err := w.run(); err != nil {
					t.Fatalf("after the restart: %v", err)
				}
				w.check()
			})
		}
		t.Run(fmt.Sprintf("step %d, error", k), func(t *testing.T) {
			w := &world{t: t, disk: newMemDisk(), done: 1, taken: map[string][]byte{}, hide: hide, split: split}
			w.disk.left = k
			err := w.run()
			if sinks.IsPermanent(err) {
				t.Fatalf("a passing error stopped the sink for good: %v", err)
			}
			if err := w.run(); err != nil {
				t.Fatalf("after the error: %v", err)
			}
			w.check()
		})
	}
}

// The files of a batch with several Avro schemas are not in folders, so Open sees each one that a crash has left.
func TestEveryStepWithTwoAvroSchemas(t *testing.T) {
	mapper, recs := formattest.Evolving(t)
	recs = recs[len(recs)-2:]
	run := func(disk *memDisk, term uint64) error {
		s, err := New(Config{Dir: "/out", Format: "avro", Mapper: mapper})
		must(t, err)
		s.dir.fs = disk
		if err := s.Open(t.Context(), sinktest.Identity(term, 1)); err != nil {
			return err
		}
		defer closeSink(t, s)
		return s.Deliver(t.Context(), sinktest.NewBatch(term, 1, recs), sinktest.Accept)
	}
	clean, id := newMemDisk(), record.BatchID{Seq: 1}
	must(t, run(clean, 1))
	for k := range clean.steps {
		for _, c := range []cut{keepAll, dropAll, keepNames, keepContents} {
			disk := newMemDisk()
			disk.left, disk.crash = k, true
			_ = run(disk, 1) // it fails, unless the sink does not wait for the step
			disk.restart(c)
			must(t, run(disk, 2))
			for _, suffix := range []string{".avro", ".2.avro"} {
				if file := disk.names[finalName(id, suffix)]; file == nil || len(file.data) != len(clean.names[finalName(id, suffix)].data) {
					t.Errorf("step %d, %v: the file %s is missing or incomplete", k, c, suffix)
				}
			}
		}
	}
}

// Each step of a sink value fails once. The test goes on with the same value, as the batcher's
// retries do.
func TestErrorWithinDelivery(t *testing.T) {
	for k := range 200 {
		w := &world{t: t, disk: newMemDisk(), done: 1, term: 1, taken: map[string][]byte{}}
		s, err := New(Config{Dir: "/out"})
		if err != nil {
			t.Fatal(err)
		}
		s.dir.fs = w.disk
		if err := s.Open(t.Context(), sinktest.Identity(1, 1)); err != nil {
			t.Fatal(err)
		}
		w.disk.left = k
		failures := 0
		for w.done <= batches {
			b := sinktest.NewBatch(1, w.done, recordsOf(w.done))
			err := s.Deliver(t.Context(), b, func(context.Context, []record.Refusal) error { return nil })
			if err != nil {
				failures++
				if failures > 1 {
					t.Fatalf("step %d: the retry failed too: %v", k, err)
				}
				continue
			}
			w.done++
			_ = s.Advanced(t.Context(), record.BatchID{Seq: w.done}, record.BatchID{Seq: 1})
			w.consume()
		}
		_ = s.Advanced(t.Context(), record.BatchID{Seq: w.done}, record.BatchID{Seq: 1})
		w.check()
		closeSink(t, s)
	}
}

// The batch is durable, but the process dies before the log has the done entry. The batch comes
// again through another mapping, and changes nothing.
func TestCrashBeforeTheDone(t *testing.T) {
	for _, c := range []cut{keepAll, dropAll, keepNames, keepContents} {
		t.Run(c.String(), func(t *testing.T) {
			w := &world{t: t, disk: newMemDisk(), term: 1, done: 1, taken: map[string][]byte{}}
			s, err := New(Config{Dir: "/out"})
			if err != nil {
				t.Fatal(err)
			}
			s.dir.fs = w.disk
			if err := s.Open(t.Context(), sinktest.Identity(1, 1)); err != nil {
				t.Fatal(err)
			}
			settle := func(context.Context, []record.Refusal) error { return nil }
			if err := s.Deliver(t.Context(), sinktest.NewBatch(1, 1, recordsOf(1)), settle); err != nil {
				t.Fatal(err)
			}
			name := finalName(record.BatchID{Seq: 1}, ".jsonl")
			was := bytes.Clone(w.disk.names[name].data)
			w.disk.restart(c)
			if err := w.run(); err != nil {
				t.Fatal(err)
			}
			w.check()
			if !bytes.Equal(w.taken[name], was) {
				t.Errorf("%s changed:\n%s\nwas\n%s", name, w.taken[name], was)
			}
		})
	}
}

// The process is killed between the rename and the sync of the directory. The next attempt finds
// the batch and reports it as delivered. Then the power fails.
func TestFoundFileIsMadeDurable(t *testing.T) {
	name := finalName(record.BatchID{Seq: 1}, ".jsonl")
	met := false
	for k := range 100 {
		disk := newMemDisk()
		open := func(term uint64) *Sink {
			s, err := New(Config{Dir: "/out"})
			if err != nil {
				t.Fatal(err)
			}
			s.dir.fs = disk
			if err := s.Open(t.Context(), sinktest.Identity(term, 1)); err != nil {
				t.Fatal(err)
			}
			return s
		}
		settle := func(context.Context, []record.Refusal) error { return nil }
		s := open(1)
		disk.left, disk.crash = k, true
		if s.Deliver(t.Context(), sinktest.NewBatch(1, 1, recordsOf(1)), settle) == nil {
			break
		}
		disk.restart(keepAll)
		met = met || (disk.names[name] != nil && disk.durable[name] == nil)
		if err := open(2).Deliver(t.Context(), sinktest.NewBatch(2, 1, recordsOf(1)), settle); err != nil {
			t.Fatal(err)
		}
		disk.restart(dropAll)
		if n := disk.names[name]; n == nil || len(n.data) == 0 {
			t.Fatalf("step %d: the batch that was reported as delivered is gone", k)
		}
	}
	if !met {
		t.Fatal("the moment between the name and its sync was never met")
	}
}
