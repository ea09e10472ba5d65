package format_test

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/internal/rest/resttest"
	"forebay/sinks/lines"
	"forebay/sinks/sinktest"
)

func withRest(columns ...sinks.Column) sinks.Mapping {
	return sinks.Mapping{Fields: "json", Rest: "_rest", Columns: columns}
}

func TestRestInParquet(t *testing.T) {
	for _, c := range []struct {
		typ, record, want string
		misfits           int64
	}{
		{"INT64", `{"V":1}`, `1 <null>`, 0},
		{"INT64", `{}`, `<null> <null>`, 0},
		{"INT64", `{"rest":1,"_rest":null}`, `<null> {"rest":1,"_rest":null}`, 0},
		{"INT64", `{"V":1,"v_":2}`, `<null> {"V":1,"v_":2}`, 0},
		{"INT64", `{"V":1.50,"w":2}`, `<null> {"V":1.50,"w":2}`, 1},
		{"FLOAT", `{"v":0.50000000001}`, `0.5 {"v":0.50000000001}`, 1},
		{"TIME", `{"v":"00:00:00.0000019"}`, `1 {"v":"00:00:00.0000019"}`, 1},
		{"FLOAT[]", `{"v":[0.50000000001]}`, `0.5 {"v":[0.50000000001]}`, 1},
		{"INT[]", `{"v":[1,"x"]}`, `<null> {"v":[1,"x"]}`, 1},
		{"STRUCT<a: INT>", `{"v":{"a":1,"b":null}}`, `1 <null>`, 0},
		{"STRUCT<a: INT>", `{"v":{"b":2,"a":"x"}}`, `<null> {"v":{"b":2,"a":"x"}}`, 1},
		{"MAP<STRING, STRUCT<a: INT>[]>", `{"v":{"k":[{"b":2,"A":1},null]}}`, `k 1 <null> {"v":{"k":[{"b":2,"A":1},null]}}`, 1},
	} {
		f := newFormat(t, format.Config{
			Format: format.Parquet, Mapper: compile(t, withRest(sinks.Column{Name: "v"})),
			Layout: format.Layout{Types: map[string]string{"v": c.typ}},
		})
		o := deliver(t, f, recordsOf(c.record), 0)
		if o.Files[""] != "["+c.want+"]\n" || o.Findings.Columns["v"].Misfits != c.misfits || o.Findings.Rest != "_rest" {
			t.Errorf("%s in %s gives %+v, want %s", c.record, c.typ, o, c.want)
		}
	}
}

func TestRestInCSVWithEachAndFolders(t *testing.T) {
	m := withRest(sinks.Column{Name: "p", Type: "int"}, sinks.Column{Name: "n", Type: "int"})
	m.Each = "json(value)"
	f := newFormat(t, format.Config{Format: lines.CSV, Mapper: compile(t, m), Layout: format.Layout{Path: "{column.p}"}})
	recs := recordsOf(`[{"p":1,"n":1,"x":2},{"p":1,"n":"a"},{"p":1}]`, `[{"p":1,"n":"b"},{"p":"c"}]`)
	const want = `1,1,"{""x"":2}"` + "\n" + `1,,"{""n"":""a""}"` + "\n1,,\n"
	o := deliver(t, f, recs, 0)
	if o.Files["1"] != "p,n,_rest\n"+want || len(o.Refused) != 1 || o.Findings.Columns["n"].Misfits != 1 {
		t.Errorf("got %+v", o)
	}
	preview := f.Preview()
	shown, _, refused, err := preview.Append(t.Context(), nil, &recs[0])
	must(t, err)
	if strings.ReplaceAll(string(shown), "1/\t", "") != want {
		t.Errorf("the preview is %q, %v", shown, refused)
	}
}

func TestRestTakesNoMisfitOfAnEvent(t *testing.T) {
	m := sinks.Mapping{Unwrap: "debezium", Rest: "_rest", Columns: []sinks.Column{{Name: "n", Type: "int"}}}
	o := deliver(t, newFormat(t, format.Config{Format: format.Parquet, Mapper: compile(t, m)}), recordsOf(
		`{"op":"c","source":{},"after":{"n":1,"x":2}}`, `{"op":"c","source":{},"after":{"n":"x"}}`), 0)
	if o.Files[""] != `[1 {"x":2}]`+"\n" || len(o.Refused) != 1 {
		t.Errorf("got %+v", o)
	}
}

func TestRestServesNothingElse(t *testing.T) {
	for _, layout := range []format.Layout{{Path: "{column._rest}"}, {Types: map[string]string{"_rest": "INT64"}}} {
		_, err := format.New(format.Config{Format: format.Parquet, Mapper: compile(t, withRest(sinks.Column{Name: "n"})), Layout: layout})
		if !strings.Contains(fmt.Sprint(err), "mapping.rest") {
			t.Errorf("%+v: got %v", layout, err)
		}
	}
}

func TestRestKeepsDriftingRecords(t *testing.T) {
	useCores(t, 4)
	m := withRest(
		sinks.Column{Name: "_offset"}, sinks.Column{Name: "p", Value: "offset % 7"}, sinks.Column{Name: "s"},
		sinks.Column{Name: "n", Type: "int32"}, sinks.Column{Name: "user_id", Type: "int"}, sinks.Column{Name: "ok", Type: "bool"},
		sinks.Column{Name: "price", Type: "decimal(20,2)"}, sinks.Column{Name: "at", Type: "timestamp"}, sinks.Column{Name: "f", Type: "float"},
	)
	for seed, form := range []lines.Format{format.Parquet, lines.CSV} {
		values := resttest.Drift(rand.New(rand.NewPCG(uint64(seed), 0)), 2500)
		recs := recordsOf(values...)
		alone := deliver(t, newFormat(t, format.Config{Format: form, Mapper: compile(t, m)}), recs, 0)
		for _, path := range []string{"", "{column.p}"} {
			t.Run(string(form)+path, func(t *testing.T) {
				f := newFormat(t, format.Config{Format: form, Mapper: compile(t, m), Layout: format.Layout{Path: path}})
				f.SetWaitingBytes(1)
				if diff := cmp.Diff(alone.Findings, deliver(t, f, recs, 256<<20).Findings); diff != "" {
					t.Errorf("the counts depend on the cores or the readings:\n%s", diff)
				}
				files, refused := write(t, f, sinktest.NewBatch(1, 1, recs))
				if len(refused) > 0 {
					t.Fatal(refused[0])
				}
				if form == format.Parquet {
					resttest.Check(t, values, slices.Collect(maps.Values(files)), true)
				}
				auditAgrees(t, f.ReadBack(memoryFolder(files)), recs)
			})
		}
	}
}

func auditAgrees(t *testing.T, reader readback.Reader, recs []sinks.Record) {
	t.Helper()
	var want, got []uint64
	for i := range recs {
		var expected readback.Expected
		must(t, reader.Expect(t.Context(), &recs[i], &expected))
		want = append(want, expected.Digests...)
	}
	all := readback.Scope{Has: func(sinks.BatchID) bool { return true }}
	must(t, reader.Scan(t.Context(), all, func(row readback.Row) error {
		got = append(got, row.Digest)
		return nil
	}))
	slices.Sort(want)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Error("an audit finds other rows than it expects")
	}
}

type memoryFolder map[string][]byte

func (memoryFolder) Close() {}

func (f memoryFolder) Walk(_ context.Context, each func(string) error) error {
	for name := range f {
		if err := each(name); err != nil {
			return err
		}
	}
	return nil
}

func (f memoryFolder) OpenFile(_ context.Context, name string) (readback.Content, int64, error) {
	return memoryContent{bytes.NewReader(f[name])}, int64(len(f[name])), nil
}

type memoryContent struct{ *bytes.Reader }

func (memoryContent) Close() error { return nil }
