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
		sink := probed(t, d, 1, 1)
		// Only a full claim writes the owner's row.
		d.Exec(t, "ALTER TABLE forebay_sinks ADD CHECK (false) NOT VALID")
		sqltest.Play(t, sqltest.Open(t, sink, 1, 1), 1, "a b")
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
	for name, restore := range map[string]string{
		"RestoredWithoutTheLane":  "TRUNCATE raw, forebay_lanes, forebay_ledger",
		"RestoredWithTheSameTerm": "TRUNCATE raw, forebay_ledger; UPDATE forebay_lanes SET next = 1, had = 0",
	} {
		t.Run(name, func(t *testing.T) {
			d := f.New(t)
			sqltest.Play(t, sqltest.Open(t, d.Sink(t, sqltest.Raw()), 1, 1), 1, "a b")
			sink := probed(t, d, 2, 2)
			d.Exec(t, restore)
			err := sink.Open(t.Context(), sqltest.Identity(2, 2))
			if _, lacks := errors.AsType[*sinks.LacksError](err); !lacks {
				t.Errorf("the opening of a database that has lost its batch returned %v", err)
			}
		})
	}
	t.Run("Dropped", func(t *testing.T) {
		d := f.New(t)
		sqltest.Play(t, sqltest.Open(t, d.Sink(t, sqltest.Raw()), 1, 1), 1, "a b")
		sink := probed(t, d, 2, 2)
		d.Exec(t, "DROP TABLE raw")
		err := <-sqltest.Start(t.Context(), sqltest.Open(t, sink, 2, 2), 2, 2, "c")
		var reopening interface{ Reopens() bool }
		if !errors.As(err, &reopening) {
			t.Errorf("the delivery to a dropped table returned %v, which does not open the sink again", err)
		}
		sqltest.Must(t, sink.Close())
		if err := sink.Open(t.Context(), sqltest.Identity(2, 2)); !errors.Is(err, sinks.ErrAbsent) {
			t.Errorf("the next opening returned %v", err)
		}
		d.Expect(t, "SELECT (to_regclass('raw') IS NULL)::int", "1")
	})
}
