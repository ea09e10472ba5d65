package datafile

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"

	"forebay/internal/notice"
	"forebay/internal/readback"
	"forebay/sinks"
)

func (l *lake) wantPaths(want string) {
	l.t.Helper()
	same(l.t, strings.Join(pathsOf("", l.table.Schema.Fields()...), " "), want)
}

func (l *lake) wantNotices(words ...string) {
	l.t.Helper()
	if got := notice.Texts(l.StandingNotices()); !slices.EqualFunc(got, words, strings.Contains) {
		l.t.Errorf("the notices are %q, want %q", got, words)
	}
}

func TestDriftAddsMembers(t *testing.T) {
	l := newLake(t, Settings{AddColumns: true}, fields(t), tableOf(t, "a:struct<b:long>,l:list<struct<b:long>>,m:map<string,struct<b:long>>"))
	l.deliver(`{"a":{"b":1,"B":2,"none":null,"o":{"x":1}},"l":[{"c":"x"}],"m":{"k":{"d":true}}}`, `{"a":5}`, `{"a":{"":1}}`)
	l.wantRefusals("not a JSON object", "does not have the member")
	l.wantPaths("a a.b a.B_ a.o l l.element l.element.b l.element.c m m.key m.value m.value.b m.value.d")
	l.wantRows(`[1 2 {"x":1} <null> x k <null> true]`)
}

func TestDriftOfAGuessedMember(t *testing.T) {
	l := newLake(t, Settings{AddColumns: true}, fields(t), tableOf(t, "l:list<struct<s:string>>"))
	l.deliver(`{"l":[{"n":1}]}`)
	l.deliver(`{"l":[{"s":"a\"","n":1.5},{"n":2}]}`, `{"l":[{"n":"007"}]}`)
	l.wantRows(`[a" <null> <null> 2 [{"s":"a\"","n":1.5},{"n":2}]]`, `[<null> <null> [{"n":"007"}]]`)
	l = newLake(t, Settings{ExactColumns: new(false)}, fields(t), l.table)
	l.deliver(`{"l":[{"n":"007"}]}`)
	l.wantRefusals(`member "n"`)
}

func TestDriftOfAGuessedNumber(t *testing.T) {
	l := newLake(t, Settings{AddColumns: true}, fields(t), tableOf(t, "old:long"))
	l.deliver(`{"n":10}`)
	l.wantNotices()
	l.deliver(`{"n":10.75}`, `{"n":11}`, `{"n":"x"}`, `{"old":0.5}`)
	l.wantRefusals(`"n"`, `"old"`)
	l.wantRows("[<null> <null> 10.75]", "[<null> 11 <null>]")
	l.wantNotices("n_exact")
	l.deliver(`{"n":0.5,"n_exact":"a field"}`)
	l.wantRows("[<null> <null> 0.5 a field]")

	for _, s := range []Settings{{ExactColumns: new(false)}, {Types: map[string]string{"n": "long"}}} {
		strict := newLake(t, s, fields(t), l.table)
		strict.deliver(`{"n":10.75}`)
		strict.wantRefusals(`"n"`)
	}
}

func TestDriftInAnothersTable(t *testing.T) {
	l := newLake(t, Settings{AddColumns: true, ExactColumns: new(true)}, fields(t), tableOf(t, "d:decimal(5,2),f:double,p:long", "p"))
	l.deliver(`{"d":-1.006,"f":0.50000000000000000001}`, `{"d":1e99999999}`, `{"p":0.5}`)
	l.wantRefusals(`"p"`)
	l.wantRows("p=null[-101 0.5 <null> -1.006 0.50000000000000000001]", "p=null[<null> <null> <null> 1e99999999 <null>]")
	l.wantNotices()
}

func TestDriftPassesAnAudit(t *testing.T) {
	const value = `{"r":0.0033333333333333335,"a":{"c":1}}`
	l := newLake(t, Settings{AddColumns: true, Types: map[string]string{"a": "struct<b:long>"}}, fields(t), nil)
	l.deliver(`{"r":0.5}`)
	l.deliver(value)
	c, err := l.NewComparer(l.table)
	must(t, err)
	var want readback.Expected
	must(t, c.Expect(t.Context(), &recordsOf([]string{value})[0], &want))
	var got []uint64
	file := bytes.NewReader(l.content[l.files[0].FilePath()].Bytes())
	must(t, c.Read(file, file.Size(), func(int64) bool { return false }, func(row readback.Row, _ bool) error {
		got = append(got, row.Digest)
		return nil
	}))
	same(t, got, want.Digests)
}

func TestNoTwoFieldsShareAPath(t *testing.T) {
	s := Settings{AddColumns: true, PartitionBy: []string{"a.b"}}
	s.Types = map[string]string{"a": "struct<b:long>", "l": "list<long>"}
	l := newLake(t, s, fields(t), tableOf(t, "a:struct<b:long>,a.c:long,l.element:long", "a.b"))
	l.deliver(`{"a":{"b":1,"c":2},"a.c":3,"l.element":4,"a.b":5,"l":[6]}`)
	l.wantPaths("a a.b a.c_ a.c l.element a.b_ l_ l_.element")
	l.wantRows("b=1[1 2 3 4 5 6]")
	l.wantNotices()

	l = newLake(t, s, fields(t), nil)
	l.deliver(`{"a.b":1,"a":{"b":2}}`)
	l.wantRows("b=2[1 2 <null> t 0 0]")
}

func TestFoldedNamesKeepTheirFields(t *testing.T) {
	s := Settings{AddColumns: true, Types: map[string]string{"S": "struct<X:long>"}}
	s.FoldNewColumns()
	l := newLake(t, s, fields(t), tableOf(t, "Old:long"))
	l.deliver(`{"U":1,"S":{"X":1}}`)
	l.deliver(`{"Old":0,"u":4,"U":1,"S":{"x":3,"X":2}}`)
	l.wantPaths("Old u s s.x s.x_ u_")
	l.wantRows("[0 1 2 3 4]")
	l.wantNotices("Rename Old to")

	s.PartitionBy = []string{"userId"}
	l = newLake(t, s, fields(t), nil)
	l.deliver(`{"userId":1}`)
	l.wantRows("userid=1[1 <null> t 0 0]")
	l.wantNotices()
}

func TestAHistoryInATableWithAKey(t *testing.T) {
	const event = `{"op":"u","after":{"id":1},"source":{}}`
	m, table := compiled(t, sinks.Mapping{Unwrap: "debezium"}), tableOf(t, "id!:long,_op:string")
	table.Schema = iceberg.NewSchemaWithIdentifiers(0, []int{1}, table.Schema.Fields()...)
	l := newLake(t, Settings{}, m, table)
	l.deliver(event)
	l.wantNotices("identifier fields", "_offset")
	l = newLake(t, Settings{AddColumns: true}, m, table)
	l.deliver(event, event)
	l.wantRows("[1 u 0]", "[1 u 1]")
	l.wantNotices("identifier fields")
}

func TestIgnoredPropertiesAreNamed(t *testing.T) {
	l := newLake(t, Settings{IgnoreProperties: []string{"write.wap.enabled"}}, fields(t), tableOf(t, "n:long"))
	l.deliver(`{"n":1}`)
	l.table.Properties = map[string]string{
		"write.format.default": "orc", "write.parquet.compression-codec": "lz4", "write.wap.enabled": "true", "owner": "x",
		"write.object-storage.enabled": "false", "write.merge.mode": "merge-on-read", "write.metadata.metrics.default": "full",
	}
	l.deliver(`{"n":1}`)
	l.wantNotices("table properties: write.format.default, write.parquet.compression-codec. Unset")
}
