package sqltest

import (
	"bytes"
	"encoding/json"
	"testing"
	"unicode/utf8"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
)

// Raw is the target for records without a mapping.
func Raw() sqlsink.Target { return sqlsink.Target{Table: "raw", Mode: sqlsink.Insert, Create: true} }

// Conformance runs sinktest.
func (f *Flavor) Conformance(t *testing.T) {
	sinktest.Run(t, func(t testing.TB) *sinktest.Harness {
		d := f.New(t)
		each := func(t testing.TB, statements func(table string) []string) {
			for _, table := range []string{"raw", "forebay_sinks", "forebay_lanes", "forebay_ledger", "forebay_positions"} {
				d.Exec(t, statements(table)...)
			}
		}
		return &sinktest.Harness{
			Kind: f.Kind, Variants: 2, Fences: true, Read: d.read, Takes: f.takes, Poison: d.poison(),
			Make: func(t testing.TB, variant int) sinks.Sink {
				if variant == 0 {
					return d.Sink(t, Raw())
				}
				target := Raw()
				target.Types = map[string]string{"headers": "json"}
				return d.Sink(t, target, `topic=topic`, `partition=partition`, `offset=offset`, `timestamp=timestamp`,
					`key=key`, `value=value`, `headers=toJSON(headers)`)
			},
			Copy: func(t testing.TB) func(testing.TB) {
				each(t, func(n string) []string { return []string{"CREATE TABLE copy_" + n + " AS SELECT * FROM " + n} })
				return func(t testing.TB) {
					each(t, func(n string) []string {
						return []string{"DELETE FROM " + n, "INSERT INTO " + n + " SELECT * FROM copy_" + n}
					})
				}
			},
			TakeAway: func(t testing.TB) func(testing.TB) {
				each(t, func(n string) []string { return []string{"ALTER TABLE " + n + " RENAME TO away_" + n} })
				return func(t testing.TB) { // fails if a table was made in its place
					each(t, func(n string) []string { return []string{"ALTER TABLE away_" + n + " RENAME TO " + n} })
				}
			},
			Points: []sinktest.Point{{Name: "look"}, {Name: "rows"}, {Name: "ledger"}, {Name: "commit"}, {Name: "committed", Durable: true}},
			Inject: func(fault *sinktest.Fault) {
				d.mu.Lock()
				defer d.mu.Unlock()
				d.fault = fault
			},
			Refused: func(r *record.Record) { r.Headers = []record.Header{{Key: []byte("k"), Value: []byte{0xff}}} },
		}
	})
}

func (d *DB) poison() func(testing.TB, *record.Record) {
	if d.Poison == "" {
		return nil
	}
	return func(t testing.TB, r *record.Record) {
		d.Exec(t, d.Poison)
		r.Key = []byte("poison")
	}
}

func (f *Flavor) takes(r *record.Record) bool {
	for _, h := range r.Headers {
		if !utf8.Valid(h.Key) || !utf8.Valid(h.Value) {
			return false
		}
	}
	return r.Timestamp > -1<<50 && r.Timestamp < 1<<50 && (f.MaxRecord == 0 || r.Size() < f.MaxRecord)
}

// read reads the table back as records. A table has no order, so the offsets give one.
func (d *DB) read(t testing.TB) []sinktest.Seen {
	t.Helper()
	rows, err := d.SQL.QueryContext(t.Context(), `SELECT topic, "partition", "offset", `+d.Millis+`, "key", "value", headers FROM raw ORDER BY 3`)
	Must(t, err)
	defer rows.Close()
	var seen sinktest.Seen
	for rows.Next() {
		var r record.Record
		var headers []byte
		Must(t, rows.Scan(&r.Topic, &r.Partition, &r.Offset, &r.Timestamp, &r.Key, &r.Value, &headers))
		var pairs [][2]*string
		Must(t, json.NewDecoder(bytes.NewReader(headers)).Decode(&pairs))
		for _, pair := range pairs {
			h := record.Header{Key: []byte(*pair[0])}
			if pair[1] != nil {
				h.Value = []byte(*pair[1])
			}
			r.Headers = append(r.Headers, h)
		}
		seen.Records = append(seen.Records, r)
	}
	Must(t, rows.Err())
	if seen.Records == nil {
		return nil
	}
	return []sinktest.Seen{seen}
}
