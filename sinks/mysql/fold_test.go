package mysql

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

const sumOfN = "n + excluded.n"

func folds(t *testing.T, f *sqltest.Flavor) {
	t.Run("Updates", func(t *testing.T) { updatesForEachKey(t, f.New(t)) })
	t.Run("HiddenTrigger", func(t *testing.T) { hiddenTrigger(t, f.New(t)) })
	d := f.New(t)
	for i, c := range foldCases() {
		t.Run(c.name, func(t *testing.T) { c.compare(t, d, i) })
	}
}

func totalsIn(table, update string) sqlsink.Target {
	return sqlsink.Target{Table: table, Mode: sqlsink.Accumulate, Key: []string{"k"}, Update: map[string]string{"n": update}}
}

// serverCount returns a counter of the whole server.
func serverCount(t *testing.T, d *sqltest.DB, counter string) (n int) {
	t.Helper()
	sqltest.Must(t, d.SQL.QueryRowContext(t.Context(), "SHOW GLOBAL STATUS LIKE '"+counter+"'").Scan(new(string), &n))
	return n
}

func updatesForEachKey(t *testing.T, d *sqltest.DB) {
	const records, keys, chunks, ownRows = 100_000, 40, 13, 10
	target := totalsIn("counts", sumOfN)
	target.Create = true
	sink := sqltest.Open(t, d.Sink(t, target, "k=string(value)", "n=1"), 1, 1)
	lines := make([]string, records)
	for i := range lines {
		lines[i] = fmt.Sprint("page", i%keys)
	}
	before := serverCount(t, d, "Handler_update")
	sqltest.Deliver(t, sink, 1, 1, sqltest.Lines(lines...))
	updates := serverCount(t, d, "Handler_update") - before
	t.Logf("%d updates for %d records of %d keys", updates, records, keys)
	if updates > keys*chunks+ownRows {
		t.Error("want one update for each key and chunk")
	}
	d.Expect(t, "SELECT COUNT(*), MIN(n), MAX(n) FROM counts", "40|2500|2500")
}

// hiddenTrigger: a trigger fires for each record, also if the sink's user cannot see it.
func hiddenTrigger(t *testing.T, d *sqltest.DB) {
	d.Exec(t, "CREATE TABLE t (k INT PRIMARY KEY, n INT, fired INT DEFAULT 0)",
		"CREATE TRIGGER fires BEFORE UPDATE ON t FOR EACH ROW SET NEW.fired = OLD.fired + 1",
		"CREATE USER counter@'127.0.0.1'", "GRANT SELECT, INSERT, UPDATE, DELETE, CREATE ON "+d.Space+".* TO counter@'127.0.0.1'")
	settings := &Settings{DSN: setting.Secret("counter@tcp(" + d.Addr + ")/" + d.Space), Target: totalsIn("t", sumOfN)}
	sink, err := sqlsink.NewServer(settings.config(sinks.Env{Mapper: sqltest.Script{"k", "n"}}))
	sqltest.Must(t, err)
	defer func() { _ = sink.Close() }()
	sqltest.Deliver(t, sqltest.Open(t, sink, 1, 1), 1, 1, sqltest.Lines(slices.Repeat([]string{"1,1"}, 1000)...))
	d.Expect(t, "SELECT n, fired FROM t", "1000|999")
}

func TestGrantsThatShowTriggers(t *testing.T) {
	for grants, want := range map[string]bool{
		"GRANT ALL PRIVILEGES ON `my\\_shop`.* TO `u`@`%`":                           true,
		"GRANT SELECT, TRIGGER, CREATE ROLE ON *.* TO `u`@`%` WITH GRANT OPTION":     true,
		"GRANT USAGE ON *.* TO `u`@`%`;GRANT TRIGGER ON `my_shop`.`t` TO `u`@`%`":    true,
		"GRANT SELECT, INSERT ON `my_shop`.* TO `u`@`%`":                             false,
		"GRANT TRIGGER ON `my_shop`.`other` TO `u`@`%`":                              false,
		"GRANT TRIGGER ON *.* TO `u`@`%`;REVOKE TRIGGER ON `my_shop`.* FROM `u`@`%`": false,
	} {
		if got := showsTriggers(strings.Split(grants, ";"), "my_shop", "t"); got != want {
			t.Errorf("%s: got %t", grants, got)
		}
	}
}

// foldCase is a table with the key k, the total n, and x, which keeps its first value. The keys
// "a" and "A" are equal there.
type foldCase struct {
	name string
	// columns defines n and x. It may define y, which the sink does not write.
	columns string
	update  string
	// setUp is a statement in which $ stands for the table.
	setUp string
	// ns and xs list the values of the random records.
	ns, xs string
	// middle lists records for the middle of each batch.
	middle string
	// folds is true if the server must get far fewer rows than there are records.
	folds bool
}

func foldCases() []foldCase {
	const (
		ints            = "n INT, x INT"
		greatest, least = "GREATEST(n, excluded.n)", "least(excluded.`n`, `n`)"
		times           = "2024-06-10T06:13:20.6Z 2024-06-10T06:13:20.4Z 2001-01-01T00:00:00Z"
	)
	return []foldCase{
		{name: "first values", columns: "n BIGINT NOT NULL, x VARCHAR(9) DEFAULT 'none'", ns: "1 -2 30", xs: "p q é ?", folds: true},
		{name: "nulls", columns: ints, setUp: "INSERT INTO $ VALUES ('a', NULL, NULL)", ns: "1 -2", middle: "a,,1 ,1,1 z,1, z,1,2", folds: true},
		{name: "rounding", columns: "n DECIMAL(9,2), x INT", ns: "0.005 0.0049 -0.015 -0.001 .5 +3 1.999", middle: "z,-0.005 z,-0.02", folds: true},
		{name: "wide decimals", columns: "n DECIMAL(65,18), x INT", ns: "123456789012345678901234567890.5 -0.0000000000000000015", folds: true},
		{name: "exponents", columns: "n DECIMAL(9,2), x INT", ns: "1.005e1 5e-3"},
		{name: "unsigned", columns: "n BIGINT UNSIGNED, x INT", ns: "1 2", middle: "a,9223372036854775809"},
		{name: "unsigned decimals", columns: "n DECIMAL(9,2) UNSIGNED, x INT", ns: "1", middle: "a,-0.001"},
		{name: "floats", columns: "n DOUBLE, x INT", ns: "0.1 1e16 -1e16 3"},
		{name: "overflow", columns: ints, setUp: "INSERT INTO $ VALUES ('a', 2147483637, 0)", ns: "0", middle: "a,4 a,4 a,4 a,1"},
		{name: "overflow and back", columns: ints, setUp: "INSERT INTO $ VALUES ('a', 2147483637, 0)", ns: "0", middle: "a,6 A,6 a,-6 A,-6"},
		{name: "underflow and back", columns: "n BIGINT, x INT", setUp: "INSERT INTO $ VALUES ('a', -9223372036854775803, 0)", ns: "0", middle: "a,-6 a,6"},
		{name: "overflow of a new row", columns: "n TINYINT, x INT", ns: "0", middle: "z,100 z,100 z,-100"},
		{name: "rounded out of range", columns: "n DECIMAL(4,2), x INT", update: least, ns: "1 2", middle: "a,99.999"},
		{name: "greatest number", columns: "n DECIMAL(9,2), x INT", update: greatest, ns: "-9 -10 -2.555", folds: true},
		{name: "least float", columns: "n FLOAT, x INT", update: least, ns: "7 0.1 2.5", folds: true},
		{name: "greatest time", columns: "n DATETIME, x TIMESTAMP NULL", update: greatest, ns: times, xs: times, folds: true},
		{name: "least date", columns: "n DATE, x INT", update: least, ns: "2024-06-10 1969-01-01 0001-01-01", folds: true},
		{name: "time out of range", columns: "n TIMESTAMP NULL, x INT", update: greatest, ns: times, middle: "a,1960-01-01T00:00:00Z"},
		{name: "greatest text", columns: "n VARCHAR(9), x INT", update: greatest, ns: "a B 10"},
		{name: "other expression", columns: ints, update: "n DIV 2 + excluded.n", ns: "1 50 900"},
		{name: "not null", columns: "n INT, x INT NOT NULL", ns: "1", middle: "a,5, z,1, z,2,2"},
		{name: "character set", columns: "n INT, x VARCHAR(9) CHARSET latin1", ns: "1", middle: "a,5,日"},
		{name: "enum", columns: "n INT, x ENUM('p', 'q')", ns: "1", xs: "p q", middle: "a,5,r"},
		{name: "rows of one record", columns: "n INT, x INT NOT NULL", ns: "1", middle: "a,5,1;b,7,1 a,50,1;b,70,"},
		{name: "check", columns: ints + ", CHECK (n < 10)", ns: "0", middle: "a,6 a,6 a,-6"},
		{name: "check of a column", columns: "n INT, x INT CHECK (x < 10)", ns: "1", middle: "a,1,10"},
		{name: "generated column", columns: ints + ", y TINYINT AS (n) STORED", ns: "0", middle: "a,100 a,100 a,-100"},
		{name: "default from the total", columns: ints + ", y INT DEFAULT (n)", ns: "1 2"},
		{name: "trigger", columns: ints, setUp: "CREATE TRIGGER $ BEFORE UPDATE ON $ FOR EACH ROW SET NEW.x = OLD.x + 1", ns: "1"},
		{name: "unique total", columns: "n INT UNIQUE, x INT", setUp: "INSERT INTO $ VALUES ('a', 1, 0), ('b', 2, 0), ('c', 9, 0)", ns: "0", middle: "b,7 b,4"},
		{name: "serial", columns: ints + ", id SERIAL INVISIBLE", ns: "1 -2", folds: true},
		{
			name: "on update", columns: ints + ", y DATETIME ON UPDATE CURRENT_TIMESTAMP", ns: "0",
			middle: "a,1 a,1 a,-2 b,1 b,-1 z,1 z,1", folds: true,
		},
	}
}

// compare delivers the same records into two tables. The second has an equivalent expression that
// the sink does not recognise, so the server applies its rows one by one.
func (c foldCase) compare(t *testing.T, d *sqltest.DB, seed int) {
	const records = 2000
	if c.update == "" {
		c.update = sumOfN
	}
	if c.xs == "" {
		c.xs = "1 2 3"
	}
	folded, plain := fmt.Sprint("folded", seed), fmt.Sprint("plain", seed)
	foldedSink, plainSink := c.open(t, d, folded, c.update), c.open(t, d, plain, "COALESCE("+c.update+")")
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	for seq := uint64(1); seq <= 2; seq++ {
		lines := c.records(random, records)
		got, want := deliverCounting(t, d, foldedSink, seq, lines), deliverCounting(t, d, plainSink, seq, lines)
		if diff := cmp.Diff(want.refused, got.refused); diff != "" {
			t.Errorf("batch %d refuses other records (-one by one +folded):\n%s", seq, diff)
		}
		var rows string
		sqltest.Must(t, d.SQL.QueryRowContext(t.Context(), c.query(plain)).Scan(&rows))
		d.Expect(t, c.query(folded), rows)
		if c.folds && want.written-got.written < records*9/10 {
			t.Errorf("batch %d has written %d rows, and %d one by one", seq, got.written, want.written)
		}
	}
}

func (c foldCase) open(t *testing.T, d *sqltest.DB, table, update string) sinks.Sink {
	d.Exec(t, "CREATE TABLE "+table+" (k VARCHAR(9) PRIMARY KEY, "+c.columns+") COLLATE utf8mb4_general_ci")
	if c.setUp != "" {
		d.Exec(t, strings.ReplaceAll(c.setUp, "$", table))
	}
	return d.Scripted(t, totalsIn(table, update), "k", "n", "x")
}

func (c foldCase) records(random *rand.Rand, n int) (lines []string) {
	pick := func(list string) string {
		values := strings.Fields(list)
		return values[random.IntN(len(values))]
	}
	for range n {
		lines = append(lines, pick("a A b c")+","+pick(c.ns)+","+pick(c.xs))
	}
	lines = slices.Insert(lines, n/2, strings.Fields(c.middle)...)
	for i := range lines {
		lines[i] = ":" + lines[i] // a Script skips to the first colon
	}
	return lines
}

func (c foldCase) query(table string) string {
	columns := "k, QUOTE(n), QUOTE(x)"
	switch {
	case strings.Contains(c.columns, "y DATETIME"):
		columns += ", y IS NULL"
	case strings.Contains(c.columns, ", y "):
		columns += ", y"
	}
	return "SELECT GROUP_CONCAT(CONCAT_WS('|', " + columns + ") ORDER BY k) FROM " + table
}

type delivery struct {
	refused []int64
	written int
}

func deliverCounting(t *testing.T, d *sqltest.DB, sink sinks.Sink, seq uint64, lines []string) (result delivery) {
	before := serverCount(t, d, "Handler_write")
	sqltest.Must(t, sink.Deliver(t.Context(), sinktest.NewBatch(1, seq, sqltest.Lines(lines...)), func(_ context.Context, all []sinks.Refusal) error {
		for _, r := range all {
			result.refused = append(result.refused, r.Offset)
		}
		return nil
	}))
	result.written = serverCount(t, d, "Handler_write") - before
	return result
}
