package sqltest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"forebay/internal/readback"
	"forebay/internal/readback/readbacktest"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
)

// flagSQL reads the flag alike in all databases.
const flagSQL = "CASE WHEN deleted THEN 'deleted' WHEN NOT deleted THEN 'live' END"

func softlyInto(table string) sqlsink.Target {
	return sqlsink.Target{Table: table, Mode: sqlsink.Upsert, Key: []string{"id"}, Create: true, DeleteOnNil: true, SoftDelete: "deleted"}
}

// withTombstones is [Lines], in which "-7" is the tombstone of the key 7.
func withTombstones(lines ...string) []record.Record {
	recs := Lines(lines...)
	for i, line := range lines {
		if key, deletes := strings.CutPrefix(line, "-"); deletes {
			recs[i].Key, recs[i].Value = []byte(key), nil
		}
	}
	return recs
}

// softDeleteCases are the cases for softDelete.
type softDeleteCases struct{ FieldCases }

func (c softDeleteCases) softDeletes(t *testing.T) {
	t.Run("Model", c.softModel)
	t.Run("Events", c.softEvents)
	t.Run("Listed", c.softListed)
	t.Run("Switched", c.softSwitched)
	t.Run("Namesake", c.softNamesake)
	t.Run("Settings", c.softSettings)
}

// softRow is the row of a key in softModel.
type softRow struct {
	a, b, state     string
	version, offset int64
}

// softModel compares random writes and deletes of a few keys with their effect one by one. The
// field b has no column, so it is stored in the rest.
func (c softDeleteCases) softModel(t *testing.T) {
	eachSeed(t, 4, func(t *testing.T, seed int) {
		random := rand.New(rand.NewPCG(uint64(seed), 3))
		target := softlyInto(fmt.Sprint("soft", seed))
		c.DB.Exec(t, "CREATE TABLE "+target.Table+" (id int PRIMARY KEY, a int, ver bigint, _rest text, _offset bigint, deleted boolean)")
		if target.Absent = sqlsink.Reset; seed&1 != 0 {
			target.Absent = sqlsink.Keep
		}
		if seed&2 != 0 {
			target.Version = "ver"
		}
		sink := Open(t, c.sink(t, target, withRest(mapping.Column{Name: "ver", Value: "timestamp"})), 1, 1)
		var rows [8]softRow
		var batches []record.Batch
		for seq := range uint64(8) {
			recs := make([]record.Record, 12)
			for i := range recs {
				id, offset := random.IntN(len(rows)), int64(int(seq)*len(recs)+i)
				recs[i] = record.Record{Topic: "t", Offset: offset, Timestamp: offset + random.Int64N(30), Key: fmt.Append(nil, id)}
				rows[id] = drawSoftChange(random, &target, &recs[i], rows[id])
			}
			Deliver(t, sink, 1, seq+1, recs)
			batches = append(batches, sinktest.NewBatch(1, seq+1, recs))
			var want []string
			for id, r := range rows {
				if r.state != "" {
					want = append(want, fmt.Sprintf("%d|%s|%s|%d|%d|%s", id, r.a, r.b, r.version, r.offset, r.state))
				}
			}
			c.DB.Expect(t, "SELECT id, a, _rest, ver, _offset, "+flagSQL+" FROM "+target.Table+" ORDER BY 1", strings.Join(want, " "))
		}
		readbacktest.Finds(t, sink.(readback.Source), "equal", batches...)
	})
}

// drawSoftChange gives a record its value, and returns the row of its key afterwards.
func drawSoftChange(random *rand.Rand, target *sqlsink.Target, rec *record.Record, old softRow) softRow {
	row := old
	if target.Version != "" {
		row.version = rec.Timestamp
	}
	row.state = "deleted"
	deletes := random.IntN(2) == 0
	if !deletes {
		if old.state == "" || target.Absent == sqlsink.Reset {
			row.a, row.b = "NULL", "NULL"
		}
		field := "a"
		if random.IntN(2) == 0 {
			row.a = fmt.Sprint(rec.Offset)
		} else {
			field, row.b = "b", fmt.Sprintf(`{"b":%d}`, rec.Offset)
		}
		rec.Value = fmt.Appendf(nil, `{"id":%s,%q:%d}`, rec.Key, field, rec.Offset)
		row.state, row.version, row.offset = "live", rec.Timestamp, rec.Offset
	}
	if (deletes && old.state == "") || (target.Version != "" && rec.Timestamp < old.version) {
		return old
	}
	return row
}

// softEvent returns Debezium's event, followed by the tombstone if it is a delete.
func softEvent(op string, id, lsn int, body string) []record.Record {
	after := fmt.Sprintf(`{"id":%d,"body":%q}`, id, body)
	if op == "d" {
		after = "null"
	}
	event := record.Record{Topic: "t", Key: fmt.Appendf(nil, `{"id":%d}`, id)}
	tombstone := event
	event.Value = fmt.Appendf(nil, `{"before":null,"after":%s,"source":{"lsn":%d},"op":%q}`, after, lsn, op)
	if op == "d" {
		return []record.Record{event, tombstone}
	}
	return []record.Record{event}
}

func (c softDeleteCases) softEvents(t *testing.T) {
	const unchanged = "__debezium_unavailable_value"
	recs := slices.Concat(
		softEvent("c", 1, 10, "a"), softEvent("u", 1, 11, unchanged), softEvent("d", 1, 12, ""), softEvent("u", 1, 11, "stale"),
		softEvent("c", 2, 20, "b"), softEvent("d", 2, 19, ""),
		softEvent("c", 3, 30, "c"), softEvent("d", 3, 31, ""), softEvent("u", 3, 32, unchanged),
		softEvent("d", 4, 40, ""))
	for i := range recs {
		recs[i].Offset = int64(i)
	}
	source := mapping.Config{Unwrap: "debezium", Columns: []mapping.Column{{Name: "lsn", Value: "source.lsn + 0", Type: "int"}}}
	for _, test := range []struct{ table, version, want string }{
		{"ordered", "lsn", "1|a|12|deleted 2|b|20|live 3|c|32|live"},
		{"arrived", "", "1|stale|11|live 2|b|20|deleted 3|c|32|live"},
	} {
		c.DB.Exec(t, "CREATE TABLE "+test.table+"_t (id int PRIMARY KEY, body text NOT NULL, lsn bigint, deleted boolean NOT NULL)")
		target := sqlsink.Target{Table: test.table + "_{topic}", Mode: sqlsink.Upsert, Version: test.version, SoftDelete: "deleted"}
		sink := Open(t, c.sink(t, target, source), 1, 1)
		Deliver(t, sink, 1, 1, recs)
		c.DB.Expect(t, "SELECT id, body, lsn, "+flagSQL+" FROM "+test.table+"_t ORDER BY 1", test.want)
		batch := sinktest.NewBatch(1, 1, recs)
		readbacktest.Finds(t, sink.(readback.Source), "equal", batch)
		c.DB.Exec(t, "UPDATE "+test.table+"_t SET deleted = NOT deleted WHERE id = 3")
		readbacktest.Finds(t, sink.(readback.Source), "11 changed", batch)
	}
}

// softListed has a mapping without fields, and a record without a mapping.
func (c softDeleteCases) softListed(t *testing.T) {
	source := mapping.Config{Columns: []mapping.Column{{Name: "id", Value: "int(key)"}, {Name: "n", Value: "int(value)"}}}
	recs := withTombstones("5", "-1", "x")
	recs[0].Key, recs[2].Key = recs[1].Key, recs[1].Key
	sink := Open(t, c.sink(t, softlyInto("soft_listed"), source), 1, 1)
	Deliver(t, sink, 1, 1, recs, 2)
	c.DB.Expect(t, "SELECT id, n, "+flagSQL+" FROM soft_listed", "1|5|deleted")

	preview, err := sink.(sinks.Previewer).Preview(t.Context())
	Must(t, err)
	if preview.Close != nil {
		defer preview.Close()
	}
	out, _, refused, err := preview.Append(t.Context(), nil, &recs[1])
	if got := strings.Replace(string(out), "true", "1", 1); got != `{"delete":{"id":1,"deleted":1}}`+"\n" {
		t.Errorf("the preview is %s: %v, %v", out, refused, err)
	}

	trial, err := sink.(readback.TrialSource).Trial(t.Context())
	Must(t, err)
	defer trial.Close()
	var outcome readback.Outcome
	Must(t, trial.Try(t.Context(), &recs[1], &outcome))
	if w := outcome.Writes; len(w) != 1 || w[0].Flags != readback.SoftDeletes {
		t.Errorf("a rewind sees %+v", outcome)
	}

	if server, ok := sink.(sqlsink.ServerSink); ok {
		script, err := server.Setup(sqlsink.SetupOptions{Sink: "s"})
		if text := script.String(); !strings.Contains(text, "ADD COLUMN") || !strings.Contains(text, "forebay: softDelete") {
			t.Errorf("the setup is %s: %v", text, err)
		}
	}

	target := softlyInto("soft_raw")
	target.Key = []string{"partition"}
	sink, err = c.New(target, sinks.Env{})
	Must(t, err)
	defer func() { Must(t, sink.Close()) }()
	Deliver(t, Open(t, sink, 1, 1), 1, 1, recs[:2])
	c.DB.Expect(t, `SELECT "offset", `+flagSQL+" FROM soft_raw", "0|deleted")
}

// failsToFit expects a table to be rejected before it gets a record.
func (c softDeleteCases) failsToFit(t *testing.T, target sqlsink.Target, next uint64, part string) {
	t.Helper()
	err := c.sink(t, target, ofJSON()).Open(t.Context(), Identity(next, next))
	if err == nil || !strings.Contains(err.Error(), part) {
		t.Errorf("got %v, want %q", err, part)
	}
}

// softSwitched turns the setting on and off for a table with rows.
func (c softDeleteCases) softSwitched(t *testing.T) {
	on := softlyInto("switched")
	off := on
	off.SoftDelete = ""
	Deliver(t, Open(t, c.sink(t, off, ofJSON()), 1, 1), 1, 1, Lines(`{"id":1,"n":1}`, `{"id":2,"n":2}`))
	c.failsToFit(t, on, 2, `softDelete column "deleted" does not exist`)
	on.AddColumns = true
	sink := Open(t, c.sink(t, on, ofJSON()), 2, 2)
	Deliver(t, sink, 2, 2, withTombstones("-2"))
	Deliver(t, sink, 2, 3, Lines(`{"id":3,"n":0.5}`))
	c.DB.Expect(t, "SELECT id, "+flagSQL+" FROM switched ORDER BY 1", "1|live 2|deleted 3|live")
	noticesHave(t, sink)
	c.failsToFit(t, off, 4, "marks soft-deleted rows")

	c.DB.Exec(t, "CREATE TABLE soft_text (id int PRIMARY KEY, deleted text)")
	c.failsToFit(t, softlyInto("soft_text"), 1, "choose a boolean column")
}

// softNamesake has records with a field of the flag's name.
func (c softDeleteCases) softNamesake(t *testing.T) {
	recs := Lines(`{"id":1,"deleted":7}`, `{"id":2,"deleted":null}`)
	Deliver(t, Open(t, c.sink(t, softlyInto("own_column"), ofJSON()), 1, 1), 1, 1, recs)
	c.DB.Expect(t, "SELECT deleted_, "+flagSQL+" FROM own_column ORDER BY id", "7|live NULL|live")

	c.DB.Exec(t, "CREATE TABLE no_column (id int PRIMARY KEY, deleted boolean)")
	reasonsHave(t, Deliver(t, Open(t, c.sink(t, softlyInto("no_column"), ofJSON()), 1, 1), 1, 1, recs, 0), "same name as the softDelete column")

	target := softlyInto("was_field")
	target.SoftDelete, target.AddColumns = "", true
	Deliver(t, Open(t, c.sink(t, target, ofJSON()), 1, 1), 1, 1, recs)
	target.SoftDelete = "deleted"
	c.failsToFit(t, target, 2, "already stores a record field")
}

func (c softDeleteCases) softSettings(t *testing.T) {
	program, err := mapping.Compile(ofJSON(mapping.Column{Name: "is_gone"}))
	Must(t, err)
	for want, change := range map[string]func(*sqlsink.Target){
		"combined with ignoreDuplicates": func(t *sqlsink.Target) { t.IgnoreDuplicates = true },
		`cannot be column "isGone"`:      func(t *sqlsink.Target) { t.SoftDelete = "isGone" },
		`cannot be column "deleted"`:     func(t *sqlsink.Target) { t.Preserve = []string{"deleted"} },
		"is not a valid name":            func(t *sqlsink.Target) { t.SoftDelete = "_offset" },
	} {
		target := softlyInto("unmade")
		change(&target)
		if _, err := c.New(target, sinks.Env{Mapper: program}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
