package format_test

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	pq "github.com/parquet-go/parquet-go"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/format/formattest"
	"forebay/sinks/parquet"
	"forebay/sinks/sinktest"
)

// randomType returns a type in either spelling, and a source of its values other than null.
func randomType(r *rand.Rand, depth int) (text string, value func() string) {
	spell := func(spark, duck string, args ...any) string {
		return fmt.Sprintf([]string{spark, duck}[r.IntN(2)], args...)
	}
	orNull := func(value func() string) string {
		if r.IntN(5) == 0 {
			return "null"
		}
		return value()
	}
	several := func(n int, item func(i int) string) string {
		items := make([]string, n)
		for i := range items {
			items[i] = item(i)
		}
		return strings.Join(items, ",")
	}
	if depth == 0 {
		return randomLeaf(r)
	}
	text, value = randomType(r, depth-1)
	inner := value
	switch r.IntN(3) {
	case 0:
		return spell("ARRAY<%s>", "%s[]", text), func() string {
			return "[" + several(r.IntN(4), func(int) string { return orNull(inner) }) + "]"
		}
	case 1:
		return spell("map<string,%s>", "MAP(VARCHAR, %s)", text), func() string {
			return "{" + several(r.IntN(3), func(i int) string { return fmt.Sprintf(`"k%d":%s`, i, orNull(inner)) }) + "}"
		}
	}
	otherText, other := randomType(r, r.IntN(depth))
	return spell("STRUCT<z: %s, `a b`: %s NOT NULL>", `STRUCT(z %s, "a b" %s not null)`, text, otherText), func() string {
		return fmt.Sprintf(`{"z":%s,"a b":%s}`, orNull(inner), other())
	}
}

func randomLeaf(r *rand.Rand) (text string, value func() string) {
	variety := []int{1, 5, 300, 100_000}[r.IntN(4)]
	leaf := [][2]string{{"INT", "%d"}, {"BIGINT", "%d"}, {"DOUBLE", "%d.5"}, {"FLOAT", "%d.5"}, {"STRING", `"é\n%d"`}, {"BOOLEAN"}}[r.IntN(6)]
	return leaf[0], func() string {
		if leaf[1] == "" {
			return fmt.Sprint(r.IntN(variety) > 1)
		}
		return fmt.Sprintf(leaf[1], r.IntN(variety)-2)
	}
}

// roundTrip is a file with a random column x, and the JSON of its rows.
type roundTrip struct {
	cfg     format.Config
	recs    []record.Record
	want    []string
	content []byte
}

func newRoundTrip(t *testing.T, seed uint64) (c roundTrip) {
	t.Helper()
	r := rand.New(rand.NewPCG(seed, 0))
	text, value := randomType(r, r.IntN(6))
	c.cfg = format.Config{
		Format: format.Parquet, Compression: []format.Compression{format.None, format.Snappy, format.Zstd}[seed%3],
		Mapper: compile(t, sinks.Mapping{Fields: "json", Columns: []sinks.Column{{Name: "x"}, {Name: "n", Type: "int"}}}),
		Layout: format.Layout{Types: map[string]string{"x": text}, Path: []string{"", "{topic}"}[seed%2]},
	}
	c.want = []string{`{"x":null,"n":null}`}
	values := []string{"{}"}
	for i := range r.IntN(200) {
		c.want = append(c.want, fmt.Sprintf(`{"x":%s,"n":%d}`, value(), i))
		if r.IntN(9) == 0 {
			values = append(values, fmt.Sprintf(`{"x":%s,"n":"refused after x"}`, value()))
		}
		values = append(values, c.want[i+1])
	}
	f := newFormat(t, c.cfg)
	f.SetChunkBytes(1 << r.IntN(16))
	c.recs = recordsOf(values...)
	files, refused := write(t, f, sinktest.NewBatch(1, 1, c.recs))
	if len(refused) != len(values)-len(c.want) {
		t.Fatalf("seed %d, %s: refused %v", seed, text, refused)
	}
	c.content = slices.Collect(maps.Values(files))[0]
	return c
}

// assembler makes JSON of a row's values, by the file's own schema. It holds them by leaf.
type assembler map[int][]pq.Value

func leavesOf(c *pq.Column) (leaves []int) {
	if c.Leaf() {
		return []int{c.Index()}
	}
	for _, part := range c.Columns() {
		leaves = append(leaves, leavesOf(part)...)
	}
	return leaves
}

// absent passes over a column that has no value here.
func (a assembler) absent(c *pq.Column) bool {
	leaves := leavesOf(c)
	if a[leaves[0]][0].DefinitionLevel() >= c.MaxDefinitionLevel() {
		return false
	}
	for _, leaf := range leaves {
		a[leaf] = a[leaf][1:]
	}
	return true
}

func (a assembler) json(c *pq.Column) string {
	var items []string
	switch {
	case a.absent(c):
		return "null"
	case c.Leaf():
		v := a[c.Index()][0]
		a[c.Index()] = a[c.Index()][1:]
		if v.Kind() == pq.ByteArray {
			return strconv.Quote(v.String())
		}
		return v.String()
	case !c.Columns()[0].Repeated():
		for _, member := range c.Columns() {
			items = append(items, strconv.Quote(member.Name())+":"+a.json(member))
		}
		return "{" + strings.Join(items, ",") + "}"
	}
	entry, first := c.Columns()[0], leavesOf(c)[0]
	for more := !a.absent(entry); more; more = len(a[first]) > 0 && a[first][0].RepetitionLevel() == entry.MaxRepetitionLevel() {
		var parts []string
		for _, part := range entry.Columns() {
			parts = append(parts, a.json(part))
		}
		items = append(items, strings.Join(parts, ":"))
	}
	return fmt.Sprintf(map[string]string{"list": "[%s]", "key_value": "{%s}"}[entry.Name()], strings.Join(items, ","))
}

func TestNestedValuesComeBack(t *testing.T) {
	for seed := range uint64(100) {
		c := newRoundTrip(t, seed)
		file, err := pq.OpenFile(bytes.NewReader(c.content), int64(len(c.content)))
		must(t, err)
		reader, rows := file.RowGroups()[0].Rows(), make([]pq.Row, 1)
		for _, want := range c.want {
			if n, err := reader.ReadRows(rows); n != 1 {
				t.Fatalf("seed %d: %v", seed, err)
			}
			a := assembler{}
			for _, v := range rows[0] {
				a[v.Column()] = append(a[v.Column()], v)
			}
			if got := a.json(file.Root()); got != want {
				t.Fatalf("seed %d, %v:\n got %s\nwant %s", seed, c.cfg.Layout.Types, got, want)
			}
		}
		must(t, reader.Close())
		if !c.passesAudit(t) {
			t.Errorf("seed %d, %v: an audit finds other rows", seed, c.cfg.Layout.Types)
		}
	}
}

func (c *roundTrip) passesAudit(t *testing.T) bool {
	t.Helper()
	var want, got []uint64
	audit := newFormat(t, c.cfg).ReadBack(nil)
	for i := range c.recs {
		var e readback.Expected
		must(t, audit.Expect(t.Context(), &c.recs[i], &e))
		want = append(want, e.Digests...)
	}
	schema, err := parquet.OfColumns(c.cfg.Mapper, c.cfg.Layout.Types)
	must(t, err)
	must(t, schema.NewDigester().Read(bytes.NewReader(c.content), int64(len(c.content)), func(row readback.Row) error {
		got = append(got, row.Digest)
		return nil
	}))
	return slices.Equal(got, want)
}

func TestOthersReadNestedValues(t *testing.T) {
	var names []string
	dir := t.TempDir()
	for seed := range uint64(60) {
		c, name := newRoundTrip(t, seed), filepath.Join(dir, fmt.Sprint("seed-", seed))
		must(t, os.WriteFile(name, c.content, 0o666))
		must(t, os.WriteFile(name+".json", []byte(strings.Join(c.want, "\n")), 0o666))
		names = append(names, name)
	}
	formattest.Python(t, formattest.DuckDB+`import json, pyarrow.parquet as pq
for name in sys.argv[1:]:
    want = [json.loads(line) for line in open(name + ".json")]
    assert pq.read_table(name, page_checksum_verification=True).to_pylist(maps_as_pydicts="strict") == want, name
    assert [dict(x=x, n=n) for x, n in db.read_parquet(name).fetchall()] == want, name`, names...)
}
