package clickhouse

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"forebay/internal/base/setting"
	"forebay/internal/readback"
	"forebay/internal/readback/readbacktest"
	"forebay/internal/test/await"
	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
	"forebay/sinks/sinktest"
)

const (
	origin   = "_topic String, _partition Int32, _offset Int64, "
	byOffset = "MergeTree ORDER BY _offset"
)

// delivered is a table that has got one batch.
type delivered struct {
	*Settings
	t       *testing.T
	mapping *sinks.Mapping
	batch   sinks.Batch
}

func deliver(t *testing.T, s *Settings, m *sinks.Mapping, values ...string) *delivered {
	t.Helper()
	b := bulktest.Batch(1, values...)
	bulktest.Check(t, bulktest.Open(t, s, m).Deliver(t.Context(), b, sinktest.Accept))
	return &delivered{s, t, m, b}
}

func (d *delivered) finds(want string) readback.Traits {
	d.t.Helper()
	return readbacktest.Finds(d.t, bulktest.Make(d.t, d.Settings, d.mapping).(sinks.Auditable), want, d.batch)
}

func (d *database) alter(t *testing.T, table, how string) {
	t.Helper()
	d.sql(t, "ALTER TABLE %s %s", table, how)
	await.That(t, "the mutation", func() bool { return d.sql(t, "SELECT count() FROM system.mutations WHERE NOT is_done") == "0" })
}

func (d *database) audit(t *testing.T) {
	t.Run("Differences", d.auditDifferences)
	t.Run("ApplicationColumns", d.auditApplicationColumns)
	t.Run("Types", d.auditTypes)
	t.Run("Floats", d.auditFloats)
	t.Run("Origin", d.auditOrigin)
	t.Run("BrokenAnswers", d.auditBrokenAnswers)
	if !d.old {
		t.Run("Columns", d.auditColumns)
		t.Run("Engines", d.auditEngines)
	}
}

func (d *database) auditDifferences(t *testing.T) {
	table := deliver(t, d.create(t, origin+"n UInt8", byOffset), fields(), `{"n":1}`, `{"n":2}`, `{"n":300}`, `{"n":3,"x":1}`)
	bulktest.Equal(t, "unproved", table.finds("equal").Unproved, []string{"fields that are not stored"})
	d.alter(t, table.Table, "ADD COLUMN x UInt8")
	if notes := table.finds("1003 changed").Notes; len(notes) != 1 || !strings.Contains(notes[0], `"x" is empty`) {
		t.Errorf("the notes are %q", notes)
	}
	d.alter(t, table.Table, "DELETE WHERE n = 1")
	d.alter(t, table.Table, "UPDATE n = 7 WHERE n = 2")
	d.sql(t, "INSERT INTO %s SELECT * FROM %[1]s WHERE n = 3", table.Table)
	table.finds("1000 absent, 1001 changed, 1003 extra")
}

// A column that no record sets is the application's, but one that any record sets is compared in all rows.
func (d *database) auditApplicationColumns(t *testing.T) {
	s := d.create(t, origin+"n UInt8, rare UInt8, remark String, score Nullable(Int32), untouched UInt8", byOffset)
	table := deliver(t, s, fields(), `{"n":1}`, `{"n":2,"rare":1}`)
	bulktest.Equal(t, "unset columns", table.finds("equal").UnsetColumns, nil)
	d.alter(t, s.Table, "UPDATE remark = 'seen', score = 7 WHERE n = 1")
	bulktest.Equal(t, "unset columns", table.finds("equal").UnsetColumns, []string{"remark", "score"})
	d.alter(t, s.Table, "UPDATE rare = 5 WHERE n = 1")
	table.finds("1000 changed")

	s = d.create(t, origin+"n UInt8, plain UInt8", byOffset)
	s.Nulls = defaultNulls
	table = deliver(t, s, fields(), `{"n":1,"plain":null}`)
	table.finds("equal")
	d.alter(t, s.Table, "UPDATE plain = 5 WHERE n = 1")
	table.finds("1000 changed")
}

// Each type's values equal their rows, and its first one differs from the zero.
func (d *database) auditTypes(t *testing.T) {
	cases := append(typeCases(),
		typeCase{"String", true, "", []string{`"a\u2028/\u0000é\u007f😀"`, ""}},
		typeCase{"FixedString(4)", true, "", []string{`"a"`, ""}},
		typeCase{"Decimal(20, 4)", true, "", []string{`100`, "", `-0.0`, "", `0.0100`, ""}},
		typeCase{"Array(Nullable(DateTime))", true, "", []string{`["2024-11-03T05:30:00Z","2024-11-03T06:30:00Z",null]`, ""}},
		typeCase{"Map(DateTime, Tuple(`é` Bool, d Date32))", false, "", []string{`{"2024-06-10":{"é":true,"d":"2024-06-10"}}`, "", `{"2024-06-10":{}}`, ""}},
	)
	for _, c := range cases {
		if (d.old && !c.old) || c.sql == "JSON" {
			continue
		}
		t.Run(c.sql, func(t *testing.T) {
			values := []string{`{"n":0}`}
			for i := 0; i < len(c.pairs); i += 2 {
				values = append(values, `{"n":0,"v":`+c.pairs[i]+`}`)
			}
			other := values[1]
			if strings.HasPrefix(c.sql, "Enum") {
				values[0] = `{"n":0,"v":3}` // the old server would store a 0 that it cannot print
			}
			m := &sinks.Mapping{Fields: "json", Columns: []sinks.Column{{Name: "v", Unit: c.unit}}}
			table := deliver(t, d.create(t, origin+"n UInt8, v "+c.sql, byOffset), m, values...)
			table.finds("equal")
			if c.sql == "Date32" {
				other = values[2]
			}
			table.batch = bulktest.Batch(1, other)
			table.finds("1000 changed")
		})
	}
	raw := &sinks.Mapping{Columns: []sinks.Column{{Name: "p", Value: "partition"}, {Name: "o", Value: "offset"}, {Name: "v", Value: "value"}}}
	table := deliver(t, d.create(t, "P String, O UInt64, v String", plain), raw, "\xff\xe2\x80", "\xfe")
	table.finds("equal")
	table.batch = bulktest.Batch(1, "\xff\xe2\x80", "\xfd")
	table.finds("1001 changed")
}

func (d *database) auditFloats(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	var values []string
	for range 20_000 {
		wide := random.NormFloat64() * math.Pow10(random.IntN(80)-40)
		narrow := float32(random.NormFloat64() * math.Pow10(random.IntN(36)-30))
		values = append(values, fmt.Sprintf(`{"wide":%v,"narrow":%v}`, wide, narrow))
	}
	traits := deliver(t, d.create(t, origin+"wide Float64, narrow Float32", byOffset), fields(), values...).finds("equal")
	bulktest.Equal(t, "rounded", len(traits.Unproved) > 0, d.old)
}

func (d *database) auditOrigin(t *testing.T) {
	for _, added := range []string{"_offset Int64", "_offset Nullable(Int64)"} {
		table := deliver(t, d.create(t, "n UInt8, _partition Int32", plain), fields(), `{"n":1}`, `{"n":2}`)
		table.finds("!do not identify their source records")
		d.alter(t, table.Table, "ADD COLUMN "+added)
		table.finds("!written before the columns")
	}
	table := deliver(t, d.create(t, "n UInt8, _partition Int32, _offset Int64", plain), fields(), `{"n":1}`)
	deliver(t, table.Settings, fields(), `{"n":2}`)
	table.finds("!may come from other sinks")
}

func (d *database) auditBrokenAnswers(t *testing.T) {
	table := deliver(t, d.create(t, origin+"n UInt8", byOffset), fields(), `{"n":1}`)
	for want, answer := range map[string]http.HandlerFunc{
		"!Memory limit":   func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, `{"exception":"Memory limit"}`) },
		"!unexpected EOF": func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Length", "9") },
		"!requestTimeout": func(w http.ResponseWriter, r *http.Request) {
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		},
	} {
		table.RequestTimeout = setting.Duration(3 * time.Second)
		table.URL = bulktest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
			bulktest.Equal(t, "method", r.Method, http.MethodGet)
			if strings.Contains(r.URL.RawQuery, "BETWEEN") {
				answer(w, r)
			} else {
				bulktest.Proxy(d.Addr).ServeHTTP(w, r)
			}
		})
		table.finds(want)
	}
}

func (d *database) auditColumns(t *testing.T) {
	s := d.create(t, origin+"n UInt32 DEFAULT rand(), e UInt8 EPHEMERAL, m UInt8 MATERIALIZED e, j JSON, day Date, "+
		"gone String TTL day + INTERVAL 1 DAY, pair Nested(a UInt8, b UInt8), list Array(UInt8), size Enum8('s' = 1), _rest Nullable(String)", byOffset)
	s.Nulls = defaultNulls
	table := deliver(t, s, &sinks.Mapping{Fields: "json", Rest: "_rest"},
		`{"n":1,"e":1,"j":{"b":1,"a":null},"day":"2001-01-01","gone":"x"}`, `{"n":null,"list":[1,null],"pair.a":[1],"pair.b":[2]}`, `{"n":"x","more":1}`)
	d.sql(t, "OPTIMIZE TABLE %s FINAL", s.Table)
	d.alter(t, s.Table, "ADD COLUMN later UInt8 DEFAULT 5")
	bulktest.Equal(t, "unproved", table.finds("equal").Unproved, []string{"values that cannot be compared"})
	d.alter(t, s.Table, "UPDATE n = 2, _rest = NULL WHERE 1")
	table.finds("1000 changed, 1002 changed")
}

func (d *database) auditEngines(t *testing.T) {
	for engine, want := range map[string]string{
		"Log":                                 "equal",
		"ReplacingMergeTree ORDER BY _offset": "equal",
		"ReplacingMergeTree ORDER BY n":       "!same sorting key",
		"SummingMergeTree ORDER BY n":         "!engine aggregates rows",
		"Null":                                "!the Null engine",

		byOffset + " TTL day + INTERVAL 90 YEAR":                "equal",
		byOffset + " TTL day + INTERVAL 1 DAY":                  "!TTL may have removed",
		byOffset + " TTL day + INTERVAL 1 DAY GROUP BY _offset": "!TTL aggregates rows",
	} {
		const value = `{"n":1,"day":"2001-01-01"}`
		table := deliver(t, d.create(t, origin+"n UInt8, day Date", engine), fields(), value, value)
		if strings.HasPrefix(engine, "Replacing") {
			deliver(t, table.Settings, fields(), value, value)
		} else if strings.Contains(engine, "TTL") {
			d.sql(t, "OPTIMIZE TABLE %s FINAL", table.Table)
		}
		table.finds(want)
	}
}

func TestAReplicaMayLackRows(t *testing.T) {
	e, err := parseEngine(&definition{Engine: "ReplicatedMergeTree", EngineFull: "ReplicatedMergeTree('/a TTL b', 'r1') ORDER BY `TTL`"})
	if err != nil || !strings.Contains(e.mayLack, "replica") {
		t.Errorf("got %+v and %v", e, err)
	}
}
