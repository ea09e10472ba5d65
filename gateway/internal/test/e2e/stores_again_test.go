package e2e_test

import (
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"forebay/gateway/internal/recovery/replay"
	"forebay/internal/api"
	"forebay/internal/test/await"
	"forebay/internal/test/subprocess"
	"forebay/internal/test/testserver"
)

// Real stores are rewound, before and after a lost disk. The log is also replayed into new
// destinations on those servers, and each replay is killed once.
func TestStoresAreRewoundAndReplayedInto(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	pg, my := testserver.Postgres(t, testserver.Options{}), testserver.MySQL(t, testserver.Options{})
	servers := []twoDatabases{
		newTwoDatabases(t, "postgres", "pgx", "postgres://postgres@"+pg.Addr+"/"),
		newTwoDatabases(t, "mysql", "mysql", "root@tcp("+my.Addr+")/"),
	}
	copies, lake, topic := kafkaStore(t), s3Store(t), b.topic("t", 3)
	s := b.settings(topic)
	s.sinks = servers[0].live.sinks + servers[1].live.sinks + copies.sinks
	g, p, source := newNode(t, s), b.producer(topic, 100), b.view(topic)
	feed := func(batches int) {
		for range batches {
			p.send(t.Context(), 100, pageView)
			g.awaitDeliveryOf(b.ends(topic))
		}
		source.update()
	}
	g.up()
	feed(2)
	middle := g.sink("kafka").Cursor
	feed(4)
	for _, server := range servers {
		server.refill(g, "rows", middle)
		server.refill(g, "counts", "oldest")
		g.awaitDeliveryOf(b.ends(topic))
		server.live.holds(t, source.got)
		_, err := server.liveDB.ExecContext(t.Context(), "DROP TABLE counts")
		must(t, err)
		g.sinks("rewind", server.live.name+"-counts", "--to", "oldest")
		g.sinks("resume", server.live.name+"-counts")
	}
	g.sinks("rewind", "kafka", "--to", "oldest")
	g.sinks("resume", "kafka", "--accept-repeats")
	g.awaitDeliveryOf(b.ends(topic))

	for _, server := range servers {
		renamed := strings.NewReplacer("sinks."+server.live.name, "sinks.again").Replace
		g.refusesReplay(server.live.name+"-rows", server.spare.sinks, "a different name")
		g.refusesReplay("again-rows", renamed(server.live.sinks), "belongs to sink "+server.live.name)
		g.replayThroughAKill("again-rows", renamed(server.spare.sinks), server.spareHas(t, "views"))
		g.replayThroughAKill("again-counts", renamed(server.spare.sinks), server.spareHas(t, "counts"))
		server.spare.holds(t, source.got)
	}
	g.replayThroughAKill("s3", lake.sinks, func() bool { return lake.read().count() > 0 })
	lake.holds(t, source.got)
	repeated := joinLedgers(source.got, source.got) // in Kafka, by the rewind and by the replay
	g.replayThroughAKill("kafka", copies.sinks+`group = "replayed"`, func() bool { return copies.read().count() > repeated.count() })

	// The adoption finds the positions that an undo has raised, and that a rewind has lowered.
	for _, sink := range []string{"kafka", "postgres-rows", "mysql-counts"} {
		g.sinks("rewind", sink, "--to", middle)
		g.sinks("rewind", sink, "--undo")
	}
	servers[1].rewindAndDelete(g, "mysql-rows", middle)
	g.kill9()
	must(t, os.RemoveAll(g.dataDir()))
	g.ask(&struct{}{}, "operator", "adopt", "--accept-repeats", "-c", g.path("forebay.toml"))
	g.up()
	feed(1)
	for _, server := range servers {
		server.refill(g, "rows", "oldest")
	}
	feed(1)
	g.stop()
	for _, server := range servers {
		server.live.holds(t, source.got)
	}
	copies.holds(t, joinLedgers(source.got, repeated))
}

// twoDatabases is a server with one database for the gateway, and one for replays.
type twoDatabases struct {
	live, spare     store
	liveDB, spareDB *sql.DB
}

func newTwoDatabases(t *testing.T, kind, driver, dsn string) twoDatabases {
	open := func(name string) *sql.DB {
		db, err := sql.Open(driver, dsn+name)
		must(t, err)
		t.Cleanup(func() { _ = db.Close() })
		return db
	}
	create := func(name string) store {
		_, err := open("").ExecContext(t.Context(), "CREATE DATABASE "+name)
		must(t, err)
		return sqlStore(t, kind, nil, driver, dsn+name)
	}
	return twoDatabases{live: create("live"), spare: create("spare"), liveDB: open("live"), spareDB: open("spare")}
}

// spareHas returns the condition that a table of the replays has a row.
func (d twoDatabases) spareHas(t *testing.T, table string) func() bool {
	return func() bool {
		return d.spareDB.QueryRowContext(t.Context(), "SELECT 1 FROM "+table).Scan(new(int)) == nil
	}
}

// rewindAndDelete runs the printed statements, once the resume has refused to go on without them.
func (d twoDatabases) rewindAndDelete(g *gateway, sink, to string) {
	g.t.Helper()
	var done api.SinkRewound
	g.ask(&done, "sinks", "rewind", sink, "--to", to)
	repeats := regexp.MustCompile(`would be (duplicated|counted twice)`)
	if _, said, code := g.command("sinks", "resume", sink); code != 1 || !repeats.MatchString(said) {
		g.t.Fatalf("the resume of %s ends with %d: %s", sink, code, said)
	}
	for _, statement := range done.Statements {
		_, err := d.liveDB.ExecContext(g.t.Context(), statement)
		must(g.t, err)
	}
}

func (d twoDatabases) refill(g *gateway, what, to string) {
	g.t.Helper()
	d.rewindAndDelete(g, d.live.name+"-"+what, to)
	g.sinks("resume", d.live.name+"-"+what)
}

// awaitDeliveryOf waits until all sinks have the records below the ends.
func (g *gateway) awaitDeliveryOf(ends map[partitionID]int64) {
	g.t.Helper()
	g.awaitLogged(ends)
	g.ask(&struct{}{}, "drain")
	g.ask(&struct{}{}, "drain", "--undo")
}

func (g *gateway) awaitLogged(ends map[partitionID]int64) {
	g.t.Helper()
	await.That(g.t, "the log to reach the ends", func() bool {
		for p, end := range ends {
			if end > 0 && g.partition(p.topic, p.partition).Next < end {
				return false
			}
		}
		return true
	}, g.show)
}

// replayArgs writes a copy of the configuration with other sinks, and returns the command.
func (g *gateway) replayArgs(sink, sinks string) []string {
	s := g.settings
	s.dataDir, s.sinks = g.dataDir(), sinks
	return []string{"replay", "-c", newNode(g.t, s).path("forebay.toml"), "--sink", sink, "--from", "oldest"}
}

func (g *gateway) refusesReplay(sink, sinks, words string) {
	g.t.Helper()
	if _, said, code := g.command(g.replayArgs(sink, sinks)...); code != 1 || !strings.Contains(said, words) {
		g.t.Errorf("the replay into %s ends with %d: %s", sink, code, said)
	}
}

// replayThroughAKill kills a slow replay of the whole log once it has begun, and finishes it.
func (g *gateway) replayThroughAKill(sink, sinks string, begun func() bool) {
	g.t.Helper()
	table := fmt.Sprintf("[sinks.%s]\n", sink)
	slow := strings.Replace(sinks, table, table+"maxRate = 1\n", 1)
	cmd := exec.CommandContext(g.t.Context(), program(g.t), g.replayArgs(sink, slow)...)
	cmd.Stderr = os.Stderr
	slowReplay := subprocess.ForTest(g.t, cmd)
	await.That(g.t, "the replay into "+sink, begun)
	slowReplay.Kill()
	var rest replay.Result
	g.ask(&rest, g.replayArgs(sink, sinks)...)
	if !rest.Continued || rest.Written == 0 {
		g.t.Errorf("the replay into %s was not killed midway: %+v", sink, rest)
	}
}

func joinLedgers(a, b ledger) ledger {
	both := ledger{}
	for _, l := range []ledger{a, b} {
		for p, entries := range l {
			both[p] = append(both[p], entries...)
		}
	}
	both.sort()
	return both
}
