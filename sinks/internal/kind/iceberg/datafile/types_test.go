package datafile

import (
	"cmp"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"forebay/internal/test/typetable"
	"forebay/sinks"
	"forebay/sinks/registry/registrytest"
)

func TestTypeTable(t *testing.T) {
	storedAs := map[string]string{"uint64": "decimal(20,0)", "time": "string"}
	for _, b := range typetable.For("iceberg", "parquet") {
		m := b.Mapper(t)
		l := newLake(t, Settings{Types: b.Own}, m, nil)
		must(t, l.tryRecords(b.Records))
		same(t, int(l.files[0].Count())+len(l.refusals), len(b.Cases))
		for _, r := range l.refusals {
			b.Cases[r.Offset].Check(t, "", r.Reason)
		}
		for _, row := range l.rowsOf(l.files[0]) {
			c := b.Cases[row[0].Int64()]
			typ := cmp.Or(storedAs[c.Column.Type], c.Column.Type)
			if c.Column.Type == "uint64" {
				c.Column.Type = typ
			}
			c.Check(t, typetable.ShowParquet(typ, row, slices.Index(m.Columns(), c.Column.Name)), "")
		}
	}
}

func TestTheTableFollowsTheVersionsOfASchema(t *testing.T) {
	registry := new(registrytest.Registry)
	server := httptest.NewServer(registry)
	defer server.Close()
	var table *Table
	for i, version := range []struct{ members, value, columns, row string }{
		{``, "\x02\x02A", "id:int to:struct<3:zip:optionalbinary>", "zip=QQ__[1 A]"},
		{`,{"name":"n","type":"long"}`, "\x02\x02A\x04", "id:int to:struct<3:zip:optionalbinary,4:n:optionallong>", "zip=QQ__[1 A 2]"},
	} {
		id := registry.Add("orders", registrytest.Schema{Text: `{"type":"record","name":"Order","fields":[{"name":"id","type":"int"},` +
			`{"name":"to","type":{"type":"record","name":"To","fields":[{"name":"zip","type":"bytes"}` + version.members + `]}}]}`})
		m, err := compiled(t, sinks.Mapping{
			Schema:     &sinks.SchemaColumns{Subject: "orders", Version: i + 1},
			Registries: map[string]sinks.Registry{"main": {URLs: []string{server.URL}, Timeout: sinks.Duration(time.Minute)}},
		}).WithSchema(t.Context())
		must(t, err)
		l := newLake(t, Settings{AddColumns: true, PartitionBy: []string{"to.zip"}}, m, nil)
		table, err = l.Plan(t.Context(), table, nil)
		must(t, err)
		l.table = table
		l.deliver(string(registrytest.Frame(id, []byte(version.value)...)))
		l.wantColumns(version.columns)
		l.wantRows(version.row)
	}
}
