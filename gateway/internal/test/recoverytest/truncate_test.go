package recoverytest

import (
	"database/sql"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api"
	"forebay/internal/test/await"
)

const truncatedTopic = "shop.public.carts"

// truncatedCopy is a node that copies the table carts into SQLite.
type truncatedCopy struct {
	*gateway
	source *source
	db     *sql.DB
	// settings has the receiver and the sink, with %s for further keys of the table.
	settings string
}

func startTruncatedCopy(t *testing.T, program string, partitions int, keys string) *truncatedCopy {
	t.Parallel()
	kafka, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}))
	must(t, err)
	t.Cleanup(kafka.Close)
	c := &truncatedCopy{gateway: newGateway(t, servers{program: program, nodes: 1}, 1), source: &source{t: t, brokers: kafka.ListenAddrs()}}
	c.source.connect()
	c.source.createTopic(truncatedTopic, partitions)
	path := filepath.Join(t.TempDir(), "copy.db")
	c.db, err = sql.Open("sqlite", "file:"+path+"?_pragma=busy_timeout(60000)")
	must(t, err)
	t.Cleanup(func() { must(t, c.db.Close()) })
	c.exec("CREATE TABLE carts (id INTEGER PRIMARY KEY, code INTEGER UNIQUE, theirs TEXT, deleted INTEGER)")
	c.settings = fmt.Sprintf("receiver.kafka = { brokers = [%q], group = 'g', topics = [%q] }\n", kafka.ListenAddrs()[0], truncatedTopic) +
		fmt.Sprintf("[sinks.copy]\nrefused = 'park'\nacknowledge = ['uniqueIndex']\nmapping.unwrap = 'debezium'\nsqlite = { path = %q, ", path) +
		"table = '{source.table}', mode = 'upsert', absent = 'keep'%s }\n"
	c.configure("forebay.toml", fmt.Sprintf(c.settings, keys))
	c.start()
	return c
}

func (c *truncatedCopy) exec(statement string) {
	c.t.Helper()
	_, err := c.db.ExecContext(c.t.Context(), statement)
	must(c.t, err)
}

// send produces events. In steps, "t" is a truncate, and "ID:CODE" is an insert.
func (c *truncatedCopy) send(steps string) {
	for step := range strings.FieldsSeq(steps) {
		rec := &kgo.Record{Topic: truncatedTopic}
		op, after := "t", "null"
		if id, code, inserts := strings.Cut(step, ":"); inserts {
			op, after, rec.Key = "c", fmt.Sprintf(`{"id":%s,"code":%s}`, id, code), []byte(`{"id":`+id+`}`)
		}
		rec.Value = fmt.Appendf(nil, `{"op":%q,"after":%s,"source":{"schema":"public","table":"carts"}}`, op, after)
		must(c.t, c.source.client.ProduceSync(c.t.Context(), rec).FirstErr())
	}
}

// has waits until exactly these keys are in the table and not marked as deleted.
func (c *truncatedCopy) has(want string) {
	c.t.Helper()
	var got sql.NullString
	await.That(c.t, "the rows "+want, func() bool {
		must(c.t, c.db.QueryRowContext(c.t.Context(), "SELECT group_concat(id, ' ' ORDER BY id) FROM carts WHERE deleted IS NOT 1").Scan(&got))
		return got.String == want
	}, func() string { return got.String })
	c.settle()
}

// expects runs a command, and checks whether it succeeds and what it prints.
func (c *truncatedCopy) expects(line string, succeeds bool, part string) {
	c.t.Helper()
	if s := c.run(line); (s.code == 0) != succeeds || !strings.Contains(s.out+s.errs, part) {
		c.t.Fatalf("%s: exit code %d, want success = %t and %q in:\n%s%s", line, s.code, succeeds, part, s.out, s.errs)
	}
}

func (c *truncatedCopy) awaitAudit(state string) {
	c.t.Helper()
	await.That(c.t, fmt.Sprint("the continuous audit's state ", state), func() bool {
		audit := c.auditOf("copy")
		return audit != nil && audit.State == state
	}, func() string { return fmt.Sprintf("%+v", c.auditOf("copy")) })
}

// repair runs the command that the audit advises.
func (c *truncatedCopy) repair() {
	c.t.Helper()
	c.expects(find("`(forebay sinks rewind [^`]*)`", c.run(auditCopy+" -o json").out), true, "")
	c.expects(auditCopy+" --strict", true, "")
}

const (
	auditCopy    = "forebay audit -c forebay.toml --sink copy"
	backfillCopy = "forebay sinks backfill copy --from oldest --apply"
	rewindCopy   = "forebay sinks rewind copy --to oldest --apply"
)

func TestTruncates(t *testing.T) {
	program := buildProgram(t)

	t.Run("AuditAndRepair", func(t *testing.T) {
		c := startTruncatedCopy(t, program, 1, ", truncates = 'apply'")
		c.send("1:10 2:20")
		c.has("1 2")
		c.send("t 3:10 2:21") // key 3 reuses the unique value of a truncated row
		c.has("2 3")
		c.expects(auditCopy+" --strict", true, "")
		c.expects(auditCopy+" --strict --from-kafka", true, "")
		c.awaitAudit(api.AuditVerified)
		if reported := c.reportedSinks(); len(reported) > 0 {
			t.Errorf("the continuous audit has reported %v", reported)
		}

		c.exec("INSERT INTO carts (id, code) VALUES (1, 11)")
		c.expects(auditCopy, false, "id=1")
		c.awaitAudit(api.AuditDiffers)
		c.expects(rewindCopy+" --dry-run", true, "will be deleted")
		c.exec("DELETE FROM carts WHERE id = 3")
		c.repair()
		c.has("2 3")

		c.exec("UPDATE carts SET theirs = 'called' WHERE id = 2")
		c.expects(rewindCopy, false, "column theirs")
		c.exec("UPDATE carts SET theirs = NULL")
		c.exec("INSERT INTO carts (id, code) VALUES (9, 90)")
		c.expects(auditCopy+" --from-kafka", false, "id=9")
		c.expects(rewindCopy, false, "id=9")
		c.expects(backfillCopy+" --accept=values", true, "")
		c.has("2 3")

		_, err := kadm.NewClient(c.source.client).CreatePartitions(t.Context(), 1, truncatedTopic)
		must(t, err)
		c.expects(backfillCopy, false, "2 partitions")
		c.has("2 3")
	})

	t.Run("Soft", func(t *testing.T) {
		c := startTruncatedCopy(t, program, 1, ", truncates = 'apply', softDelete = 'deleted'")
		c.send("1:10 2:20 t 2:21 3:30")
		c.has("2 3")
		c.expects(auditCopy+" --strict", true, "")
		c.exec("UPDATE carts SET deleted = 0")
		c.expects(auditCopy, false, "id=1")
		c.repair()
		c.has("2 3")
	})

	t.Run("RewindOfARefusedOne", func(t *testing.T) {
		c := startTruncatedCopy(t, program, 1, "")
		c.send("1:10 t 2:20")
		c.has("1 2")
		c.expects("forebay status --check", false, "truncated")
		c.configure("forebay.toml", fmt.Sprintf(c.settings, ", truncates = 'apply'"))
		c.nodes[0].process.Kill()
		c.start()
		c.settle()
		c.expects("forebay status --check", false, "truncated")

		c.expects(rewindCopy+" --with-refused", true, "will be deleted")
		c.has("2")
		c.expects("forebay status --check", true, "")
	})

	t.Run("Redrive", func(t *testing.T) {
		c := startTruncatedCopy(t, program, 1, "")
		c.send("1:10 t 2:20")
		c.has("1 2")
		c.configure("forebay.toml", fmt.Sprintf(c.settings, ", truncates = 'apply'"))
		c.nodes[0].process.Kill()
		c.start()
		c.settle()
		c.expects("forebay parked redrive --all --sink copy", false, "has written a row that it would delete")
		c.has("1 2")
	})

	t.Run("RedriveWithoutLaterEvents", func(t *testing.T) {
		c := startTruncatedCopy(t, program, 1, "")
		c.send("1:10 t")
		c.has("1")
		c.configure("forebay.toml", fmt.Sprintf(c.settings, ", truncates = 'apply'"))
		c.nodes[0].process.Kill()
		c.start()
		c.settle()
		c.insists("forebay parked redrive --all --sink copy")
		await.That(t, "the second refusal", func() bool { return strings.Contains(c.run("forebay parked list -o json").out, "was redriven") })
		c.has("1")
	})

	t.Run("SeveralPartitions", func(t *testing.T) {
		c := startTruncatedCopy(t, program, 2, ", truncates = 'apply'")
		c.send("1:10 t 2:20")
		c.has("1 2")
		c.expects("forebay status --check", false, "2 partitions")
		c.exec("DELETE FROM carts WHERE id = 1") // as the warning advises
		c.expects(auditCopy, true, "refused a truncate")
		c.expects(auditCopy+" --from-kafka", true, "")
		c.has("2")
	})
}
