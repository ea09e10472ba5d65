package validate_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	_ "github.com/jackc/pgx/v5/stdlib"

	"forebay/internal/test/testserver"
)

// database is a server on which the tests of all SQL sinks run.
type database struct {
	kind, driver, dsn string
	// keys has the sink's settings for the connection. serial is the definition of a generated ID.
	keys, serial string
}

// table is a predecessor that has written the table t.
type table struct {
	*predecessor
	database
}

func (d database) newTable(t *testing.T, columns string, rows ...string) table {
	t.Helper()
	p := table{newPredecessor(t), d}
	p.run("DROP TABLE IF EXISTS t", "CREATE TABLE t ("+columns+")")
	p.insert("", rows...)
	return p
}

func (p table) run(statements ...string) {
	p.t.Helper()
	execute(p.t, p.driver, p.dsn, statements...)
}

func (p table) insert(columns string, rows ...string) {
	p.t.Helper()
	if len(rows) > 0 {
		p.run("INSERT INTO t " + columns + " VALUES (" + strings.Join(rows, "), (") + ")")
	}
}

func (d database) appends(more ...string) string {
	return fmt.Sprintf("mapping.fields = \"json\"\n%[1]s.table = \"t\"\n%[1]s.%s\n", d.kind, d.keys) + strings.ReplaceAll(strings.Join(more, "\n"), "KIND", d.kind) + "\n"
}

func (d database) upserts(more ...string) string {
	return d.appends(append(more, `KIND.mode = "upsert"`, `KIND.key = ["id"]`, `KIND.absent = "keep"`, "KIND.deleteOnNil = true")...)
}

func sqliteIn(t *testing.T) database {
	path := filepath.Join(t.TempDir(), "shop.db")
	return database{"sqlite", "sqlite", path, fmt.Sprintf("path = %q", path), "INTEGER PRIMARY KEY"}
}

func TestRehearsalInSQLite(t *testing.T) {
	t.Parallel()
	d := sqliteIn(t)
	rehearseTables(t, d)
	t.Run("a large table without a key", func(t *testing.T) { rehearseLargeHeap(t, d) })
}

func TestRehearsalInPostgres(t *testing.T) {
	t.Parallel()
	dsn := "postgres://postgres@" + testserver.Postgres(t, testserver.Options{}).Addr + "/postgres"
	d := database{"postgres", "pgx", dsn, fmt.Sprintf("dsn = %q", dsn), "serial PRIMARY KEY"}
	rehearseTables(t, d)
	t.Run("a large table without a key", func(t *testing.T) { rehearseLargeHeap(t, d) })
	t.Run("types", func(t *testing.T) {
		p := d.newTable(t, "id int PRIMARY KEY, details jsonb, price numeric(6,2), at timestamptz, host inet",
			`1, '{"b": 2, "a": 1}', 20.5, '2026-03-01 13:00+01', '::1'`, `2, '{"size": "L"}', NULL, NULL, NULL`)
		p.consumed(`{"id":1,"details":{"a":1,"b":2},"price":20.50,"at":"2026-03-01T12:00:00Z","host":"0::1"}`, `{"id":2,"details":"{\"size\": \"L\"}"}`)
		p.finds(d.upserts(), differs(1), `the destination has {"size": "L"}, but the sink would write "{\"size\": \"L\"}"`)
	})
	t.Run("a refused value", func(t *testing.T) {
		p := d.newTable(t, "id int PRIMARY KEY, changed bigint", "1, 1600000000000000")
		p.consumed(`{"id":1,"changed":"2020-09-13T12:26:40Z"}`)
		p.finds(d.upserts(), differs(1), `the sink would refuse 1 record that the previous consumer has accepted, such as orders/0 offset 0: column "changed"`)
		p.finds(d.appends(), differs(1), "the sink would refuse 1 record")
	})
}

func TestRehearsalInMySQL(t *testing.T) {
	t.Parallel()
	server := "root@tcp(" + testserver.MySQL(t, testserver.Options{}).Addr + ")/"
	execute(t, "mysql", server, "CREATE DATABASE shop")
	d := database{"mysql", "mysql", server + "shop", fmt.Sprintf("dsn = %q", server+"shop"), "int AUTO_INCREMENT PRIMARY KEY"}
	rehearseTables(t, d)
	t.Run("a large table without a key", func(t *testing.T) {
		p := d.newTable(t, "id int, n int", numbered("%[1]d, 0", 1, 6000)...)
		p.consumed(`{"id":6000,"n":0}`)
		p.finds(d.appends(), `warning nothing was compared; left out 1 record (table "t" has more than 5000 rows, and no key or order`)
	})
	t.Run("a collation that ignores case", func(t *testing.T) {
		p := d.newTable(t, "id varchar(9) PRIMARY KEY, n int", "'ann', 2")
		p.consumed(`{"id":"ann","n":1}`, `{"id":"Ann","n":2}`)
		p.finds(d.upserts(), same(2))
	})
}

func rehearseLargeHeap(t *testing.T, d database) {
	p := d.newTable(t, "id int, n int, note text", numbered("%[1]d, 7, 'x'", 1, 40_000)...)
	p.consumed(numbered(`{"id":%[1]d,"n":7,"note":"x"}`, 39_901, 40_000)...)
	p.finds(d.appends(), same(100))
	p.consumed(`{"id":40001,"n":8,"note":"x"}`)
	p.insert("", "40001, 9, 'x'")
	p.finds(d.appends(), differs(1), "the destination has 9, but the sink would write 8")
}

func rehearseTables(t *testing.T, d database) {
	const keyed = "id int PRIMARY KEY, name text, city text"
	for name, test := range map[string]func(t *testing.T){
		"only the newest record of a key counts": func(t *testing.T) {
			p := d.newTable(t, keyed, "1, 'Ann', 'Rome'", "3, 'Cy', 'Bern'")
			p.consumed(`{"id":1,"name":"Ann","city":"Oslo"}`, `{"id":1,"city":"Rome"}`, `{"id":2,"name":"Bo"}`, `2|`, `{"id":3,"name":"Cy"}`)
			p.finds(d.upserts(), same(3)+"; left out 2 records (a later record has the same key); left out the stored values in city and name")
		},
		"each kind of difference": func(t *testing.T) {
			p := d.newTable(t, keyed, "1, 'Ann', NULL", "2, 'Bo', NULL")
			p.consumed(`{"id":1,"name":null,"city":"Ann"}`, `2|`, `{"id":3,"name":"Cy"}`)
			p.finds(d.upserts(), "failed DIFFERS: compared 3 records",
				`failed column "name" of "t" differs for 1 record. For orders/0 offset 0, the destination has "Ann", but the sink would write NULL`,
				`the destination has NULL, but the sink would write "Ann"`,
				`"t" still has the rows that the sink would delete for 1 record, such as orders/0 offset 1`,
				`"t" has nothing under the key that the sink would use for 1 record, such as orders/0 offset 2`)
			if got := p.rehearse(false, d.upserts()); strings.Count(got, "warning ") != 5 {
				t.Errorf("without the flag, the rehearsal says:\n%s", got)
			}
		},
		"the connector is still running": func(t *testing.T) {
			p := d.newTable(t, keyed, "1, 'Anna', 'Rome'", "3, 'Cy', 'Bern'", "4, 'Di', 'Graz'")
			p.consumed(`{"id":1,"name":"Ann","city":"Oslo"}`, `{"id":2,"name":"Bo"}`, `3|`, `{"id":4,"name":"Di","city":"Linz"}`)
			p.produce(0, `{"id":1,"name":"Anna"}`, `2|`, `{"id":3,"name":"Cy","city":"Bern"}`, `{"id":1,"city":"Rome"}`, `{"id":1,"city":"Pisa"}`)
			p.finds(d.upserts(), differs(1), `offset 3, the destination has "Graz", but the sink would write "Linz"`)
			p.produce(1, `{"id":4,"city":"Graz"}`)
			p.finds(d.upserts(), same(4))
		},
		"a key moves between partitions": func(t *testing.T) {
			p := d.newTable(t, keyed, append(numbered("%[1]d, 'x', NULL", 2, 200), "1, 'new', NULL")...)
			p.produce(0, `{"id":1,"name":"old"}`)
			p.produce(1, `{"id":1,"name":"new"}`)
			p.produce(1, numbered(`{"id":%[1]d,"name":"x"}`, 2, 200)...)
			p.commit("")
			p.finds(d.upserts(), "found no certain difference; left out 1 record (they seem to differ, but a record in another partition")
		},
		"the connector has skipped a record": func(t *testing.T) {
			p := d.newTable(t, keyed, "1, 'Ann', NULL")
			p.consumed(`not JSON`, `{"id":1,"name":"Ann"}`, `{"id":2,"name":"Bo"}`)
			p.finds(d.upserts(`refused = "park"`), same(1))
			p.finds(d.upserts(), differs(2), "would refuse 1 record", "has nothing under the key")
		},
		"hidden fields": func(t *testing.T) {
			p := d.newTable(t, keyed, "1, 'Ann', 'Oslo'")
			p.consumed(`{"id":1,"name":"Ann","city":"Oslo"}`)
			p.finds(d.upserts(`mapping.exclude = ["city"]`, `mapping.mask = { name = "***" }`), differs(1),
				`the destination has a value that the mapping hides, but the sink would write "***"`,
				"the destination has a value that the mapping hides, but the sink would write nothing")
		},
		"a column that the sink would add": func(t *testing.T) {
			p := d.newTable(t, keyed, "1, 'Ann', NULL")
			p.consumed(`{"id":1,"name":"Ann","ssn":"123"}`)
			p.finds(d.upserts(), same(1))
			p.finds(d.upserts("KIND.addColumns = true"), differs(1), `column "ssn" of "t" differs for 1 record. For orders/0 offset 0, the destination has nothing`)
		},
		"appends with a unique index": func(t *testing.T) {
			p := d.newTable(t, "id int, line int, n int, UNIQUE (id, line)", numbered("%[1]d, 1, 5", 1, 6000)...)
			p.consumed(`{"id":1,"line":1,"n":5}`, `{"id":2,"line":1,"n":6}`)
			p.finds(d.appends(), differs(1), "the destination has 5, but the sink would write 6")
		},
		"a sink that parks would refuse a stored record": func(t *testing.T) {
			p := d.newTable(t, "id int PRIMARY KEY, n int", "1, 5", "2, 6")
			p.consumed(`{"id":1,"n":5}`, `{"id":2,"n":6}`, `{"id":3,"n":"many"}`)
			const parks, onlyFive = `refused = "park"`, `mapping.columns = [{ name = "n", value = 'json(value).n == 5 ? 5 : "many"', type = "int" }]`
			for _, sink := range []string{d.upserts(parks, onlyFive), d.appends(parks, onlyFive)} {
				p.finds(sink, "DIFFERS: compared 3 records", "the sink would refuse 1 record that the previous consumer has accepted, such as orders/0 offset 1")
			}
		},
		"appends with a generated ID and an application's columns": func(t *testing.T) {
			p := d.newTable(t, "serial_id "+d.serial+", id int, n int, state int DEFAULT 1, done int")
			p.insert("(id, n, done)", numbered("%[1]d, 5, 1", 1, 6000)...)
			p.consumed(`{"id":1,"n":5}`, `{"id":5999,"n":5}`, `{"id":6000,"n":5}`)
			p.finds(d.appends(), same(2)+"; left out 1 record (they could not be paired with stored rows); left out the stored values in done")
		},
		"appends without a key": func(t *testing.T) {
			p := d.newTable(t, "id int, name text, city text", "1, 'Ann', 'Oslo'", "2, 'Bo', 'Rome'", "2, 'Bo', 'Rome'", "3, 'Cy', 'Bern'")
			p.consumed(`{"id":1,"name":"Ann","city":"Oslo"}`, `{"id":2,"name":"Bo","city":"Rome"}`, `{"id":3,"name":"Cy","city":"Bern"}`)
			p.finds(d.appends(), same(3))
			p.finds(d.appends(`mapping.rename = { name = "city", city = "name" }`), differs(3),
				`the destination has "Cy", but the sink would write "Bern"`, `the destination has "Bern", but the sink would write "Cy"`)
		},
		"a related row is no partner": func(t *testing.T) {
			p := d.newTable(t, "id int, state text", "1, 'new'", "1, 'paid'", "2, 'new'")
			p.consumed(`{"id":1,"state":"new"}`, `{"id":1,"state":"paid"}`, `{"id":2,"state":"paid"}`)
			p.finds(d.appends(), same(2)+"; left out 1 record (they could not be paired")
		},
		"the row of a later record is no partner": func(t *testing.T) {
			p := d.newTable(t, "id int, state text", "1, 'paid'")
			p.consumed(`{"id":1,"state":"new"}`)
			p.produce(0, `{"id":1,"state":"paid"}`)
			p.finds(d.appends(), "warning nothing was compared")
		},
		"an empty table": func(t *testing.T) {
			p := d.newTable(t, keyed)
			p.consumed(`{"id":1}`, `not JSON`)
			p.finds(d.upserts(), "warning nothing was compared, because the destination has no data yet")
			p.run("DROP TABLE t")
			p.finds(d.appends(), "the destination has no data yet")
		},
	} {
		t.Run(name, test)
	}
}

func TestRehearsalNeedsAnotherConsumersOffsets(t *testing.T) {
	t.Parallel()
	d := sqliteIn(t)
	p := d.newTable(t, "id int PRIMARY KEY, n int", "1, 1")
	p.produce(0, `{"id":1,"n":2}`)
	wantLines(t, p.rehearse(false, d.upserts()), `unchecked receiver.kafka: rehearsal: .* group "connect-orders" has no committed offsets`)
	p.commit("forebay/1 log=abc lane=0 at=1 stopped=false")
	if got := p.rehearse(false, d.upserts()); got != "" {
		t.Errorf("for Forebay's own offsets, the rehearsal says:\n%s", got)
	}
	p.finds(d.upserts(), "warning receiver.kafka: rehearsal: nothing was compared, because Forebay has already consumed these topics")
	p.commit("")
	p.finds("stdout = {}", "warning nothing was compared: the rehearsal cannot read a sink of kind stdout")

	p.dir = filepath.Dir(d.dsn)
	before := p.contents(t)
	p.forbidChanges(t)
	p.finds(d.upserts(), differs(1), "the destination has 1")
	if diff := cmp.Diff(before, p.contents(t)); diff != "" {
		t.Errorf("the rehearsal has changed files:\n%s", diff)
	}
}
