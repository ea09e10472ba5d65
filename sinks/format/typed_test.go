package format_test

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	pq "github.com/parquet-go/parquet-go"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/format/formattest"
	"forebay/sinks/lines"
	"forebay/sinks/parquet"
	"forebay/sinks/sinktest"
)

func recordsOf(values ...string) (recs []record.Record) {
	for i, value := range values {
		recs = append(recs, record.Record{Topic: "t", Offset: int64(i), Value: []byte(value)})
	}
	return recs
}

// Each record has rows in three of twelve folders. The last row of every fifth record is bad.
func TestTheRowsOfARecordStayTogether(t *testing.T) {
	m := compile(t, sinks.Mapping{Each: "json(value)", Columns: []sinks.Column{
		{Name: "p", Value: "item.p", Type: "int"}, {Name: "n", Value: "item.n", Type: "int"},
	}})
	var values, want []string
	for i := range 60 {
		last := fmt.Sprint(i)
		if i%5 == 0 {
			last = `"bad"`
		} else {
			want = append(want, fmt.Sprint(i%12, ",", i), fmt.Sprint((i+4)%12, ",", i), fmt.Sprint((i+7)%12, ",", i))
		}
		values = append(values, fmt.Sprintf(`[{"p":%d,"n":%d},{"p":%d,"n":%[2]d},{"p":%[4]d,"n":%s}]`, i%12, i, (i+4)%12, (i+7)%12, last))
	}
	slices.Sort(want)
	for _, form := range []lines.Format{lines.CSV, format.Parquet} {
		for path, readings := range map[string]int{"": 1, "{column.p}": 3} {
			f := newFormat(t, format.Config{Format: form, Mapper: m, Layout: format.Layout{Path: path}})
			f.SetWaitingBytes(1)
			o := deliver(t, f, recordsOf(values...), 0)
			var got []string
			for _, text := range o.Files {
				got = append(got, strings.Fields(strings.NewReplacer("p,n", "", "[", "", "]", "", " ", ",").Replace(text))...)
			}
			slices.Sort(got)
			if !slices.Equal(got, want) || len(o.Refused) != 12 || o.Readings != readings {
				t.Errorf("%s in %q: %d readings gave %v, and refused %v", form, path, o.Readings, got, o.Refused)
			}
			for i, rec := range recordsOf(values[:2]...) {
				var e readback.Expected
				must(t, f.ReadBack(nil).Expect(t.Context(), &rec, &e))
				if len(e.Digests) != 3*i || e.Refused != (i == 0) {
					t.Errorf("%s in %q: an audit expects %+v of record %d", form, path, e, i)
				}
			}
		}
	}
}

func TestTextOfCSVAndFolders(t *testing.T) {
	const x = "json(value).x"
	for _, c := range []struct {
		column      sinks.Column
		value, want string
	}{
		{sinks.Column{Value: x}, "1.50", "1.5/\t1.5"},
		{sinks.Column{Value: x}, "1234567.5", "1.2345675e%2B06/\t1.2345675e+06"},
		{sinks.Column{Value: x}, "1.123456789012345678", "1.123456789012345678/\t1.123456789012345678"},
		{sinks.Column{}, "1.50", "1.50/\t1.50"},
		{sinks.Column{}, "[1,2]", "%5B1%2C2%5D/\t\"[1,2]\""},
		{sinks.Column{Type: "float"}, "1234567.50", "1234567.5/\t1234567.5"},
		{sinks.Column{Type: "date", Unit: "days"}, "19884", "2024-06-10/\t2024-06-10"},
		{sinks.Column{Value: x, Unit: "s"}, "1718000000", "2024-06-10T06%3A13%3A20Z/\t2024-06-10T06:13:20Z"},
		{sinks.Column{Type: "timestamp"}, "1718000000", ""},
		{sinks.Column{Type: "int"}, "1.5", ""},
	} {
		c.column.Name = "x"
		m := sinks.Mapping{Columns: []sinks.Column{c.column}}
		if c.column.Value == "" {
			m.Fields = "json"
		}
		p := newFormat(t, format.Config{Format: lines.CSV, Mapper: compile(t, m), Layout: format.Layout{Path: "{column.x}"}}).Preview()
		line, _, refused, err := p.Append(t.Context(), nil, &recordsOf(`{"x":` + c.value + `}`)[0])
		must(t, err)
		if strings.TrimSpace(string(line)) != c.want || (refused != nil) != (c.want == "") {
			t.Errorf("%s in %+v: got %q and %v, want %q", c.value, c.column, line, refused, c.want)
		}
	}
}

func TestFieldsThatDoNotMeetTheColumns(t *testing.T) {
	for _, form := range []lines.Format{lines.CSV, format.Parquet} {
		m := sinks.Mapping{Fields: "json"}
		if _, err := format.New(format.Config{Format: form, Mapper: compile(t, m)}); !strings.Contains(fmt.Sprint(err), "forebay mapping infer") {
			t.Errorf("%s without columns: %v", form, err)
		}
		m.Columns = []sinks.Column{{Name: "name"}}
		f := newFormat(t, format.Config{Format: form, Mapper: compile(t, m)})
		want := record.Findings{Unused: map[string]struct{}{"title": {}}, Columns: map[string]record.ColumnUse{"name": {Rows: 1}}}
		if diff := cmp.Diff(want, deliver(t, f, recordsOf(`{"title":1}`), 0).Findings); diff != "" {
			t.Errorf("%s: %s", form, diff)
		}
		if _, err := f.Preview().Line(nil, &sinks.Row{Cells: []sinks.Value{{Class: typed.Unchanged}}}); !strings.Contains(fmt.Sprint(err), "REPLICA IDENTITY") {
			t.Errorf("%s with an unchanged value: %v", form, err)
		}
	}
}

type changes struct{ sinks.Mapper }

func (changes) GivesChanges() bool { return true }

func TestChangesWithoutTheirOperationGetAWarning(t *testing.T) {
	for name, want := range map[string]int{"id": 1, "_op": 0} {
		cfg := format.Config{Format: lines.CSV, Layout: format.Layout{Formulas: lines.KeepFormulas}, Mapper: changes{columns(t, name, "key")}}
		if got := newFormat(t, cfg).Warnings(); len(got) != want {
			t.Errorf("with the column %s: %q", name, got)
		}
	}
}

func everyType(t *testing.T) (sinks.Mapper, []record.Record) {
	t.Helper()
	m := sinks.Mapping{Fields: "json"}
	for i, typ := range strings.Fields("bool int32 int uint64 float decimal(30,2) time datetime interval int[] string[] float") {
		m.Columns = append(m.Columns, sinks.Column{Name: string(rune('a' + i)), Type: typ})
	}
	return compile(t, m), recordsOf(
		`{"a":true,"b":-1,"c":7,"d":18446744073709551615,"e":-2.5,"f":-1.25,"g":"08:00","h":"2024-06-10 08:00","i":"90s","j":[1,null],"k":[],"l":"NaN"}`,
		`{}`,
		`{"a":false,"b":2,"c":-7,"d":1,"e":0,"f":3.5,"g":"00:00:00.000001","h":"1969-12-31","j":[],"k":["é\n",""],"l":1}`)
}

func TestAnAuditReadsEveryType(t *testing.T) {
	m, recs := everyType(t)
	recs = slices.Repeat(recs, 50)
	f := newFormat(t, format.Config{Format: format.Parquet, Mapper: m})
	f.SetChunkBytes(2 << 10)
	var want, got []uint64
	for i := range recs {
		var e readback.Expected
		must(t, f.ReadBack(nil).Expect(t.Context(), &recs[i], &e))
		want = append(want, e.Digests...)
	}
	schema, err := parquet.OfColumns(m, nil)
	must(t, err)
	files, refused := write(t, f, sinktest.NewBatch(1, 1, recs))
	for _, content := range files {
		must(t, schema.NewDigester().Read(bytes.NewReader(content), int64(len(content)), func(row readback.Row) error {
			got = append(got, row.Digest)
			return nil
		}))
	}
	if len(got) != len(recs) || !slices.Equal(got, want) {
		t.Errorf("got %x, want %x; refused %v", got, want, refused)
	}
}

// Each row has pages of its own, so the bounds of a column come from several.
func TestOthersReadEveryType(t *testing.T) {
	m, recs := everyType(t)
	f, name := newFormat(t, format.Config{Format: format.Parquet, Compression: format.Gzip, Mapper: m}), filepath.Join(t.TempDir(), "f.parquet")
	f.SetChunkBytes(1)
	files, _ := write(t, f, sinktest.NewBatch(1, 1, recs))
	for _, content := range files {
		must(t, os.WriteFile(name, content, 0o666))
	}
	got := formattest.Python(t, formattest.DuckDB+`import pyarrow.parquet as pq
file, duck = pq.ParquetFile(sys.argv[1], page_checksum_verification=True), db.read_parquet(sys.argv[1])
for i, column in enumerate(file.read().columns):
    values, s = column.to_pylist(), file.metadata.row_group(0).column(i).statistics
    assert repr(values) == repr([row[i] for row in duck.fetchall()]), values
    print(duck.types[i], *values, "|", s.min, s.max, s.null_count)`, name)
	want := `BOOLEAN True None False | False True 1
INTEGER -1 None 2 | -1 2 1
BIGINT 7 None -7 | -7 7 1
UBIGINT 18446744073709551615 None 1 | 1 18446744073709551615 1
DOUBLE -2.5 None 0.0 | -2.5 0.0 1
DECIMAL(30,2) -1.25 None 3.50 | -1.25 3.50 1
TIME 08:00:00 None 00:00:00.000001 | 00:00:00.000001 08:00:00 1
TIMESTAMP 2024-06-10 08:00:00 None 1969-12-31 00:00:00 | 1969-12-31 00:00:00 2024-06-10 08:00:00 1
VARCHAR PT1M30S None None | PT1M30S PT1M30S 2
BIGINT[] [1, None] None [] | 1 1 3
VARCHAR[] [] None ['é\n', ''] |  é
 2
DOUBLE nan None 1.0 | None None 1`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestARecordAllocatesNothing(t *testing.T) {
	m := compile(t, sinks.Mapping{Fields: "json", Columns: []sinks.Column{
		{Name: "s"}, {Name: "at", Type: "timestamp"}, {Name: "price", Type: "decimal(9,2)"}, {Name: "f", Type: "float"},
	}})
	b, rec := sinktest.NewBatch(1, 1, nil), recordsOf(`{"s":"a","at":"2024-06-10T08:00:00Z","price":1.5,"f":2.5}`)[0]
	const records = 5000
	b.Read = func(_ context.Context, fn func(*record.Record) error) (err error) {
		for i := 0; i < records && err == nil; i++ {
			err = fn(&rec)
		}
		return err
	}
	for _, form := range []lines.Format{lines.CSV, format.Parquet} {
		for _, path := range []string{"", "{day}/{column.s}"} {
			f := newFormat(t, format.Config{Format: form, Mapper: m, Layout: format.Layout{Path: path}})
			if n := testing.AllocsPerRun(1, func() { discard(t, f, b) }); n > records/5 {
				t.Errorf("%s in %q: %v allocations for %d records", form, path, n, records)
			}
		}
	}
}

// Spark and Trino skip pages by the index.
func TestTheIndexFindsPages(t *testing.T) {
	f, recs := newFormat(t, format.Config{Format: format.Parquet, Layout: format.Layout{RowGroupBytes: 1 << 20}}), mixedRecords()
	f.SetChunkBytes(16 << 10)
	files, _ := write(t, f, sinktest.NewBatch(1, 1, recs))
	content := slices.Collect(maps.Values(files))[0]
	file, err := pq.OpenFile(bytes.NewReader(content), int64(len(content)))
	must(t, err)
	const offsetColumn = 2
	first, row := int64(0), make([]pq.Row, 1)
	for _, group := range file.RowGroups() {
		bounds, err := group.ColumnChunks()[offsetColumn].ColumnIndex()
		must(t, err)
		rows := group.Rows()
		for page := bounds.NumPages() - 1; page >= 0; page-- {
			last := bounds.MaxValue(page).Int64()
			must(t, rows.SeekToRow(last-first))
			if n, err := rows.ReadRows(row); n != 1 || row[0][offsetColumn].Int64() != last || row[0][0].String() != recs[last].Topic {
				t.Fatalf("row %d is %.40v: %v", last, row[0], err)
			}
		}
		must(t, rows.Close())
		first += group.NumRows()
	}
	if len(file.RowGroups()) < 2 || first != int64(len(recs)) {
		t.Errorf("%d rows in %d groups", first, len(file.RowGroups()))
	}
}
