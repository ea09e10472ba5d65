package format_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/zstd"
	pq "github.com/parquet-go/parquet-go"

	"forebay/internal/base/budget"
	"forebay/internal/base/setting"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/format/formattest"
	"forebay/sinks/lines"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
)

func useCores(t *testing.T, n int) {
	t.Helper()
	before := runtime.GOMAXPROCS(n)
	t.Cleanup(func() { runtime.GOMAXPROCS(before) })
}

func compile(t testing.TB, m sinks.Mapping) sinks.Mapper {
	t.Helper()
	program, err := mapping.Compile(m)
	must(t, err)
	return program
}

// textOf decodes a file. Of gzip it reads only the first member.
func textOf(t *testing.T, name string, content []byte) string {
	t.Helper()
	var in io.Reader = bytes.NewReader(content)
	switch path.Ext(name) {
	case ".gz":
		member, err := gzip.NewReader(in)
		must(t, err)
		member.Multistream(false)
		in = member
	case ".zst":
		decoder, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1))
		must(t, err)
		defer decoder.Close()
		in = decoder
	case ".parquet":
		reader, rows, text := pq.NewReader(bytes.NewReader(content)), make([]pq.Row, 1), &bytes.Buffer{}
		for range reader.NumRows() {
			if n, err := reader.ReadRows(rows); n != 1 {
				t.Fatalf("reading %s: %v", name, err)
			}
			fmt.Fprintln(text, rows[0])
		}
		must(t, reader.Close())
		in = text
	}
	text, err := io.ReadAll(in)
	must(t, err)
	return string(text)
}

type outcome struct {
	Files    map[string]string
	Refused  []record.Refusal
	LeftOut  int64
	Findings record.Findings
	Readings int
}

// deliver writes records as the batcher would: with a tally, and a budget of some bytes.
func deliver(t *testing.T, f *format.Format, recs []record.Record, memory int64) outcome {
	t.Helper()
	var tally record.Tally
	o, b, shared := outcome{Files: map[string]string{}}, sinktest.NewBatch(1, 1, recs), budget.New(memory)
	read := b.Read
	b.Read = func(ctx context.Context, fn func(*record.Record) error) error {
		o.Readings++
		tally.BeginReading()
		return read(ctx, fn)
	}
	refused, err := f.Write(shared.Attach(tally.Attach(t.Context())), &b, func(file format.File) (io.WriteCloser, error) {
		var content bytes.Buffer
		return closing{&content, func() { o.Files[file.Folder] = textOf(t, f.Name(b.ID, 0, file), content.Bytes()) }}, nil
	})
	must(t, err)
	if !shared.Take(memory) {
		t.Error("the budget was not given back")
	}
	o.Refused, o.LeftOut, o.Findings = refused, tally.LeftOut(), tally.Findings()
	return o
}

// mixedRecords has refused records, huge ones, and keys that are nil or empty.
func mixedRecords() []record.Record {
	recs := make([]record.Record, 2500)
	for i := range recs {
		n, text := fmt.Sprint(i), strings.Repeat("x", i%200)
		if i%31 == 0 {
			n = "[no"
		} else if i%37 == 0 {
			n = "0.5"
		}
		if i%700 == 1 {
			text = strings.Repeat("y", 150<<10)
		}
		recs[i] = record.Record{
			Topic: fmt.Sprint("t", i/5%300), Offset: int64(i), Timestamp: int64(i%12) * 60_000, Key: [][]byte{nil, {}, {'k'}}[i%3],
			Value:   fmt.Appendf(nil, `{"text":%q,"list":[%d,null],"n":%s,"extra":1}`, text, i, n),
			Headers: []record.Header{{Key: []byte("h"), Value: []byte(n)}, {Key: []byte("nil")}}[:i%3],
		}
	}
	return recs
}

func TestTheCoresChangeNothing(t *testing.T) {
	const when = "offset % 11 != 0 && (offset < 1500 || offset > 2000 || offset % 9 == 0)"
	typed := compile(t, sinks.Mapping{When: when, Fields: "json", Columns: []sinks.Column{
		{Name: "text"},
		{Name: "list", Type: "int[]"},
		{Name: "n", Type: "int"},
		{Name: "p", Value: "offset % 12"},
		{Name: "grows", Value: `repeat("z", offset > 1000 && offset < 1200 ? 3000 : 0)`},
	}})
	filter, recs := compile(t, sinks.Mapping{When: when}), mixedRecords()
	for name, cfg := range map[string]format.Config{
		"parquet":          {Format: format.Parquet, Compression: format.Snappy, Mapper: typed},
		"parquet, split":   {Format: format.Parquet, Mapper: typed, Layout: format.Layout{Path: "{column.p}", MaxPartitions: 10}},
		"parquet, refused": {Format: format.Parquet, Mapper: typed, Layout: format.Layout{Path: "{column.p}", MaxPartitions: 10, Overflow: "refuse"}},
		"parquet, records": {Format: format.Parquet, Encoding: lines.JSON, Mapper: filter},
		"csv":              {Format: lines.CSV, Mapper: typed},
		"csv, gzip":        {Format: lines.CSV, Compression: format.Gzip, Mapper: typed, Layout: format.Layout{Path: "{minute}"}},
		"jsonl, zstd":      {Encoding: lines.JSON, Compression: format.Zstd, Mapper: filter},
	} {
		t.Run(name, func(t *testing.T) {
			on := func(cores int, memory int64) outcome {
				useCores(t, cores)
				f := newFormat(t, cfg)
				f.SetChunkBytes(16 << 10)
				f.SetWaitingBytes(30 << 10)
				o := deliver(t, f, recs, memory)
				o.Readings = min(o.Readings, 2)
				return o
			}
			want := on(1, 0)
			if len(want.Files) == 0 || len(want.Refused) == 0 || want.LeftOut == 0 || (want.Readings > 1) != (cfg.Layout.Path != "") {
				t.Fatalf("%d files, %d refused, %d left out, %d readings", len(want.Files), len(want.Refused), want.LeftOut, want.Readings)
			}
			for _, memory := range []int64{2 << 20, 1 << 30} {
				if diff := cmp.Diff(want, on(4, memory)); diff != "" {
					t.Errorf("with a budget of %d: %.2000s", memory, diff)
				}
			}
		})
	}
}

// stumbling is a mapper that lacks a schema at one offset.
type stumbling struct {
	fetch   func() error
	fetched atomic.Bool
}

func (*stumbling) Columns() []string { return nil }
func (*stumbling) Error() string     { return "no schema" }

func (m *stumbling) Fetch(context.Context) error {
	m.fetched.Store(true)
	return m.fetch()
}

func (m *stumbling) Map(rec *record.Record, row *sinks.Row) (bool, error) {
	if rec.Offset == 700 && !m.fetched.Load() {
		return false, m
	}
	return sinks.Map(nil, rec, row)
}

func TestAJobsTroubleReachesTheCaller(t *testing.T) {
	useCores(t, 4)
	b := formattest.Large(1, 1, 2000)
	for want, fetch := range map[string]func() error{
		"2000 lines, 0 refused, <nil>": func() error { return nil },
		"offset 700 yet: down":         func() error { return errors.New("down") },
		"panic in a job: broken":       func() error { panic("broken") },
	} {
		f, shared := newFormat(t, format.Config{Mapper: &stumbling{fetch: fetch}}), budget.New(1<<30)
		f.ShareMapper()
		got := func() (got string) {
			defer func() {
				if p, ok := recover().(interface{ Stack() []byte }); ok && bytes.Contains(p.Stack(), []byte("stumbling")) {
					got = fmt.Sprint("panic in a job: ", p)
				}
			}()
			var out strings.Builder
			refused, err := f.Write(shared.Attach(t.Context()), &b, func(format.File) (io.WriteCloser, error) { return closing{&out, func() {}}, nil })
			return fmt.Sprintf("%d lines, %d refused, %v", strings.Count(out.String(), "\n"), len(refused), err)
		}()
		if back := shared.Take(1 << 30); !strings.Contains(got, want) || !back {
			t.Errorf("got %q, want %q; the budget is back: %v", got, want, back)
		}
	}
}

func TestManyCoresKeepToTheBudget(t *testing.T) {
	useCores(t, 64)
	pairs := []string{"a", "value", "b", "value", "c", "value"}
	for i := range 17 { // with zstd, the rows of so many columns are gathered first
		pairs = append(pairs, fmt.Sprint("n", i), "offset")
	}
	for compression, group := range map[format.Compression]setting.Size{format.None: 4 << 20, format.Zstd: 12 << 20} {
		f := newFormat(t, format.Config{Format: format.Parquet, Compression: compression, Mapper: columns(t, pairs...), Layout: format.Layout{RowGroupBytes: group}})
		peak := formattest.PeakHeap(formattest.Large(1, 1, 40<<10), func(b record.Batch) { discard(t, f, b) })
		if peak > 48<<20+4*uint64(group) { // 48 for jobs, the rest as on one core
			t.Errorf("%s: the heap grew by %d MiB for rows of 120 MiB", compression, peak>>20)
		}
	}
}
