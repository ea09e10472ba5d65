package sqltest

import (
	"fmt"
	"testing"

	"forebay/internal/readback"
	"forebay/internal/readback/readbacktest"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// timeColumn is a time in the second that begins at 2026-03-01 10:00:00.
func timeColumn(name string, micros int64) sourceColumn {
	return sourceColumn{name, `"type":"int64","name":"io.debezium.time.MicroTimestamp"`, fmt.Sprint(1772359200e6 + micros)}
}

// priceColumn is 19.9949, in a decimal(12,4).
func priceColumn(name string) sourceColumn {
	const schema = `"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"4","connect.decimal.precision":"12"}`
	return sourceColumn{name, schema, `"Aw0N"`}
}

// fineRow is finer than the table of coarseTable in three columns.
func fineRow(id int) record.Record {
	return inserted(1, intColumn("id", id), timeColumn("seen", 123456), priceColumn("price"),
		sourceColumn{"score", `"type":"double"`, "0.3333333333333333"})
}

func (c FieldCases) isFile() bool { return c.DB.Flavor == nil }

// precisionCases are the cases for columns that are less precise than their values.
type precisionCases struct{ FieldCases }

// millisType is a time with milliseconds, which is the only precision that SQLite enforces.
func (c precisionCases) millisType() string {
	if !c.isFile() && c.DB.Kind.Name == "postgres" {
		return "timestamp(3)"
	}
	return "datetime(3)"
}

// coarseTable returns the target for a new table, and the columns that round a fineRow.
func (c precisionCases) coarseTable(t *testing.T, name string) (_ sqlsink.Target, rounded string) {
	t.Helper()
	c.DB.Exec(t, "CREATE TABLE "+name+" (id int PRIMARY KEY, seen "+c.millisType()+", price decimal(10,2), score float4)")
	target := upsertInto(name)
	target.Absent = sqlsink.Keep
	if c.isFile() {
		return target, `source: "seen". `
	}
	return target, `source: "price", "score", "seen". `
}

// accepts delivers records without a refusal, and expects the audit, a rewind's trial and the
// preview for `validate --connect` to agree with the delivery.
func (l *leaders) accepts(recs ...record.Record) {
	t := l.t
	t.Helper()
	batch, refused := l.deliver(recs...)
	Must(t, refuseNone(t.Context(), refused))
	readbacktest.Finds(t, l.sink.(readback.Source), "equal", batch)

	trial, err := l.sink.(readback.TrialSource).Trial(t.Context())
	Must(t, err)
	defer trial.Close()
	var outcome readback.Outcome
	Must(t, trial.Try(t.Context(), &recs[0], &outcome))
	Must(t, outcome.Refused)

	server, ok := l.sink.(sqlsink.ServerSink)
	if !ok || l.target.AddColumns {
		return
	}
	preview, ok := server.PreviewStored(t.Context())
	if !ok {
		t.Fatal("the table gives no preview")
	}
	refusal, err := sinks.ApplyAll(t.Context(), preview.Mapper, &recs[0], preview.Rows)
	Must(t, err)
	Must(t, refusal)
	_, err = preview.Line(nil, &preview.Rows.List[0])
	Must(t, err)
}

func (l *leaders) refuses(rec record.Record, reason string) {
	l.t.Helper()
	_, refused := l.deliver(rec)
	if len(refused) != 1 {
		l.t.Fatalf("refused %v, want one record", refused)
	}
	reasonsHave(l.t, refused, reason)
}

func (c precisionCases) precision(t *testing.T) {
	t.Run("RoundsAndWarns", c.roundsAndWarns)
	t.Run("Settings", c.precisionSettings)
	t.Run("AddColumns", c.precisionWithAddColumns)
	t.Run("OtherTypes", c.otherCoarseTypes)
	t.Run("Arrays", c.growingArrays)
	t.Run("TimeAsNumber", c.timeAsNumber)
	t.Run("Key", c.coarseKey)
	t.Run("Version", c.coarseVersion)
}

func (c precisionCases) roundsAndWarns(t *testing.T) {
	target, rounded := c.coarseTable(t, "coarse")
	l := c.leaders(t, target, ofEvents())
	l.deliver(inserted(1, intColumn("id", 1), timeColumn("seen", 5000)))
	noticesHave(t, l.sink)
	l.accepts(fineRow(1))
	noticesHave(t, l.sink, rounded)
	l.restartWarns(rounded)
	if c.isFile() {
		c.DB.Expect(t, "SELECT +seen, price FROM coarse", "2026-03-01T10:00:00.123Z|19.9949")
		l.alterWarns(retyped("coarse", "seen", "datetime"))
		return
	}
	c.DB.Expect(t, "SELECT price FROM coarse WHERE seen = '2026-03-01 10:00:00.123'", "19.99")
	l.alterWarns(retyped("coarse", "price", "decimal(12,4)"), `source: "score", "seen". `)
}

func (c precisionCases) precisionSettings(t *testing.T) {
	const refuses = `records to be refused: column "seen"`
	target, rounded := c.coarseTable(t, "chosen_loss")
	target.PrecisionLoss = "refuse"
	l := c.leaders(t, target, ofEvents())
	l.refuses(fineRow(1), "cannot store the source value")
	l.restartWarns(refuses)

	l.target.PrecisionLoss = ""
	l.restartWarns()
	l.accepts(fineRow(1))
	l.restartWarns(rounded)

	l.target.PrecisionLoss = "round"
	l.restartWarns()
	l.accepts(fineRow(1))
	l.restartWarns()
	l.refuses(inserted(1, intColumn("id", 1), textColumn("price", "007")), "cannot store the source value")
}

func (c precisionCases) precisionWithAddColumns(t *testing.T) {
	target, _ := c.coarseTable(t, "coarse_growing")
	target.AddColumns, target.PrecisionLoss = true, "round"
	l := c.leaders(t, target, ofEvents())
	l.accepts(inserted(1, intColumn("id", 1), timeColumn("seen", 123456), priceColumn("price"), priceColumn("added")))
	l.restartWarns()
	c.DB.Expect(t, "SELECT added FROM coarse_growing", "19.9949")

	l.target.PrecisionLoss = ""
	if c.isFile() { // the sink does not rebuild a table that a person has created
		l.restartWarns()
		l.refuses(fineRow(1), `unless precisionLoss = "round"`)
		return
	}
	c.DB.Expect(t, "SELECT price FROM coarse_growing", "19.99")
	l.restartWarns()
	l.deliver(fineRow(1))
	c.DB.Expect(t, "SELECT price FROM coarse_growing WHERE seen = '2026-03-01 10:00:00.123456'", "19.9949")
	noticesHave(t, l.sink)
}

// otherCoarseTypes covers the types that addColumns does not widen for their precision.
func (c precisionCases) otherCoarseTypes(t *testing.T) {
	if c.isFile() {
		t.Skip("SQLite has no such types")
	}
	const double, list, span = `"type":"double"`, `"type":"array","items":{"type":"double"}`, `"type":"int64","name":"io.debezium.time.MicroDuration"`
	type values struct{ sql, schema, exact, finer string }
	cases := []values{{"double(10,2)", double, "1.25", "1.255"}}
	if c.DB.Kind.Name == "postgres" {
		cases = []values{{"numeric(4,1)[]", list, "[1.5,null]", "[1.5,1.26]"}, {"interval(0)", span, "2000000", "2500000"}}
	}
	if c.DB.FloatJSON {
		cases = append(cases, values{"json", `"type":"string","name":"io.debezium.data.Json"`, `"[1.5]"`, `"[75745750256803.59]"`})
	}
	for i, v := range cases {
		target := copyOf(fmt.Sprint("other_coarse", i))
		c.DB.Exec(t, "CREATE TABLE "+target.Table+" (id int PRIMARY KEY, v "+v.sql+")")
		finer := inserted(1, intColumn("id", 1), sourceColumn{"v", v.schema, v.finer})
		l := c.leaders(t, target, ofEvents())
		l.accepts(inserted(1, intColumn("id", 1), sourceColumn{"v", v.schema, v.exact}))
		l.restartWarns()
		l.accepts(finer)
		l.restartWarns(`less precise than their source: "v". `)

		l.target.PrecisionLoss = "refuse"
		l.restartWarns()
		l.refuses(finer, "cannot store the source value")
		l.target.PrecisionLoss = "round"
		l.restartWarns()
		l.accepts(finer)
		noticesHave(t, l.sink)
	}
}

func (c precisionCases) growingArrays(t *testing.T) {
	if c.isFile() || c.DB.Kind.Name != "postgres" {
		t.Skip("only PostgreSQL has arrays")
	}
	row := func(id int, integer, count string, scale int) record.Record {
		const decimals = `"type":"array","items":{"type":"bytes","name":"org.apache.kafka.connect.data.Decimal",` +
			`"parameters":{"scale":"%d","connect.decimal.precision":"%d"}}`
		return inserted(1, intColumn("id", id),
			sourceColumn{"counts", `"type":"array","items":{"type":"` + integer + `"}`, "[" + count + "]"},
			sourceColumn{"prices", fmt.Sprintf(decimals, scale, 4+scale), `["B88="]`})
	}
	l := c.leaders(t, copyOf("growing_arrays"), ofEvents())
	l.accepts(row(1, "int32", "1", 2))
	l.accepts(row(2, "int64", "5000000000", 3))
	c.DB.Expect(t, "SELECT counts::text, prices::text FROM growing_arrays ORDER BY id", "{1}|{19.990} {5000000000}|{1.999}")
}

func (c precisionCases) timeAsNumber(t *testing.T) {
	c.DB.Exec(t, "CREATE TABLE time_as_number (id int PRIMARY KEY, seen bigint)")
	l := c.leaders(t, upsertInto("time_as_number"), ofEvents())
	l.refuses(inserted(1, intColumn("id", 1), timeColumn("seen", 0)), "set a unit in mapping.columns")
}

func (c precisionCases) coarseKey(t *testing.T) {
	c.DB.Exec(t, "CREATE TABLE coarse_key (seen "+c.millisType()+" PRIMARY KEY, n int)")
	l := c.leaders(t, upsertInto("coarse_key"), ofEvents())
	l.deliver(inserted(1, timeColumn("seen", 1000), intColumn("n", 1)))
	for _, loss := range []string{"", "round"} {
		l.target.PrecisionLoss = loss
		l.reopen()
		l.refuses(inserted(1, timeColumn("seen", 1001), intColumn("n", 2)), "rows could merge")
	}
	c.DB.Expect(t, "SELECT n FROM coarse_key", "1")
}

// coarseVersion: a version that was rounded up does not hold back a newer event.
func (c precisionCases) coarseVersion(t *testing.T) {
	c.DB.Exec(t, "CREATE TABLE coarse_version (id int PRIMARY KEY, seen "+c.millisType()+", n int)")
	target := upsertInto("coarse_version")
	target.Version = "seen"
	l := c.leaders(t, target, ofEvents())
	event := func(micros int) record.Record {
		return inserted(1, intColumn("id", 1), timeColumn("seen", int64(micros)), intColumn("n", micros))
	}
	l.deliver(event(5600))
	l.accepts(event(5700), event(5800))
	l.deliver(event(1200))
	c.DB.Expect(t, "SELECT n FROM coarse_version", "5800")
}
