package format_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	pq "github.com/parquet-go/parquet-go"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/format/formattest"
	"forebay/sinks/lines"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newFormat(t testing.TB, cfg format.Config) *format.Format {
	t.Helper()
	f, err := format.New(cfg)
	must(t, err)
	return f
}

// columns compiles a mapping from names and expressions in turn.
func columns(t testing.TB, pairs ...string) sinks.Mapper {
	t.Helper()
	var m sinks.Mapping
	for i := 0; i < len(pairs); i += 2 {
		m.Columns = append(m.Columns, sinks.Column{Name: pairs[i], Value: pairs[i+1]})
	}
	program, err := mapping.Compile(m)
	must(t, err)
	return program
}

type closing struct {
	io.Writer
	closed func()
}

func (c closing) Close() error { c.closed(); return nil }

func write(t testing.TB, f *format.Format, b record.Batch) (map[string][]byte, []record.Refusal) {
	t.Helper()
	files := map[string][]byte{}
	refused, err := f.Write(t.Context(), &b, func(file format.File) (io.WriteCloser, error) {
		var content bytes.Buffer
		return closing{&content, func() { files[f.Name(b.ID, 0, file)] = content.Bytes() }}, nil
	})
	must(t, err)
	return files, refused
}

func discard(t testing.TB, f *format.Format, b record.Batch) {
	t.Helper()
	_, err := f.Write(t.Context(), &b, func(format.File) (io.WriteCloser, error) { return closing{io.Discard, func() {}}, nil })
	must(t, err)
}

// The batch has more partitions than are allowed, and more than fit in memory.
func TestManyPartitions(t *testing.T) {
	for _, cfg := range []format.Config{
		{Compression: format.Gzip, Layout: format.Layout{Path: "m={minute}"}},
		{Format: format.Parquet, Compression: format.Zstd, Layout: format.Layout{Path: "m={minute}"}},
		{Mapper: formattest.Spread(50), Layout: format.Layout{Path: "m={column.part}"}},
	} {
		var log strings.Builder
		cfg.Logger, cfg.Layout.MaxPartitions = slog.New(slog.NewTextHandler(&log, nil)), 40
		f, recs := newFormat(t, cfg), sinktest.Records(0, 2000)
		f.SetWaitingBytes(30 << 10)
		for i := range recs {
			recs[i].Timestamp = int64(i%50) * 60_000
			if i%7 == 0 {
				recs[i].Headers = []record.Header{{Key: []byte{0xff}}}
			}
		}
		b, readings := sinktest.NewBatch(1, 1, nil), 0
		b.Read = func(ctx context.Context, fn func(*record.Record) error) error {
			readings++
			return sinktest.NewBatch(1, 1, recs).Read(ctx, fn)
		}
		files, refused := write(t, f, b)
		got := formattest.Batches(t, files)[0].Records
		if len(files) != 41 || len(refused) != 286 || len(got) != 2000-286 || readings < 2 || !strings.Contains(log.String(), "too many partitions") {
			t.Fatalf("%d files, %d refusals, %d records, %d readings, and the log %q", len(files), len(refused), len(got), readings, &log)
		}
		for name, content := range files {
			last := int64(-1)
			minute, err := strconv.Atoi(filepath.Dir(name)[2:]) // fails for the default partition
			for _, r := range formattest.Records(t, name, content) {
				if r.Offset <= last || r.Offset%7 == 0 || (err == nil && r.Offset%50 != int64(minute)) {
					t.Fatalf("%s has offset %d after %d", name, r.Offset, last)
				}
				last = r.Offset
			}
		}
	}
}

func TestRowGroupsAreBounded(t *testing.T) {
	layout := format.Layout{Path: "p={column.p}", RowGroupBytes: 1 << 20}
	f := newFormat(t, format.Config{Format: format.Parquet, Mapper: columns(t, "p", "offset % 16", "v", "value"), Layout: layout})
	f.SetWaitingBytes(2 << 20)
	peak := formattest.PeakHeap(formattest.Large(1, 1, 40<<10), func(b record.Batch) { discard(t, f, b) })
	if peak > 24<<20 {
		t.Errorf("the heap grew by %d MiB for a batch of 40 MiB", peak>>20)
	}
	files, _ := write(t, f, formattest.Large(1, 1, 20<<10))
	for name, content := range files {
		file, err := pq.OpenFile(bytes.NewReader(content), int64(len(content)))
		must(t, err)
		for _, group := range file.Metadata().RowGroups {
			if group.TotalByteSize > 1<<20+2*format.ChunkBytes || file.NumRows() != 1280 {
				t.Errorf("%s has %d rows, and a row group of %d bytes", name, file.NumRows(), group.TotalByteSize)
			}
		}
	}
}

func TestValuesFitOrAreRefused(t *testing.T) {
	for _, c := range [][3]string{
		{"INT32", "2147483647", "2147483647"},
		{"INT32", "2147483648"},
		{"INT64", "2.0", "2"},
		{"INT64", "2.5"},
		{"INT64", `"2"`, "2"},
		{"DOUBLE", "3", "3"},
		{"DOUBLE", "9007199254740993"},
		{"BOOLEAN", "2"},
		{"STRING", "1", `"1"`},
		{"STRING", `fromBase64("/w==")`},
		{"BYTES", `fromBase64("/w==")`, `"\xff"`},
		{"JSON", `"{"`},
		{"decimal(4,2)", `"-12.500"`, "-12.50"},
		{"DECIMAL(4,2)", "100"},
		{"DECIMAL(4,2)", "0.125"},
		{"DECIMAL(30,1)", "-0.5", "-0.5"},
		{"DATE", `"1969-12-31"`, "1969-12-31"},
		{"DATE", `"2026-02-30"`},
		{"TIMESTAMP", `"1970-01-01T01:00:00.001+01:00"`, "1970-01-01T00:00:00.001Z"},
		{"TIMESTAMP", "1700000000000000000"},
		{"TIMESTAMP", `"infinity"`},
		{"TIMESTAMP_LOCAL", `"2024-06-10 08:00"`, "2024-06-10T08:00:00"},
		{"TIME", `"23:59:59.999999"`, "23:59:59.999999"},
		{"TIME", `"24:00"`},
		{"UINT64", `"18446744073709551615"`, "18446744073709551615"},
		{"UINT64", "-1"},
		{"DECIMAL(4,2)[]", `"[1.5,null]"`, "[1.50,null]"},
		{"JSON[]", `'["1",[2]]'`, `["\"1\"","[2]"]`},
		{"INT64[]", `"[1,2.5]"`},
		{"INT64[]", "1"},
		{"DATE", "nil", "null"},
	} {
		m := columns(t, "c", c[1])
		preview := newFormat(t, format.Config{Format: format.Parquet, Mapper: m, Layout: format.Layout{Types: map[string]string{"c": c[0]}}}).Preview()
		var row sinks.Row
		_, err := m.Map(&record.Record{}, &row)
		must(t, err)
		if line, err := preview.Line(nil, &row); (err != nil) != (c[2] == "") || (err == nil && string(line) != "c="+c[2]+"\n") {
			t.Errorf("%s as %s: got %q and %v, want %q", c[1], c[0], line, err, c[2])
		}
	}
}

func TestBadSettings(t *testing.T) {
	for says, cfg := range map[string]format.Config{
		"types: has no effect":            {Layout: format.Layout{Types: map[string]string{"part": "INT32"}}},
		`types.part: invalid type "WORD"`: {Format: format.Parquet, Mapper: formattest.Spread(1), Layout: format.Layout{Types: map[string]string{"part": "WORD"}}},
		"timeZone: has no effect":         {Layout: format.Layout{Path: "{topic}", TimeZone: "UTC"}},
		`timeZone: must be "UTC", an offset such as "+05:30", or a time zone such as "Europe/Berlin", not "Berlin"`: {Layout: format.Layout{Path: "{day}", TimeZone: "Berlin"}},
		"timeColumn: has no effect":                           {Layout: format.Layout{Path: "{topic}", TimeColumn: "at"}},
		`timeColumn: refers to "at"`:                          {Layout: format.Layout{Path: "{day}", TimeColumn: "at"}},
		`overflow: must be "default" or "refuse", not "drop"`: {Layout: format.Layout{Path: "{day}", Overflow: "drop"}},
		"overflow: has no effect":                             {Layout: format.Layout{Overflow: "refuse"}},
		"maxPartitions: must be between 1 and 10000, not -1":  {Layout: format.Layout{Path: "{day}", MaxPartitions: -1}},
		`format "jsonl" does not write columns`:               {Mapper: formattest.Spread(1)},
	} {
		if _, err := format.New(cfg); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("got %v, want %q", err, says)
		}
	}
}

// save writes three awkward records by some settings, and returns the file's path.
func save(t *testing.T, cfg format.Config) string {
	t.Helper()
	files, refused := write(t, newFormat(t, cfg), sinktest.NewBatch(1, 1, []record.Record{
		{Topic: "t", Timestamp: -1, Key: []byte{}, Value: []byte("a,\"b\"\r\né"), Headers: []record.Header{{Key: []byte("h")}, {Key: []byte("h"), Value: []byte("v")}}},
		{Topic: "t", Offset: 1, Timestamp: 1_700_000_000_123},
	}))
	for name, content := range files {
		if name = filepath.Join(t.TempDir(), name); len(refused) == 0 && os.WriteFile(name, content, 0o666) == nil {
			return name
		}
	}
	t.Fatalf("no file, and the refusals %v", refused)
	return ""
}

func TestOthersReadTheFiles(t *testing.T) {
	m := columns(t, "z", "offset", "text", "value", "ok", "offset == 0", "half", "offset / 2", "at", "timestamp",
		"day", `offset == 0 ? "1969-12-31" : nil`, "price", "offset - 1.25", "wide", "offset - 1.25")
	types := map[string]string{"at": "TIMESTAMP", "day": "DATE", "price": "DECIMAL(9,2)", "wide": "DECIMAL(38,3)"}
	got := formattest.Python(t, formattest.DuckDB+`import csv, pyarrow.parquet as pq
for name in sys.argv[1:3]:
    table = pq.read_table(name)
    print(", ".join(f"{f.name} {f.type}" for f in table.schema if f.name != "headers"))
    print([(c.cast("int64") if "timestamp" in str(c.type) else c).to_pylist() for c in table.columns])
db.sql("set timezone = 'UTC'")
print(db.sql(f"select timestamp::text, key, value, headers from '{sys.argv[1]}'").fetchall())
print(db.sql(f"select columns(*)::text from '{sys.argv[2]}' where z = 1").fetchall())
print(list(csv.reader(open(sys.argv[3], newline=""))))`,
		save(t, format.Config{Format: format.Parquet, Compression: format.Snappy, Lines: lines.Options{ValueEncoding: lines.UTF8}}),
		save(t, format.Config{Format: format.Parquet, Compression: format.Zstd, Mapper: m, Layout: format.Layout{Types: types}}),
		save(t, format.Config{Format: lines.CSV, Mapper: columns(t, "n", "offset", "a b", "value", "key", "key")}))
	want := `topic string, partition int32, offset int64, timestamp timestamp[ms, tz=UTC], key binary, value string
[['t', 't'], [0, 0], [0, 1], [-1, 1700000000123], [b'', None], ['a,"b"\r\né', None], [[{'key': 'h', 'value': None}, {'key': 'h', 'value': b'v'}], []]]
z int64, text string, ok bool, half double, at timestamp[ms, tz=UTC], day date32[day], price decimal128(9, 2), wide decimal128(38, 3)
[[0, 1], ['a,"b"\r\né', None], [True, False], [0.0, 0.5], [-1, 1700000000123], [datetime.date(1969, 12, 31), None], [Decimal('-1.25'), Decimal('-0.25')], [Decimal('-1.250'), Decimal('-0.250')]]
[('1969-12-31 23:59:59.999+00', b'', 'a,"b"\r\né', [{'key': 'h', 'value': None}, {'key': 'h', 'value': b'v'}]), ('2023-11-14 22:13:20.123+00', None, None, [])]
[('1', None, 'false', '0.5', '2023-11-14 22:13:20.123+00', None, '-0.25', '-0.250')]
[['n', 'a b', 'key'], ['0', 'a,"b"\r\né', ''], ['1', '', '']]`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// TestSpeed compares Parquet with pyarrow, which writes the same rows from a table in memory.
func TestSpeed(t *testing.T) {
	const rounds = 3
	n := formattest.Scaled(t, 256<<10)
	for _, codec := range []format.Compression{format.Zstd, format.Snappy} {
		f, b := newFormat(t, format.Config{Format: format.Parquet, Compression: codec}), formattest.Large(1, 1, n)
		name := filepath.Join(t.TempDir(), "rows.parquet")
		var ours formattest.Cost
		var theirs float64
		for range rounds {
			ours.Add(func() {
				_, err := f.Write(t.Context(), &b, func(format.File) (io.WriteCloser, error) { return os.Create(name) })
				must(t, err)
			})
			var seconds float64
			_, err := fmt.Sscan(formattest.Python(t, `import sys, time, pyarrow.parquet as pq
table = pq.read_table(sys.argv[1])
start = time.process_time()
pq.write_table(table, sys.argv[1] + ".again", compression=sys.argv[2])
print(time.process_time() - start)`, name, string(codec)), &seconds)
			must(t, err)
			theirs += seconds
		}
		peak := formattest.PeakHeap(formattest.Large(1, 1, 4*n), func(b record.Batch) { discard(t, f, b) })
		t.Logf("parquet, %s: %.0f records/s, %.2f processor s; pyarrow: %.2f processor s; ratio %.2f; peak heap %d MiB with a batch of %d MiB",
			codec, float64(rounds*n)/ours.Wall.Seconds(), ours.Processor.Seconds(), theirs, ours.Processor.Seconds()/theirs, peak>>20, 4*n>>10)
	}
}

func TestAFolderIsFoundInTheTextsOfOthers(t *testing.T) {
	for text, want := range map[string]bool{
		`Put "http://s3/b/user=ada/batch-0-1.jsonl": EOF`:             true,
		`Get "http://s3/b/?prefix=user%3Dada%2Fbatch-0-1.jsonl": EOF`: true,
		`Get "http://s3/b/?uploads=": EOF`:                            false,
	} {
		if got := format.NamesFolder(text); got != want {
			t.Errorf("%s: got %v", text, got)
		}
	}
}

// The first row of a file is not copied, because it may have many megabytes.
func TestALargeFirstRowIsEncodedOnce(t *testing.T) {
	const size = 15_000_000
	f, recs := newFormat(t, format.Config{Format: lines.Raw}), sinktest.Records(0, 1)
	recs[0].Value = bytes.Repeat([]byte("x"), size)
	b := sinktest.NewBatch(1, 1, nil)
	b.Read = func(_ context.Context, fn func(*record.Record) error) error { return fn(&recs[0]) }
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	discard(t, f, b)
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; used < size || used > size*3/2 {
		t.Errorf("a row of %d MiB allocates %d MiB", size>>20, used>>20)
	}
}
