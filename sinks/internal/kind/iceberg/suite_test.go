package iceberg

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"unicode/utf8"

	"github.com/parquet-go/parquet-go"

	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/internal/crosstest"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/tablefile"
	"forebay/sinks/internal/kind/iceberg/warehouse"
	"forebay/sinks/sinktest"
)

func TestIcebergSuite(t *testing.T) {
	t.Parallel()
	sinktest.Run(t, func(t testing.TB) *sinktest.Harness { return harness(newLake(t, "")) })
}

func TestIcebergCases(t *testing.T) {
	t.Parallel()
	runCases(t, "")
}

func TestIcebergOnTheRealCatalog(t *testing.T) {
	url := "http://" + testserver.Iceberg(t, testserver.Options{}).Addr
	t.Run("Cases", func(t *testing.T) { runCases(t, url) })
	t.Run("AcrossFormats", func(t *testing.T) { acrossFormats(t, url, crosstest.Seeds{First: 7000, Count: 6}) })
	t.Run("Suite", func(t *testing.T) {
		sinktest.Run(t, func(t testing.TB) *sinktest.Harness { return harness(newLake(t, url)) })
	})
}

func harness(l *lake) *sinktest.Harness {
	var armed *sinktest.Fault
	var littered bool
	return &sinktest.Harness{
		Kind: Kind(), Fences: true, Variants: 2,
		Make: func(_ testing.TB, variant int) sinks.Sink {
			l.settings.Compression = []format.Compression{format.Snappy, format.None}[variant]
			s := l.sink()
			intercept(s, faulty(&armed))
			return s
		},
		Read: func(testing.TB) []sinktest.Seen { return []sinktest.Seen{{Records: l.records()}} },
		Leftovers: func(testing.TB) []string {
			if littered { // a dead process deletes nothing, and a live one nothing in doubt
				return nil
			}
			return l.orphans()
		},
		Points: []sinktest.Point{{Name: "create"}, {Name: "put"}, {Name: "commit"}, {Name: "answer", Durable: true}},
		Inject: func(f *sinktest.Fault) {
			armed, littered = f, f.Kind == sinktest.Crash || f.Point == "commit"
		},
		Refused: func(r *sinks.Record) { r.Headers = []sinks.Header{{Key: []byte{0xff}}} },
		Takes: func(r *sinks.Record) bool {
			return r.Timestamp < 1e18 && r.Timestamp > -1e18 &&
				!slices.ContainsFunc(r.Headers, func(h sinks.Header) bool { return !utf8.Valid(h.Key) })
		},
		Copy: func(testing.TB) func(testing.TB) {
			rollBack := l.checkpoint()
			return func(testing.TB) { rollBack() }
		},
		TakeAway: func(testing.TB) func(testing.TB) {
			giveBack := l.takeAway()
			return func(testing.TB) { giveBack() }
		},
	}
}

// records reads the table of a sink without a mapping.
func (l *lake) records() (all []sinks.Record) {
	bytesOf := func(v parquet.Value) []byte {
		if v.IsNull() {
			return nil
		}
		return append([]byte{}, v.ByteArray()...)
	}
	for row := range l.read().Rows(l.t) {
		rec := sinks.Record{
			Topic: row.Get("topic").String(), Partition: row.Get("partition").Int32(), Offset: row.Get("offset").Int64(),
			Timestamp: row.Get("timestamp").Int64() / 1000, Key: bytesOf(row.Get("key")), Value: bytesOf(row.Get("value")),
		}
		for i, key := range row["headers.element.key"] {
			if !key.IsNull() {
				rec.Headers = append(rec.Headers, sinks.Header{Key: bytesOf(key), Value: bytesOf(row["headers.element.value"][i])})
			}
		}
		all = append(all, rec)
	}
	return all
}

// step runs at each point of a sink's work. Its error ends the call.
type step func(ctx context.Context, point string) error

// faulty returns the step of one process.
func faulty(armed **sinktest.Fault) step {
	var mu sync.Mutex
	dead := false
	return func(ctx context.Context, point string) error {
		mu.Lock()
		defer mu.Unlock()
		f := *armed
		switch {
		case dead:
			return sinktest.ErrCrashed
		case f == nil || f.Point != point:
			return nil
		}
		*armed, dead = nil, f.Kind == sinktest.Crash
		close(f.Reached)
		if f.Kind == sinktest.Hang {
			<-ctx.Done()
		}
		return sinktest.ErrInjected
	}
}

func intercept(s *Sink, step step) {
	s.table.catalog, s.table.files.Storage = steppedClient{s.table.catalog, step}, steppedStorage{s.table.files.Storage, step}
}

// once runs a function the next time that a sink reaches a point.
func once(s *Sink, point string, do func() error) {
	var passed atomic.Bool
	intercept(s, func(_ context.Context, reached string) error {
		if reached != point || passed.Swap(true) {
			return nil
		}
		return do()
	})
}

type steppedClient struct {
	client
	step step
}

func (c steppedClient) Commit(ctx context.Context, r []catalog.Requirement, u []catalog.Update) (*catalog.Metadata, error) {
	if err := c.step(ctx, "commit"); err != nil {
		return nil, err
	}
	m, err := c.client.Commit(ctx, r, u)
	if err != nil {
		return nil, err
	}
	return m, c.step(ctx, "answer")
}

type steppedStorage struct {
	tablefile.Storage
	step step
}

func (s steppedStorage) Create(ctx context.Context, location string) (warehouse.File, error) {
	if err := s.step(ctx, "create"); err != nil {
		return nil, err
	}
	return s.Storage.Create(ctx, location)
}

func (s steppedStorage) Put(ctx context.Context, location string, content []byte) error {
	if err := s.step(ctx, "put"); err != nil {
		return err
	}
	return s.Storage.Put(ctx, location, content)
}

func (s steppedStorage) Delete(ctx context.Context, location string) error {
	if err := s.step(ctx, "delete"); err != nil {
		return err
	}
	return s.Storage.Delete(ctx, location)
}
