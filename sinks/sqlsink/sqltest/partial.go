package sqltest

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sqlsink"
)

func (c FieldCases) partial(t *testing.T) {
	c.DB.Exec(t, `CREATE TABLE people (id int PRIMARY KEY, name varchar(9) NOT NULL, note text, state varchar(9) DEFAULT 'new', since int,
		CHECK (state = 'new' OR note IS NOT NULL))`)
	target := sqlsink.Target{Table: "people", Mode: sqlsink.Upsert, Absent: sqlsink.Keep, Preserve: []string{"since"}}
	sink := Open(t, c.sink(t, target, ofJSON()), 1, 1)
	Deliver(t, sink, 1, 1, Lines(`{"id":9,"note":"no name"}`), 0)
	Deliver(t, sink, 1, 2, Lines(`{"id":1,"name":"A","since":1}`, `{"id":1,"note":"called"}`, `{"id":1,"since":2}`,
		`{"id":2,"name":"B","note":"x"}`, `{"id":2,"note":null}`))
	Deliver(t, sink, 1, 3, Lines(`{"id":1,"name":"Z","state":"paid"}`))
	c.DB.Expect(t, "SELECT * FROM people ORDER BY 1", "1|Z|called|paid|1 2|B|NULL|new|NULL")
	noticesHave(t, sink)

	again := sinks.Redelivery{Spans: []sinks.Span{{Topic: "t"}}}
	if note := sink.(sinks.RepeatFinder).Removal(t.Context(), again).Note; !strings.Contains(note, "preserve are not corrected") {
		t.Errorf("a rewind says %q", note)
	}

	each := mapping.Config{Fields: "json", Each: "json(value)"}
	Deliver(t, Open(t, c.sink(t, target, each), 2, 4), 2, 4, Lines(`[{"id":1,"name":"Y","state":"sent"},{"id":2,"name":"C","state":"new"}]`))

	target.Absent, target.Preserve = "", []string{"since", "snice"}
	sink = Open(t, c.sink(t, target, ofJSON()), 3, 5)
	Deliver(t, sink, 3, 5, Lines(`{"id":1,"name":"R"}`))
	c.DB.Expect(t, "SELECT * FROM people WHERE id = 1", "1|R|NULL|new|1")
	noticesHave(t, sink, `their fields: "note", "state". `, `listed in preserve: "snice". `)

	target.Absent, target.Preserve = sqlsink.Reset, nil
	sink = Open(t, c.sink(t, target, ofJSON()), 4, 6)
	Deliver(t, sink, 4, 6, Lines(`{"id":1,"name":"S"}`))
	c.DB.Expect(t, "SELECT * FROM people WHERE id = 1", "1|S|NULL|new|NULL")
	noticesHave(t, sink)
}

// partialRest applies drifting records as partial updates. Each row then has the newest value of
// every field, in its column or in the rest.
func (c FieldCases) partialRest(t *testing.T) {
	keys := []string{`"a"`, `"A"`, `"it's \"?\\"`, `"é"`}
	eachSeed(t, 2, func(t *testing.T, seed int) {
		random := rand.New(rand.NewPCG(uint64(seed), 2))
		target := copyOf(fmt.Sprint("patched", seed))
		target.Key, target.Absent, target.DeleteOnNil = []string{"k"}, sqlsink.Keep, true
		if seed%2 == 1 {
			target.Version = "ver"
		}
		f, want := c.feed(t, target, withRest()), map[string]map[string]json.RawMessage{}
		for batch := range slices.Chunk(driftingRecords(random, 120), 30) {
			for i := range batch {
				rec, key := &batch[i], keys[random.IntN(len(keys))]
				fields := members(t, string(rec.Value))
				fields["k"] = json.RawMessage(key)
				fields["ver"] = strconv.AppendInt(nil, 100+rec.Offset+random.Int64N(9), 10)
				value, err := json.Marshal(fields)
				Must(t, err)
				rec.Key, rec.Value = []byte(key), value
				switch {
				case random.IntN(20) == 0:
					rec.Value = nil
					delete(want, key)
				case want[key] == nil:
					want[key] = fields
				case target.Version == "" || string(fields["ver"]) >= string(want[key]["ver"]):
					maps.Copy(want[key], fields)
				}
			}
			Must(t, refuseNone(t.Context(), f.deliver(t, batch, len(batch))))
			c.DB.Expect(t, "SELECT count(*) FROM "+target.Table, strconv.Itoa(len(want)))
			for _, row := range c.DB.rows(t, "SELECT * FROM "+target.Table) {
				fields := want[strconv.Quote(row["k"])]
				if err := checkRow(maps.Clone(fields), members(t, row["_rest"]), row, map[string]columnUse{}); err != nil {
					t.Fatalf("%v\nwant %s\n row %q", err, fields, row)
				}
			}
		}
	})
}

// deepest has a record that is nested as deep as the limit allows, and one that exceeds it.
func (c FieldCases) deepest(t *testing.T) {
	nested := func(levels int) string { return strings.Repeat("[", levels) + "1" + strings.Repeat("]", levels) }
	c.DB.Exec(t, "CREATE TABLE deep (id int PRIMARY KEY, _rest text)")
	target := sqlsink.Target{Table: "deep", Mode: sqlsink.Upsert, Absent: sqlsink.Keep}
	sink := Open(t, c.sink(t, target, withRest()), 1, 1)
	Deliver(t, sink, 1, 1, Lines(`{"id":1,"a":`+nested(511)+`}`, `{"id":1,"a":`+nested(512)+`}`), 1)
	Deliver(t, sink, 1, 2, Lines(`{"id":1,"b":2}`))
	c.expectRest(t, "deep", "id", `{"a":`+nested(511)+`,"b":2}`)
}
