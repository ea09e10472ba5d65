package e2e_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/testserver"
)

// Random writes and deletes go through each setting of an upsert, into columns that rewrite them.
func TestStoresOfUpsertsAreAudited(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	pg, my := testserver.Postgres(t, testserver.Options{}), testserver.MySQL(t, testserver.Options{})
	servers := []struct{ kind, driver, dsn, time string }{
		{"postgres", "pgx", "postgres://postgres@" + pg.Addr + "/", "timestamp(1)"},
		{"mysql", "mysql", "root@tcp(" + my.Addr + ")/", "datetime(1)"},
	}
	tables := map[string]string{
		"plain": `absent = "reset"`, "by_number": `version = "v"`, "by_time": `version = "seen"`,
		"firsts": "ignoreDuplicates = true", "partial": `absent = "keep", preserve = ["seen"], version = "v"`,
	}
	topic := b.topic("t", 1)
	s := b.settings(topic)
	s.sinks = ""
	var databases []twoDatabases
	for _, server := range servers {
		db := newTwoDatabases(t, server.kind, server.driver, server.dsn)
		databases = append(databases, db)
		for table, settings := range tables {
			_, err := db.liveDB.ExecContext(t.Context(), "CREATE TABLE "+table+" (id int, region char(4), v decimal(6,1), seen "+server.time+
				", n real, state varchar(9) DEFAULT 'new', _rest json, _partition int, _offset bigint, PRIMARY KEY (id, region))")
			must(t, err)
			s.sinks += fmt.Sprintf(`[sinks.%[1]s-%[2]s]
mapping = { fields = "json", rest = "_rest" }
%[1]s = { dsn = "%[3]slive", table = %[2]q, mode = "upsert", deleteOnNil = true, %[4]s }
`, server.kind, table, server.dsn, settings)
		}
	}
	g := newNode(t, s)
	g.up()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.brokers...), kgo.DefaultProduceTopic(topic))
	must(t, err)
	defer client.Close()
	audit := func(want int, flag string) string {
		out, said, code := g.command("audit", "-c", g.path("forebay.toml"), "--strict", flag)
		if code != want {
			t.Fatalf("the audit exits with %d, want %d:\n%s%s", code, want, out, said)
		}
		return out
	}
	sources := []string{"--from-kafka=false", "--from-kafka"}
	random := rand.New(rand.NewPCG(1, 2))
	for range 3 {
		must(t, client.ProduceSync(t.Context(), randomUpserts(random, 500)...).FirstErr())
		g.awaitDeliveryOf(b.ends(topic))
		for _, source := range sources {
			audit(0, source)
		}
	}
	for _, db := range databases {
		for table := range tables {
			_, err := db.liveDB.ExecContext(t.Context(), "UPDATE "+table+" SET n = n + 1")
			must(t, err)
		}
	}
	for _, source := range sources {
		if out := audit(1, source); strings.Count(out, ": differs, ") != len(servers)*len(tables) {
			t.Errorf("not every table differs:\n%s", out)
		}
	}
}

func randomUpserts(random *rand.Rand, n int) (records []*kgo.Record) {
	for range n {
		key := fmt.Sprintf(`"id":%d,"region":"r%d"`, random.IntN(50), random.IntN(2))
		value := fmt.Sprintf(`%s,"v":%.2f,"seen":"2026-01-01T00:00:00.%02dZ"`, key, 2*random.Float64()-1, random.IntN(100))
		for _, field := range []string{`,"n":0.%d`, `,"state":"s%d"`, `,"extra%d":null`, `,"list":[%d, 1.50]`} {
			if random.IntN(2) == 0 {
				value += fmt.Sprintf(field, random.IntN(3))
			}
		}
		if !strings.Contains(value, "extra") {
			value += fmt.Sprintf(`,"extra%d":"é%d"`, random.IntN(3), random.IntN(9))
		}
		r := &kgo.Record{Key: []byte("{" + key + "}")}
		if random.IntN(8) > 0 {
			r.Value = []byte("{" + value + "}")
		}
		records = append(records, r)
	}
	return records
}
