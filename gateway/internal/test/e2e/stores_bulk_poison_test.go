package e2e_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/test/await"
)

// poisonedSinks fail the offsets 17 and 18 with errors that no list has: an index is read-only, a
// regular expression is invalid, and a trigger returns nothing.
func (s *bulkServers) poisonedSinks() string {
	s.search.Call(s.t, http.MethodPut, "/rows-old", `{"settings": {"index.blocks.write": true}}`)
	s.inClickHouse(`CREATE TABLE rows (n Int64, age String, _topic String, _partition Int32, _offset Int64,
  matches UInt8 MATERIALIZED match(age, replace(age, 'old', '('))) ENGINE = MergeTree ORDER BY n SETTINGS non_replicated_deduplication_window = 1000`)
	s.inPostgres(`CREATE TABLE rows (n bigint, age text, _topic text, _partition integer, _offset bigint);
CREATE FUNCTION forgetful() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN IF NEW.age <> 'old' THEN RETURN NEW; END IF; END $$;
CREATE TRIGGER forgetful BEFORE INSERT ON rows FOR EACH ROW EXECUTE FUNCTION forgetful()`)
	return fmt.Sprintf(`
[sinks.opensearch]
%[1]s
opensearch  = { url = "http://%[2]s", index = "rows-{column.age}", ids = "origin", maxRecords = 10 }
[sinks.clickhouse]
%[1]s
gather.time = "1s"
clickhouse  = { url = "http://%[3]s", table = "rows", maxRecords = 10 }
[sinks.postgres]
%[1]s
refused     = "park"
refuseAfter = "1s"
postgres    = { dsn = %[4]q, table = "rows" }
`, quickRetries+"\nmapping.fields = 'json'", s.search.Addr, s.house.Addr, s.dsn)
}

// awaitObstacle waits until a sink is blocked at an offset.
func (g *gateway) awaitObstacle(sink string, offset int64) {
	g.t.Helper()
	await.That(g.t, fmt.Sprint(sink, " to stand at offset ", offset), func() bool {
		for _, lane := range g.status().Lanes {
			for _, s := range lane.Sinks {
				if o := s.Obstacle; s.Name == sink && o != nil && o.Offset == offset && o.Evidence == api.EvidenceOthersPass {
					return s.State == "blocked"
				}
			}
		}
		return false
	}, g.show)
}

// All nodes are killed between two skips. Each good record arrives once all the same.
func TestBulkGoesOnPastPoisonRecords(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	servers, topic := newBulkServers(t), b.topic("poisoned", 1)
	sinks := servers.poisonedSinks()
	c := newCluster(t, 201, clusterOptions{settings: func(s *settings) {
		s.topics = []string{topic}
		s.sinks = sinks
	}})
	records := make([]record.Record, 35)
	for n := range records {
		records[n].Value = fmt.Appendf(nil, `{"n": %d, "age": "new"}`, n)
		if n == 17 || n == 18 {
			records[n].Value = fmt.Appendf(nil, `{"n": %d, "age": "old"}`, n)
		}
	}
	b.putRecords(topic, records)
	c.up()
	skip := func(offset int64) {
		for k, sink := range []string{"opensearch", "clickhouse"} { // at most one of these nodes leads the lane
			await.That(t, "a skip", func() bool { // the lead may move in between
				c.g.awaitObstacle(sink, offset)
				out, _, code := c.nodes[k].command("sinks", "skip", sink, "--addr", c.nodes[k].http)
				return code == 0 && strings.Contains(out, "records parked: 1")
			})
		}
	}
	skip(17)
	c.g.awaitObstacle("clickhouse", 18)
	for _, n := range c.nodes {
		n.kill9()
	}
	c.up()
	skip(18)
	await.That(t, "two parked records of each sink", func() bool {
		var parked []api.Parked
		c.g.ask(&parked, "parked", "list", "--addr", c.g.http)
		return len(parked) == 6
	}, c.g.show)
	c.g.ask(&struct{}{}, "parked", "discard", "--all", "--addr", c.g.http)
	c.g.awaitDeliveryOf(b.ends(topic))
	for _, sink := range []string{"opensearch", "clickhouse", "postgres"} {
		c.g.audits(sink, "equal")
	}
	if count := string(servers.inClickHouse("SELECT count(), uniqExact(n) FROM rows")); count != "33\t33\n" {
		t.Errorf("ClickHouse counts %q, want 33 rows once", count)
	}
	c.stop()
}
