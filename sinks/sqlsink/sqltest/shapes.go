package sqltest

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
)

func growing(table string) sqlsink.Target {
	target := insertInto(table)
	target.AddColumns = true
	return target
}

func withRest(columns ...mapping.Column) mapping.Config {
	return mapping.Config{Fields: "json", Rest: "_rest", Columns: columns}
}

// oneByOne delivers each record as a batch, through a sink that has just started.
func (c FieldCases) oneByOne(t *testing.T, target sqlsink.Target, source mapping.Config, recs []record.Record) (last sinks.Sink) {
	t.Helper()
	for i := range recs {
		n := uint64(i + 1)
		last = Open(t, c.sink(t, target, source), n, n)
		Deliver(t, last, n, n, recs[i:i+1])
	}
	return last
}

// expectRest compares the rest column of all rows. A database may add spaces to JSON.
func (c FieldCases) expectRest(t *testing.T, table, order, want string) {
	t.Helper()
	var got []string
	for _, row := range c.DB.rows(t, "SELECT _rest FROM "+table+" ORDER BY "+order) {
		sorted, err := json.Marshal(members(t, row["_rest"]))
		Must(t, err)
		got = append(got, string(sorted))
	}
	if got := strings.Join(got, " "); got != want {
		t.Errorf("the rest of %s is\n     %s\nwant %s", table, got, want)
	}
}

func (c FieldCases) spellings(t *testing.T) {
	recs := Lines(`{"U":1,"_id":2}`, `{"u":3,"id":4}`, `{"u":5.5,"U":6}`, `{"u":7}`)
	auditFinds(t, c.oneByOne(t, growing("cased"), ofJSON(), recs), recs)
	c.DB.Expect(t, `SELECT "U", _id, id FROM cased ORDER BY _offset`, "1|2|NULL NULL|NULL|4 6|NULL|NULL NULL|NULL|NULL")
	c.DB.Expect(t, `SELECT _offset FROM cased WHERE u_ IN (3, 5.5, 7) ORDER BY 1`, "1 2 3")

	// A renamed column, and one that a person has made, match by their names.
	c.DB.Exec(t, `ALTER TABLE cased RENAME COLUMN _id TO old_id`, `ALTER TABLE cased ADD COLUMN user_id int`)
	Deliver(t, Open(t, c.sink(t, growing("cased"), ofJSON()), 5, 5), 5, 5, Lines(`{"oldId":8,"userId":9}`))
	c.DB.Expect(t, "SELECT old_id FROM cased WHERE user_id = 9", "8")

	keyed := growing("cased_key")
	keyed.Mode, keyed.Key = sqlsink.Upsert, []string{"id"}
	c.oneByOne(t, keyed, ofJSON(), Lines(`{"ID":7,"id":1}`, `{"ID":7,"id":2}`, `{"Id":3}`))
	c.DB.Expect(t, `SELECT id, "ID_" FROM cased_key ORDER BY 1`, "1|7 2|7 3|NULL")
}

// splitFields follows both remedies that the warning about two spellings offers.
func (c FieldCases) splitFields(t *testing.T) {
	const warning = `field "ship_to" in column "ship_to", and the differently spelled field "shipTo" in column "shipTo"`
	l := c.leaders(t, growing("split"), ofJSON())
	l.deliver(Lines(`{"id":1,"_id":1,"ship_to":1}`)...)
	l.deliver(Lines(`{"id":2,"shipTo":2}`)...)
	noticesHave(t, l.sink, warning)
	l.restartWarns(warning)

	unfixed := l.sink
	l.target.SeparateSpellings = []string{"shipTo"}
	l.restartWarns()

	l.sink, l.target.SeparateSpellings, l.source = unfixed, nil, ofJSON(mapping.Column{Name: "ship_to"})
	l.reopen()
	l.deliver(Lines(`{"id":3,"shipTo":3}`)...)
	noticesHave(t, l.sink, warning)
	c.DB.Exec(t, `UPDATE split SET ship_to = "shipTo" WHERE ship_to IS NULL`, `ALTER TABLE split DROP COLUMN "shipTo"`)
	l.deliver(Lines(`{"id":4,"shipTo":4}`)...)
	noticesHave(t, l.sink)
	c.DB.Expect(t, "SELECT ship_to FROM split ORDER BY id", "1 2 3 4")
}

// distinctFields has two spellings in one record, which shows that they are different fields.
func (c FieldCases) distinctFields(t *testing.T) {
	for table, source := range map[string]mapping.Config{"both": ofJSON(), "both_listed": ofJSON(mapping.Column{Name: "u"})} {
		l := c.leaders(t, growing("has_"+table), source)
		l.deliver(Lines(`{"u":1,"U":2}`)...)
		noticesHave(t, l.sink)
		l.reopen()
		l.deliver(Lines(`{"U":3}`)...)
		noticesHave(t, l.sink)
	}
}

func (c FieldCases) onlyNull(t *testing.T) {
	source := ofJSON(mapping.Column{Name: "listed"}, mapping.Column{Name: "computed", Value: "json(value).felt"})
	recs := Lines(`{"id":1,"felt":null,"listed":null}`, `{"listed":null}`, `{"felt":9,"listed":9}`, `{"felt":10,"listed":10}`)
	auditFinds(t, c.oneByOne(t, growing("felt"), source, recs), recs)
	c.DB.Expect(t, "SELECT max(felt), max(listed), max(computed) FROM felt", "10|10|10")
}

func (c FieldCases) rest(t *testing.T) {
	c.DB.Exec(t, `CREATE TABLE rests (id int NOT NULL, user_id int, rest int, price decimal(6,2), _rest text, _topic text, _partition int, _offset bigint)`)
	sink := Open(t, c.sink(t, insertInto("rests"), withRest(mapping.Column{Name: "price"})), 1, 1)
	recs := Lines(`{"id":1,"userId":"7","rest":1}`, `{"id":2,"userId":"n/a","_rest":[1],"x":null}`, `{"id":3,"userId":1,"UserID":2}`,
		`{"id":4,"Price":1.005,"user_id":"007"}`, `{"id":"x"}`)
	var tally record.Tally
	Must(t, sink.Deliver(tally.Attach(t.Context()), sinktest.NewBatch(1, 1, recs[:4]), refuseNone))
	Deliver(t, sink, 1, 2, recs[4:], 4)
	c.DB.Expect(t, "SELECT user_id, rest FROM rests ORDER BY id", "7|1 NULL|NULL NULL|NULL NULL|NULL")
	c.DB.Expect(t, "SELECT id FROM rests WHERE price > 1", "4")
	c.expectRest(t, "rests", "id", `{} {"_rest":[1],"userId":"n/a","x":null} {"UserID":2,"userId":1} {"Price":1.005,"user_id":"007"}`)
	if f := tally.Findings(); f.Rest != "_rest" || f.Columns["user_id"].Misfits != 2 || f.Columns["price"].Misfits != 1 {
		t.Errorf("the findings are %+v", f)
	}
	c.DB.Exec(t, "UPDATE rests SET _rest = NULL WHERE id = 2")
	auditFinds(t, sink, recs[:4], 1)

	// One odd value among the first does not turn numbers into text.
	Deliver(t, Open(t, c.sink(t, growing("odd"), withRest()), 1, 1), 1, 1, Lines(`{"n":9}`, `{"n":"-"}`, `{"n":true}`, `{"n":"10"}`, `{}`))
	c.DB.Expect(t, "SELECT n FROM odd WHERE n > 0 ORDER BY n", "9 10")
	c.expectRest(t, "odd", "_offset", `{} {"n":"-"} {"n":true} {"n":"10"} {}`)

	c.DB.Exec(t, "CREATE TABLE rest_events (a int, b date, _op text, _rest text)")
	events := mapping.Config{Unwrap: "debezium", Rest: "_rest"}
	sink = Open(t, c.sink(t, insertInto("rest_events"), events), 1, 1)
	Deliver(t, sink, 1, 1, changeEvents(true, "c"), 0)
	c.DB.Exec(t, "ALTER TABLE rest_events DROP COLUMN b")
	Deliver(t, sink, 1, 2, changeEvents(true, "c"))
	c.expectRest(t, "rest_events", "a", `{"b":0,"v":0}`)
}

func refuseNone(_ context.Context, refused []record.Refusal) error {
	if len(refused) > 0 {
		return fmt.Errorf("refused %v", refused)
	}
	return nil
}

func (c FieldCases) wideRows(t *testing.T) {
	var columns []string
	for i := range 100 {
		columns = append(columns, fmt.Sprintf("c%d int", i))
	}
	c.DB.Exec(t, "CREATE TABLE wide_rows ("+strings.Join(columns, ", ")+")")
	sink := Open(t, c.sink(t, insertInto("wide_rows"), mapping.Config{Fields: "json", Each: "json(value)"}), 1, 1)
	recs := Lines("["+strings.Repeat(`{"c1":1},`, 19_999)+`{"c1":1}]`, `[{"c1":2}]`)
	reasonsHave(t, Deliver(t, sink, 1, 1, recs, 0), "20000 rows of 100 columns")
	c.DB.Expect(t, "SELECT c1 FROM wide_rows", "2")
}

// rows returns the values of each row that are not NULL, by the names of their columns.
func (d *DB) rows(t *testing.T, query string) (all []map[string]string) {
	t.Helper()
	names, rows := d.query(t, query)
	for _, values := range rows {
		row := map[string]string{}
		for i, v := range values {
			if v.Valid {
				row[names[i]] = v.String
			}
		}
		all = append(all, row)
	}
	return all
}

// members reads a JSON object. "" has none.
func members(t *testing.T, object string) map[string]json.RawMessage {
	t.Helper()
	all := map[string]json.RawMessage{}
	Must(t, json.Unmarshal([]byte(cmp.Or(object, "{}")), &all))
	return all
}
