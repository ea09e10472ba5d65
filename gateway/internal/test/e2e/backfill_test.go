package e2e_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"forebay/internal/api"
	"forebay/internal/test/await"
	"forebay/internal/test/testserver"
)

// Six sinks backfill through 20 kills and a loss of all disks, while records and aborted
// transactions arrive. They join the log twice by a hand-over, and once by the adoption.
func TestLakeBackfillsThroughKills(t *testing.T) {
	sharedKafka(t)
	copies, objects := kafkaStore(t), s3RunsStore(t)
	copies.sinks = strings.Replace(copies.sinks, "partitions    = 3", "partitions = 1", 1) // so the order shows
	b := newBackfilling(t, postgresUpsertStore(t), objects, icebergStore(t), copies)
	b.kill(12)
	b.catchUp()

	b.detach()
	b.resume()
	b.kill(4)
	b.loseDisks()

	b.detach()
	b.resume()
	b.kill(4)
	b.catchUp()

	b.finish("postgres-rows", "postgres-last", "runs", "iceberg")
	same(t, "the order of the copies", b.sorted(), copies.read())
	same(t, "the order of the objects", b.sorted(), objects.read())
}

func TestLakeBackfillsEachOtherKind(t *testing.T) {
	sharedKafka(t)
	mysql := mysqlStore(t)
	b := newBackfilling(t, mysql, hdfsStore(t, testserver.Hadoop(t)), gcsStore(t), azureStore(t))
	b.throughAnOutage(b.killDuringDelivery, mysql)
	b.finish("mysql-rows", "hdfs", "gcs", "azure")
}

// ClickHouse and the second Forebay store no positions, and are detached after half a delivery. They may
// repeat only the records of that delivery, and `sinks detach` must warn of it.
func TestBulkBackfills(t *testing.T) {
	sharedKafka(t)
	table, second := clickHouseStore(t, testserver.ChDB(t), "views"), secondForebay(t)
	b := newBackfilling(t, openSearchStore(t, testserver.OpenSearch(t), "views"), table, second)
	b.throughAnOutage(b.killAfterHalfADelivery, table, second)
	b.finish("files", "opensearch", "opensearch-last", "clickhouse")
}

const (
	// A sink at slowRate never reaches the log's end, however long the kills take. Both rates are
	// in records per second.
	liveRate, slowRate = 100, 45
	// backlog is how many records a sink lacks at least, when its backfill begins.
	backlog = 3000
)

// backfilling is a cluster under load, with a log of one second. Only its file sink and the sinks
// of live stay on the log.
type backfilling struct {
	*cluster
	random       *rand.Rand
	stores, live []store
	names        []string // of the sinks of stores
	// unconfirmed has, by store, the records that it received without its sink learning of it.
	unconfirmed map[string]ledger
}

var sinkHeading = regexp.MustCompile(`(?m)^\[sinks\.([\w-]+)\]$`)

func newBackfilling(t *testing.T, stores ...store) *backfilling {
	b := newClusterWithShortLog(t)
	b.startBackfills(stores...)
	return b
}

func newClusterWithShortLog(t *testing.T, live ...store) *backfilling {
	c := newCluster(t, 278, clusterOptions{wal: `retention = "1s"`, settings: func(s *settings) { s.batch = `interval = "500ms"` }})
	b := &backfilling{cluster: c, random: newRandom(t), live: live}
	b.configure(0)
	return b
}

// startBackfills starts the nodes, and adds the stores' sinks by a reload once the log has released some history.
func (b *backfilling) startBackfills(stores ...store) {
	b.stores = stores
	for _, st := range stores {
		for _, table := range sinkHeading.FindAllStringSubmatch(st.sinks, -1) {
			b.names = append(b.names, table[1])
		}
	}
	b.up()
	b.writeBacklog()
	b.configure(slowRate)
	b.insist("config", "reload")
}

// writeBacklog returns when only Kafka has those records. The load then runs.
func (b *backfilling) writeBacklog() {
	const burst = 100
	b.stopLoad()
	for range backlog / (2 * burst) {
		b.p.send(b.t.Context(), burst, pageView)
		b.p.transaction(b.t.Context(), burst, false, pageView)
		b.p.transaction(b.t.Context(), burst, true, pageView)
	}
	b.expected.update()
	b.complete(await.Patience)
	written := time.Now()
	b.loadOf(liveRate, pageView)
	b.awaitLanes("the log to release the backlog", func(lane api.Lane) bool {
		return lane.Log.Reach != nil && lane.Log.Reach.Since.After(written)
	})
}

func (b *backfilling) configure(maxRate int) {
	keys := fmt.Sprintf("$0\nbackfill = \"oldest\"\nmaxRate = %d", maxRate)
	for _, n := range b.nodes {
		n.settings.sinks = sharedSink("files", n.files())
		for _, st := range b.live {
			n.settings.sinks += st.sinks
		}
		for _, st := range b.stores {
			n.settings.sinks += sinkHeading.ReplaceAllString(st.sinks, keys)
		}
		n.configure()
	}
}

// insist repeats a command that a change of leaders may defeat.
func (b *backfilling) insist(args ...string) (output string) {
	b.t.Helper()
	await.Success(b.t, strings.Join(args, " "), func() error {
		out, said, code := b.g.command(args...)
		output += out + said
		if code != 0 {
			return fmt.Errorf("exit code %d\n%s%s", code, out, said)
		}
		return nil
	})
	return output
}

func (b *backfilling) awaitLanes(what string, ok func(api.Lane) bool) {
	b.t.Helper()
	poll := time.NewTicker(250 * time.Millisecond) // each status takes CPU time from the nodes
	defer poll.Stop()
	await.That(b.t, what, func() bool {
		<-poll.C
		good := 0
		for _, lane := range b.g.status().Lanes {
			if ok(lane) {
				good++
			}
		}
		return good == nodes
	}, b.g.show)
}

// awaitProgress waits until each sink has delivered in each lane: from Kafka, or else from the log.
func (b *backfilling) awaitProgress(fromKafka bool) {
	b.t.Helper()
	first := map[string]uint64{} // by lane and sink: the cursor at the first look
	b.awaitLanes(fmt.Sprint("each sink to deliver; from Kafka: ", fromKafka), func(lane api.Lane) bool {
		moved := 0
		for _, sink := range lane.Sinks {
			var number, next uint64
			_, err := fmt.Sscanf(sink.Cursor, "%d-%d", &number, &next)
			if err != nil || !slices.Contains(b.names, sink.Name) || (sink.Backfill != nil) != fromKafka {
				continue
			}
			key := fmt.Sprint(lane.Lane, sink.Name)
			if before, known := first[key]; !known {
				first[key] = next
			} else if next > before {
				moved++
			}
		}
		return moved == len(b.names)
	})
}

// kill kills the nodes in turn, and each fourth time all. Every sink delivers history before and
// after each kill, so the kills fall within the backfills.
func (b *backfilling) kill(times int) {
	b.t.Helper()
	b.awaitProgress(true)
	for round := range times {
		b.nodes[b.leader(round%nodes)].killSoon(b.random)
		if round%4 == 3 {
			b.killAll()
		}
		b.up()
		b.awaitProgress(true)
	}
	b.t.Logf("%d kills within the backfills", times)
}

func (b *backfilling) leader(lane int) (node int) {
	await.That(b.t, "a leader", func() bool {
		leaders := b.leaders()
		if len(leaders) < nodes {
			return false
		}
		node = leaders[lane]
		return node >= 0
	}, b.show)
	return node
}

func (b *backfilling) killAll() {
	for _, n := range b.nodes {
		n.kill9()
	}
}

// catchUp lifts the cap, and kills one more node near the hand-overs. The load goes on until each
// sink has delivered from the log.
func (b *backfilling) catchUp() {
	b.t.Helper()
	b.configure(0)
	b.insist("config", "reload")
	b.nodes[b.leader(b.random.IntN(nodes))].killSoon(b.random)
	b.up()
	b.awaitProgress(false)
	b.t.Log("all sinks have joined the log")
}

// detach takes the sinks off the log, which then releases records that they lack.
func (b *backfilling) detach() {
	b.t.Helper()
	for _, name := range b.names {
		output := strings.Join(strings.Fields(b.insist("sinks", "detach", name)), " ")
		if b.unconfirmed[name] != nil && !strings.Contains(output, "partially failed delivery may be duplicated") {
			b.t.Errorf("detaching %s does not warn of duplicates: %s", name, output)
		}
	}
	b.writeBacklog()
}

func (b *backfilling) resume() {
	b.t.Helper()
	b.configure(slowRate)
	b.insist("config", "reload")
	for _, name := range b.names {
		b.insist("sinks", "resume", name)
	}
}

// loseDisks falls within the backfills. The adoption must need no consent.
func (b *backfilling) loseDisks() {
	b.t.Helper()
	b.awaitProgress(true)
	b.killAll()
	for i := range b.nodes {
		b.wipe(i)
	}
	b.configure(0)
	b.nodes[1].adoptThroughAKill(b.random)
	b.up()
	b.awaitProgress(false)
}

// throughAnOutage ends the first backfill, and detaches all sinks while some servers are dead.
func (b *backfilling) throughAnOutage(kill func([]store), dead ...store) {
	b.t.Helper()
	b.kill(1)
	b.catchUp()
	kill(dead)
	b.detach()
	for _, st := range dead {
		st.boot()
	}
	b.resume()
	b.kill(1)
	b.catchUp()
}

func (b *backfilling) killDuringDelivery(stores []store) {
	b.t.Helper()
	for _, st := range stores {
		b.awaitDelivery(st.name, b.random)
		st.kill()
	}
}

// killAfterHalfADelivery kills each store once it has records for which its sink has received no
// response. The load then resumes, so the sinks are failing when they are detached.
func (b *backfilling) killAfterHalfADelivery(stores []store) {
	b.t.Helper()
	b.stopLoad()
	b.expected.update()
	b.complete(await.Patience)
	b.sinksGoOn()
	confirmed := b.sorted()
	for _, st := range stores {
		st.loseResponses()
	}
	b.p.send(b.t.Context(), 300, pageView) // each lane needs several requests
	b.unconfirmed = map[string]ledger{}
	for _, st := range stores {
		// A sink sends its next request only after a response, so each lane adds one request's records.
		await.That(b.t, st.name+" to receive a request of each lane", func() bool {
			b.unconfirmed[st.name] = st.read().without(confirmed)
			lanes := b.g.status().Lanes // empty if the request fails
			received := lanesOf(b.unconfirmed[st.name], lanes)
			return received > 0 && received == lanesOf(b.p.acked.without(confirmed), lanes)
		}, b.g.show)
		st.kill()
	}
	b.loadOf(liveRate, pageView)
}

// lanesOf counts the lanes that have some of the records.
func lanesOf(records ledger, lanes []api.Lane) (count int) {
	for _, lane := range lanes {
		if slices.ContainsFunc(lane.Partitions, func(p api.Partition) bool { return len(records[partitionID{p.Topic, p.Partition}]) > 0 }) {
			count++
		}
	}
	return count
}

// finish compares each store with Kafka. The audit must verify some sinks, and find no difference
// other than the repeats of unconfirmed records.
func (b *backfilling) finish(proved ...string) {
	b.t.Helper()
	b.stopLoad()
	b.expected.update()
	b.complete(await.Patience)
	b.sinksGoOn()
	b.acknowledged(b.p)
	if b.unconfirmed == nil {
		b.audit()
	}
	for _, name := range proved {
		if repeats := b.unconfirmed[name].count(); repeats > 0 {
			b.g.auditsWith("--from-kafka", name, fmt.Sprint(repeats, " repeated"))
		} else {
			b.audit("--strict", "--sink", name)
		}
	}
	b.stop()
	b.verify()
	for _, st := range slices.Concat(b.stores, b.live) {
		st.holds(b.t, joinLedgers(b.sorted(), b.unconfirmed[st.name]))
	}
}

func (b *backfilling) audit(flags ...string) {
	b.t.Helper()
	out, said, code := b.g.command(append([]string{"audit", "--from-kafka", "-c", b.g.path("forebay.toml")}, flags...)...)
	b.t.Log(out, said)
	if code != 0 {
		b.t.Errorf("the audit with %q exits with %d", flags, code)
	}
}
