package e2e_test

import (
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api"
	"forebay/internal/test/await"
	"forebay/internal/test/realkafka"
	"forebay/internal/test/testserver"
)

// kitchen types the recipes of docs/recovery.md at one node. It stands in for systemd, and does
// what the recipes' comments ask of a person. Order n has the total n.
type kitchen struct {
	t      *testing.T
	g      *gateway
	p      *producer
	db     *sql.DB
	page   string
	tables []string
	orders int64
	said   string // by the last command
}

const rightTotal, wrongTotal = "json(value).total", "json(value).tax"

func TestRecoveryRecipes(t *testing.T) {
	k := newKitchen(t)
	g := k.g
	g.up()
	k.awaitAllOnce()

	k.order()
	g.kill9()
	k.cook("Crash", 0)

	k.breakMapping()
	k.cook("Wrong mapping", 0)

	k.sql("DELETE FROM orders WHERE part = 1 AND pos = 7; INSERT INTO orders SELECT * FROM orders WHERE part = 2 AND pos = 9")
	k.differs(`1 record absent: \S+/1 offset 7\n`, `1 record duplicated: \S+/2 offset 9\n`)
	k.sql("DELETE FROM orders WHERE ctid = (SELECT ctid FROM orders WHERE part = 2 AND pos = 9 LIMIT 1)")
	k.differs("absent")
	k.repairWithoutThePrivilege(k.find("`(forebay sinks rewind [^`]+)`"))

	k.sql("TRUNCATE orders")
	k.order()
	k.differs("absent")
	k.cook("Emptied table", 1)

	k.takeInWithoutDelivering()
	g.kill9()
	must(t, os.RemoveAll(g.dataDir()))
	g.fails(1, "forebay operator adopt -c ")
	k.cook("Lost disk", 0)

	// From here on, Kafka has more than the log.
	k.tables = append(k.tables, "archive")
	k.cook("New sink from the past", 0)

	g.stop()
	must(t, os.CopyFS(g.path("backup"), os.DirFS(g.dataDir())))
	g.up()
	k.awaitAllOnce()
	k.takeInWithoutDelivering()
	g.stop()
	must(t, errors.Join(os.RemoveAll(g.dataDir()), os.Rename(g.path("backup"), g.dataDir())))
	g.start()
	await.That(t, "the advice", func() bool { return strings.Contains(g.sinceStart(), "forebay operator adopt") })
	k.cook("Old backup", 0)

	k.sql("TRUNCATE orders")
	k.cook("Emptied table", 0)

	k.page = strings.Replace(k.page, "2026-03-06T17:00:00Z", time.Now().Format(time.RFC3339), 1)
	k.breakMapping()
	k.cook("Wrong mapping", 1)

	k.sql("REVOKE INSERT ON orders FROM forebay")
	k.order()
	await.That(t, "the sink to fail", func() bool { return g.sink("orders").LastError != "" })
	k.cook("Dead sink", 0)

	k.order()
	k.cook("More lanes", 0)
	if lanes := len(g.status().Lanes); lanes != 3 {
		t.Errorf("the gateway has %d lanes", lanes)
	}
}

func (k *kitchen) breakMapping() {
	k.edit(rightTotal, wrongTotal)
	k.run("forebay config reload")
	k.order()
	await.That(k.t, "wrong rows", func() bool { return k.number("SELECT count(*) FROM orders WHERE total < 0") == ordersAtOnce })
}

// repairWithoutThePrivilege takes the steps that a refused --apply prints.
func (k *kitchen) repairWithoutThePrivilege(apply string) {
	k.sql("REVOKE DELETE ON orders FROM forebay")
	if k.exitOf(apply) != 1 || k.g.status().Lanes[0].Sinks[0].State == "paused" {
		k.t.Fatal("the command has changed something")
	}
	k.types(k.find("1\\. Run `([^`]+)`") + "\n# run the DELETE that it prints\n" + k.find("3\\. Run `([^`]+)`") + "\nforebay audit --strict")
	k.sql("GRANT DELETE ON orders TO forebay")
}

func newKitchen(t *testing.T) *kitchen {
	t.Helper()
	b := newBroker(t, sharedKafka(t))
	topic, dsn := b.topic("orders", 3), "postgres://postgres@"+testserver.Postgres(t, testserver.Options{}).Addr+"/postgres"
	db, err := sql.Open("pgx", dsn)
	must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	here := strings.NewReplacer("postgres://forebay@db/shop", strings.Replace(dsn, "postgres@", "forebay@", 1), ":8421", fmt.Sprint(":", realkafka.FreePort(t)))
	k := &kitchen{t: t, p: b.producer(topic, 1), db: db, page: here.Replace(documented(t, "docs/recovery.md")), tables: []string{"orders"}}
	k.sql("CREATE ROLE forebay LOGIN; GRANT ALL ON SCHEMA public TO forebay")
	s := b.settings(topic)
	s.sinks = fenced(k.page, "toml")[0]
	k.g = newNode(t, s)
	return k
}

// fenced returns the code blocks of one language.
func fenced(text, language string) (blocks []string) {
	for _, match := range regexp.MustCompile("(?s)\n```"+language+"\n(.*?)```").FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, match[1])
	}
	return blocks
}

// cook types one block of a recipe.
func (k *kitchen) cook(recipe string, block int) {
	k.t.Helper()
	_, text, _ := strings.Cut(k.page, "\n## "+recipe+"\n")
	text, _, _ = strings.Cut(text, "\n## ")
	blocks := fenced(text, "sh")
	if len(blocks) <= block || !strings.Contains(blocks[block], "forebay audit") {
		k.t.Fatalf("the page has no recipe %q that ends with an audit", recipe)
	}
	k.t.Log("== " + recipe)
	k.types(blocks[block], fenced(text, "toml")...)
}

func (k *kitchen) types(commands string, toml ...string) {
	k.t.Helper()
	for line := range strings.Lines(commands) {
		switch line = strings.TrimSpace(line); {
		case line == "systemctl start forebay":
			k.g.up()
		case line == "systemctl stop forebay":
			k.g.signal(syscall.SIGTERM)
			if k.g.run != nil {
				k.g.exit(time.Minute)
			}
		case line == "# run the DELETE that it prints":
			k.sql(k.find(`(?s)(DELETE FROM .*?;)`))
		case line == "# repair the destination":
			k.order()
			k.sql("GRANT INSERT ON orders TO forebay")
		case line == "# correct the mapping in forebay.toml":
			k.edit(wrongTotal, rightTotal)
		case line == "# add that to forebay.toml":
			k.edit("[sinks.orders]", toml[0]+"[sinks.orders]")
		case strings.HasPrefix(line, "forebay audit"):
			k.awaitAllOnce()
			k.run(line)
			k.find(`sink orders\W+(equal)`)
		case strings.Contains(line, "0-42,1-40"):
			k.run(strings.Replace(line, "0-42,1-40", k.find(`sink orders with this mapping: (\S+)`), 1))
		default:
			k.run(line)
		}
	}
}

func (k *kitchen) exitOf(line string) int {
	cmd := exec.CommandContext(k.t.Context(), program(k.t), strings.Fields(line)[1:]...)
	cmd.Dir, cmd.Env = k.g.dir, append(os.Environ(), "FOREBAY_ADDR="+k.g.http)
	out, _ := cmd.CombinedOutput()
	k.said = string(out)
	k.t.Logf("$ %s\n%s", line, out)
	return cmd.ProcessState.ExitCode()
}

func (k *kitchen) run(line string) {
	k.t.Helper()
	if code := k.exitOf(line); code != 0 {
		k.t.Fatalf("%s: exit code %d", line, code)
	}
}

// differs runs an audit, which must fail and say these things.
func (k *kitchen) differs(patterns ...string) {
	k.t.Helper()
	if code := k.exitOf("forebay audit"); code != 1 {
		k.t.Fatalf("the audit exits with %d", code)
	}
	for _, pattern := range patterns {
		k.find("(" + pattern + ")")
	}
}

// find returns the first group of a pattern's last match in what the last command said.
func (k *kitchen) find(pattern string) string {
	k.t.Helper()
	found := regexp.MustCompile(pattern).FindAllStringSubmatch(k.said, -1)
	if found == nil {
		k.t.Fatalf("the command does not say %s", pattern)
	}
	return found[len(found)-1][1]
}

func (k *kitchen) edit(from, to string) {
	k.g.settings.sinks = strings.Replace(k.g.settings.sinks, from, to, 1)
	k.g.configure()
}

func (k *kitchen) sql(statement string) {
	k.t.Helper()
	_, err := k.db.ExecContext(k.t.Context(), statement)
	must(k.t, err)
}

// number returns the result of a query, or 0 while its table is missing.
func (k *kitchen) number(query string) (n int64) {
	_ = k.db.QueryRowContext(k.t.Context(), query).Scan(&n)
	return n
}

const ordersAtOnce = 200

func (k *kitchen) order() {
	k.p.send(k.t.Context(), ordersAtOnce, func(*rand.Rand) *kgo.Record {
		k.orders++
		return &kgo.Record{Key: fmt.Append(nil, k.orders), Value: fmt.Appendf(nil, `{"total":%d,"tax":-1}`, k.orders)}
	})
}

// takeInWithoutDelivering leaves orders that are committed to Kafka, and missing in their table.
func (k *kitchen) takeInWithoutDelivering() {
	k.run("forebay sinks pause orders")
	k.order()
	newOracle(k.g, k.p.b, k.p.topic).caughtUp(await.Patience)
}

// awaitAllOnce makes further orders, and waits until each table has all orders once.
func (k *kitchen) awaitAllOnce() {
	k.t.Helper()
	k.order()
	for _, table := range k.tables {
		await.That(k.t, "all orders in "+table, func() bool {
			k.g.alive()
			return k.number("SELECT count(DISTINCT t) FROM "+table+" t") >= k.orders
		}, k.g.show)
		if rows := k.number("SELECT count(*) FROM " + table); rows != k.orders {
			k.t.Fatalf("%s has %d rows of %d orders", table, rows, k.orders)
		}
	}
	if sum := k.number("SELECT sum(total) FROM orders"); sum != k.orders*(k.orders+1)/2 {
		k.t.Fatalf("the totals of %d orders add up to %d", k.orders, sum)
	}
	await.That(k.t, "the log to know of the deliveries", func() bool {
		return !slices.ContainsFunc(k.g.status().Lanes, func(l api.Lane) bool { return l.Batches.Active > 0 })
	})
}
