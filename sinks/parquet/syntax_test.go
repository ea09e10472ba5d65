package parquet_test

import (
	"bytes"
	"strings"
	"testing"

	pq "github.com/parquet-go/parquet-go"

	"forebay/sinks/parquet"
)

// FuzzParseType checks that each accepted type gives a file that opens.
func FuzzParseType(f *testing.F) {
	for _, seed := range []string{
		"", "int", "DECIMAL(38,2)", "DECIMAL(0,1)", "FIXED(3)[][]", "TIMESTAMP WITH TIME ZONE", "MAP<INT[], INT>",
		"ARRAY<STRUCT<sku: STRING NOT NULL, sizes: MAP<UUID, INT>>>", "STRUCT(\"a\"\"b\" TEXT, `é.-,` MAP(DATE, JSON))[]",
		"STRUCT<a: INT, A: INT>", "STRUCT<\": INT>", "STRUCT<`\xff`: INT>", "STRUCT<1: INT, _: TIME, 名: BOOL>",
		"INT" + strings.Repeat("[]", 100), strings.Repeat("ARRAY<", 102),
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		field, err := parquet.ParseType(text)
		if err != nil {
			return
		}
		field.Name = "c"
		schema, err := parquet.OfFields([]parquet.Field{field})
		must(t, err)
		var file bytes.Buffer
		must(t, schema.NewWriter(&file, parquet.NewCodec("none")).Close())
		_, err = pq.OpenFile(bytes.NewReader(file.Bytes()), int64(file.Len()))
		must(t, err)
	})
}
