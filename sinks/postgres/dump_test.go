package postgres

import (
	"testing"

	"forebay/internal/record"
	"forebay/internal/test/debezium"
	"forebay/internal/test/testserver"
	"forebay/sinks/internal/dumptest"
	"forebay/sinks/mapping"
	"forebay/sinks/sqlsink/sqltest"
)

// inPath lets statements find the extensions. PostGIS is outside the sink's own search path.
const inPath = "SELECT set_config('search_path', current_schema || ', public, gis', false);"

func TestSchemaOfTheSource(t *testing.T) {
	f := flavor(testserver.Postgres(t, quick()))
	f.New(t).Exec(t, "SET search_path = public; CREATE EXTENSION cube; CREATE EXTENSION seg;"+debezium.PostgresExtensions)
	t.Run("Types", func(t *testing.T) {
		// Debezium does not send the length of a varbit, nor how an interval divides into days and hours.
		restores(t, f, debezium.PostgresTypes, "wide", "pairs = pairs || 'a=>2'", "some_bits", "span")
		restores(t, f, debezium.PostgresTypes, "spots", "spot = '(0.1,1)'")
	})
	t.Run("BadValues", func(t *testing.T) {
		refusesValues(t, f, "cube", `"(1)"`, `"(1"`)
		refusesValues(t, f, "seg", `"1"`, `"1 x"`)
		refusesValues(t, f, "hstore", `{"a":"1"}`, `{"a":{}}`, `{"a":"\u0000"}`, `[1]`)
		refusesValues(t, f, "point", `{"x":"NaN","y":1}`, `{"x":1}`, `{"x":null,"y":1}`)
		refusesValues(t, f, "bit(4)", `"0101"`, `true`, `"EA=="`)
		refusesValues(t, f, "varbit", `"BQ=="`, `"0101"`)
		refusesValues(t, f, "money", `"12.30"`, `"1230"`)
	})
	t.Run("PostGIS", func(t *testing.T) {
		if _, err := f.New(t).SQL.ExecContext(t.Context(), "CREATE SCHEMA gis; CREATE EXTENSION postgis SCHEMA gis"); err != nil {
			t.Skipf("skipped: needs the extension PostGIS, which .ci/servers installs: %v", err)
		}
		restores(t, f, debezium.PostGISTypes, "shapes", "anything = ST_SetSRID(anything, 3857)")
		const point, truncated = `"AQEAAAAAAAAAAAD4PwAAAAAAAADA"`, `{"wkb":"AQEAAAAAAAAAAAD4Pw=="}`
		refusesValues(t, f, "geometry(Point, 4326)", `{"wkb":`+point+`,"srid":4326}`,
			`{"wkb":`+point+`,"srid":3857}`, truncated, `{"wkb":"AQ=="}`, `{"wkb":"AWMAAAAAAAAA"}`, `"POINT(1"`, `"01z"`, `""`, `{"type":"Blob"}`, `{"a":1}`)
		refusesValues(t, f, "geometry", `{"type":"Point","coordinates":[1,2]}`, `"POLYGON((0 0,1 1))"`)
		refusesValues(t, f, "geography", `{"wkb":`+point+`,"srid":4326}`, `{"wkb":`+point+`,"srid":3857}`, `{"wkb":`+point+`,"srid":77}`, truncated, `"x"`, `""`)
	})
	t.Run("CreatedTable", func(t *testing.T) {
		c := dumptest.OnServer(t, f)
		sqltest.Deliver(t, c.Open(t, dumptest.Upsert("spots"), dumptest.Events()), 1, 1, debezium.PostgresTypes.Recorded(t, debezium.Defaults, "spots"))
		c.Expect(t, "SELECT spot->>'x', pairs->>'k', pg_typeof(one)::text FROM spots WHERE id = 1", "0.1|v|boolean")
	})
	t.Run("Keys", dumptest.OnServer(t, f).Keys)
	t.Run("Lanes", dumptest.OnServer(t, f).Lanes)
	t.Run("Partitions", func(t *testing.T) { keysOfPartitions(t, dumptest.OnServer(t, f)) })
	t.Run("LargeTable", func(t *testing.T) {
		c := dumptest.OnServer(t, f)
		c.CreateKeyless(t, "large", ", filler text")
		c.Exec(t, "INSERT INTO large SELECT 0, n, 0, repeat('x', 1500) FROM generate_series(1, 25000) n")
		c.LargeTable(t)
	})
}

// restores delivers the recorded events of a table. damage changes row 1, which the audit must notice.
func restores(t *testing.T, f *sqltest.Flavor, types debezium.Types, table, damage string, except ...string) {
	source := f.New(t)
	source.Exec(t, inPath+types.Schema(t)+types.Rows(t))
	dumptest.EachEncoding(t, types, table, func(t *testing.T, config mapping.Config, events []record.Record) {
		c := dumptest.OnServer(t, f)
		c.Exec(t, inPath+types.Schema(t))
		sink := c.Open(t, dumptest.Upsert(table), config)
		sqltest.Deliver(t, sink, 1, 1, events)
		c.Equals(t, source, table, except...)
		dumptest.Audit(t, sink, events, "equal")
		c.Exec(t, inPath+"UPDATE "+table+" SET "+damage+" WHERE id = 1")
		dumptest.Audit(t, sink, events, "0 changed")
	})
}

// refusesValues checks that each bad value causes the refusal of only its own record.
func refusesValues(t *testing.T, f *sqltest.Flavor, typ, good string, bad ...string) {
	t.Run(typ, func(t *testing.T) {
		c := dumptest.OnServer(t, f)
		c.Exec(t, inPath+"CREATE TABLE single (id int PRIMARY KEY, v "+typ+")")
		c.RefusesValues(t, good, bad...)
	})
}

func keysOfPartitions(t *testing.T, c dumptest.Copy) {
	for _, column := range []string{"shop", "code"} {
		c.Exec(t, "CREATE TABLE by_"+column+" (shop int, id int, code int) PARTITION BY RANGE ("+column+")",
			"CREATE TABLE all_"+column+" PARTITION OF by_"+column+" DEFAULT")
	}
	sink := c.Open(t, dumptest.Upsert("by_{topic}"), dumptest.Events())
	refused := sqltest.Deliver(t, sink, 1, 1, append(dumptest.History("code")[:1], dumptest.History("shop")...), 0)
	dumptest.Says(t, refused[0].Reason, "must include all partitioning columns")
	c.HasHistory(t, "by_shop")
}
