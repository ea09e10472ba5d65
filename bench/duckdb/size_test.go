package duckdb

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"forebay/bench/internal/orders"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/format/formattest"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
)

// dataShape is an ordinary kind of topic. Without columns, its rows are the records.
type dataShape struct {
	name string
	// share divides the number of records.
	share   int
	columns []sinks.Column
	types   map[string]string
	value   func(dst []byte, i int) []byte
}

func typedColumns(list string) (columns []sinks.Column) {
	for _, pair := range strings.Fields(list) {
		name, typ, _ := strings.Cut(pair, ":")
		c := sinks.Column{Name: name, Type: typ}
		if typ == "timestamp" {
			c.Unit = "ms"
		}
		columns = append(columns, c)
	}
	return columns
}

func dataShapes() []dataShape {
	const start = 1_718_000_000_000
	r := rand.New(rand.NewPCG(1, 2))
	popular := rand.NewZipf(r, 1.2, 1, 20_000).Uint64
	pick := func(words ...string) string { return words[min(r.IntN(len(words)), r.IntN(len(words)))] }
	click := func(dst []byte, i int) []byte {
		return fmt.Appendf(dst, `{"at":%d,"user":"user-%d","session":"%x","page":"https://shop.example/products/%d","country":%q,`+
			`"agent":"Mozilla/5.0 (%s) Chrome/%d.0","ms":%d}`, start+i*7+r.IntN(7), r.IntN(30_000), uint64(i/20+r.IntN(200))*0x9E3779B97F4A7C15,
			popular(), pick("US", "DE", "GB", "FR", "IN", "BR"), pick("Windows NT 10.0", "Macintosh", "Linux"), 100+r.IntN(30), int(r.ExpFloat64()*200))
	}
	clicks := typedColumns("at:timestamp user:string session:string page:string country:string agent:string ms:int32")
	order := orders.New()
	var ordered, wide []sinks.Column
	for _, f := range order {
		ordered = append(ordered, sinks.Column{Name: f.Name, Type: f.Type})
	}
	for i := range 150 {
		wide = append(wide, sinks.Column{Name: fmt.Sprint("c", i), Type: []string{"int", "string", "float"}[i%3]})
	}
	basket := map[string]string{"items": "STRUCT(sku STRING, n INT32, price DECIMAL(9,2))[]", "labels": "MAP<STRING, STRING>"}
	return []dataShape{
		{"orders", 1, ordered, nil, order.Append},
		{"clicks", 1, clicks, nil, click},
		{"few clicks", 500, clicks, nil, click},
		{"whole records", 2, nil, nil, click},
		{"sensors", 1, typedColumns("at:timestamp device:string celsius:float battery:int ok:bool"), nil, func(dst []byte, i int) []byte {
			return fmt.Appendf(dst, `{"at":%d,"device":"sensor-%d","celsius":%.1f,"battery":%d,"ok":%t}`,
				start+i/2000*1000, i%2000, 20+3*r.NormFloat64(), 100-i%2000%37, r.IntN(100) > 0)
		}},
		{"logs", 2, typedColumns("at:timestamp level:string host:string trace:string text:string"), nil, func(dst []byte, i int) []byte {
			return fmt.Appendf(dst, `{"at":%d,"level":%q,"host":"web-%d","trace":"%016x%016x","text":"%s /api/orders/%d from 10.0.%d.%d took %d ms"}`,
				start+i/3, pick("info", "info", "warn", "error"), r.IntN(40), r.Uint64(), r.Uint64(), pick("GET", "POST"), r.IntN(1e6), r.IntN(9), r.IntN(256), popular())
		}},
		{"nested baskets", 2, typedColumns("id:int items labels"), basket, func(dst []byte, i int) []byte {
			dst = fmt.Appendf(dst, `{"id":%d,"labels":{"channel":%q,%q:"yes"},"items":[`, i, pick("web", "app"), pick("gift", "express", "new"))
			for range 1 + r.IntN(5) {
				sku := popular()
				dst = fmt.Appendf(dst, `{"sku":"sku-%d","n":%s,"price":%d.99},`, sku, pick("1", "1", "2", "3"), sku*7%200)
			}
			return append(dst[:len(dst)-1], "]}"...)
		}},
		{"150 sparse columns", 4, wide, nil, func(dst []byte, i int) []byte {
			dst = fmt.Appendf(dst, `{"c0":%d`, i)
			for c := 1; c < len(wide); c += 1 + r.IntN(15) {
				dst = fmt.Appendf(dst, `,"c%d":%d`, c, r.IntN(2+c))
			}
			return append(dst, '}')
		}},
	}
}

const rewriteWithPyarrow = `import os, sys, pyarrow.parquet as pq
name, codec = sys.argv[1:]
pq.write_table(pq.read_table(name).combine_chunks(), name + ".again", compression=codec)
print(os.path.getsize(name + ".again"))`

// pyarrow writes the same rows with the same codec, and otherwise with its defaults.
func TestSizeBesidePyarrow(t *testing.T) {
	n := formattest.Scaled(t, 400_000)
	for i := range dataShapes() {
		shape := dataShapes()[i] // with random numbers of its own
		t.Run(shape.name, func(t *testing.T) { shape.measure(t, max(n/shape.share, 1)) })
	}
}

func (s dataShape) measure(t *testing.T, rows int) {
	const target = 1.1
	dir, values := t.TempDir(), make([][]byte, rows)
	for i := range values {
		values[i] = s.value(nil, i)
	}
	for _, codec := range []string{"none", "snappy", "zstd", "gzip"} {
		t.Run(codec, func(t *testing.T) {
			name := filepath.Join(dir, codec)
			s.write(t, name, format.Compression(codec), values)
			ours, theirs := float64(sizeOf(t, name)), 0.0
			_, err := fmt.Sscan(formattest.Python(t, rewriteWithPyarrow, name, codec), &theirs)
			must(t, err)
			fmt.Printf("%-18s %7d rows %-6s %6.0f KiB, %.2f × pyarrow\n", s.name, rows, codec, ours/1024, ours/theirs)
			if ours > target*theirs {
				t.Errorf("want at most %v", target)
			}
		})
	}
}

func (s dataShape) write(t *testing.T, name string, codec format.Compression, values [][]byte) {
	t.Helper()
	cfg := format.Config{Format: format.Parquet, Compression: codec, Layout: format.Layout{Types: s.types}}
	if s.columns != nil {
		program, err := mapping.Compile(sinks.Mapping{Fields: "json", Columns: s.columns})
		must(t, err)
		cfg.Mapper = program
	}
	b := sinktest.NewBatch(1, 1, nil)
	b.Read = func(_ context.Context, take func(*sinks.Record) error) (err error) {
		rec := sinks.Record{Topic: s.name}
		for i := 0; i < len(values) && err == nil; i++ {
			rec.Offset, rec.Timestamp, rec.Value = int64(i), 1_718_000_000_000+int64(i/4), values[i]
			err = take(&rec)
		}
		return err
	}
	f, err := format.New(cfg)
	must(t, err)
	refused, err := f.Write(t.Context(), &b, func(format.File) (io.WriteCloser, error) { return os.Create(name) })
	must(t, err)
	if len(refused) > 0 {
		t.Fatal(refused[0])
	}
}
