package mysql

import (
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/internal/test/debezium"
	"forebay/internal/test/testserver"
	"forebay/sinks/internal/dumptest"
	"forebay/sinks/mapping"
	"forebay/sinks/sqlsink/sqltest"
)

func inUTC() testserver.Options {
	return testserver.Options{Args: []string{"--default-time-zone=+00:00", "--innodb-flush-log-at-trx-commit=2"}}
}

const aPoint = `"AQEAAAAAAAAAAAD4PwAAAAAAAADA"`

func TestSchemaOfTheSourceInMySQL(t *testing.T) {
	f := flavor(testserver.MySQL(t, inUTC()))
	source := schemaOfTheSource(t, f)
	restores(t, source, "vectors", "embedding = TO_VECTOR('[0.1,-2,3]')")
	refusesValues(t, f, "VECTOR(2)", `[1,2]`, `[1,2,3]`, `[1,null]`, `"abc"`, `[]`, `5`)
	const beyondThePole = `"AQEAAAAAAAAAAAAAAAAAAAAAAFlA"`
	refusesValues(t, f, "POINT SRID 4326", `{"wkb":`+aPoint+`,"srid":4326}`, `{"wkb":`+aPoint+`}`, `{"wkb":`+aPoint+`,"srid":77}`)
	refusesValues(t, f, "POINT, far DOUBLE AS (ST_Distance(v, v)) STORED", `{"wkb":`+aPoint+`}`,
		`{"wkb":`+aPoint+`,"srid":77}`, `{"wkb":`+beyondThePole+`,"srid":4326}`)
}

func TestSchemaOfTheSourceInMariaDB(t *testing.T) {
	schemaOfTheSource(t, flavor(testserver.MariaDB(t, inUTC())))
}

func schemaOfTheSource(t *testing.T, f *sqltest.Flavor) (source *sqltest.DB) {
	source = f.New(t)
	runScript(t, source, debezium.MySQLTypes.Schema(t)+debezium.MySQLTypes.Rows(t))
	// The events come from MySQL, where the text of this line has the latitude first.
	source.Exec(t, "UPDATE shapes SET anything = ST_GeomFromText('LINESTRING(20 10,40.1 30)', 4326) WHERE id % 100 = 1 AND VERSION() LIKE '%MariaDB%'")
	// MariaDB keeps the spaces of a document, but the binary log has none.
	restores(t, source, "wide", "all_bits = 0x8000000000000103", "doc")
	restores(t, source, "shapes", "spot = POINT(1.5, 2)")
	t.Run("ZeroDates", func(t *testing.T) { zeroDates(t, source) })
	t.Run("Unsigned", func(t *testing.T) { unsigned(t, source) })
	refusesValues(t, f, "POINT", `{"wkb":`+aPoint+`}`, `{"wkb":"AQcAAAAAAAAA"}`, `{"wkb":"AQ=="}`, `{"a":1}`, `"POINT(1 2)"`)
	refusesValues(t, f, "BIT(4)", `"Dw=="`, `"EA=="`)
	t.Run("Keys", dumptest.OnServer(t, f).Keys)
	t.Run("Lanes", dumptest.OnServer(t, f).Lanes)
	t.Run("Partitions", func(t *testing.T) {
		c := dumptest.OnServer(t, f)
		c.Exec(t, "CREATE TABLE by_code (shop INT, id INT, code INT) PARTITION BY HASH (code)")
		refused := sqltest.Deliver(t, c.Open(t, dumptest.Upsert("by_{topic}"), dumptest.Events()), 1, 1, dumptest.History("code")[:1], 0)
		dumptest.Says(t, refused[0].Reason, "partitioning function")
	})
	t.Run("LargeTable", func(t *testing.T) {
		c := dumptest.OnServer(t, f)
		c.CreateKeyless(t, "large", ", filler LONGTEXT")
		for range 40 {
			c.Exec(t, "INSERT INTO large SELECT 0, count(*), 0, REPEAT('x', 1 << 20) FROM large")
		}
		c.Exec(t, "ANALYZE TABLE large")
		c.LargeTable(t)
	})
	return source
}

func runScript(t *testing.T, d *sqltest.DB, script string) {
	t.Helper()
	d.Exec(t, strings.Split(strings.TrimSuffix(script, ";\n"), ";\n")...)
}

func copyOf(t *testing.T, source *sqltest.DB, table string) dumptest.Copy {
	c := dumptest.OnServer(t, source.Flavor)
	c.Exec(t, "CREATE TABLE "+table+" LIKE "+source.Space+"."+table)
	return c
}

// restores delivers the recorded events of a table twice, so that they also update their rows. damage
// changes row 1, which the audit must notice.
func restores(t *testing.T, source *sqltest.DB, table, damage string, except ...string) {
	dumptest.EachEncoding(t, debezium.MySQLTypes, table, func(t *testing.T, config mapping.Config, events []record.Record) {
		c, target := copyOf(t, source, table), dumptest.Upsert(table)
		target.Version = "_offset"
		sink := c.Open(t, target, config)
		sqltest.Deliver(t, sink, 1, 1, events)
		sqltest.Deliver(t, sink, 1, 2, events)
		c.Equals(t, source, table, except...)
		dumptest.Audit(t, sink, events, "equal")
		c.Exec(t, "UPDATE "+table+" SET "+damage+" WHERE id = 1")
		dumptest.Audit(t, sink, events, "0 changed")
	})
}

func refusesValues(t *testing.T, f *sqltest.Flavor, typ, good string, bad ...string) {
	t.Run(typ, func(t *testing.T) {
		c := dumptest.OnServer(t, f)
		c.Exec(t, "CREATE TABLE single (id INT PRIMARY KEY, v "+typ+")")
		c.RefusesValues(t, good, bad...)
	})
}

func zeroDates(t *testing.T, source *sqltest.DB) {
	for _, e := range []debezium.Encoding{debezium.Defaults, debezium.Bare} {
		c, events := copyOf(t, source, "zeros"), debezium.MySQLTypes.Recorded(t, e, "zeros")
		sink := c.Open(t, dumptest.Upsert("zeros"), dumptest.Events())
		sqltest.Deliver(t, sink, 1, 1, events)
		// Debezium sends null or 1970-01-01 for the zeros of these columns, and a snapshot has 2000 for the year 0.
		c.Equals(t, source, "zeros", "day", "wall", "moment", "required_day", "required_wall", "default_day", "default_wall", "released")
		c.Expect(t, "SELECT day, moment, required_day, released + 0 FROM zeros WHERE id = 101", "NULL|NULL|1970-01-01|0")
		dumptest.Audit(t, sink, events, "equal")
	}

	// The session is strict again after it has altered a table and written a zero.
	c := dumptest.OnServer(t, source.Flavor)
	c.Exec(t, `CREATE TABLE strict (id INT PRIMARY KEY, at TIMESTAMP NOT NULL DEFAULT 0)`)
	event := func(offset int64, fields string) record.Record {
		return dumptest.Change("strict", offset, "c", `{"id":1}`, `{"id":1,`+fields+`}`)
	}
	const epoch = `"at":"1970-01-01T00:00:00Z"`
	sqltest.Deliver(t, c.Open(t, dumptest.Upsert("strict"), dumptest.Events()), 1, 1, []record.Record{
		event(0, epoch), event(1, `"at":"0000-00-00 00:00:00"`), event(2, `"at":"1969-01-01T00:00:00Z"`),
	}, 1, 2)
	c.Expect(t, "SELECT at FROM strict", zeroTimestamp)

	// An outdated event keeps a stored zero, and a delete finds a key with a zero.
	c.Exec(t, "CREATE TABLE keyed (id INT, at TIMESTAMP NOT NULL DEFAULT 0, seen TIMESTAMP NOT NULL DEFAULT 0, PRIMARY KEY (id, at))")
	c.Exec(t, "CREATE TABLE newer (id INT PRIMARY KEY, at TIMESTAMP NOT NULL DEFAULT 0, _offset BIGINT)", "INSERT INTO newer VALUES (1, 0, 9)")
	versioned := dumptest.Upsert("newer")
	versioned.Version = "_offset"
	sqltest.Deliver(t, c.Open(t, versioned, dumptest.Events()), 1, 1, []record.Record{event(0, `"at":"2026-03-01T00:00:00Z"`)})
	c.Expect(t, "SELECT at FROM newer", zeroTimestamp)
	const key = `{"id":1,` + epoch + `}`
	sink := c.Open(t, dumptest.Upsert("keyed"), dumptest.Events())
	created := []record.Record{dumptest.Change("keyed", 0, "c", key, `{"id":1,"seen":"2026-03-01T00:00:00Z",`+epoch+`}`)}
	sqltest.Deliver(t, sink, 1, 1, created)
	dumptest.Audit(t, sink, created, "equal")
	sqltest.Deliver(t, sink, 1, 2, []record.Record{dumptest.Change("keyed", 1, "d", key, key)})
	c.Expect(t, "SELECT count(*) FROM keyed", "0")

	// Other records have no stand-ins.
	c.Exec(t, "CREATE TABLE plain (id INT PRIMARY KEY, at TIMESTAMP NULL, released YEAR, note TEXT)")
	sqltest.Deliver(t, c.Open(t, dumptest.Upsert("plain"), mapping.Config{Fields: "json"}), 1, 1,
		sqltest.Lines(`{"id":1,`+epoch+`,"note":"`+zeroTimestamp+`"}`, `{"id":2,"released":1900}`), 0, 1)
}

func unsigned(t *testing.T, source *sqltest.DB) {
	for _, e := range []debezium.Encoding{debezium.Defaults, debezium.Bare} {
		c := copyOf(t, source, "huge")
		sink := c.Open(t, dumptest.Upsert("huge"), dumptest.Events())
		for _, refusal := range sqltest.Deliver(t, sink, 1, 1, debezium.MySQLTypes.Recorded(t, e, "huge"), 0, 1, 3, 4) {
			dumptest.Says(t, refusal.Reason, "bigint.unsigned.handling.mode=precise")
		}
		precise := debezium.MySQLTypes.Recorded(t, debezium.Tuned, "huge")
		sqltest.Deliver(t, sink, 1, 2, precise)
		c.Equals(t, source, "huge")
		c.Expect(t, "SELECT data_type FROM information_schema.columns WHERE table_schema = DATABASE() AND column_name = 'big'", "bigint")
		dumptest.Audit(t, sink, precise, "equal")
	}
}
