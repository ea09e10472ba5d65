package e2e_test

import (
	"database/sql"
	"fmt"
	"testing"

	"forebay/internal/test/debezium"
	"forebay/internal/test/testserver"
)

// churn creates 300 rows from the id %d on. It then updates, moves and deletes among all rows.
const churn = `
INSERT INTO things SELECT r.* FROM things t, generate_series(%d, %[1]d + 299) n, json_populate_record(t, json_build_object(
  'id', n, 'price', (random() - 0.5) * 1e9, 'score', random(), 'amount', random(), 'wall', clock_timestamp(), 'ref', gen_random_uuid())) r
  WHERE t.id = 1;
UPDATE things SET qty = qty + 1, moment = clock_timestamp() WHERE id = 5 OR id > 10 AND random() < 0.2;
UPDATE things SET id = -id WHERE abs(id) = 5 OR abs(id) > 10 AND random() < 0.1;
DELETE FROM things WHERE abs(id) > 10 AND random() < 0.1;`

// A real Debezium copies a table through three nodes, which are killed meanwhile. The copy equals
// the source, and a second table has each event once. `make debezium` runs it.
func TestDebeziumThroughKills(t *testing.T) {
	debezium.Needed(t)
	const topic = "shop.public.things"
	random, b := newRandom(t), newBroker(t, sharedKafka(t))
	b.create(topic, 6)
	server := testserver.Postgres(t, testserver.Options{Args: []string{"-c", "wal_level=logical"}})
	dsn := "postgres://postgres@" + server.Addr + "/postgres"
	db, err := sql.Open("pgx", dsn)
	must(t, err)
	defer db.Close()
	run := func(statements string) {
		_, err := db.ExecContext(t.Context(), statements)
		must(t, err)
	}
	ask := func(query string) (answer string) {
		if err := db.QueryRowContext(t.Context(), query).Scan(&answer); err != nil {
			return err.Error()
		}
		return answer
	}
	run(debezium.SQL(t, "things", debezium.Table, debezium.First) + debezium.SQL(t, "copied", debezium.Table) +
		"ALTER TABLE things REPLICA IDENTITY FULL; CREATE PUBLICATION dbz_publication FOR TABLE things")
	worker := debezium.Start(t, debezium.Options{Brokers: b.cluster.Brokers(), Connectors: []debezium.Connector{
		debezium.Source("shop", server.Addr, "table.include.list=public.things"),
	}})
	c := newCluster(t, 182, clusterOptions{settings: func(s *settings) {
		s.topics, s.batch = []string{topic}, `interval = "500ms"`
		s.sinks = fmt.Sprintf(`
[sinks.copied]
mapping  = { unwrap = "debezium" }
postgres = { dsn = %q, table = "copied", mode = "upsert" }
[sinks.history]
mapping  = { unwrap = "debezium" }
postgres = { dsn = %[1]q, table = "history" }`, dsn)
	}})
	c.up()
	var answer string
	state := func() string { return fmt.Sprintf("%s\n%+v", answer, c.g.status()) }
	equal := func() bool { answer = ask(debezium.Differences("things", "copied")); return answer == "" }
	worker.Await("the snapshot", equal, state)

	run(debezium.SQL(t, "things", debezium.Changes))
	for round := range size(4, 30) {
		run(fmt.Sprintf(churn, 1000*(round+1)))
		c.nodes[round%nodes].killSoon(random)
		if round%4 == 3 { // all at once
			for _, n := range c.nodes {
				n.kill9()
			}
		}
		run(fmt.Sprintf(churn, 1000*(round+1)+500))
		c.up()
	}
	worker.Await("the copy to equal the source", equal, state)
	worker.Await("each event once", func() bool {
		ends, err := b.admin.ListEndOffsets(t.Context(), topic)
		must(t, err)
		var records int64
		for _, end := range ends[topic] {
			records += end.Offset
		}
		// A tombstone follows each delete, and gives no row.
		answer = ask(`SELECT format('%s records, %s repeated', count(*) + count(*) FILTER (WHERE _op = 'd'),
			count(*) - count(DISTINCT (_partition, _offset))) FROM history`)
		return answer == fmt.Sprint(records, " records, 0 repeated")
	}, state)
	t.Logf("%s, %s rows", answer, ask("SELECT count(*) FROM copied"))
	c.stop()
}
