package datafile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/google/go-cmp/cmp"
	pq "github.com/parquet-go/parquet-go"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// lake plays the sink, its catalog and its store.
type lake struct {
	*Writer
	t     *testing.T
	table *Table
	// The rest describes the last delivery.
	files                    []iceberg.DataFile
	content                  map[string]*memoryFile
	refusals                 []record.Refusal
	tally                    *record.Tally
	readings, open, mostOpen int
}

type memoryFile struct {
	bytes.Buffer
	open *int
}

func (f *memoryFile) Close() error { *f.open--; return nil }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func same[T any](t *testing.T, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

func fails(t *testing.T, err error, words string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), words) {
		t.Errorf("got %v, want an error with %q", err, words)
	}
}

func compiled(t *testing.T, m sinks.Mapping) *mapping.Program {
	t.Helper()
	program, err := mapping.Compile(m)
	must(t, err)
	return program
}

func fields(t *testing.T, columns ...sinks.Column) sinks.Mapper {
	return compiled(t, sinks.Mapping{Fields: "json", Columns: columns})
}

func newLake(t *testing.T, s Settings, m sinks.Mapper, table *Table) *lake {
	t.Helper()
	w, err := New(&s, sinks.Env{Mapper: m})
	must(t, err)
	return &lake{Writer: w, t: t, table: table}
}

// tableOf takes the members of a struct. A name that ends in "!" is required.
func tableOf(t *testing.T, columns string, partitionBy ...string) *Table {
	t.Helper()
	typ, err := parseType("struct<" + columns + ">")
	must(t, err)
	table := new(Table)
	fields := numberedFields(typ.(*iceberg.StructType).FieldList, &table.LastColumnID)
	for i := range fields {
		fields[i].Name, fields[i].Required = strings.CutSuffix(fields[i].Name, "!")
	}
	terms := make([]term, len(partitionBy))
	for i, text := range partitionBy {
		terms[i], err = parseTerm(text)
		must(t, err)
	}
	table.Schema = iceberg.NewSchema(0, fields...)
	table.Spec, err = newSpec(terms, fields)
	must(t, err)
	return table
}

func recordsOf(values []string) []record.Record {
	recs := make([]record.Record, len(values))
	for i, value := range values {
		recs[i] = record.Record{Topic: "t", Offset: int64(i), Timestamp: 1718000000000, Value: []byte(value)}
	}
	return recs
}

func (l *lake) try(values ...string) error { return l.tryRecords(recordsOf(values)) }

func (l *lake) deliver(values ...string) {
	l.t.Helper()
	must(l.t, l.try(values...))
}

// tryRecords allows one plan.
func (l *lake) tryRecords(recs []record.Record) (err error) {
	l.tally, l.readings, l.content = new(record.Tally), 0, map[string]*memoryFile{}
	ctx := l.tally.Attach(l.t.Context())
	b := &record.Batch{Read: func(_ context.Context, fn func(*record.Record) error) (err error) {
		l.readings++
		for i := 0; i < len(recs) && err == nil; i++ {
			err = fn(&recs[i])
		}
		return err
	}}
	if l.files, l.refusals, err = l.Write(ctx, l.table, b, l.create); !errors.Is(err, ErrOutgrown) {
		return err
	}
	want, err := l.Plan(ctx, l.table, b)
	if err == nil {
		l.table = want
		l.files, l.refusals, err = l.Write(ctx, l.table, b, l.create)
	}
	return err
}

func (l *lake) create(folder string, number int) (io.WriteCloser, string, error) {
	location := fmt.Sprint(folder, "/", number)
	l.open++
	l.content[location], l.mostOpen = &memoryFile{open: &l.open}, max(l.mostOpen, l.open)
	return l.content[location], location, nil
}

func (l *lake) wantColumns(want string) {
	l.t.Helper()
	var got []string
	for _, f := range l.table.Schema.Fields() {
		got = append(got, strings.ReplaceAll(fmt.Sprint(f.Name, ":", f.Type), " ", ""))
	}
	same(l.t, strings.Join(got, " "), want)
}

func (l *lake) wantRefusals(words ...string) {
	l.t.Helper()
	if !slices.EqualFunc(l.refusals, words, func(r record.Refusal, w string) bool { return strings.Contains(r.Reason, w) }) {
		l.t.Errorf("the refusals are %v, want %q", l.refusals, words)
	}
}

func (l *lake) rowsOf(f iceberg.DataFile) []pq.Row {
	l.t.Helper()
	content := l.content[f.FilePath()].Bytes()
	reader := pq.NewReader(bytes.NewReader(content))
	if f.FileSizeBytes() != int64(len(content)) || f.Count() != reader.NumRows() {
		l.t.Errorf("%s has another size than its description", f.FilePath())
	}
	var all []pq.Row
	for rows := make([]pq.Row, 1); len(all) < int(f.Count()); all = append(all, rows[0].Clone()) {
		if n, err := reader.ReadRows(rows); n == 0 {
			l.t.Fatal(err)
		}
	}
	must(l.t, reader.Close())
	return all
}

// wantRows takes the location and the values of each row, in any order.
func (l *lake) wantRows(want ...string) {
	l.t.Helper()
	var got []string
	for _, f := range l.files {
		for _, row := range l.rowsOf(f) {
			got = append(got, fmt.Sprint(f.FilePath()[:strings.LastIndex(f.FilePath(), "/")], row))
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	same(l.t, got, want)
}
