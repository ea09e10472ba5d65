package lasttables

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"forebay/internal/test/testserver"
)

// clickHouse is one database. The sink creates no tables, so every story has an existing one.
type clickHouse struct {
	t      *testing.T
	server *testserver.Server
	name   string
}

// startClickHouse uses chDB, because Debian's server is too old for addColumns.
func startClickHouse(t *testing.T) destinationFactory {
	server := testserver.ChDB(t)
	return func(t *testing.T) destination {
		c := clickHouse{t, server, newDatabaseName()}
		c.query("CREATE DATABASE %s", c.name)
		return c
	}
}

func (c clickHouse) location() string { return c.name }

func (c clickHouse) query(format string, args ...any) string {
	return string(c.server.Call(c.t, http.MethodPost, "/", fmt.Sprintf(format, args...)))
}

func (c clickHouse) prepare(p *plan) settings {
	table := c.name + "." + p.Name
	columns := clickHouseColumns(p)
	engine := "MergeTree ORDER BY tuple()"
	if p.Table.Upsert {
		columns = append(columns, "_version UInt64", "_is_deleted UInt8")
		engine = "ReplacingMergeTree(_version, _is_deleted) ORDER BY `" + p.Table.KeyColumn + "`"
	}
	c.query("CREATE TABLE %s (%s) ENGINE = %s SETTINGS non_replicated_deduplication_window = 1000", table, strings.Join(columns, ", "), engine)
	s := settings{"url": quote("http://" + c.server.Addr), "table": quote(table), "addColumns": "true"}
	if p.existing != nil {
		s["addColumns"] = fmt.Sprint(p.addColumns == "true")
	}
	s.setText("nulls", []string{"default", "refuse"}[p.variant%2])
	return settings{"clickhouse": s.inline()}
}

func clickHouseColumns(p *plan) (columns []string) {
	if p.existing == nil {
		columns = []string{"_topic String", "_partition Int32", "_offset Int64"}
		if p.Table.Upsert {
			columns = append(columns, "`"+p.Table.KeyColumn+"` String")
		}
		return columns
	}
	types := typeTable{
		"int": {"Int64", "Int8", "Int32", "UInt16"}, "float": {"Float64", "Float32", "Decimal(6, 2)", "Int32"},
		"decimal": {"Decimal(38, 10)", "Decimal(6, 2)", "Int32"}, "string": {"String", "FixedString(5)", "Int32"}, "rest": {"String"},
		"bool": {"Bool", "UInt8"}, "uuid": {"UUID"}, "date": {"Date32", "Date"},
		"timestamp": {"DateTime64(6, 'UTC')", "DateTime", "DateTime64(3)", "Date"},
		"int[]":     {"Array(Int64)", "Array(Nullable(Int8))"}, "float[]": {"Array(Float32)"},
		"decimal[]": {"Array(Decimal(6, 2))"}, "string[]": {"Array(String)"},
	}
	for _, c := range p.existing {
		typ := types.of(c)
		if !c.notNull && !strings.HasPrefix(typ, "Array") {
			typ = "Nullable(" + typ + ")"
		}
		if c.hasDefault {
			typ += " DEFAULT 7"
		}
		columns = append(columns, "`"+c.name+"` "+typ)
	}
	return columns
}

func (c clickHouse) read(p *plan) content {
	table := c.name + "." + p.Name
	found := content{definition: numbered("definition", c.query("SHOW CREATE TABLE %s FORMAT TSVRaw", table))}
	modifier := ""
	if p.Table.Upsert { // without it, the rows depend on which parts have been merged
		modifier = "FINAL"
	}
	for line := range strings.Lines(c.query("SELECT * FROM %s %s FORMAT TSKV", table, modifier)) {
		found.rows = append(found.rows, "row "+strings.TrimSuffix(line, "\n"))
	}
	return found
}
