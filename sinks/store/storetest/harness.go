package storetest

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"unicode/utf8"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/format/formattest"
	"forebay/sinks/sinktest"
	"forebay/sinks/store"
)

// answerOf names the point at which a call has taken effect, and its answer is on its way.
const answerOf = "answer of "

// Points returns every point of a delivery at which a fault can be injected.
func Points() []sinktest.Point {
	return []sinktest.Point{
		{Name: Begin},
		{Name: answerOf + Begin},
		{Name: Part},
		{Name: List},
		{Name: PutManifest},
		{Name: answerOf + PutManifest, Durable: true},
		{Name: Complete, Durable: true},
		{Name: answerOf + Complete, Durable: true},
	}
}

// faults holds the armed fault. All processes on one store share it.
type faults struct {
	mu    sync.Mutex
	armed *sinktest.Fault
}

func (f *faults) arm(fault *sinktest.Fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.armed = fault
}

// process returns the hook of one process.
func (f *faults) process() Hook {
	var dead atomic.Bool
	step := func(ctx context.Context, point string) error {
		f.mu.Lock()
		fault := f.armed
		hit := !dead.Load() && fault != nil && fault.Point == point
		if hit {
			f.armed = nil
			dead.Store(fault.Kind == sinktest.Crash)
			close(fault.Reached)
		}
		f.mu.Unlock()
		switch {
		case dead.Load():
			return sinktest.ErrCrashed
		case !hit:
			return nil
		case fault.Kind == sinktest.Hang:
			select {
			case <-fault.Release:
			case <-ctx.Done():
			}
		}
		return sinktest.ErrInjected
	}
	return func(ctx context.Context, call string, do func(context.Context) error) error {
		if err := step(ctx, call); err != nil {
			return err
		}
		if err := do(ctx); err != nil {
			return err
		}
		return step(ctx, answerOf+call)
	}
}

// Split returns the settings of a format that splits each batch into three partitions.
func Split() format.Config {
	return format.Config{Mapper: formattest.Spread(3), Layout: format.Layout{Path: "part={column.part}"}}
}

// NewSink returns a sink on a store.
func NewSink(t testing.TB, s store.Store, cfg format.Config) *store.Sink {
	t.Helper()
	form, err := format.New(cfg)
	check(t, err)
	return store.New(store.Config{Store: s, Destination: "the store", Format: form, PartBytes: 5 << 20})
}

// Harness describes a sink on an empty store, with one variant for each format. The formats must
// be those that [formattest.Records] reads.
func Harness(kind sinks.Kind, s store.Store, variants ...format.Config) *sinktest.Harness {
	f := &faults{}
	return &sinktest.Harness{
		Kind: kind,
		Make: func(t testing.TB, v int) sinks.Sink {
			return NewSink(t, Hooked{s, f.process()}, variants[v])
		},
		Variants:  len(variants),
		Read:      func(t testing.TB) []sinktest.Seen { return Read(t, s) },
		Leftovers: func(t testing.TB) []string { return Leftovers(t, s) },
		Points:    Points(),
		Inject:    f.arm,
		Refused:   func(r *record.Record) { r.Headers = []record.Header{{Key: []byte{0xff}}} },
		Takes: func(r *record.Record) bool {
			far := r.Timestamp > 1e18 || r.Timestamp < -1e18
			return (!far || variants[0].Format != format.Parquet) &&
				!slices.ContainsFunc(r.Headers, func(h record.Header) bool { return !utf8.Valid(h.Key) })
		},
		Copy: func(t testing.TB) func(testing.TB) {
			backup := Objects(t, s)
			return func(t testing.TB) { Replace(t, s, backup) }
		},
		TakeAway: func(t testing.TB) func(testing.TB) {
			taken := Objects(t, s)
			Replace(t, s, nil)
			return func(t testing.TB) {
				if written := Objects(t, s); len(written) > 0 {
					t.Errorf("written into the emptied store: %v", slices.Sorted(maps.Keys(written)))
				}
				Replace(t, s, taken)
			}
		},
		Fences: true,
	}
}

// Names lists the objects that begin with a prefix.
func Names(t testing.TB, s store.Store, prefix string) (names []string) {
	t.Helper()
	for name, err := range s.List(t.Context(), prefix) {
		check(t, err)
		names = append(names, name)
	}
	return names
}

func contents(t testing.TB, s store.Store, names []string) map[string][]byte {
	t.Helper()
	all := map[string][]byte{}
	for _, name := range names {
		content, err := s.Get(t.Context(), name)
		check(t, err)
		all[name] = content
	}
	return all
}

// Objects returns all objects of a store, as a backup does.
func Objects(t testing.TB, s store.Store) map[string][]byte {
	t.Helper()
	return contents(t, s, Names(t, s, ""))
}

// Replace removes all objects of a store, and puts others.
func Replace(t testing.TB, s store.Store, objects map[string][]byte) {
	t.Helper()
	for _, name := range Names(t, s, "") {
		check(t, s.Delete(t.Context(), name))
	}
	for name, content := range objects {
		check(t, s.PutIfAbsent(t.Context(), name, content))
	}
}

// Read reads every object outside _forebay/, as a consumer of the whole prefix does.
func Read(t testing.TB, s store.Store) []sinktest.Seen {
	t.Helper()
	names := slices.DeleteFunc(Names(t, s, ""), func(name string) bool { return strings.HasPrefix(name, "_forebay/_") })
	return formattest.Batches(t, contents(t, s, names))
}

// Leftovers lists probes, and the uploads of batches that their lane's cursor has passed.
func Leftovers(t testing.TB, s store.Store) []string {
	t.Helper()
	own := Names(t, s, "_forebay/")
	left := slices.DeleteFunc(slices.Clone(own), func(name string) bool { return !strings.Contains(name, "_probe-") })
	for _, u := range Uploads(t, s) {
		id, _ := format.BatchOf(u.Name)
		if slices.ContainsFunc(own, func(name string) bool {
			cursor, err := record.ParseBatchID(strings.TrimPrefix(name, "_forebay/_cursor-"))
			return err == nil && cursor.Lane == id.Lane && cursor.Seq > id.Seq
		}) {
			left = append(left, "an upload of "+u.Name)
		}
	}
	return left
}

// Uploads lists the unfinished uploads.
func Uploads(t testing.TB, s store.Store) (all []store.Upload) {
	t.Helper()
	for u, err := range s.Unfinished(t.Context()) {
		check(t, err)
		all = append(all, u)
	}
	return all
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
