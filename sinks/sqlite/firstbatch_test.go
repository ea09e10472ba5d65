package sqlite

import (
	"context"
	"errors"
	"testing"

	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink/sqltest"
)

func ofFields(t *testing.T, path, table string) Config {
	t.Helper()
	p, err := mapping.Compile(sinks.Mapping{Fields: "json"})
	sqltest.Must(t, err)
	return Config{Path: path, Table: table, Create: true, Mapper: p}
}

// firstBatchStoppedAt stops a new sink at its nth step, and repeats the work in the next term. It
// returns false if there are fewer steps.
func firstBatchStoppedAt(t *testing.T, cfg Config, n int) bool {
	t.Helper()
	s, id, recs := newSink(t, cfg), identity(1, 1), lines(0, `{"id":1}`)
	s.point = func(context.Context, string) error {
		n--
		if n < 0 {
			return sinktest.ErrCrashed
		}
		return nil
	}
	id.New = true
	err := s.Open(t.Context(), id)
	if err == nil {
		id.New, err = false, s.Deliver(t.Context(), batch(1, 1, recs...), new(recorder).settle)
	}
	s.point = nil
	sqltest.Must(t, closeAndWait(s))

	s, id.Term = newSink(t, cfg), 2
	open(t, s, id)
	deliver(t, s, batch(2, 1, recs...))
	sqltest.Must(t, closeAndWait(s))
	expect(t, cfg.Path, "SELECT id FROM t", "1")
	return errors.Is(err, sinktest.ErrCrashed)
}

func TestAnAwaitedTableSurvivesAStopAtEachStep(t *testing.T) {
	for n, more := 0, true; more; n++ {
		cfg := ofFields(t, dbPath(t), "t")
		more = firstBatchStoppedAt(t, cfg, n)
		run(t, cfg.Path, "DROP TABLE t")
		if err := newSink(t, cfg).Open(t.Context(), identity(3, 2)); !errors.Is(err, sinks.ErrAbsent) {
			t.Errorf("step %d: a dropped table gives %v", n, err)
		}
	}
}

func TestASharedPatternSurvivesAStopAtEachStep(t *testing.T) {
	for n, more := 0, true; more; n++ {
		cfg := ofFields(t, dbPath(t), "{topic}")
		first, id := newSink(t, cfg), identity(1, 1)
		id.Sink = "first"
		open(t, first, id)
		deliver(t, first, batch(1, 1))
		cfg.Neighbours = &sinks.Neighbours{Self: "pages", Apart: []string{"first"}}
		more = firstBatchStoppedAt(t, cfg, n)
		expect(t, cfg.Path, "SELECT sink, term, had FROM forebay_sinks JOIN forebay_lanes USING (target) ORDER BY 1", "first|1|1\npages|2|1")
	}
}
