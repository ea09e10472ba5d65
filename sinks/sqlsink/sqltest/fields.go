package sqltest

import (
	"context"
	"fmt"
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

// FieldCases are the cases of fields and unwrap. They also run on a database in a file.
type FieldCases struct {
	// DB needs only its SQL. Each case has its own tables.
	DB  *DB
	New func(sqlsink.Target, sinks.Env) (sinks.Sink, error)
}

func (f *Flavor) fields(t *testing.T) {
	d := f.New(t)
	c := FieldCases{d, func(target sqlsink.Target, env sinks.Env) (sinks.Sink, error) {
		return sqlsink.NewServer(d.Config(d.Addr, d.Space, target, env))
	}}
	c.Run(t)
	t.Run("LostRace", c.lostRace)
}

// Run runs the cases.
func (c FieldCases) Run(t *testing.T) {
	t.Run("Existing", c.existing)
	t.Run("Keys", c.keys)
	t.Run("Made", c.made)
	t.Run("Names", c.names)
	t.Run("TableCounts", c.tableCounts)
	t.Run("Grows", c.grows)
	t.Run("Required", c.required)
	t.Run("Advice", c.advice)
	t.Run("Unseen", c.unseen)
	t.Run("Each", c.each)
	t.Run("Awaited", c.awaited)
	t.Run("Changes", c.changes)
	t.Run("Spellings", c.spellings)
	t.Run("SplitFields", c.splitFields)
	t.Run("DistinctFields", c.distinctFields)
	t.Run("OnlyNull", c.onlyNull)
	t.Run("Unstored", unstoredCases{c}.unstored)
	t.Run("Database", c.database)
	t.Run("NarrowColumns", c.narrowColumns)
	t.Run("EventKeys", c.eventKeys)
	t.Run("LastingWarnings", lastingCases{c}.lastingWarnings)
	t.Run("Precision", precisionCases{c}.precision)
	t.Run("Flattened", c.flattened)
	t.Run("Partial", c.partial)
	t.Run("PartialRest", c.partialRest)
	t.Run("SoftDeletes", softDeleteCases{c}.softDeletes)
	t.Run("Truncates", truncateCases{c}.truncates)
	t.Run("ChangeEvents", eventCases{c}.changeEvents)
	t.Run("EqualKeys", c.equalKeys)
	t.Run("Overflows", c.overflows)
	t.Run("Deepest", c.deepest)
	t.Run("Rest", c.rest)
	t.Run("WideRows", c.wideRows)
	t.Run("Drift", c.drift)
	t.Run("LeavesMappingSchema", c.leavesMappingSchema)
	t.Run("DeletesByAPlainKey", c.deletesByAPlainKey)
	t.Run("WarnsOfAKeysText", c.warnsOfAKeysText)
	t.Run("TablePerType", c.tablePerType)
}

func ofJSON(columns ...mapping.Column) mapping.Config {
	return mapping.Config{Fields: "json", Columns: columns}
}

func insertInto(table string) sqlsink.Target {
	return sqlsink.Target{Table: table, Mode: sqlsink.Insert, Create: true}
}

func (c FieldCases) sink(t *testing.T, target sqlsink.Target, source mapping.Config) sinks.Sink {
	t.Helper()
	program, err := mapping.Compile(source)
	Must(t, err)
	sink, err := c.New(target, sinks.Env{Mapper: program})
	Must(t, err)
	t.Cleanup(func() { _ = sink.Close() })
	return sink
}

func reasonsHave(t *testing.T, refused []record.Refusal, parts ...string) {
	t.Helper()
	for i, part := range parts {
		if !strings.Contains(refused[i].Reason, part) {
			t.Errorf("refused for %q, want %q", refused[i].Reason, part)
		}
	}
}

// holdsBack expects a batch to fail before any record is refused.
func holdsBack(t *testing.T, sink sinks.Sink, seq uint64, recs []record.Record, part string) {
	t.Helper()
	holdsBackBatch(t, sink, sinktest.NewBatch(1, seq, recs), part)
}

// refusesUnlessDropped expects one of several tables to refuse a record, but not to lose it.
func refusesUnlessDropped(t *testing.T, sink sinks.Sink, seq uint64, rec []record.Record, part string) {
	t.Helper()
	batch := sinktest.NewBatch(1, seq, rec)
	batch.DropsRefused = true
	holdsBackBatch(t, sink, batch, part)
	reasonsHave(t, Deliver(t, sink, 1, seq, rec, 0), part)
}

func holdsBackBatch(t *testing.T, sink sinks.Sink, batch record.Batch, part string) {
	t.Helper()
	err := sink.Deliver(t.Context(), batch, func(_ context.Context, r []record.Refusal) error {
		t.Errorf("settled with %v", r)
		return nil
	})
	if err == nil || !strings.Contains(record.Reveal(err.Error()), part) {
		t.Fatalf("got %v, want %q", err, part)
	}
}

func auditFinds(t *testing.T, sink sinks.Sink, recs []record.Record, want ...int64) {
	t.Helper()
	if got := readbacktest.Unmatched(t, sink.(readback.Source), recs); !slices.Equal(got, want) {
		t.Errorf("offsets %v differ, want %v", got, want)
	}
}

func (c FieldCases) existing(t *testing.T) {
	c.DB.Exec(t, `CREATE TABLE has (user_id int, state varchar(9) DEFAULT 'new', twice int GENERATED ALWAYS AS (user_id * 2) STORED,
		never int, _topic text, _partition int, _offset bigint)`)
	sink := Open(t, c.sink(t, insertInto("has"), ofJSON()), 1, 1)
	recs := Lines(`{"userId":1,"twice":9,"offset":9}`, `{"UserID":9,"user_id":2,"state":null}`, `{"state":"paid"}`,
		`{"userId":1,"UserID":2}`, `{"schema":{},"payload":{}}`, `{}`, `{"user_id":10.75}`)
	reasonsHave(t, Deliver(t, sink, 1, 1, recs, 3, 4, 5, 6), "both match", "unwrap", "no field", "addColumns")
	c.DB.Expect(t, "SELECT * FROM has ORDER BY _offset", "1|new|2|NULL|t|0|0 2|NULL|4|NULL|t|0|1 NULL|paid|NULL|NULL|t|0|2")
	c.DB.Exec(t, "UPDATE has SET never = 1 WHERE _offset = 1")
	auditFinds(t, sink, recs[:3]) // no record sets the column, so it is the application's
	c.DB.Exec(t, "UPDATE has SET user_id = 1 WHERE _offset = 2")
	auditFinds(t, sink, recs[:3], 2)

	var tally record.Tally
	ctx := tally.Attach(t.Context())
	Must(t, sink.Deliver(ctx, sinktest.NewBatch(1, 2, recs[:1]), func(context.Context, []record.Refusal) error { return nil }))
	if f := tally.Findings(); fmt.Sprint(f.Unused) != "map[offset:{}]" || f.Columns["never"] != (record.ColumnUse{Rows: 1}) ||
		!f.Columns["user_id"].Filled || !f.Columns["state"].Filled {
		t.Errorf("the findings are %+v", f)
	}
}

func (c FieldCases) keys(t *testing.T) {
	c.DB.Exec(t, `CREATE TABLE by_pk (user_id int PRIMARY KEY, seq_no int, state varchar(9) DEFAULT 'new')`)
	target := sqlsink.Target{Table: "by_pk", Mode: sqlsink.Upsert, DeleteOnNil: true, Version: "seqNo"}
	recs := Lines(`{"userId":1,"seqNo":1,"state":"a"}`, `{"userId":1,"seqNo":3}`, `{"userId":1,"seqNo":2}`, `{"userId":2,"seqNo":1}`, ``, `{"seqNo":1}`)
	recs[4].Key, recs[4].Value = []byte("2"), nil
	Deliver(t, Open(t, c.sink(t, target, ofJSON()), 1, 1), 1, 1, recs, 5)
	c.DB.Expect(t, "SELECT * FROM by_pk", "1|3|new")

	target = sqlsink.Target{Table: "sums", Mode: sqlsink.Accumulate, Create: true, Key: []string{"page"}, Update: map[string]string{"n": "n + excluded.n"}}
	sink := Open(t, c.sink(t, target, ofJSON()), 1, 1)
	reasonsHave(t, Deliver(t, sink, 1, 1, Lines(`{"junk":1}`), 0), `no field "page"`)
	Deliver(t, sink, 1, 2, Lines(`{"page":"a","n":1}`, `{"page":"a","n":2}`))
	c.DB.Expect(t, "SELECT * FROM sums", "a|3|t|0|0")
}

func (c FieldCases) made(t *testing.T) {
	sink := Open(t, c.sink(t, insertInto("made"), ofJSON(mapping.Column{Name: "seen", Unit: "s"})), 1, 1)
	recs := Lines(`{"id":1,"price":10,"at":"2024-06-10T08:13:20.123456+02:00","tags":[1],"mixed":true,"none":null,"seen":1718000000,"ok":true}`,
		`{"id":2,"price":10.75,"mixed":"yes","tiny":1e-40}`, `{"id":3,"none":{"a":1},"mixed":1.50,"late":1}`, `{"id":10.75}`)
	Deliver(t, sink, 1, 1, recs[:2])
	reasonsHave(t, Deliver(t, sink, 1, 2, recs[2:], 3), "addColumns")
	c.DB.Expect(t, `SELECT id, tags, mixed, "none", _offset FROM made ORDER BY 1`, `1|[1]|true|NULL|0 2|NULL|yes|NULL|1 3|NULL|1.50|{"a":1}|2`)
	c.DB.Expect(t, `SELECT id FROM made WHERE price > 9 AND (price = 10.75 AND tiny * 1e0 > 0 OR ok AND seen BETWEEN '2024-06-09' AND '2024-06-12') ORDER BY 1`, "1 2")
	auditFinds(t, sink, recs[:3])
}

func (c FieldCases) names(t *testing.T) {
	var many strings.Builder
	for i := range 3000 {
		fmt.Fprintf(&many, `"f%d":"x",`, i)
	}
	target := insertInto("odd_{topic}")
	target.AddColumns = true
	sink := Open(t, c.sink(t, target, ofJSON()), 1, 1)
	recs := Lines(`{"order":1,"e":2,"E":3,"id":4,"_id":5,"a\"); --?":6,"_offset":7,"forebay_id":8,"xmin":9,"":0,"\u0000":0,"`+
		strings.Repeat("n", 300)+`":0}`, `{`+many.String()+`"z":1}`)
	recs[1].Topic = "wide"
	Deliver(t, sink, 1, 1, recs)
	Deliver(t, sink, 1, 2, recs)
	c.DB.Expect(t, "SELECT DISTINCT * FROM odd_t", "1|2|3|4|5|6|7|8|9|t|0|0")
	c.DB.Expect(t, "SELECT f189 FROM odd_wide", "x x")
}

func (c FieldCases) grows(t *testing.T) {
	target := insertInto("grows")
	target.AddColumns = true
	sink := Open(t, c.sink(t, target, ofJSON()), 1, 1)
	recs := Lines(`{"price":10,"later":null}`, `{"price":10.75,"later":10}`, `{"later":"x"}`)
	Deliver(t, sink, 1, 1, recs[:1])
	Deliver(t, sink, 1, 2, recs[1:2])
	Deliver(t, sink, 1, 3, recs[2:], 2)
	c.DB.Expect(t, "SELECT later FROM grows WHERE price IN (10, 10.75) ORDER BY _offset", "NULL 10")
	auditFinds(t, sink, recs[:2])

	// A column that the sink has added is widened too.
	target.Table, target.Mode, target.Key = "grows_keyed", sqlsink.Upsert, []string{"id"}
	sink = Open(t, c.sink(t, target, ofJSON()), 1, 1)
	for i, line := range []string{`{"id":1}`, `{"id":1,"n":1,"ok":true,"l":[],"d":0.5}`, `{"id":1,"n":1.5}`} {
		Deliver(t, sink, 1, uint64(1+i), Lines(line))
	}
	c.DB.Expect(t, "SELECT id FROM grows_keyed WHERE n = 1.5", "1")
}

func (c FieldCases) required(t *testing.T) {
	for _, table := range []string{"needs", "stated", "listed"} {
		c.DB.Exec(t, "CREATE TABLE "+table+" (id int, tenant int NOT NULL)")
	}
	lacks := Lines(`{"id":1}`)
	sink := Open(t, c.sink(t, insertInto("needs"), ofJSON()), 1, 1)
	holdsBack(t, sink, 1, lacks, "give the column a default")
	Deliver(t, sink, 1, 1, Lines(`{"id":1}`, `{"id":2,"tenant":1}`), 0)
	Deliver(t, sink, 1, 2, lacks, 0)
	Deliver(t, Open(t, c.sink(t, insertInto("stated"), ofJSON(mapping.Column{Name: "tenant"})), 1, 1), 1, 1, lacks, 0)
	listed := mapping.Config{Columns: []mapping.Column{{Name: "id", Value: "offset"}}}
	refusesUnlessDropped(t, Open(t, c.sink(t, insertInto(`{"listed"}`), listed), 1, 1), 1, lacks, "tenant")
}

func (c FieldCases) each(t *testing.T) {
	source := mapping.Config{Fields: "json", Each: "json(value)"}
	sink := Open(t, c.sink(t, insertInto("items"), source), 1, 1)
	recs := Lines(`[{"n":1},{"n":2}]`, `[{"n":3},{"n":4}]`, `[{"n":5},{"n":"x"}]`)
	Deliver(t, sink, 1, 1, recs[:1])
	Deliver(t, sink, 1, 2, recs[1:], 2)
	preview, err := sink.(sinks.Previewer).Preview(t.Context())
	Must(t, err)
	if preview.Close != nil {
		defer preview.Close()
	}
	const origin = `,"_topic":"t","_partition":0,"_offset":0}` + "\n"
	if out, _, refused, err := preview.Append(t.Context(), nil, &recs[0]); string(out) != `{"n":1`+origin+`{"n":2`+origin {
		t.Errorf("the preview is %s: %v, %v", out, refused, err)
	}
	statement, err := sink.(sqlsink.Proposer).ProposeTable("proposed", slices.Values([]*sinks.Row{&preview.Rows.List[0]}))
	Must(t, err)
	c.DB.Exec(t, statement, "INSERT INTO proposed SELECT * FROM items")
	finder := sink.(sinks.RepeatFinder)
	again := sinks.Redelivery{Topics: []string{"t"}, Spans: []sinks.Span{{Topic: "t", First: 1, Last: 1}}}
	for _, want := range []sinks.Repeats{sinks.RepeatsFound, sinks.RepeatsNone} {
		if got, err := finder.FindRepeats(t.Context(), again); got != want {
			t.Errorf("found %q, want %q: %v", got, want, err)
		}
		c.DB.Exec(t, finder.Removal(t.Context(), again).Statements...)
	}
	c.DB.Expect(t, "SELECT n FROM items ORDER BY 1", "1 2")
}
