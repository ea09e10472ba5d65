package sqltest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math/big"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
)

// driftingNames differ in little but case and underscores, or are hard names for a column. None
// ends in an underscore, so a column's name tells its field.
func driftingNames() []string {
	return []string{
		"u", "U", "id", "_id", "ID", "userId", "user_id", "rest", "_rest", "_offset", "xmin", "a.b", "größe", "GRÖSSE",
		`it's "/*" */ \\?`, "", strings.Repeat("long", 20),
	}
}

// driftingValues has some values of each type.
func driftingValues() [][]string {
	return [][]string{
		{`0`, `1`, `-7`, `9007199254740993`},
		{`10`, `93.5`, `1.50`, `1e3`, `18446744073709551616`, `0.1234567890123456789012345678901234`, `1e80`},
		{`true`, `false`},
		{`"n/a"`, `""`, `"007"`, `"42"`, `"1.5"`, `"true"`, `"NaN"`, `"[1]"`, `"2024-06-10"`, `"é\n\"😀"`},
		{`"2024-06-10T08:13:20Z"`, `"2024-06-10T08:13:20.5+02:00"`, `"2024-06-10T08:13:20.123456789Z"`},
		{`[]`, `[1,"a",null]`, `{"a":{"b":2.5}}`, `{"n":0.12345678901234567890123}`},
		{`null`},
	}
}

// driftingRecords makes records whose fields come, go and change their type.
func driftingRecords(random *rand.Rand, n int) []record.Record {
	names, values := driftingNames(), driftingValues()
	types := map[string][]string{}
	lines := make([]string, n)
	for i := range lines {
		types[names[random.IntN(len(names))]] = values[random.IntN(len(values))]
		delete(types, names[random.IntN(len(names))])
		var fields []string
		for _, at := range random.Perm(len(names)) {
			if some := types[names[at]]; some != nil && random.IntN(5) > 0 {
				fields = append(fields, strconv.Quote(names[at])+":"+some[random.IntN(len(some))])
			}
		}
		lines[i] = "{" + strings.Join(fields, ",") + "}"
	}
	return Lines(lines...)
}

// drift cuts drifting records into batches of lanes that run at once, with the sink of the README.
// No record is refused, and each can be rebuilt from its row.
func (c FieldCases) drift(t *testing.T) {
	eachSeed(t, 4, func(t *testing.T, seed int) {
		random := rand.New(rand.NewPCG(uint64(seed), 1))
		target, recs := growing(fmt.Sprint("drift", seed)), driftingRecords(random, 150)
		lanes := make([][][]record.Record, 1+(seed+2)%3)
		for left := recs; len(left) > 0; {
			lane, n := random.IntN(len(lanes)), min(len(left), 1+random.IntN(15))
			lanes[lane] = append(lanes[lane], left[:n])
			left = left[n:]
		}
		c.deliverInLanes(t, target, lanes)
		rows := c.DB.rows(t, "SELECT * FROM "+target.Table+" ORDER BY _offset")
		if len(rows) != len(recs) {
			t.Fatalf("%d rows for %d records", len(rows), len(recs))
		}
		columns := map[string]columnUse{}
		for i, row := range rows {
			if err := checkRow(members(t, string(recs[i].Value)), members(t, row["_rest"]), row, columns); err != nil {
				t.Fatalf("%v\nrecord %s\n   row %q", err, recs[i].Value, row)
			}
		}
		if len(columns) < 10 {
			t.Errorf("only these fields have filled a column: %v", columns)
		}
		auditFinds(t, c.sink(t, target, withRest()), recs)
	})
}

func (c FieldCases) deliverInLanes(t *testing.T, target sqlsink.Target, lanes [][][]record.Record) {
	opened := make([]sinks.Sink, len(lanes))
	for lane := range lanes {
		id := Identity(1, 1)
		id.Lane, id.Next.Lane = uint32(lane), uint32(lane)
		opened[lane] = c.sink(t, target, withRest())
		Must(t, opened[lane].Open(t.Context(), id))
	}
	var group sync.WaitGroup
	for lane, batches := range lanes {
		group.Go(func() {
			for i, recs := range batches {
				batch := sinktest.NewBatch(1, uint64(i+1), recs)
				batch.ID.Lane = uint32(lane)
				deliver := func() error { return opened[lane].Deliver(t.Context(), batch, refuseNone) }
				err := again(t, deliver)
				for tries := 1; err != nil && tries < 4; tries++ { // a lane may lose many races in a row
					t.Logf("lane %d tries again: %v", lane, err)
					err = again(t, deliver)
				}
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	group.Wait()
}

// columnUse is the column of a field, and the one type of JSON that it stands for.
type columnUse struct{ column, jsonType string }

// checkRow fails unless the rest column, and below it the other columns, give exactly the record's
// values. columns collects what a reader must know for that, which must be the same in all rows.
func checkRow(want, rest map[string]json.RawMessage, row map[string]string, columns map[string]columnUse) error {
	for field, kept := range rest {
		if jsonType(kept) != jsonType(want[field]) || !sameJSON(want[field], kept) {
			return fmt.Errorf("the rest has another value for %q", field)
		}
		delete(want, field)
	}
	for column, stored := range row {
		field := strings.TrimRight(column, "_")
		if column == "_rest" || sinks.OriginKind(column) != "" || rest[field] != nil {
			continue
		}
		use := columnUse{column, jsonType(want[field])}
		if !holds(stored, want[field]) || cmp.Or(columns[field], use) != use {
			return fmt.Errorf("column %q has another value, or the field was %v before", column, columns[field])
		}
		columns[field] = use
		delete(want, field)
	}
	for field, v := range want {
		if jsonType(v) != "null" {
			return fmt.Errorf("the field %q is lost", field)
		}
	}
	return nil
}

func jsonType(v json.RawMessage) string {
	if len(v) == 0 {
		return "null"
	}
	return cmp.Or(map[byte]string{'n': "null", 't': "bool", 'f': "bool", '"': "text", '[': "nested", '{': "nested"}[v[0]], "number")
}

// sameJSON compares two values. It ignores spaces, and how a number or a text is spelled.
func sameJSON(a, b json.RawMessage) bool {
	switch jsonType(a) {
	case "number":
		return sameNumber(string(a), string(b))
	case "text":
		var x, y string
		return json.Unmarshal(a, &x) == nil && json.Unmarshal(b, &y) == nil && x == y
	}
	var compact bytes.Buffer
	return json.Compact(&compact, b) == nil && compact.String() == string(a)
}

// holds tells whether a column's text is a value, as one of the databases prints it.
func holds(stored string, v json.RawMessage) bool {
	switch jsonType(v) {
	case "bool":
		b, err := strconv.ParseBool(stored)
		return err == nil && strconv.FormatBool(b) == string(v)
	case "text":
		var text string
		return json.Unmarshal(v, &text) == nil && (text == stored || (strings.Contains(text, "T") && sameTime(text, stored)))
	}
	return sameJSON(v, json.RawMessage(stored))
}

func sameNumber(a, b string) bool {
	x, _ := new(big.Rat).SetString(a)
	y, _ := new(big.Rat).SetString(b)
	return x != nil && y != nil && x.Cmp(y) == 0
}

// sameTime takes a time without a zone for UTC.
func sameTime(a, b string) bool {
	parse := func(text string) time.Time {
		for _, layout := range []string{time.RFC3339, time.DateTime, "2006-01-02T15:04:05", time.DateOnly} {
			if at, err := time.Parse(layout, text); err == nil {
				return at
			}
		}
		return time.Time{}
	}
	return !parse(a).IsZero() && parse(a).Equal(parse(b))
}
