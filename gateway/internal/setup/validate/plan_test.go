package validate_test

import (
	"database/sql"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"

	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/setup/validate"
	"forebay/internal/base/preflight"
	"forebay/internal/record"
	"forebay/replicate/state"
)

// planned is a configuration without sinks.
const planned = `node.dataDir = "$DIR/data"
node.http = "127.0.0.1:0"
[receiver.kafka]
brokers = ["$KAFKA"]
topics = ["orders"]
group = "connect-orders"
sasl = { mechanism = "PLAIN", user = "admin", password = "admin" }
`

const console = "[sinks.out.stdout]\n"

func (s *site) commit(t *testing.T, group string, offset int64) {
	t.Helper()
	must(t, kadm.NewClient(s.admin(t)).CommitAllOffsets(t.Context(), group, kadm.Offsets{"orders": {0: {Topic: "orders", At: offset, LeaderEpoch: -1}}}))
}

func (s *site) exec(t *testing.T, statement string) {
	t.Helper()
	db, err := sql.Open("sqlite", filepath.Join(s.dir, "shop.db"))
	must(t, err)
	defer db.Close()
	_, err = db.ExecContext(t.Context(), statement)
	must(t, err)
}

func TestThePlanSaysWhereAReceiverStarts(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.commit(t, "connect-orders", 2)
	for _, c := range []struct{ from, to, want string }{
		{"", "", "committed at 2 with 1"},
		{"connect-orders", "conect-orders", "earliest at 0 with 3 connect-orders"},
		{`"connect-orders"`, `"other"` + "\n" + `startFrom = "latest"`, "latest at 3 with 0"},
		{`"connect-orders"`, `"other"` + "\n" + `startFrom = "2020-01-01"`, "time at 0 with 3"},
	} {
		_, plan := validate.Connect(t.Context(), s.load(t, strings.Replace(planned, c.from, c.to, 1)+console))
		r := plan.Receivers[0]
		p := r.Partitions[0]
		if got := strings.TrimSpace(fmt.Sprint(p.Reason, " at ", p.Offset, " with ", p.Records, " ", r.SimilarGroup)); got != c.want {
			t.Errorf("with %s: got %q, want %q", c.to, got, c.want)
		}
	}
}

func TestThePlanWarnsOfAnOffsetThatHasExpired(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.commit(t, "connect-orders", 1)
	_, err := kadm.NewClient(s.admin(t)).DeleteRecords(t.Context(), kadm.Offsets{"orders": {0: {Topic: "orders", At: 2}}})
	must(t, err)
	wantLines(t, s.connect(t.Context(), t, planned+console), `warning receiver.kafka: starting offsets: orders/0 would start at offset 1`)
}

func TestThePlanSaysWhatASinkWrites(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.exec(t, "CREATE TABLE Shop_Orders (id INTEGER)")
	const table = `sqlite = { path = "$DIR/shop.db", table = `
	const fields, origins = `mapping.fields = "json"` + "\n", " _topic _partition _offset"
	for _, c := range []struct{ sink, want string }{
		{fields + table + `"orders", addColumns = true }`, "orders: added country"},
		{fields + table + `"orders" }`, "orders: unstored country"},
		{fields + `mapping.exclude = ["country"]` + "\n" + table + `"orders", addColumns = true }`, "omitted country orders:"},
		{fields + `mapping.include = ["id"]` + "\n" + table + `"orders" }`, "omitted country orders:"},
		{fields + `mapping.mask.country = "*"` + "\n" + table + `"new" }`, "masked country new: added id country" + origins},
		{fields + table + `"shop.{topic}" }`, "shop.orders: added id country" + origins + " similar Shop_Orders"},
		{`mapping.columns = [{ name = "n", value = "json(value).id" }]` + "\n" + table + `"listed" }`, "omitted country listed: added n"},
		{
			fields + `mapping.columns = [{ name = "id" }]` + "\n" + `file = { dir = "$DIR/out", format = "csv", formulas = "keep", path = "id={column.id}" }`,
			"omitted country path id=3/batch-0-00000000000000000001.1.csv",
		},
	} {
		before := s.contents(t)
		findings, plan := validate.Connect(t.Context(), s.load(t, planned+"[sinks.out]\n"+c.sink))
		if got := summaryOf(plan.Sinks[0]); got != c.want {
			t.Errorf("%s\ngot  %s\nwant %s", c.sink, got, c.want)
		}
		if warns := strings.Contains(linesOf(findings), "differ only in dots"); warns != strings.Contains(c.want, "similar") {
			t.Errorf("%s\nhas the findings\n%s", c.sink, linesOf(findings))
		}
		if diff := cmp.Diff(before, s.contents(t)); diff != "" {
			t.Errorf("the plan has changed files: %s", diff)
		}
	}
}

func summaryOf(sink preflight.SinkPlan) string {
	var words []string
	add := func(label string, names ...string) {
		if strings.Join(names, "") != "" {
			words = append(append(words, label), names...)
		}
	}
	add("omitted", sink.Omitted...)
	add("masked", sink.Masked...)
	add("path", sink.SamplePath)
	add("problem", sink.Problem)
	for _, table := range sink.Tables {
		words = append(words, table.Name+":")
		var added []string
		for _, c := range table.Added {
			added = append(added, c.Name)
		}
		add("added", added...)
		add("unstored", table.Unstored...)
		add("similar", table.Similar)
		add("problem", table.Problem)
	}
	return strings.Join(words, " ")
}

func TestThePlanOfAReloadHasOnlyWhatChanges(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.commit(t, "connect-orders", 2)
	const sinks = `[sinks.all]
sqlite = { path = "$DIR/shop.db", table = "everything" }
[sinks.listed]
topics = ["orders"]
sqlite = { path = "$DIR/shop.db", table = "listed" }
[sinks.each]
sqlite = { path = "$DIR/shop.db", table = "kafka_{topic}" }
`
	change := validate.Change{
		Now: s.load(t, planned+sinks), Next: s.load(t, strings.Replace(planned, `["orders"]`, `["empty", "orders"]`, 1)+sinks),
		Keys: []string{"receiver.kafka.topics"}, Pools: new(sinkbuild.Pools),
		Positions: []state.PartitionPosition{{Topic: "orders", Position: record.Position{Next: 1}}},
	}
	defer change.Pools.Close()
	findings, plan := change.Plan(t.Context())
	var got []string
	for _, p := range plan.Receivers[0].Partitions {
		got = append(got, fmt.Sprint(p.Topic, " ", p.Reason, " ", p.Records))
	}
	for _, sink := range plan.Sinks {
		got = append(got, fmt.Sprint(sink.Name, sink.NewTopics))
	}
	if diff := cmp.Diff([]string{"empty added 0", "orders log 2", "all[empty]", "each[empty]"}, got); diff != "" || len(findings) > 0 {
		t.Errorf("%s%s", diff, linesOf(findings))
	}
	if warnings := change.UnlistedTopics(); len(warnings) != 1 || !strings.Contains(warnings[0], `sink all does not list its topics, so it also writes empty to "everything"`) {
		t.Errorf("the warnings are %q", warnings)
	}
}
