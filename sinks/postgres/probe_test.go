package postgres

import (
	"errors"
	"testing"

	"forebay/sinks"
	"forebay/sinks/sqlsink/sqltest"
)

// openingAfterAProbe: a leader probes each sink, and then opens it again with a shorter claim. That
// claim must still notice whatever has happened to the lane in between.
func openingAfterAProbe(t *testing.T, f *sqltest.Flavor) {
	probed := func(t *testing.T, d *sqltest.DB, term, next uint64) sinks.Sink {
		t.Helper()
		sink := d.Sink(t, sqltest.Raw())
		sqltest.Must(t, sink.Open(sinks.AsProbe(t.Context()), sqltest.Identity(term, next)))
		sqltest.Must(t, sink.Close())
		return sink
	}
	t.Run("Unchanged", func(t *testing.T) {
		d := f.New(t)
		sqltest.Play(t, sqltest.Open(t, probed(t, d, 1, 1), 1, 1), 1, "a b")
		d.Expect(t, "SELECT count(*) FROM raw", "2")
	})
	t.Run("Fenced", func(t *testing.T) {
		d := f.New(t)
		sink := probed(t, d, 1, 1)
		sqltest.Open(t, d.Sink(t, sqltest.Raw()), 2, 1)
		if err := sink.Open(t.Context(), sqltest.Identity(1, 1)); !errors.Is(err, sinks.ErrFenced) {
			t.Errorf("the opening of an old term returned %v", err)
		}
	})
	t.Run("Restored", func(t *testing.T) {
		d := f.New(t)
		sqltest.Play(t, sqltest.Open(t, d.Sink(t, sqltest.Raw()), 1, 1), 1, "a b")
		sink := probed(t, d, 2, 2)
		d.Exec(t, "TRUNCATE raw, forebay_lanes, forebay_ledger")
		if err := sink.Open(t.Context(), sqltest.Identity(2, 2)); err == nil {
			t.Error("the sink has opened a database that has lost its batch")
		}
	})
}
