package lasttables

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"forebay/internal/test/icebergrows"
	"forebay/sinks/internal/crosstest"
	"forebay/sinks/internal/kind/iceberg/catalog/catalogtest"
)

// lake is a catalog with the namespace "db".
type lake struct {
	t       *testing.T
	catalog *catalogtest.Server
}

func startIceberg(*testing.T) destinationFactory {
	return func(t *testing.T) destination {
		l := lake{t, catalogtest.New(t)}
		l.post("/v1/test/namespaces", `{"namespace":["db"]}`)
		return l
	}
}

func (l lake) location() string { return l.catalog.URL }

func (l lake) post(path, body string) {
	response := httptest.NewRecorder()
	l.catalog.ServeHTTP(response, httptest.NewRequestWithContext(l.t.Context(), http.MethodPost, path, strings.NewReader(body)))
	if response.Code != http.StatusOK {
		l.t.Fatalf("POST %s %s: %s", path, body, response.Body)
	}
}

func (l lake) prepare(p *plan) settings {
	types := typeTable{
		"int": {"long", "int", "int", "decimal(4,0)"}, "float": {"double", "float", "decimal(6,2)", "int"},
		"decimal": {"decimal(38,9)", "decimal(6,2)", "decimal(9,4)", "long"}, "string": {"string", "string", "int"}, "rest": {"string"},
		"bytes": {"binary"}, "bool": {"boolean"}, "uuid": {"uuid"}, "date": {"date"}, "time": {"time"},
		"timestamp": {"timestamptz", "timestamp", "date"}, "int[]": {"list<int>"}, "float[]": {"list<float>"},
	}
	if p.existing != nil {
		l.create(p, types)
	}
	s := p.tableSettings("db." + p.Name)
	s.setText("catalog", l.catalog.URL)
	s.setTable("types", types.byName(p.typed))
	if exact := []string{"", "", "true", "false"}[p.variant%4]; exact != "" && p.addColumns == "true" && p.Mapping.HasFields() {
		s["exactColumns"] = exact
	}
	return settings{"iceberg": s.inline(), "gather.time": `"0s"`}
}

func (l lake) create(p *plan, types typeTable) {
	var fields []string
	for i, c := range p.existing {
		typ := quote(types.of(c))
		if element, isList := strings.CutPrefix(types.of(c), "list<"); isList {
			const list = `{"type":"list","element-id":%d,"element":%q,"element-required":false}`
			typ = fmt.Sprintf(list, len(p.existing)+i+1, strings.TrimSuffix(element, ">"))
		}
		fields = append(fields, fmt.Sprintf(`{"id":%d,"name":%q,"type":%s,"required":%t}`, i+1, c.name, typ, c.notNull))
	}
	identifiers := ""
	if p.Table.Upsert {
		identifiers = "1"
	}
	const request = `{"name":%q,"partition-spec":{"fields":[]},"properties":{"format-version":"2"},` +
		`"schema":{"type":"struct","identifier-field-ids":[%s],"fields":[%s]}}`
	l.post("/v1/test/namespaces/db/tables", fmt.Sprintf(request, p.Name, identifiers, strings.Join(fields, ",")))
}

func (l lake) read(p *plan) (found content) {
	table := icebergrows.Load(l.t, l.catalog.URL, "db."+p.Name)
	schema := table.Schema()
	if schema == nil {
		return found
	}
	found.definition = []string{fmt.Sprint("schema ", schema.ID, " with the identifier fields ", schema.IdentifierFieldIDs)}
	for i, field := range schema.Fields() {
		text, err := json.Marshal(field)
		must(l.t, err)
		found.definition = append(found.definition, fmt.Sprintf("field %d %s", i, text))
	}
	if p.Table.Upsert {
		for row := range table.Rows(l.t) {
			found.rows = append(found.rows, spellCompactable(schema, row))
		}
		return found
	}
	found.rows = icebergrows.LiveRows(l.t, table, func(file []byte) (rows []string) {
		found.definition = append(found.definition, numbered("file", parquetSchema(l.t, file))...)
		for _, row := range crosstest.ParquetRows(l.t, file) {
			rows = append(rows, fmt.Sprint("row ", row))
		}
		return rows
	})
	return found
}

// spellCompactable spells a row in the same way before and after a compaction, which upserts start in
// the background. A compaction widens the stored types, and adds a null for each newer column.
func spellCompactable(schema *iceberg.Schema, row icebergrows.Row) string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(row)) {
		if !slices.ContainsFunc(row[name], func(v parquet.Value) bool { return !v.IsNull() }) {
			continue
		}
		typ, _ := schema.FindTypeByName(name)
		var values []string
		for _, v := range row[name] {
			values = append(values, spellWidened(typ, v))
		}
		fmt.Fprintf(&b, " %s=%s", name, strings.Join(values, ","))
	}
	return "row" + b.String()
}

func spellWidened(typ iceberg.Type, v parquet.Value) string {
	if v.IsNull() {
		return "null"
	}
	switch v.Kind() {
	case parquet.Boolean, parquet.Int32, parquet.Int64:
		return v.String()
	case parquet.Float:
		return fmt.Sprint(float64(v.Float()))
	case parquet.Double:
		return fmt.Sprint(v.Double())
	}
	stored := v.ByteArray()
	if _, isDecimal := typ.(iceberg.DecimalType); !isDecimal {
		return fmt.Sprintf("%q", stored)
	}
	unscaled := new(big.Int).SetBytes(stored)
	if stored[0] >= 0x80 {
		unscaled.Sub(unscaled, new(big.Int).Lsh(big.NewInt(1), uint(8*len(stored))))
	}
	return unscaled.String()
}
