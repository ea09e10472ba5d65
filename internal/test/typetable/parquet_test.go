package typetable

import (
	"bytes"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	pq "github.com/parquet-go/parquet-go"

	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/parquet"
	"forebay/sinks/registry/registrytest"
)

func TestParquet(t *testing.T) {
	for _, b := range For("parquet") {
		checkParquet(t, b, b.Mapper(t))
	}
}

// The fields of a JSON Schema fill the columns, and go into Parquet too.
func TestRegistry(t *testing.T) {
	registry := new(registrytest.Registry)
	server := httptest.NewServer(registry)
	defer server.Close()
	for _, b := range For("parquet", "registry") {
		if b.Mapping.Fields == "" {
			continue
		}
		m := b.Mapping
		m.Fields, m.Columns, m.Schema = "", nil, &sinks.SchemaColumns{Subject: b.Name, Version: 1}
		m.Registries = map[string]sinks.Registry{"main": {URLs: []string{server.URL}, Timeout: sinks.Duration(time.Minute)}}
		var properties []string
		for _, c := range b.Mapping.Columns[2:] {
			property, own := map[string]string{
				"bool": `"type":"boolean"`, "json": ``,
				"timestamp": `"type":"string","format":"date-time"`, "date": `"type":"string","format":"date"`,
			}[c.Type]
			if !own || c.Unit != "" { // the mapping states the type
				property, m.Columns = `"type":"string"`, append(m.Columns, c)
			}
			properties = append(properties, fmt.Sprintf("%q:{%s}", c.Name, property))
		}
		id := registry.Add(b.Name, registrytest.Schema{Type: "JSON", Text: `{"type":"object","properties":{` + strings.Join(properties, ",") + "}}"})
		for i := range b.Records {
			b.Records[i].Value = registrytest.Frame(id, b.Records[i].Value...)
		}
		program, err := mapping.Compile(m)
		must(t, err)
		program, err = program.WithSchema(t.Context())
		must(t, err)
		checkParquet(t, b, program)
	}
}

// checkParquet writes a file for each case, and reads it with parquet-go.
func checkParquet(t *testing.T, b *Batch, m sinks.Mapper) {
	schema, err := parquet.OfColumns(m, nil)
	must(t, err)
	for i, c := range b.Cases {
		var rows sinks.Rows
		var packed []byte
		refused, err := sinks.ApplyAll(t.Context(), m, &b.Records[i], &rows)
		must(t, err)
		if refused == nil {
			packed, refused = schema.Append(nil, &rows.List[0])
		}
		if refused != nil {
			c.Check(t, "", refused.Error())
			continue
		}
		var file bytes.Buffer
		w := schema.NewWriter(&file, parquet.NewCodec("snappy"))
		_, err = w.Write(packed)
		must(t, err)
		must(t, w.Close())
		reader, row := pq.NewReader(bytes.NewReader(file.Bytes())), make([]pq.Row, 1)
		if n, err := reader.ReadRows(row); n != 1 {
			t.Fatal(err)
		}
		at := slices.Index(m.Columns(), c.Column.Name)
		c.Check(t, ShowParquet(c.Column.Type, row[0], at), "")
		must(t, reader.Close())
	}
}
