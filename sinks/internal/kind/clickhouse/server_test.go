package clickhouse

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/bulk/bulktest"
	"forebay/sinks/sinktest"
)

const (
	plain   = "MergeTree ORDER BY tuple()"
	heeding = plain + " SETTINGS non_replicated_deduplication_window = 1000"
)

type database struct {
	*testserver.Server
	old    bool
	tables int
}

func (d *database) sql(t testing.TB, format string, args ...any) string {
	t.Helper()
	return strings.TrimSuffix(string(d.Call(t, http.MethodPost, "/", fmt.Sprintf(format, args...))), "\n")
}

func (d *database) create(t testing.TB, columns, engine string) *Settings {
	t.Helper()
	d.tables++
	s := defaults()
	s.URL, s.Table = "http://"+d.Addr, fmt.Sprint("default.t", d.tables)
	d.sql(t, "CREATE TABLE %s (%s) ENGINE = %s", s.Table, columns, engine)
	return s
}

func (d *database) holds(t *testing.T, s *Settings, want string) {
	t.Helper()
	bulktest.Equal(t, "rows", strings.Join(strings.Fields(d.sql(t, "SELECT * FROM %s ORDER BY n", s.Table)), " "), want)
}

func fields() *sinks.Mapping { return &sinks.Mapping{Fields: "json"} }

func warns(t *testing.T, sink sinks.Sink, words string) {
	t.Helper()
	if got := strings.Join(bulktest.Notices(sink), "\n"); !strings.Contains(got, words) || (words == "" && got != "") {
		t.Errorf("the notices are %q, want %q", got, words)
	}
}

func TestOnChDB(t *testing.T) {
	d := &database{Server: testserver.ChDB(t)}
	t.Run("Contract", d.contract)
	t.Run("Types", d.types)
	t.Run("Audit", d.audit)
	t.Run("Floats", d.floats)
	t.Run("Tokens", d.tokens)
	t.Run("Columns", d.columns)
	t.Run("Rejections", d.rejections)
	t.Run("Views", d.views)
	t.Run("Trial", d.trial)
	t.Run("Expiry", d.expiry)
	t.Run("Nested", d.nested)
	t.Run("Timestamps", d.timestamps)
	t.Run("Zones", d.zones)
	t.Run("Changes", d.changes)
	t.Run("AddColumns", d.addColumns)
	t.Run("Plan", d.plan)
	t.Run("Truncation", d.truncation)
	t.Run("Spellings", d.spellings)
	t.Run("SpellingsInOneRecord", d.spellingsInOneRecord)
	t.Run("SavedNotices", d.savedNotices)
	t.Run("Unstored", d.unstored)
	t.Run("NoticesOf06", d.noticesOf06)
	t.Run("CoarserColumns", d.coarserColumns)
	t.Run("Overflows", d.overflows)
	t.Run("Removal", d.removal)
	t.Run("RestValues", d.restValues)
	t.Run("RestColumns", d.restColumns)
	t.Run("RestKeys", d.restKeys)
	t.Run("RestWithoutTheRecordsTime", d.restWithoutTheRecordsTime)
	t.Run("RestUnderASchema", d.restUnderASchema)
	t.Run("Registry", d.registry)
	t.Run("AcrossFormats", d.acrossFormats)
}

func TestOnDebiansServer(t *testing.T) {
	d := &database{Server: testserver.ClickHouse(t), old: true}
	t.Run("Contract", d.contract)
	t.Run("Types", d.types)
	t.Run("Audit", d.audit)
	t.Run("UncheckedView", d.uncheckedView)
	t.Run("SavedNotice", d.savedZoneNotice)
	t.Run("NoticeOf06", d.zoneNoticeOf06)
	s := d.create(t, "n UInt8, s String DEFAULT '7', m UInt8 MATERIALIZED toUInt8(s)", plain)
	s.Compression, s.User = bulk.Gzip, "default"
	sink := bulktest.Open(t, s, fields())
	warns(t, sink, "this ClickHouse version does not support deduplication tokens")
	bulktest.Deliver(t, sink, bulktest.Batch(1, `{"n":1}`, `{"n":2,"s":"x"}`, `{"n":3,"s":"4"}`), bulktest.Refused{0: "too old to apply the DEFAULT", 1: "Cannot parse"})
	d.holds(t, s, "3 4")
	s.Password = "wrong"
	bulktest.Waits(t, sink, bulktest.Batch(2, `{"n":1}`), "Wrong password")
}

func (d *database) contract(t *testing.T) {
	sinktest.Run(t, func(t testing.TB) *sinktest.Harness {
		s := d.create(t, "topic String, partition Int32, `offset` Int64, timestamp Int64, key Nullable(String), value Nullable(String)", plain)
		h := bulktest.Harness(t, bulktest.Destination{
			Kind: Kind(), Server: bulktest.Proxy(d.Addr),
			Settings: func(url string) sinks.Settings {
				s.URL, s.MaxRecords = url, 4
				return s
			},
			Read: func(t testing.TB) []byte {
				return d.Call(t, http.MethodPost, "/?output_format_json_quote_64bit_integers=0&query=SELECT+*+FROM+"+s.Table+"+FORMAT+JSONEachRow", "")
			},
		})
		if d.old { // it cannot check rows without storing them
			h.Poison = nil
		}
		return h
	})
}

// HARD-CASES 129.
func (d *database) tokens(t *testing.T) {
	s := d.create(t, "n UInt8", plain+" PARTITION BY n")
	warns(t, bulktest.Open(t, d.create(t, "n UInt8", "Memory"), fields()), "engine Memory")
	warns(t, bulktest.Open(t, d.create(t, "n UInt8", heeding), &sinks.Mapping{Unwrap: "debezium"}), "Add a column _op")
	_, statement, _ := strings.Cut(bulktest.Notices(bulktest.Open(t, s, fields()))[0], "Run ")
	d.sql(t, "%s", statement)
	for _, seq := range []uint64{1, 1, 2} {
		sink := bulktest.Open(t, s, fields())
		warns(t, sink, "")
		bulktest.Deliver(t, sink, bulktest.Batch(seq, `{"n":1}`, `{"n":2}`), nil)
	}
	d.holds(t, s, "1 1 2 2")
	bulktest.Deliver(t, bulktest.Rewind(t, bulktest.Open(t, s, fields())), bulktest.Batch(1, `{"n":1}`, `{"n":2}`), nil)
	d.holds(t, s, "1 1 1 2 2 2")
}

func (d *database) columns(t *testing.T) {
	s := d.create(t, "n UInt8, user_id String DEFAULT 'none', e UInt8 EPHEMERAL, `a'b c` UInt8 DEFAULT e, _offset Int64, m UInt8 MATERIALIZED n", plain)
	sink := bulktest.Open(t, s, fields())
	bulktest.Deliver(t, sink, bulktest.Batch(1, `{"N":1,"userId":"');--","e":5,"m":1,"_offset":1}`, `{"n":2,"user_id":null}`, `{"x":1}`),
		bulktest.Refused{1: `nulls = "default"`, 2: "no field of the record matches"})
	d.sql(t, "ALTER TABLE %s ADD COLUMN x Array(UInt8)", s.Table)
	s.Nulls = defaultNulls
	bulktest.Deliver(t, sink, bulktest.Batch(2, `{"n":2,"user_id":null,"x":[1,null]}`), nil)
	d.holds(t, s, `1 \');-- 5 1000 [] 2 none 0 2000 [1,0]`)

	typo := &sinks.Mapping{Columns: []sinks.Column{{Name: "nn", Value: "1"}}}
	bulktest.Waits(t, bulktest.Open(t, s, typo), bulktest.Batch(3, `{}`), `no insertable column "nn"`)
	for name, value := range map[string]string{"no_such_setting": "1", "insert_quorum": "many", "max_threads": "-"} {
		s.Settings = map[string]string{name: value}
		bulktest.Says(t, bulktest.Make(t, s, fields()).Open(t.Context(), sinktest.Identity(1, 1)), name)
	}
	s.Settings = nil
	d.sql(t, "DROP TABLE %s", s.Table)
	bulktest.Waits(t, sink, bulktest.Batch(3, `{"n":1}`), "does not exist; create it")
}

func (d *database) rejections(t *testing.T) {
	s := d.create(t, "n UInt8, CONSTRAINT lucky CHECK n != 13", strings.Replace(heeding, "ORDER", "PARTITION BY n ORDER", 1))
	var values []string
	for n := range 250 { // more partitions than one INSERT may have
		values = append(values, fmt.Sprintf(`{"n":%d}`, n))
	}
	for range 2 {
		bulktest.Deliver(t, bulktest.Open(t, s, fields()), bulktest.Batch(1, values...), bulktest.Refused{13: "lucky"})
	}
	bulktest.Equal(t, "rows", d.sql(t, "SELECT count(), uniqExact(n) FROM %s", s.Table), "249\t249")

	s = d.create(t, "n String, unit String, m UInt16 MATERIALIZED toUInt16(n), d Float64 MATERIALIZED parseTimeDelta(unit)", plain)
	b := bulktest.Batch(1, `{"n":"1","unit":"1s"}`, `{"n":"","unit":"1s"}`, `{"n":"2","unit":"x"}`)
	bulktest.Deliver(t, bulktest.Open(t, s, fields()), b, bulktest.Refused{1: "error 32", 2: "error 36"})
	d.holds(t, s, "1 1s")
}

func TestAnotherKindOfServerGetsNoRows(t *testing.T) {
	for answer, advice := range map[string]string{"": "check the url", "Ok.\n": "set url to", "{}": "set url to"} {
		s := defaults()
		s.Table, s.URL = "t", bulktest.Serve(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, answer) })
		bulktest.Says(t, bulktest.Make(t, s, fields()).Open(t.Context(), sinktest.Identity(1, 1)), advice)
	}
}

func TestSpeed(t *testing.T) {
	bulktest.Measures(t)
	const columns = "id UInt64, at DateTime64(3), user LowCardinality(String), price Decimal(12, 2), note String"
	d := &database{Server: testserver.ChDB(t)}
	s, bare := d.create(t, columns, heeding), d.create(t, columns, heeding)
	race := bulktest.Race{
		Name: "clickhouse", Sink: bulktest.Open(t, s, fields()), Options: s.Options, Records: 500_000,
		URL: s.URL + "/?async_insert=0&query=INSERT+INTO+" + bare.Table + "+FORMAT+JSONEachRow",
	}
	t.Run("plain", race.Run)

	for _, table := range []string{s.Table, bare.Table} {
		d.sql(t, "CREATE MATERIALIZED VIEW %s_sums ENGINE = SummingMergeTree ORDER BY user SETTINGS non_replicated_deduplication_window = 100 "+
			"AS SELECT user, sum(price) AS total FROM %[1]s GROUP BY user", table)
	}
	race.Name = "clickhouse, with a view"
	t.Run("view", race.Run)
}
