package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/await"
	"forebay/internal/test/testserver"
)

// Each connector has its own receiver, group and table. Their backlog exceeds the default node.memory.
func TestAHundredImportedConnectorsRunOnOneNode(t *testing.T) {
	const connectors, backlog = 100, 3000
	n, server, dir := newNewcomer(t), testserver.Postgres(t, testserver.Options{}).Addr, t.TempDir()
	for i := range connectors {
		topic, records := n.b.topic(fmt.Sprint(i), 2), make([]*kgo.Record, backlog)
		for id := range records {
			records[id] = &kgo.Record{Topic: topic, Key: fmt.Append(nil, id), Value: fmt.Appendf(nil,
				`{"schema":{"type":"struct","fields":[{"field":"id","type":"int32"},{"field":"text","type":"string"}]},"payload":{"id":%d,"text":"%01000d"}}`, id, id)}
		}
		must(t, n.b.client.ProduceSync(t.Context(), records...).FirstErr())
		must(t, os.WriteFile(filepath.Join(dir, fmt.Sprint(i, ".json")), fmt.Appendf(nil, `{"name":"many-%d","config":{
			"connector.class":"io.confluent.connect.jdbc.JdbcSinkConnector","topics":%q,"value.converter":"org.apache.kafka.connect.json.JsonConverter",
			"connection.url":"jdbc:postgresql://%s/postgres","connection.user":"postgres","table.name.format":"t%[1]d","auto.create":true}}`, i, topic, server), 0o600))
	}
	n.initialize("forebay init --from-connect " + dir + " --brokers " + n.b.settings().brokers[0])
	if plan := n.types("forebay validate --connect"); !strings.Contains(plan, "creates 100 tables") || strings.Count(plan, "\n") > 24 {
		t.Error("the plan is incomplete, or exceeds a screen")
	}
	g, db := n.nodes[0], openPostgres(t, "postgres://postgres@"+server+"/postgres")
	g.up()
	for i := range connectors {
		await.That(t, fmt.Sprint("the rows of table ", i), func() bool {
			var rows, ids int
			err := db.QueryRowContext(t.Context(), fmt.Sprint("SELECT count(*), count(DISTINCT id) FROM t", i)).Scan(&rows, &ids)
			return err == nil && rows == backlog && ids == backlog
		}, g.show)
	}
	n.types("forebay status")
	// The peak includes decompressed batches, whose limit depends on the machine and not on node.memory.
	t.Logf("the peak memory was %d MiB", g.peakMemory()>>20)
	await.That(t, "the buffers that the node keeps to fit into node.memory", func() bool {
		heap, err := g.metric(t.Context(), "go_memstats_heap_alloc_bytes")
		return err == nil && heap > 0 && heap < 200<<20
	}, g.show)
}
