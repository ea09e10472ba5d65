package e2e_test

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"forebay/internal/api"
	"forebay/internal/test/await"
	"forebay/internal/test/icebergrows"
	"forebay/internal/test/testserver"
)

// The rate is low, so that a mishap meets the redelivery.
const topicTablesSink = `
[sinks.lake]
maxRate = 20
catchUp = "batches"
gather  = { time = "100ms" }
mapping = { columns = [
  { name = "id", type = "int", value = "int(string(key))" }, { name = "p", value = "partition" }, { name = "o", value = "offset" },
] }
iceberg = { catalog = %q, table = "%s.{topic}"%s }
`

// topicTables is a node that writes two topics to two Iceberg tables.
type topicTables struct {
	t                  *testing.T
	b                  *broker
	g                  *gateway
	catalog, namespace string
	damaged, other     string
	sent               int
}

func TestLakeRepairOfOneTopic(t *testing.T) {
	sharedKafka(t)
	catalog := "http://" + testserver.Iceberg(t, testserver.Options{}).Addr
	for mode, keys := range map[string]string{"append": "", "upsert": `, mode = "upsert", key = ["id"]`} {
		t.Run(mode, func(t *testing.T) {
			b := newBroker(t, sharedKafka(t))
			l := &topicTables{t: t, b: b, catalog: catalog, namespace: mode, damaged: b.topic("a", 1), other: b.topic("b", 1)}
			l.g = newNode(t, b.settings(l.damaged, l.other))
			l.g.settings.sinks = fmt.Sprintf(topicTablesSink, catalog, mode, keys)
			l.g.configure()
			l.g.up()
			for range 6 {
				l.send(5)
			}
			kill := func() { l.g.kill9(); l.g.up() }
			l.repair("rewind", "--to", kill)
			l.repair("rewind", "--to", l.loseDisk)
			l.repair("backfill", "--from", l.loseDisk)
			l.g.auditsWith("--from-kafka", "lake", "equal")
		})
	}
}

func (l *topicTables) send(records int) {
	for range records {
		l.b.sendText(l.damaged, fmt.Sprint(l.sent), "{}")
		l.b.sendText(l.other, fmt.Sprint(l.sent), "{}")
		l.sent++
	}
	l.awaitAll()
}

func (l *topicTables) awaitAll() {
	await.That(l.t, "the end of any backfill", func() bool { return l.g.sink("lake").Backfill == nil }, l.g.show)
	l.g.awaitDeliveryOf(l.b.ends(l.damaged, l.other))
}

func (l *topicTables) name(topic string) string {
	return l.namespace + "." + strings.ReplaceAll(topic, ".", "_")
}

func (l *topicTables) ids(topic string) (all []int) {
	for row := range icebergrows.Load(l.t, l.catalog, l.name(topic)).Rows(l.t) {
		all = append(all, int(row.Get("id").Int64()))
	}
	slices.Sort(all)
	return all
}

func (l *topicTables) files(topic string) (all []string) {
	for _, entry := range icebergrows.Load(l.t, l.catalog, l.name(topic)).Entries {
		all = append(all, entry.DataFile().FilePath())
	}
	return all
}

// repair drops one table, refills it, and lets a mishap interrupt that.
func (l *topicTables) repair(command, flag string, mishap func()) {
	l.t.Helper()
	before := l.files(l.other)
	dropTable(l.t, l.catalog, l.name(l.damaged))
	var plan api.SinkRewound
	l.g.ask(&plan, "sinks", command, "lake", flag, "oldest", "--topic", l.damaged)
	if text, _ := json.Marshal(plan); strings.Contains(string(text), l.other) {
		l.t.Errorf("the %s concerns the other topic: %s", command, text)
	}
	l.g.ask(&struct{}{}, "sinks", "resume", "lake", "--accept-repeats")
	await.That(l.t, "the first rows", func() bool { return len(l.ids(l.damaged)) > 0 }, l.g.show)
	l.t.Logf("the mishap meets the %s after %d of %d rows", command, len(l.ids(l.damaged)), l.sent)
	mishap()
	l.awaitAll()
	if after := l.files(l.other); !slices.Equal(before, after) {
		l.t.Fatalf("the %s has changed the files of the other table from %q to %q", command, before, after)
	}
	l.send(1)
	for _, topic := range []string{l.damaged, l.other} {
		if ids := l.ids(topic); len(ids) != l.sent || len(slices.Compact(ids)) != l.sent {
			l.t.Fatalf("after the %s, table %s has the ids %v, want each of %d once", command, l.name(topic), ids, l.sent)
		}
	}
}

func (l *topicTables) loseDisk() {
	l.g.kill9()
	must(l.t, os.RemoveAll(l.g.dataDir()))
	l.g.adoptThroughAKill(newRandom(l.t))
	l.g.up()
}
