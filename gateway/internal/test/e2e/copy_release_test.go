package e2e_test

import (
	"database/sql"
	"fmt"
	"maps"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"

	"forebay/internal/api"
	"forebay/internal/notice"
	"forebay/internal/test/await"
	"forebay/internal/test/changes"
	"forebay/internal/test/icebergrows"
	"forebay/internal/test/releaselist"
	"forebay/internal/test/testserver"
	"forebay/replicate/state"
)

// The sinks events and history append each change event, which shows a repeat that an upsert would hide.
// The last two sinks receive only the two records that cause their warnings.
const upgradedSinks = continuousAudit + `
[sinks.copy]
topics   = %[1]s
mapping  = { unwrap = "debezium" }
postgres = { dsn = %[3]q, table = '{split(topic, ".")[1]}', mode = "upsert", absent = "keep", addColumns = true }

[sinks.events]
topics   = %[1]s
mapping  = { columns = [{ name = "t", value = "topic" }, { name = "p", value = "partition" }, { name = "o", value = "offset" }] }
postgres = { dsn = %[3]q, table = "events" }

[sinks.lake]
topics  = %[1]s
gather  = { time = "1s" }
mapping = { unwrap = "debezium" }
iceberg = { catalog = %[4]q, table = 'lake.{split(topic, ".")[1]}', mode = "upsert", addColumns = true }

[sinks.history]
topics  = %[1]s
gather  = { time = "1s" }
mapping = { columns = [{ name = "p", value = "partition" }, { name = "o", value = "offset" }] }
iceberg = { catalog = %[4]q, table = 'history.{split(topic, ".")[1]}', compact = true }

[sinks.unstored]
topics   = [%[2]q]
mapping  = { fields = "json" }
postgres = { dsn = %[3]q, table = "unstored" }

[sinks.resets]
topics  = [%[2]q]
gather  = { time = "1s" }
mapping = { fields = "json" }
iceberg = { catalog = %[4]q, table = "notes.resets", mode = "upsert", key = ["id"], addColumns = true }
`

// Three nodes of the last release copy a database into PostgreSQL and into several Iceberg tables. They
// have saved two warnings, and their audit has found a missing row. The nodes are then upgraded one by one
// while the source changes. The warnings and the finding stay, and each destination has every record once.
func TestCopiesThroughARollingUpgrade(t *testing.T) {
	u := newUpgradedCopy(t)
	u.up()
	u.awaitBalanced(time.Minute)
	u.change()
	u.p.b.sendText(u.p.topic, "1", `{"id":1,"note":"first"}`)
	u.g.awaitDeliveryOf(u.p.b.ends(u.g.settings.topics...))
	u.p.b.sendText(u.p.topic, "1", `{"id":1,"coupon":"later"}`)
	u.exec("CREATE TABLE deleted AS SELECT * FROM events LIMIT 1")
	u.exec("DELETE FROM events WHERE (t, p, o) IN (SELECT t, p, o FROM deleted)")
	found := u.awaitOneDifference("events", u.g)

	whileSending(t, u.change, func() {
		for i := range u.nodes {
			u.awaitVersion(releaselist.Last().Minor)
			u.expectWarningsAndFinding(found)
			u.restartAs(i, nil)
		}
		u.awaitVersion(state.Newest)
		u.expectWarningsAndFinding(found)
		u.deleteWarningsOfTheLastRelease()
		for i := range u.nodes {
			u.restartAs(i, nil)
		}
		u.expectWarningsAndFinding(found)
	})

	u.g.awaitDeliveryOf(u.p.b.ends(u.g.settings.topics...))
	u.exec("INSERT INTO events SELECT * FROM deleted")
	u.compare()
	delivered := time.Now()
	u.g.awaitSinkProblems(map[string][]notice.Code{"unstored": {"unstoredField"}, "resets": {"columnsReset"}})
	await.That(t, "the audit to close its finding", func() bool {
		a := u.g.auditStates()["events"]
		return a.State == api.AuditVerified && a.RecheckedAt != nil && a.RecheckedAt.After(delivered)
	}, u.g.show)
	u.awaitInSync()
	u.stop()
	logsAgree(t, u.nodes...)
}

// upgradedCopy is a cluster that starts with the last release, and copies the tables of a source.
type upgradedCopy struct {
	*cluster
	sources  map[string]*changes.Source // by table
	postgres *sql.DB
	catalog  *testserver.Server
}

func newUpgradedCopy(t *testing.T) *upgradedCopy {
	sharedKafka(t)
	old, random := releaselist.Last().Program(t), newRandom(t)
	dsn := "postgres://postgres@" + testserver.Postgres(t, testserver.Options{}).Addr + "/postgres"
	u := &upgradedCopy{
		cluster: newCluster(t, 104, clusterOptions{partitions: 1}), sources: map[string]*changes.Source{},
		postgres: openPostgres(t, dsn), catalog: testserver.Iceberg(t, testserver.Options{}),
	}
	var topics []string
	for _, table := range []string{"customers", "invoices", "orders"} {
		u.sources[table] = changes.NewSource(random, 300)
		u.p.b.create(u.topic(table), nodes)
		topics = append(topics, u.topic(table))
	}
	for _, n := range u.nodes {
		n.prepare = func(cmd *exec.Cmd) { cmd.Path = old }
		n.settings.batch = `interval = "500ms"`
		n.settings.topics = append([]string{u.p.topic}, topics...)
		n.settings.sinks = fmt.Sprintf(upgradedSinks, list(topics), u.p.topic, dsn, "http://"+u.catalog.Addr)
		n.configure()
	}
	return u
}

func (u *upgradedCopy) topic(table string) string { return u.p.topic + "." + table }

func (u *upgradedCopy) change() {
	for table, source := range u.sources {
		sendChanges(u.cluster, source, u.topic(table), 10)
	}
}

func (u *upgradedCopy) exec(statement string) {
	u.t.Helper()
	_, err := u.postgres.ExecContext(u.t.Context(), statement)
	must(u.t, err)
}

// deleteWarningsOfTheLastRelease removes the copies that 0.6 has saved in the destinations. After that, the
// warnings survive a restart only if this version has saved them in the log.
func (u *upgradedCopy) deleteWarningsOfTheLastRelease() {
	u.t.Helper()
	result, err := u.postgres.ExecContext(u.t.Context(), `DELETE FROM forebay_ledger WHERE log_id = '' AND sink LIKE '%"coupon"%'`)
	must(u.t, err)
	if notes, _ := result.RowsAffected(); notes != 1 {
		u.t.Fatalf("PostgreSQL had %d warnings, want 1", notes)
	}
	const table = "/v1/namespaces/notes/tables/resets"
	const removal = `{"requirements": [], "updates": [{"action": "remove-properties", "removals": [%q]}]}`
	property := regexp.MustCompile(`forebay\.warnings\.\d`).Find(u.catalog.Call(u.t, http.MethodGet, table, ""))
	if property == nil {
		u.t.Fatal("the Iceberg table has no warning")
	}
	u.catalog.Call(u.t, http.MethodPost, table, fmt.Sprintf(removal, property))
}

// expectWarningsAndFinding asks every node, whichever version it runs, after each sink has delivered again.
func (u *upgradedCopy) expectWarningsAndFinding(found api.SinkAudit) {
	u.t.Helper()
	u.sinksGoOn()
	for i, n := range u.nodes {
		await.That(u.t, nodeID(i)+" to show the saved warnings", func() bool {
			problems := sinkProblems(n.status())
			return len(problems["unstored"]) == 1 && len(problems["resets"]) == 1
		}, n.show)
		if again := u.awaitOneDifference("events", n); !again.FoundAt.Equal(*found.FoundAt) {
			u.t.Errorf("the difference was found at %v, but %s says %v", found.FoundAt, nodeID(i), again.FoundAt)
		}
		for sink, a := range n.auditStates() {
			if sink != "events" && a.State == api.AuditDiffers {
				u.t.Errorf("the healthy sink %s differs: %s", sink, a.DifferencesText())
			}
		}
	}
}

// compare reads the destinations without Forebay. It expects the source's rows, and each offset of Kafka once.
func (u *upgradedCopy) compare() {
	u.t.Helper()
	for _, table := range slices.Sorted(maps.Keys(u.sources)) {
		rows := u.sources[table].Rows()
		sameText(u.t, rows, u.query("SELECT json_build_array(id, region, n, body)::text FROM "+table))
		sameText(u.t, rows, u.scan("lake."+table, func(r icebergrows.Row) string {
			return fmt.Sprintf("[%s, %s, %s, %s]", jsonOf(r, "id"), jsonOf(r, "region"), jsonOf(r, "n"), jsonOf(r, "body"))
		}))

		var offsets []string
		for p, end := range u.p.b.ends(u.topic(table)) {
			for offset := range end {
				offsets = append(offsets, fmt.Sprint(p.partition, "@", offset))
			}
		}
		slices.Sort(offsets)
		sameText(u.t, offsets, u.query(fmt.Sprintf("SELECT p || '@' || o FROM events WHERE t = '%s'", u.topic(table))))
		sameText(u.t, offsets, u.scan("history."+table, func(r icebergrows.Row) string { return jsonOf(r, "p") + "@" + jsonOf(r, "o") }))
		u.t.Logf("%s has %d rows after %d events", table, len(rows), len(offsets))
	}
	sameText(u.t, []string{"1", "1"}, u.query("SELECT id::text FROM unstored"))
	sameText(u.t, []string{`"later"`}, u.scan("notes.resets", func(r icebergrows.Row) string { return jsonOf(r, "coupon") }))
}

// query returns the sorted values of a single column of text.
func (u *upgradedCopy) query(query string) []string {
	u.t.Helper()
	var text string
	must(u.t, u.postgres.QueryRowContext(u.t.Context(), "SELECT string_agg(line, E'\\n') FROM ("+query+") q (line)").Scan(&text))
	return slices.Sorted(strings.SplitSeq(text, "\n"))
}

// scan returns the sorted texts of an Iceberg table's rows.
func (u *upgradedCopy) scan(table string, text func(icebergrows.Row) string) (texts []string) {
	u.t.Helper()
	for row := range icebergrows.Load(u.t, "http://"+u.catalog.Addr, table).Rows(u.t) {
		texts = append(texts, text(row))
	}
	slices.Sort(texts)
	return texts
}

// jsonOf returns a column that stores integers, or text that needs no escapes.
func jsonOf(r icebergrows.Row, column string) string {
	switch value := r.Get(column); {
	case value.IsNull():
		return "null"
	case value.Kind() == parquet.ByteArray:
		return `"` + value.String() + `"`
	default:
		return value.String()
	}
}
