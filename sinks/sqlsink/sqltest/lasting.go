package sqltest

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
)

// sourceColumn is a field of a change event. schema has the members of its Connect schema, and
// value is JSON.
type sourceColumn struct{ name, schema, value string }

func intColumn(name string, n int) sourceColumn {
	return sourceColumn{name, `"type":"int32"`, fmt.Sprint(n)}
}

func textColumn(name, text string) sourceColumn {
	return sourceColumn{name, `"type":"string"`, `"` + text + `"`}
}

func connectStruct(columns []sourceColumn) (fields, payload string) {
	var schemas, values []string
	for _, c := range columns {
		schemas = append(schemas, fmt.Sprintf(`{"field":%q,%s}`, c.name, c.schema))
		values = append(values, fmt.Sprintf(`%q:%s`, c.name, c.value))
	}
	return "[" + strings.Join(schemas, ",") + "]", "{" + strings.Join(values, ",") + "}"
}

// inserted returns Debezium's event for a new row, whose first keyColumns columns are its key.
func inserted(keyColumns int, row ...sourceColumn) record.Record {
	fields, payload := connectStruct(row)
	rec := record.Record{Topic: "t", Value: fmt.Appendf(nil, `{"schema":{"type":"struct","name":"db.t.Envelope","fields":[`+
		`{"field":"after","type":"struct","fields":%s},{"field":"source","type":"struct","fields":[]},{"field":"op","type":"string"}]},`+
		`"payload":{"before":null,"after":%s,"source":{},"op":"c"}}`, fields, payload)}
	if keyColumns > 0 {
		fields, payload = connectStruct(row[:keyColumns])
		rec.Key = fmt.Appendf(nil, `{"schema":{"type":"struct","fields":%s},"payload":%s}`, fields, payload)
	}
	return rec
}

// leaders is one lane whose sink is replaced in each new term, as after a restart or a failover.
type leaders struct {
	FieldCases
	t      *testing.T
	target sqlsink.Target
	source mapping.Config

	sink      sinks.Sink
	term, seq uint64
	offset    int64
}

func (c FieldCases) leaders(t *testing.T, target sqlsink.Target, source mapping.Config) *leaders {
	t.Helper()
	l := &leaders{FieldCases: c, t: t, target: target, source: source}
	l.reopen()
	return l
}

// reopen opens a new sink with the current settings, and with the notices of the previous one.
func (l *leaders) reopen() {
	l.t.Helper()
	l.term++
	next := l.FieldCases.sink(l.t, l.target, l.source)
	if l.sink != nil {
		noticeSet(next).Restore(savedNotices(l.t, l.sink))
	}
	l.sink = Open(l.t, next, l.term, l.seq+1)
}

// rewind opens the same sink again, so that it receives the batches from seq on.
func (l *leaders) rewind(seq uint64) {
	l.t.Helper()
	Must(l.t, l.sink.Close())
	id := Identity(l.term, seq)
	id.Forget, id.Held = true, l.seq+1
	Must(l.t, l.sink.Open(l.t.Context(), id))
	l.seq = seq - 1
}

// restartWarns reopens the sink, and expects a notice for each part.
func (l *leaders) restartWarns(parts ...string) {
	l.t.Helper()
	l.reopen()
	noticesHave(l.t, l.sink, parts...)
}

// alterWarns changes the database while the sink is idle, and expects a notice for each part.
func (l *leaders) alterWarns(statements []string, parts ...string) {
	l.t.Helper()
	l.DB.Exec(l.t, statements...)
	Must(l.t, l.sink.(sinks.Watcher).Watch(l.t.Context()))
	noticesHave(l.t, l.sink, parts...)
}

// deliver returns the batch and its refusals.
func (l *leaders) deliver(recs ...record.Record) (b record.Batch, refused []record.Refusal) {
	l.t.Helper()
	for i := range recs {
		recs[i].Offset = l.offset
		l.offset++
	}
	l.seq++
	b = sinktest.NewBatch(l.term, l.seq, recs)
	Must(l.t, l.sink.Deliver(l.t.Context(), b, func(_ context.Context, r []record.Refusal) error {
		refused = r
		return nil
	}))
	return b, refused
}

// expectNotes counts the ledger's notes about warnings, which only versions 0.5 and 0.6 write.
func (l *leaders) expectNotes(want int) {
	l.t.Helper()
	query := "SELECT count(*) FROM forebay_ledger WHERE target = '%s' AND log_id = '' AND seq > 1 AND sink NOT LIKE 'alterations %%'"
	l.DB.Expect(l.t, fmt.Sprintf(query, l.target.Table), fmt.Sprint(want))
}

// expectUnsaved fails if the saved notices contain a value.
func (l *leaders) expectUnsaved(value string) {
	l.t.Helper()
	if saved := fmt.Sprint(savedNotices(l.t, l.sink)); strings.Contains(saved, value) {
		l.t.Errorf("the saved notices contain a value: %s", saved)
	}
}

// retyped returns statements that give a column another type in every dialect.
func retyped(table, column, typ string) []string {
	return []string{"ALTER TABLE " + table + " DROP COLUMN " + column, "ALTER TABLE " + table + " ADD COLUMN " + column + " " + typ}
}

func upsertInto(table string) sqlsink.Target {
	return sqlsink.Target{Table: table, Mode: sqlsink.Upsert}
}

// lastingCases are the cases for warnings that must survive a change of leader.
type lastingCases struct{ FieldCases }

func (c lastingCases) lastingWarnings(t *testing.T) {
	t.Run("Resets", c.lastingResets)
	t.Run("Keys", c.lastingKeys)
	t.Run("Types", c.lastingTypes)
	t.Run("Narrow", func(t *testing.T) { c.lastingNarrow(t, "pinned", (*leaders).reopen) })
	t.Run("NarrowAfterRewind", func(t *testing.T) { c.lastingNarrow(t, "repinned", func(l *leaders) { l.rewind(l.seq) }) })
	t.Run("MissingTable", c.lastingMisfit)
	t.Run("OtherTable", c.lastingOtherTable)
	t.Run("Imported", oldNoteCases(c).oldWarnings)
}

func (c lastingCases) lastingResets(t *testing.T) {
	c.DB.Exec(t, "CREATE TABLE reset (id int PRIMARY KEY, a int, b int, c int, d int)")
	target := upsertInto("reset")
	target.Preserve = []string{"typo"}
	l := c.leaders(t, target, ofJSON())
	l.deliver(Lines(`{"id":1,"a":1,"b":1}`)...)
	l.restartWarns(`fields: "c", "d". `, `preserve: "typo". `)
	l.deliver(Lines(`{"id":1,"a":1,"c":1,"d":1}`)...)
	l.restartWarns(`fields: "b", "c", "d". `, `preserve: "typo". `)
	l.alterWarns([]string{"ALTER TABLE reset DROP COLUMN d"}, `fields: "b", "c". `, `preserve: "typo". `)
	l.expectNotes(0)

	l.target.Preserve = []string{"c"}
	l.restartWarns(`fields: "b". `)
	l.target.Absent = sqlsink.Keep
	l.restartWarns()
}

// lastingOtherTable gives the sink another table, and leaves the old one as it is.
func (c lastingCases) lastingOtherTable(t *testing.T) {
	c.DB.Exec(t, "CREATE TABLE former_t (id int PRIMARY KEY, a int)")
	l := c.leaders(t, upsertInto("former_{topic}"), ofJSON())
	l.deliver(Lines(`{"id":1,"b":1}`)...)
	codesAre(t, l.sink, notice.UnstoredField, notice.ColumnsReset)
	l.target.Table, l.seq = "latter_{topic}", 0
	l.restartWarns()
}

func (c lastingCases) lastingKeys(t *testing.T) {
	const otherKey, longerKey = "a different key than its events", "more key columns than the table"
	c.DB.Exec(t, "CREATE TABLE rekeyed (id int, region int PRIMARY KEY)")
	target := upsertInto("rekeyed")
	target.Absent = sqlsink.Keep
	l := c.leaders(t, target, ofEvents())
	l.deliver(inserted(1, intColumn("id", 1), intColumn("region", 1)))
	l.alterWarns([]string{"ALTER TABLE rekeyed ADD COLUMN unrelated int"}, otherKey)
	l.restartWarns(otherKey)
	l.alterWarns([]string{"DROP TABLE rekeyed", "CREATE TABLE rekeyed (id int PRIMARY KEY, region int)"})
	l.restartWarns()

	l.deliver(inserted(2, intColumn("id", 1), textColumn("tenant", "secret")))
	l.restartWarns(longerKey)
	if shown := record.Redact(fmt.Sprint(l.sink.(sinks.Notifier).Notices())); strings.Contains(shown, "tenant") {
		t.Errorf("the name of a field is no longer private: %s", shown)
	}
	l.expectNotes(0)
	l.expectUnsaved("secret")
	l.target.IgnoreEventKey = true
	l.restartWarns()
}

func (c lastingCases) lastingTypes(t *testing.T) {
	c.DB.Exec(t, "CREATE TABLE mistyped (id int PRIMARY KEY, a int, b int)")
	target := upsertInto("mistyped")
	target.Absent = sqlsink.Keep
	l := c.leaders(t, target, ofEvents())
	l.deliver(inserted(1, intColumn("id", 1), textColumn("a", "secret")), inserted(1, intColumn("id", 1), textColumn("b", "007")))
	l.restartWarns(`records to be refused: column "a"`, `records to be refused: column "b"`)
	l.expectUnsaved("secret")
	l.alterWarns(retyped("mistyped", "a", "text"), `column "b"`)
	l.restartWarns(`column "b"`)
	l.source.Columns = []mapping.Column{{Name: "b", Type: "int"}}
	l.restartWarns()
}

// lastingNarrow blocks the widening of a column with a view, or in a file with a foreign column.
func (c lastingCases) lastingNarrow(t *testing.T, table string, reopen func(*leaders)) {
	if !c.isFile() && c.DB.Kind.Name != "postgres" {
		t.Skip("a view does not keep this database from changing a column")
	}
	const narrow = `narrower type than its source in column "v"`
	target := copyOf(table)
	target.Absent = sqlsink.Keep
	l := c.leaders(t, target, ofEvents())
	l.deliver(inserted(1, intColumn("id", 1), intColumn("v", 1)))
	c.DB.Exec(t, "CREATE VIEW pin AS SELECT v FROM "+table, "ALTER TABLE "+table+" ADD COLUMN extra int DEFAULT 1")
	l.deliver(inserted(1, intColumn("id", 2), textColumn("v", "2")))
	reopen(l)
	noticesHave(t, l.sink, narrow)

	// The warning of an earlier opening must not keep the sink from trying again.
	c.DB.Exec(t, "DROP VIEW pin", "ALTER TABLE "+table+" DROP COLUMN extra")
	l.deliver(inserted(1, intColumn("id", 3), textColumn("v", "3")))
	noticesHave(t, l.sink)
	l.restartWarns()
}

func (c lastingCases) lastingMisfit(t *testing.T) {
	l := c.leaders(t, copyOf("keyless_{topic}"), ofEvents())
	l.deliver(inserted(0, intColumn("id", 1)))
	l.restartWarns(`"keyless_t" is causing records to be refused: a new table needs a key`)
	c.DB.Exec(t, "CREATE TABLE keyless_t (id int PRIMARY KEY)")
	l.restartWarns()
}
