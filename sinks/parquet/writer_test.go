package parquet_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	pq "github.com/parquet-go/parquet-go"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/parquet"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// null stands for nil among values.
const null = "<null>"

func schemaOf(t *testing.T, typ string) *parquet.Schema {
	t.Helper()
	f, err := parquet.ParseType(typ)
	must(t, err)
	f.Name, f.ID = "x", 1
	for i := range f.Fields {
		f.Fields[i].ID = 2 + i
	}
	s, err := parquet.OfFields([]parquet.Field{f})
	must(t, err)
	return s
}

// write makes a file of one column. It seals so many values at a time, and so many make a row
// group.
func write(t *testing.T, s *parquet.Schema, values []string, sealed, grouped int) (*pq.File, parquet.Summary) {
	t.Helper()
	var out bytes.Buffer
	codec := parquet.NewCodec("snappy")
	w := s.NewWriter(&out, codec)
	for group := range slices.Chunk(values, grouped) {
		for some := range slices.Chunk(group, sealed) {
			columns, rows := s.NewColumns(), []sinks.Row{{Cells: make([]typed.Value, 1)}}
			for _, v := range some {
				rows[0].Cells[0] = typed.OfText(v)
				if v == null {
					rows[0].Cells[0] = typed.Value{}
				}
				if err := columns.Add(rows); err != nil {
					t.Fatal(err)
				}
			}
			pages, err := columns.Seal(codec)
			must(t, err)
			must(t, w.WritePages(pages))
		}
		must(t, w.Flush())
	}
	must(t, w.Close())
	file, err := pq.OpenFile(bytes.NewReader(out.Bytes()), int64(out.Len()))
	must(t, err)
	return file, w.Summary()
}

func TestADictionaryIsKeptWhereItPays(t *testing.T) {
	const piece = 2000
	r := rand.New(rand.NewPCG(1, 2))
	for name, c := range map[string]struct {
		value func(i int) int
		width int
		want  bool
	}{
		"few values":                   {func(int) int { return r.IntN(9) }, 8, true},
		"repeats mostly across pieces": {func(int) int { return r.IntN(5000) }, 8, true},
		"a varied first piece":         {func(i int) int { return min(i, piece) + i/piece*r.IntN(9) }, 8, true},
		"unique values":                {func(i int) int { return i }, 8, false},
		"varied after the first piece": {func(i int) int { return max(i, piece) }, 8, false},
		"outgrows its bound":           {func(i int) int { return i / 2 }, 200, false},
		"repeats only across pieces":   {func(i int) int { return i % (piece + 500) }, 8, true},
	} {
		values := make([]string, 15*piece)
		for i := range values {
			values[i] = fmt.Sprintf("%0*x", c.width, uint32(c.value(i))*0x9E3779B9)
			if i%3001 == 0 {
				values[i] = null
			}
		}
		file, _ := write(t, schemaOf(t, "STRING"), values, piece, len(values))
		if got := file.Metadata().RowGroups[0].Columns[0].MetaData.DictionaryPageOffset > 0; got != c.want {
			t.Errorf("%s: has a dictionary: %v", name, got)
		}
		reader, rows := file.RowGroups()[0].Rows(), make([]pq.Row, 1)
		for i, want := range values {
			if n, err := reader.ReadRows(rows); n != 1 || rows[0][0].String() != want {
				t.Fatalf("%s: row %d is %v, want %s: %v", name, i, rows[0], want, err)
			}
		}
		must(t, reader.Close())
	}
}

func TestBounds(t *testing.T) {
	times := strings.Repeat
	for _, c := range []struct {
		typ          string
		values, want []string
	}{
		{"STRING", []string{"é", null, "", "z"}, []string{"", "é"}},
		{"STRING", []string{times("€", 30)}, []string{times("€", 21), times("€", 20) + "₭"}},
		{"STRING", []string{"a", "b" + times("\U0010FFFF", 20)}, []string{"a", "c"}},
		{"BYTES", []string{"a", "b" + times("\xff", 70)}, []string{"a", "c"}},
		{"BYTES", []string{"a", times("\xff", 70), "b"}, nil},
		{"JSON", []string{"1"}, nil},
		{"INT32", []string{null}, nil},
		{"UINT64", []string{"18446744073709551615", "1"}, []string{"1", "18446744073709551615"}},
		{"FLOAT", []string{"NaN", "2", "-1.5"}, []string{"-1.5", "2"}},
		{"DOUBLE", []string{"Infinity"}, []string{"Infinity", "Infinity"}},
		{"DECIMAL(19,1)", []string{"1", "-2", "-1"}, []string{"-2", "1"}},
	} {
		s, want := schemaOf(t, c.typ), make([][]byte, 2)
		for i, text := range c.want {
			v := typed.OfText(text)
			plain, err := s.Plain([]byte{}, 0, &v)
			must(t, err)
			want[i] = plain
		}
		for _, sizes := range [][2]int{{1, 1}, {1, 9}, {9, 9}} {
			_, summary := write(t, s, c.values, sizes[0], sizes[1])
			if diff := cmp.Diff(want, [][]byte{summary.Leaves[0].Min, summary.Leaves[0].Max}); diff != "" {
				t.Errorf("%s %q by %v: %s", c.typ, c.values, sizes, diff)
			}
		}
	}
}

func TestIDsAndSummary(t *testing.T) {
	file, got := write(t, schemaOf(t, "MAP<DECIMAL(19,0), DOUBLE>"), []string{`{"1":"NaN","2":"NaN","3":null}`, "{}", null}, 2, 2)
	want := parquet.Summary{Rows: 3, Bytes: file.Size(), Offsets: []int64{4, file.Metadata().RowGroups[1].FileOffset}, Leaves: []parquet.LeafSummary{
		{ID: 2, Repeated: true, Values: 5, Nulls: 2, Min: []byte{8: 1}, Max: []byte{8: 3}},
		{ID: 3, Repeated: true, Values: 5, Nulls: 3, NaNs: 2},
	}}
	if diff := cmp.Diff(want, got, cmpopts.IgnoreFields(parquet.LeafSummary{}, "Bytes")); diff != "" {
		t.Error(diff)
	}
	var ids []int32
	for _, element := range file.Metadata().Schema {
		ids = append(ids, element.FieldID)
	}
	if !slices.Equal(ids, []int32{0, 1, 0, 2, 3}) {
		t.Errorf("the schema has the ids %v", ids)
	}
}
