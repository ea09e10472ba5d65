package recoverytest

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api"
	"forebay/internal/test/await"
)

const shopTopic = "orders"

// shop is a node with two lanes that writes orders into SQLite. The tables judge each test.
type shop struct {
	*gateway
	database
	t      *testing.T
	source *source
	sinks  string
}

// The sinks. %[1]s stands for the database's keys.
const (
	ordersSink = "[sinks.orders]\nmapping.fields = 'json'\nsqlite = { %[1]s, table = 'orders', addColumns = true }\n"
	peopleSink = "[sinks.people]\nrefused = 'park'\nmapping = { fields = 'json', columns = [{ name = 'n', value = 'json(value).n', type = 'int' }] }\n" +
		"sqlite = { %[1]s, table = 'people', addColumns = true, mode = 'upsert', key = ['who'], absent = 'keep' }\n"
)

func startShop(t *testing.T, program, sinks string) *shop {
	t.Parallel()
	kafka, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}))
	must(t, err)
	t.Cleanup(kafka.Close)
	s := &shop{t: t, gateway: newGateway(t, servers{program: program, nodes: 1}, 2), database: newSQLite(t), source: &source{t: t, brokers: kafka.ListenAddrs()}}
	s.source.connect()
	s.source.createTopic(shopTopic, 2)
	forever := []kadm.AlterConfig{{Name: "retention.ms", Value: new("-1")}} // some records are a year old
	_, err = kadm.NewClient(s.source.client).AlterTopicConfigs(t.Context(), forever, shopTopic)
	must(t, err)
	s.source.createTopic("other", 2) // a lane in which all topics are recreated would suspect another cluster
	s.save(sinks)
	s.start()
	s.settle()
	return s
}

func (s *shop) save(sinks string) {
	s.sinks = sinks
	receiver := fmt.Sprintf("receiver.kafka = { brokers = %q, group = 'g', topics = [%q, 'other'], sessionTimeout = '6s', metadataRefresh = '200ms' }\n", s.source.brokers, shopTopic)
	s.configure("forebay.toml", receiver+fmt.Sprintf(sinks, s.keys))
}

func (s *shop) reload(sinks string) {
	s.save(sinks)
	s.insists("forebay config reload")
	s.settle()
}

// send produces a record for each word. "ann:1" is {"who":"ann","n":1}, and "ann:1:old" has a timestamp
// from last year. The first letter chooses the partition.
func (s *shop) send(words string) {
	for word := range strings.FieldsSeq(words) {
		parts := strings.Split(word, ":")
		rec := &kgo.Record{Value: fmt.Appendf(nil, `{"who":%q,"n":%s}`, parts[0], parts[1]), Partition: int32(word[0] % 2)}
		if len(parts) > 2 {
			rec.Timestamp = time.Now().AddDate(-1, 0, 0)
		}
		s.produce(rec)
	}
}

func (s *shop) produce(rec *kgo.Record) {
	rec.Topic = shopTopic
	must(s.t, s.source.client.ProduceSync(s.t.Context(), rec).FirstErr())
}

// has waits until a table has exactly these rows.
func (s *shop) has(table, want string) {
	s.t.Helper()
	var got string
	await.That(s.t, "the rows "+want+" in "+table, func() bool {
		query := "SELECT coalesce(group_concat(who || ':' || n, ' ' ORDER BY who, n), '') FROM " + table
		return s.db.QueryRowContext(s.t.Context(), query).Scan(&got) == nil && got == want
	}, func() string { return got })
	s.settle()
}

func (s *shop) releaseLog() {
	s.retention = time.Millisecond
	s.reload(s.sinks)
	await.That(s.t, "an empty log", s.hasNoBatch)
	s.retention = time.Hour
	s.reload(s.sinks)
}

func (s *shop) expects(line string, code int, parts ...string) string {
	s.t.Helper()
	got := s.run(line)
	text := strings.Join(strings.Fields(got.out+got.errs), " ")
	for _, part := range append(parts, "") {
		if got.code != code || !strings.Contains(text, part) {
			s.t.Fatalf("%s: exit code %d, want %d and %q in:\n%s%s", line, got.code, code, part, got.out, got.errs)
		}
	}
	return got.out
}

func (s *shop) awaitAudit(sink string, is func(*api.SinkAudit) bool) {
	s.t.Helper()
	await.That(s.t, "the continuous audit", func() bool {
		audit := s.auditOf(sink)
		return audit != nil && is(audit)
	}, func() string { return fmt.Sprintf("%+v", s.auditOf(sink)) })
}

func differs(a *api.SinkAudit) bool    { return a.State == api.AuditDiffers }
func isVerified(a *api.SinkAudit) bool { return a.State == api.AuditVerified }

const (
	audit  = "forebay audit -c forebay.toml"
	accept = audit + " --accept-deleted --sink "
)

func rewindOf(sink string) string { return "forebay sinks rewind " + sink + " --to oldest --apply" }
func backfillOf(sink string) string {
	return "forebay sinks backfill " + sink + " --from oldest --apply"
}

func TestAcceptedDeletions(t *testing.T) {
	program := buildProgram(t)

	t.Run("no repair restores the rows until the deletion is revoked", func(t *testing.T) {
		s := startShop(t, program, ordersSink+peopleSink)
		s.send("amy:1 bob:2 cat:3 ann:4")
		s.has("people", "amy:1 ann:4 bob:2 cat:3")
		s.releaseLog() // only Kafka has the first record of ann
		s.send("ann:5 bob:6")
		s.has("orders", "amy:1 ann:4 ann:5 bob:2 bob:6 cat:3")
		s.exec("DELETE FROM orders WHERE who = 'ann'; DELETE FROM people WHERE who = 'ann'")
		s.awaitAudit("orders", differs)
		s.expects("forebay status", 0, "sinks rewind orders", "audit --accept-deleted --sink orders", "expiresAfter")
		s.expects(audit, 1, "repair:", "audit --accept-deleted --sink people", "expiresAfter")

		s.expects(accept+"orders --sink people", 0, "sink orders: 2 records with missing rows", "sink people: 2 records", "--apply")
		s.expects("forebay deletions list", 0, "No deletions")
		s.expects(accept+"orders,people --apply", 0, "accepted as deletion")
		s.expects(audit+" --strict", 0)
		s.expects(audit+" --strict --from-kafka", 0)
		s.awaitAudit("orders", isVerified)
		if exported := s.expects("forebay deletions export", 0); strings.Contains(exported, `"ann"`) {
			t.Errorf("the export names the person: %s", exported)
		}
		for _, sink := range []string{"orders", "people"} {
			s.expects(rewindOf(sink), 0, "deleted on purpose")
			s.expects(backfillOf(sink), 0, "deleted on purpose")
		}
		s.has("orders", "amy:1 bob:2 bob:6 cat:3")
		s.has("people", "amy:1 bob:6 cat:3")

		s.send("ann:7")
		s.has("people", "amy:1 ann:7 bob:6 cat:3")
		s.expects(audit+" --strict --from-kafka", 0)

		var listed []struct{ Sink, ID string }
		must(t, json.Unmarshal([]byte(s.expects("forebay deletions list -o json", 0)), &listed))
		s.expects("forebay deletions revoke people "+listed[0].ID, 1, "has no deletion")
		s.expects("forebay deletions revoke orders "+listed[0].ID, 0, "of 2 records")
		s.expects(backfillOf("orders"), 0)
		s.has("orders", "amy:1 ann:4 ann:5 ann:7 bob:2 bob:6 cat:3")
	})

	t.Run("a redrive does not restore a key from a record that the mapping had refused", func(t *testing.T) {
		s := startShop(t, program, peopleSink)
		forget := func() {
			s.releaseLog()
			s.source.expire(func(end int64) int64 { return end }, shopTopic)
		}
		s.send(`amy:1 ann:"2.5" cat:"3.5" eve:4`)
		s.has("people", "amy:1 eve:4")
		forget()
		s.send(`ann:5 bob:6 bob:"7.5" dan:8`)
		s.has("people", "amy:1 ann:5 bob:6 dan:8 eve:4")
		s.exec("DELETE FROM people WHERE who IN ('ann', 'bob')")
		s.expects(accept+"people --apply", 0, "4 records with missing rows", "parked list")
		forget()
		s.reload(strings.Replace(peopleSink, "json(value).n", "int(float(json(value).n))", 1))
		s.expects("forebay parked redrive --all", 0, "obsolete records discarded: 2")
		s.has("people", "amy:1 cat:3 dan:8 eve:4")
	})

	t.Run("a new record at a deleted offset is delivered", func(t *testing.T) {
		s := startShop(t, program, peopleSink)
		s.send("ann:1 amy:2")
		s.has("people", "amy:2 ann:1")
		s.exec("DELETE FROM people WHERE who = 'ann'")
		s.expects(accept+"people --apply", 0, "1 record with missing rows")
		deleted, err := kadm.NewClient(s.source.client).DeleteTopics(t.Context(), shopTopic)
		must(t, err)
		must(t, deleted.Error())
		s.source.connect()
		s.source.createTopic(shopTopic, 2)
		s.send("cat:3")
		s.has("people", "amy:2 cat:3")
	})

	t.Run("a backfill does not restore a key from the time of an earlier writer", func(t *testing.T) {
		s := startShop(t, program, strings.ReplaceAll(peopleSink, "people", "first"))
		s.send("amy:1 ann:2")
		s.has("first", "amy:1 ann:2")
		s.exec("CREATE TABLE people (who TEXT PRIMARY KEY, n INTEGER); INSERT INTO people SELECT who, n FROM first")
		s.reload(s.sinks + strings.Replace(peopleSink, "refused", "startFrom = 'newest'\nrefused", 1))
		s.send("cat:3 ann:4")
		s.has("people", "amy:1 ann:4 cat:3")
		s.exec("DELETE FROM people WHERE who = 'ann'")
		s.expects(accept+"people --apply", 0, "2 records with missing rows")
		s.expects(backfillOf("people"), 0)
		s.has("people", "amy:1 cat:3")
	})

	t.Run("a record with other rows is not accepted", func(t *testing.T) {
		each := func(sink string) string {
			return strings.Replace(sink, "mapping.fields = 'json'", "mapping = { fields = 'json', each = 'json(value).all' }", 1)
		}
		keyed := strings.NewReplacer("orders", "people", "addColumns", "mode = 'upsert', key = ['who'], addColumns").Replace(ordersSink)
		s := startShop(t, program, each(ordersSink)+each(keyed))
		s.produce(&kgo.Record{Value: []byte(`{"all":[{"who":"ann","n":1},{"who":"bob","n":2}]}`)})
		s.produce(&kgo.Record{Value: []byte(`{"all":[{"who":"cat","n":3},{"who":"dan","n":4}]}`)})
		for _, table := range []string{"orders", "people"} {
			s.has(table, "ann:1 bob:2 cat:3 dan:4")
			s.exec("DELETE FROM " + table + " WHERE who <> 'bob'")
			s.expects(accept+table+" --apply", 1, "1 record with missing rows", "1 records with missing rows cannot be accepted")
			s.expects(rewindOf(table), 0)
			s.has(table, "ann:1 bob:2")
		}
	})

	t.Run("rows that return from a backup are reported", func(t *testing.T) {
		s := startShop(t, program, ordersSink+peopleSink)
		s.send("amy:1 ann:2")
		for _, table := range []string{"orders", "people"} {
			s.has(table, "amy:1 ann:2")
			s.exec(fmt.Sprintf("CREATE TABLE old_%[1]s AS SELECT * FROM %[1]s WHERE who = 'ann'; DELETE FROM %[1]s WHERE who = 'ann'", table))
			s.expects(accept+table+" --apply", 0)
			s.exec(fmt.Sprintf("INSERT INTO %[1]s SELECT * FROM old_%[1]s", table))
			s.expects(audit+" --strict --sink "+table, 6, "exist again")
		}
	})

	t.Run("an acceptance ends a warning whose records have left the log", func(t *testing.T) {
		s := startShop(t, program, ordersSink)
		s.send("amy:1 ann:2")
		s.has("orders", "amy:1 ann:2")
		s.exec("DELETE FROM orders WHERE who = 'ann'")
		s.awaitAudit("orders", differs)
		s.releaseLog()
		s.awaitAudit("orders", func(a *api.SinkAudit) bool { return strings.Contains(strings.Join(a.Repair, " "), "no longer has") })
		s.expects(accept+"orders --apply", 0, "1 record with missing rows")
		s.awaitAudit("orders", func(a *api.SinkAudit) bool { return !differs(a) })
	})

	t.Run("rows that a rewind has deleted are not accepted", func(t *testing.T) {
		s := startShop(t, program, ordersSink)
		s.send("amy:1 bob:2")
		s.has("orders", "amy:1 bob:2")
		s.expects("forebay sinks rewind orders --to oldest", 0)
		s.exec("DELETE FROM orders")
		s.expects(accept+"orders --apply", 1, "nothing was recorded", "rewound")
	})

	t.Run("deletions follow a rename, and an adoption keeps them", func(t *testing.T) {
		s := startShop(t, program, ordersSink)
		s.send("amy:1 ann:2 bob:3")
		s.has("orders", "amy:1 ann:2 bob:3")
		s.exec("DELETE FROM orders WHERE who = 'ann'")
		s.expects(accept+"orders --apply", 0)
		s.nodes[0].process.Kill()
		s.save(strings.Replace(ordersSink, "sinks.orders", "sinks.sales", 1))
		s.start()
		s.settle()
		must(t, os.WriteFile(s.nodes[0].path(exportFile), []byte(s.expects("forebay deletions export", 0, `"sales"`)), 0o600))

		const adopt = "forebay operator adopt -c forebay.toml --accept-repeats --accept-missing"
		s.nodes[0].process.Kill()
		s.lanes = 3
		s.save(s.sinks)
		if out := s.insists(adopt).out; !strings.Contains(out, "keeps 1 accepted deletion") {
			t.Errorf("the adoption of the present log prints:\n%s", out)
		}
		s.start()
		s.settle()
		s.expects(backfillOf("sales"), 0)
		s.has("orders", "amy:1 bob:3")

		s.loseDisks()
		s.expects(adopt+" --dry-run", 0, "Accepted deletions are stored only in the log")
		s.expects(adopt+" --deletions forebay.toml", 1, "is not the output of")
		s.insists(adopt + " --deletions " + exportFile)
		s.start()
		s.settle()
		s.expects(backfillOf("sales"), 0)
		s.has("orders", "amy:1 bob:3")
	})
}

// The records that an earlier log has received over HTTP have the same offsets as those in Kafka.
func TestABackfillAfterAnAdoptionSparesPostedRows(t *testing.T) {
	const withoutTopic = "[sinks.orders]\nmapping.columns = [{ name = 'who', value = 'string(json(value).who)' }, { name = 'n', value = 'int(json(value).n)' }, " +
		"{ name = 'part', value = 'partition' }, { name = 'pos', value = 'offset' }]\ntopics = ['orders', 'web:users']\nsqlite = { %[1]s, table = 'orders' }\n"
	s := startShop(t, buildProgram(t), strings.Replace(withoutTopic, ", 'web:users'", "", 1))
	s.nodes[0].process.Kill()
	s.takesPosts = true
	s.save(withoutTopic)
	s.start()
	s.send("amy:1 amy:2 bob:3 bob:4")
	await.Success(t, "a post", func() error { return s.post("1", `{"who":"web","n":5}`) })
	s.has("orders", "amy:1 amy:2 bob:3 bob:4 web:5")
	s.exec("DELETE FROM orders WHERE n IN (2, 4)")
	s.loseDisks()
	s.insists("forebay operator adopt -c forebay.toml --accept-missing --accept-repeats")
	s.start()
	s.settle()
	s.expects(backfillOf("orders")+" --accept=records", 1, "nothing was changed")
	s.has("orders", "amy:1 bob:3 web:5")
}

func expiring(sinks string) string {
	return strings.NewReplacer("[sinks.orders]\n", "[sinks.orders]\nexpiresAfter = '30d'\n", "[sinks.people]\n", "[sinks.people]\nexpiresAfter = '30d'\n").Replace(sinks)
}

func TestExpiry(t *testing.T) {
	program := buildProgram(t)

	t.Run("a repair neither restores nor deletes an expired row", func(t *testing.T) {
		s := startShop(t, program, expiring(ordersSink))
		s.send("amy:1:old ann:2:old cat:3 amy:4:old ann:5:old cat:6 bob:7:old")
		s.has("orders", "amy:1 amy:4 ann:2 ann:5 bob:7 cat:3 cat:6")
		s.exec("DELETE FROM orders WHERE who = 'ann'")
		s.expects(audit+" --strict", 0, "older than expiresAfter, not compared: 5")
		for _, repair := range []string{rewindOf("orders"), backfillOf("orders")} {
			s.exec("DELETE FROM orders WHERE n = 6")
			s.expects(audit+" --from-kafka", 1, "1 record absent")
			s.expects(repair, 0, "have expired")
			s.has("orders", "amy:1 amy:4 bob:7 cat:3 cat:6")
		}
	})

	t.Run("a repair of only expired records deletes nothing", func(t *testing.T) {
		s := startShop(t, program, expiring(ordersSink))
		s.send("amy:1:old bob:2:old")
		s.has("orders", "amy:1 bob:2")
		s.expects(rewindOf("orders"), 0, "0 rows deleted")
		s.has("orders", "amy:1 bob:2")
	})

	t.Run("a table without offsets needs consent", func(t *testing.T) {
		const plain = "[sinks.orders]\nmapping.columns = [{ name = 'who', value = 'string(json(value).who)' }, { name = 'n', value = 'int(json(value).n)' }]\n" +
			"sqlite = { %[1]s, table = 'orders' }\n"
		s := startShop(t, program, expiring(plain))
		s.send("amy:1:old bob:2")
		s.has("orders", "amy:1 bob:2")
		s.expects(rewindOf("orders"), 1, "nothing was changed", "1 records have expired")
		s.has("orders", "amy:1 bob:2")
	})

	t.Run("a row with a key expires with its last record", func(t *testing.T) {
		s := startShop(t, program, expiring(peopleSink))
		s.produce(&kgo.Record{Value: []byte(`{"who":"bob","n":1,"city":"Oslo"}`), Timestamp: time.Now().AddDate(-1, 0, 0)})
		s.send("ann:2 ann:3:old amy:4:old bob:5")
		s.has("people", "amy:4 ann:3 bob:5")
		s.exec("DELETE FROM people WHERE who = 'ann'")
		s.expects(audit+" --strict", 0)
		for _, repair := range []string{rewindOf("people"), backfillOf("people")} {
			s.exec("DELETE FROM people WHERE who = 'bob'; UPDATE people SET n = 0")
			s.expects(audit+" --from-kafka", 1, "1 record absent", "1 record with different values")
			s.expects(repair, 0)
			s.has("people", "amy:4 bob:5")
			if s.count("SELECT count(*) FROM people WHERE city = 'Oslo'") != 1 {
				t.Error("the repair has not restored the old value of a current row")
			}
		}
	})
}
