package clickhouse

import (
	"regexp"
	"strings"
	"testing"

	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
)

var advisedStatement = regexp.MustCompile(`ALTER TABLE \S+ (?:MODIFY|COMMENT) COLUMN \S+ (?:'[^']*'|[^.]+)`)

// follow runs the statement that a notice recommends.
func (d *database) follow(t *testing.T, notice string) {
	t.Helper()
	d.sql(t, "%s", advisedStatement.FindString(notice))
}

// typedView creates a materialized view whose own columns are those of its target, and returns the target.
func (d *database) typedView(t *testing.T, from *Settings, columns, query string) *Settings {
	t.Helper()
	to := d.create(t, columns, heeding)
	d.sql(t, "CREATE MATERIALIZED VIEW %s_view TO %[1]s (%s) AS %s", to.Table, columns, strings.ReplaceAll(query, "SOURCE", from.Table))
	return to
}

// withWholeAmounts returns a sink that has added the columns amount and fee as integers.
func (d *database) withWholeAmounts(t *testing.T) (*Settings, sinks.Sink) {
	t.Helper()
	s := d.growing(t, "n UInt8")
	sink := bulktest.Open(t, s, fields())
	bulktest.Deliver(t, sink, bulktest.Batch(1, `{"n":1,"amount":0,"fee":0}`), nil)
	return s, sink
}

func fractions(seq uint64) sinks.Batch {
	return bulktest.Batch(seq, `{"n":2,"amount":10.98,"fee":0.5}`, `{"n":3,"amount":11.75,"fee":1}`)
}

func (d *database) truncation(t *testing.T) {
	t.Run("Queries", d.truncatingQueries)
	t.Run("Repair", d.truncationRepair)
	t.Run("Chain", d.truncatingChain)
	t.Run("OrdinaryView", d.truncatingOrdinaryView)
	t.Run("RefreshableView", d.truncatingRefreshableView)
	t.Run("ComputedColumn", d.truncatingColumn)
	t.Run("Date", d.truncatedTime)
	t.Run("AggregateState", d.incompatibleView)
	t.Run("Privileges", d.hiddenView)
}

func (d *database) truncatingQueries(t *testing.T) {
	for name, c := range map[string]struct{ target, query, from string }{
		"alias":     {"x Int64", "SELECT sum(amount) AS x FROM SOURCE", `"amount"`},
		"swapped":   {"amount Int64, y Float64", "SELECT t.fee AS amount, t.amount AS y FROM SOURCE AS t", `"fee"`},
		"star":      {"n UInt8, amount Nullable(Int64), fee Float64", "SELECT * FROM SOURCE", `"amount"`},
		"subquery":  {"x Int64", "WITH c AS (SELECT amount * 2 AS y, fee FROM SOURCE) SELECT max(c.y) AS x FROM c WHERE fee > 0", `"amount"`},
		"both":      {"x Decimal(18, 1)", "SELECT amount + fee AS x FROM SOURCE", `"amount", "fee"`},
		"simple":    {"x SimpleAggregateFunction(max, Int64)", "SELECT max(amount) AS x FROM SOURCE", `"amount"`},
		"array":     {"x Array(Int64)", "SELECT groupArray(amount) AS x FROM SOURCE", `"amount"`},
		"float":     {"x Int64", "SELECT toFloat64(amount) AS x FROM SOURCE", `"amount"`},
		"twice":     {"x Int64", "SELECT amount AS x FROM SOURCE WHERE n IN (SELECT n FROM SOURCE)", `"amount"`},
		"explicit":  {"x Int64", "SELECT toInt64(sum(amount)) AS x FROM SOURCE GROUP BY n", ""},
		"rounded":   {"x Decimal(18, 1)", "SELECT toDecimal64(amount, 1) AS x FROM SOURCE", ""},
		"to float":  {"x Float64, y String", "SELECT amount AS x, amount AS y FROM SOURCE", ""},
		"unrelated": {"x Int64", "SELECT avg(n) AS x FROM SOURCE WHERE amount > 0 GROUP BY n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			s, sink := d.withWholeAmounts(t)
			target := d.typedView(t, s, c.target, c.query)
			bulktest.Deliver(t, sink, fractions(2), nil)
			if c.from == "" {
				warns(t, sink, "")
				return
			}
			d.follow(t, warnsOnce(t, sink, "truncates", parseTableName(target.Table).name+"_view", " "+c.from+" of "))
			bulktest.Watch(t, sink)
			bulktest.Equal(t, "notices about the target", noticesWith(sink, "MODIFY COLUMN"), nil)
		})
	}
}

// The target of a view and the view itself each have a type for a column.
func (d *database) truncationRepair(t *testing.T) {
	for name, storage := range map[string]string{
		"sums_to":    "TO " + d.create(t, "total Int64", heeding).Table,
		"sums_inner": "ENGINE = " + heeding,
	} {
		s, sink := d.withWholeAmounts(t)
		query := "SELECT sum(amount) AS total FROM " + s.Table
		d.sql(t, "CREATE MATERIALIZED VIEW %s %s AS %s", name, storage, query)
		bulktest.Watch(t, sink)
		warns(t, sink, "")
		bulktest.Deliver(t, sink, fractions(2), nil)
		bulktest.Equal(t, "the table's sum", d.sql(t, "%s", query), "22.73")
		bulktest.Equal(t, "the view's sum", d.sql(t, "SELECT sum(total) FROM %s", name), "22")
		notice := warnsOnce(t, sink, "truncates", name, `"amount"`, `"total"`)

		s.AddColumns, s.CheckViews = false, false
		restarted := bulktest.Open(t, s, fields())
		warns(t, restarted, notice)

		d.follow(t, notice)
		bulktest.Watch(t, restarted)
		warnsOnce(t, restarted, "truncates", name, "MODIFY QUERY")
		d.sql(t, "ALTER TABLE %s MODIFY QUERY %s", name, query)
		bulktest.Watch(t, restarted)
		warns(t, restarted, "")
		bulktest.Deliver(t, restarted, fractions(3), nil)
		bulktest.Equal(t, "the view's sum after the repair", d.sql(t, "SELECT sum(total) FROM %s", name), "44.73")
	}
}

func (d *database) truncatingChain(t *testing.T) {
	s, sink := d.withWholeAmounts(t)
	middle := d.typedView(t, s, "x Decimal(76, 30), rows UInt64", "SELECT sum(amount) AS x, count(amount) AS rows FROM SOURCE GROUP BY n")
	last := d.typedView(t, middle, "y Int64, mean Int64", "SELECT sum(x) AS y, avg(rows) AS mean FROM SOURCE GROUP BY rows")
	bulktest.Deliver(t, sink, fractions(2), nil)
	warnsOnce(t, sink, "truncates", parseTableName(last.Table).name+"_view", `"amount"`, `"y"`)
}

func (d *database) truncatingOrdinaryView(t *testing.T) {
	s, sink := d.withWholeAmounts(t)
	create := "CREATE OR REPLACE VIEW report AS SELECT amount FROM " + s.Table
	d.sql(t, "%s", create)
	d.sql(t, "CREATE VIEW by_n AS SELECT amount FROM %s WHERE n = {n:UInt8}", s.Table)
	bulktest.Deliver(t, sink, fractions(2), nil)
	warnsOnce(t, sink, "truncates", "report", `"amount"`, "CREATE OR REPLACE")
	d.sql(t, "%s", create)
	warns(t, bulktest.Open(t, s, fields()), "")
	bulktest.Equal(t, "sum", d.sql(t, "SELECT sum(amount) FROM report"), "22.73")
}

func (d *database) truncatingRefreshableView(t *testing.T) {
	s, sink := d.withWholeAmounts(t)
	target := d.create(t, "amount Nullable(Int64)", plain)
	d.sql(t, "CREATE MATERIALIZED VIEW hourly REFRESH EVERY 1 HOUR APPEND TO %s EMPTY AS SELECT amount FROM %s", target.Table, s.Table)
	bulktest.Deliver(t, sink, fractions(2), nil)
	warnsOnce(t, sink, "truncates", "hourly", "ALTER TABLE "+parseTableName(target.Table).String())
}

func (d *database) truncatingColumn(t *testing.T) {
	s, sink := d.withWholeAmounts(t)
	d.sql(t, "ALTER TABLE %s ADD COLUMN twice Nullable(Int64) MATERIALIZED amount * 2, ADD COLUMN whole Nullable(Int64) ALIAS toInt64(fee), "+
		"ADD COLUMN copy Nullable(Decimal(76, 30)) ALIAS fee", s.Table)
	d.view(t, s, d.create(t, "x Int64", heeding), "SELECT copy AS x FROM SOURCE")
	bulktest.Deliver(t, sink, fractions(2), nil)
	warnsOnce(t, sink, "_view", "truncates", `"fee"`)
	d.follow(t, warnsOnce(t, sink, `"twice"`, "truncates", `"amount"`))
	bulktest.Deliver(t, sink, bulktest.Batch(3, `{"n":4,"amount":0.25,"fee":1}`), nil)
	bulktest.Equal(t, "notices", len(noticesWith(sink, "truncates")), 1)
	bulktest.Equal(t, "twice", d.sql(t, "SELECT twice FROM %s WHERE n = 4", s.Table), "0.5")
}

func (d *database) truncatedTime(t *testing.T) {
	s := d.growing(t, "n UInt8, at Nullable(Date32) COMMENT 'forebay: field=at'")
	d.typedView(t, s, "last Date32, day Date, second DateTime", "SELECT at AS last, toDate(at) AS day, at AS second FROM SOURCE")
	sink := bulktest.Open(t, s, fields())
	warns(t, sink, "")
	d.sql(t, "ALTER TABLE %s MODIFY COLUMN at Nullable(%s)", s.Table, momentType)
	bulktest.Deliver(t, sink, bulktest.Batch(1, `{"n":1,"at":"2026-03-01T10:00:00Z"}`), nil)
	warnsOnce(t, sink, "truncates", `"at"`, `"last"`)
}

// After the ALTER, these views would fail each INSERT into the table, also those of other programs.
func (d *database) incompatibleView(t *testing.T) {
	for name, result := range map[string]string{"states": "sumState(amount)", "bits": "bitAnd(amount, 1)"} {
		s, sink := d.withWholeAmounts(t)
		create := "CREATE MATERIALIZED VIEW " + name + " ENGINE = " + heeding + " AS SELECT %s AS x FROM " + s.Table
		d.sql(t, create, result)
		bulktest.Waits(t, sink, fractions(2), `cannot widen column "amount"`)
		bulktest.Waits(t, bulktest.Open(t, s, fields()), fractions(2), name)
		d.sql(t, "INSERT INTO %s (n, amount) VALUES (9, 1)", s.Table)

		d.sql(t, "DROP VIEW %s", name)
		d.sql(t, create, "sumState(CAST(amount AS Nullable(Decimal(76, 30))))")
		bulktest.Deliver(t, sink, fractions(2), nil)
		warns(t, sink, "")
		bulktest.Equal(t, "sum", d.sql(t, "SELECT sumMerge(x) FROM %s", name), "22.73")
	}
}

func (d *database) hiddenView(t *testing.T) {
	s, sink := d.withWholeAmounts(t)
	d.sql(t, "CREATE DATABASE private")
	d.sql(t, "CREATE MATERIALIZED VIEW private.sums ENGINE = %s AS SELECT sum(amount) AS x FROM %s", heeding, s.Table)
	s.User, s.Password = "writer", "secret"
	const unverified = "cannot verify"
	bulktest.Equal(t, "notices before the ALTER", noticesWith(bulktest.Open(t, s, fields()), unverified), nil)
	s.User, s.Password = "", ""
	bulktest.Deliver(t, sink, fractions(2), nil)

	s.User, s.Password = "writer", "secret"
	warnsOnce(t, bulktest.Open(t, s, fields()), unverified, "sums", `"amount"`, "SHOW COLUMNS")
	s.CheckViews = false
	bulktest.Equal(t, "notices without checkViews", noticesWith(bulktest.Open(t, s, fields()), unverified), nil)
}
