package node

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api"
	"forebay/internal/test/await"
	"forebay/internal/test/fakekafka"
)

// copyPlace copies Debezium's events into the SQLite table users. A trigger refuses each n that the
// table bans lists, so that a test can fix the cause of a refusal without changing the mapping.
type copyPlace struct {
	*place
	broker *broker
	r      *running
	next   map[int32]int64
	clock  time.Time
}

const toast = "__debezium_unavailable_value"

// newCopyPlace takes further keys of the sink's mapping and of its table sqlite.
func newCopyPlace(t *testing.T, partitions int32, mapping, sqlite string) *copyPlace {
	t.Helper()
	b := newBroker(t, partitions, "clicks")
	fakekafka.SetRetention(t, b.cl, "clicks", fakekafka.Century)
	p := &copyPlace{place: reloadablePlace(t, b, "clicks"), broker: b, next: map[int32]int64{}}
	const ban = " ON users WHEN EXISTS (SELECT 1 FROM bans WHERE new.n BETWEEN low AND high) BEGIN SELECT RAISE(ABORT, 'banned'); END"
	p.execute("CREATE TABLE users (id INTEGER PRIMARY KEY, n INTEGER, note TEXT)", "CREATE TABLE bans (low, high)", "INSERT INTO bans VALUES (1000, 1e9)",
		"CREATE TRIGGER inserting BEFORE INSERT"+ban, "CREATE TRIGGER updating BEFORE UPDATE"+ban,
		"CREATE VIEW rows AS SELECT id || '=' || n AS v, id AS rowid FROM users")
	p.sinks = fmt.Sprintf("[sinks.rows]\nrefused = 'park'\nmapping = { fields = 'json', unwrap = 'debezium'%s }\nsqlite = { path = %q, table = 'users', mode = 'upsert'%s }\n",
		mapping, p.path("rows.db"), sqlite)
	return p
}

// send produces an event, which is a delete if n is 0.
func (p *copyPlace) send(partition int32, id, n int, note string) {
	row := fmt.Sprintf(`{"id":%d,"n":%d,"note":%q}`, id, n, note)
	value := `{"op":"u","before":null,"after":` + row + `,"source":{"table":"clicks"}}`
	if n == 0 {
		value = `{"op":"d","before":` + row + `,"after":null,"source":{"table":"clicks"}}`
	}
	p.produce(partition, fmt.Appendf(nil, `{"id":%d}`, id), value)
}

func (p *copyPlace) truncate() { p.produce(0, nil, `{"op":"t","source":{"table":"clicks"}}`) }

func (p *copyPlace) produce(partition int32, key []byte, value string) {
	p.clock = time.UnixMilli(max(time.Now().UnixMilli(), p.clock.UnixMilli()+1))
	rec := &kgo.Record{Topic: "clicks", Partition: partition, Key: key, Value: []byte(value), Timestamp: p.clock}
	if err := p.broker.cl.ProduceSync(p.t.Context(), rec).FirstErr(); err != nil {
		p.t.Error(err)
	}
	p.next[partition]++
}

// write sends pairs of id and n to partition 0.
func (p *copyPlace) write(pairs ...int) {
	for pair := range slices.Chunk(pairs, 2) {
		p.send(0, pair[0], pair[1], "note")
	}
}

func (p *copyPlace) awaitIngested() {
	p.t.Helper()
	for partition, next := range p.next {
		p.r.awaitNext("clicks", partition, next)
	}
}

func (p *copyPlace) settle() {
	p.t.Helper()
	p.awaitIngested()
	p.r.awaitCaughtUp()
}

// overnight makes the log release all batches.
func (p *copyPlace) overnight() {
	p.t.Helper()
	p.settle()
	p.r.stop()
	p.release()
	p.r = p.up()
}

func (p *copyPlace) allow() { p.execute("DELETE FROM bans") }

// wantRedrive compares the counts, and looks for words in the reasons. An empty request selects all records.
func (p *copyPlace) wantRedrive(request api.Redrive, want api.Redriven, words string) {
	p.t.Helper()
	request.All = len(request.IDs) == 0
	done, err := p.r.RedriveParked(p.t.Context(), request)
	reasons := done.Why + done.WhyUnverified
	done.Why, done.WhyUnverified = "", ""
	if err != nil || done != want || !strings.Contains(reasons, words) {
		p.t.Fatalf("the redrive returned %+v, %q, %v; want %+v, %q", done, reasons, err, want, words)
	}
}

func (p *copyPlace) wantUsers(want ...string) {
	p.t.Helper()
	p.settle()
	p.wantRowsOnce(want)
}

// inLogAndKafka runs a test twice. Its call of later either waits for the deliveries, or also has the
// log release them.
func inLogAndKafka(t *testing.T, partitions int32, mapping, sqlite string, test func(p *copyPlace, later func())) {
	t.Parallel()
	for name, later := range map[string]func(*copyPlace){"log": (*copyPlace).settle, "Kafka": (*copyPlace).overnight} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newCopyPlace(t, partitions, mapping, sqlite)
			p.r = p.up()
			test(p, func() { later(p) })
		})
	}
}

func TestARedriveDiscardsObsoleteEvents(t *testing.T) {
	inLogAndKafka(t, 1, `, when = 'offset != 8'`, "", func(p *copyPlace, later func()) {
		p.write(1, 1001, 2, 1002, 3, 1003, 4, 1004, 5, 1005)
		p.write(1, 1, 2, 0, 4, 1006, 5, 5) // replaced, deleted, parked and filtered out
		later()
		p.allow()
		p.wantRedrive(api.Redrive{DryRun: true}, api.Redriven{Redriven: 4, Obsolete: 2}, "")
		p.wantUsers("1=1")
		p.wantRedrive(api.Redrive{}, api.Redriven{Redriven: 4, Obsolete: 2}, "")
		p.wantUsers("1=1", "3=1003", "4=1006", "5=1005")
	})
}

func TestARedriveRestoresNoTruncatedRow(t *testing.T) {
	t.Run("Applied", func(t *testing.T) {
		inLogAndKafka(t, 1, "", ", truncates = 'apply'", func(p *copyPlace, later func()) {
			p.write(1, 1001, 2, 2)
			p.truncate()
			p.write(3, 1003)
			later()
			p.allow()
			p.wantRedrive(api.Redrive{}, api.Redriven{Redriven: 1, Obsolete: 1}, "")
			p.wantUsers("3=1003")
		})
	})
	t.Run("Refused", func(t *testing.T) {
		inLogAndKafka(t, 2, "", ", truncates = 'apply'", func(p *copyPlace, later func()) {
			p.write(1, 1001)
			p.send(1, 2, 1002, "note")
			p.truncate()
			p.write(3, 1003)
			later()
			p.allow()
			p.wantRedrive(api.Redrive{KeepUnverified: true}, api.Redriven{Redriven: 2, Obsolete: 1, Unverified: 1, Left: 1}, "truncated")
			p.wantUsers("3=1003")
		})
	})
}

func TestARedriveKeepsAnEventWhoseRowWasPartlyReplaced(t *testing.T) {
	inLogAndKafka(t, 1, "", "", func(p *copyPlace, later func()) {
		p.write(1, 1, 1, 1001, 2, 2, 2, 1002)
		p.send(0, 1, 3, toast)
		p.send(0, 2, 4, toast)
		p.write(2, 5)
		later()
		p.allow()
		repair := "sinks rewind rows --to 2"
		if l, _ := p.r.view(); l.Released() > 0 {
			repair = "sinks backfill rows --from oldest --with-refused"
		}
		p.wantRedrive(api.Redrive{}, api.Redriven{Obsolete: 1, Left: 1}, repair)
		p.wantUsers("1=3", "2=5")
	})
}

func TestARedriveOfALaterEventMakesAnEarlierOneObsolete(t *testing.T) {
	inLogAndKafka(t, 1, "", "", func(p *copyPlace, later func()) {
		p.write(1, 1001, 1, 1002)
		later()
		p.allow()
		p.wantRedrive(api.Redrive{IDs: []uint64{2}}, api.Redriven{Redriven: 1}, "")
		later()
		p.wantRedrive(api.Redrive{}, api.Redriven{Obsolete: 1}, "")
		p.wantUsers("1=1002")
	})
}

func TestEventsThatWereParkedAgainAreRedrivenInOffsetOrder(t *testing.T) {
	inLogAndKafka(t, 1, "", "", func(p *copyPlace, later func()) {
		p.write(1, 1001)
		p.settle()
		p.write(1, 1002)
		p.settle()
		p.wantRedrive(api.Redrive{IDs: []uint64{1}}, api.Redriven{Redriven: 1}, "")
		later()
		p.allow()
		p.wantRedrive(api.Redrive{}, api.Redriven{Redriven: 2}, "")
		p.wantUsers("1=1002")
	})
}

func TestARedriveComparesVersions(t *testing.T) {
	inLogAndKafka(t, 1, "", ", version = 'n'", func(p *copyPlace, later func()) {
		p.execute("UPDATE bans SET high = 1999")
		p.write(1, 1001, 2, 1002, 3, 1003, 1, 1, 2, 2002, 3, 0)
		later()
		p.allow()
		p.wantRedrive(api.Redrive{}, api.Redriven{Redriven: 1, Obsolete: 2}, "")
		p.wantUsers("1=1001", "2=2002")
	})
}

func TestARedriveFindsLaterEventsInOtherPartitions(t *testing.T) {
	inLogAndKafka(t, 2, "", "", func(p *copyPlace, later func()) {
		p.send(1, 2, 2, "earlier")
		p.settle()
		p.write(1, 1001, 2, 1002)
		p.settle()
		p.send(1, 1, 1, "later")
		later()
		p.allow()
		p.wantRedrive(api.Redrive{}, api.Redriven{Redriven: 1, Obsolete: 1}, "")
		p.wantUsers("1=1", "2=1002")
	})
}

func TestARedriveFindsLaterEventsInOtherTopicsOfTheTable(t *testing.T) {
	t.Parallel()
	for _, isReleased := range []bool{false, true} {
		b := newBroker(t, 1, "clicks", "views")
		p := &copyPlace{place: reloadablePlace(t, b, "clicks", "views"), broker: b}
		p.sinks = upsertOfNumbers(p.path("rows.db"))
		p.r = p.up()
		b.produce("clicks", 0, "bad")
		p.r.awaitProblem("sinkParked")
		b.produce("views", 0, "0", "1", "2")
		p.next = map[int32]int64{0: 1}
		p.r.awaitNext("views", 0, 3)
		if p.settle(); isReleased {
			p.overnight()
		}
		p.save("string(int(string(value)))", "string(value)")
		p.r.reload()
		p.wantRedrive(api.Redrive{}, api.Redriven{Obsolete: 1}, "")
	}
}

func TestAnyNodeOfAClusterRedrivesAnUpsert(t *testing.T) {
	t.Parallel()
	c := newTrio(t, newBroker(t, trioPartitions, "clicks"), "clicks")
	for _, p := range c.places {
		p.sinks = upsertOfNumbers(c.places[0].path("rows.db"))
	}
	c.start()
	c.awaitReady()
	c.broker.produce("clicks", 0, "bad")
	c.broker.produce("clicks", 1, "bad")
	c.nodes[0].awaitProblem("sinkParked", "2 parked records")
	c.broker.produce("clicks", 2, "0", "1", "2") // the third has their key, in another lane
	await.That(t, "the later record", func() bool { return slices.Contains(c.places[0].rows(patientRows), "2") })
	for _, p := range c.places {
		p.save("string(int(string(value)))", "string(value)")
	}
	c.nodes[0].resumeRewound("rows", "")
	var sum api.Redriven
	for lane := range uint32(3) {
		c.nodes[2].untilLed(func() error {
			done, err := c.nodes[2].RedriveParked(t.Context(), api.Redrive{Lane: lane, All: true})
			sum = sum.Plus(done)
			return err
		}, "")
	}
	if sum != (api.Redriven{Obsolete: 2}) {
		t.Errorf("the redrives returned %+v", sum)
	}
}

func TestADiscardedEventMakesNoEarlierOneObsolete(t *testing.T) {
	inLogAndKafka(t, 1, "", "", func(p *copyPlace, later func()) {
		p.write(1, 1001, 1, 1002)
		later()
		if err := p.r.DiscardParked(p.t.Context(), 0, []uint64{2}); err != nil {
			p.t.Fatal(err)
		}
		p.allow()
		if l, _ := p.r.view(); l.Released() > 0 {
			p.wantRedrive(api.Redrive{}, api.Redriven{Left: 1}, "does not record whether the sink has written it")
			return
		}
		p.wantRedrive(api.Redrive{}, api.Redriven{Redriven: 1}, "")
		p.wantUsers("1=1001")
	})
}

func TestADroppedEventMakesNoEarlierOneObsolete(t *testing.T) {
	inLogAndKafka(t, 1, "", "", func(p *copyPlace, later func()) {
		p.write(1, 1001)
		p.settle()
		p.sinks = strings.Replace(p.sinks, "'park'", "'drop'", 1)
		p.save()
		p.r.reload()
		p.write(1, 1002)
		later()
		p.allow()
		p.wantRedrive(api.Redrive{}, api.Redriven{Redriven: 1}, "")
		p.wantUsers("1=1001")
	})
}

func TestARedriveSaysWhatItCannotVerify(t *testing.T) {
	t.Parallel()
	p := newCopyPlace(t, 1, "", "")
	p.r = p.up()
	p.write(1, 1001, 2, 1002, 1, 1, 2, 2)
	p.overnight()
	p.broker.expire("clicks", 0, 3)
	p.allow()
	const why = "neither the log nor Kafka"
	p.wantRedrive(api.Redrive{DryRun: true}, api.Redriven{Redriven: 1, Unverified: 1, Obsolete: 1}, why)
	p.wantRedrive(api.Redrive{KeepUnverified: true}, api.Redriven{Left: 1, Unverified: 1, Obsolete: 1}, why)
	p.wantUsers("1=1", "2=2")
	p.wantRedrive(api.Redrive{}, api.Redriven{Redriven: 1, Unverified: 1}, why)
	p.wantUsers("1=1001", "2=2")

	p.broker.produce("clicks", 0, "not an event")
	p.next[0]++
	p.settle()
	p.wantRedrive(api.Redrive{KeepUnverified: true}, api.Redriven{Left: 1, Unverified: 1}, "cannot compute the key")
}

func TestARedriveCannotVerifyTheRecordsOfAnHTTPSink(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(server.Close)
	p := newCopyPlace(t, 1, "", "")
	p.sinks = fmt.Sprintf("[sinks.rows]\nrefused = 'park'\nmapping = { fields = 'json', unwrap = 'debezium' }\nhttp = { url = %q, deleteURL = '%[1]s/{key}' }\n", server.URL)
	p.r = p.up()
	p.broker.produce("clicks", 0, "not an event")
	p.next[0]++
	p.settle()
	p.wantRedrive(api.Redrive{KeepUnverified: true}, api.Redriven{Left: 1, Unverified: 1}, "this kind of sink")
	p.wantRedrive(api.Redrive{}, api.Redriven{Redriven: 1, Unverified: 1}, "this kind of sink")
}

func TestARedriveCannotVerifyPostsThatTheLogHasReleased(t *testing.T) {
	t.Parallel()
	p := &copyPlace{place: reloadablePlace(t, newBroker(t, 1, "clicks"), "clicks")}
	p.sinks = upsertOfNumbers(p.path("rows.db")) + webReceiver(t)
	p.r = p.up()
	p.r.awaitReadyForPosts()
	p.r.post("orders", 2)
	p.overnight()
	p.save("string(int(string(value)))", "string(value)")
	p.r.reload()
	p.wantRedrive(api.Redrive{KeepUnverified: true}, api.Redriven{Redriven: 1, Left: 1, Unverified: 1}, "received over HTTP")
}

func TestARedriveWaitsForTheLaterEventsOfAPausedSink(t *testing.T) {
	t.Parallel()
	p := newCopyPlace(t, 1, "", "")
	p.r = p.up()
	p.write(1, 1001, 2, 1002, 3, 1003)
	p.settle()
	if err := p.r.PauseSink(t.Context(), "rows", true); err != nil {
		t.Fatal(err)
	}
	p.write(1, 1)
	p.awaitIngested()
	p.allow()
	p.wantRedrive(api.Redrive{}, api.Redriven{Redriven: 2, Left: 1}, "has not delivered yet")
	p.write(2, 2)
	p.r.resumeRewound("rows", "")
	p.wantRedrive(api.Redrive{}, api.Redriven{Obsolete: 1}, "")
	p.wantUsers("1=1", "2=2", "3=1003")
}

// Term.Redrive leaves the state of a crash between the entry of a redrive and its cut.
func TestNoEventOvertakesARedriveAfterACrash(t *testing.T) {
	t.Parallel()
	p := newCopyPlace(t, 1, "", "")
	p.r = p.up()
	p.write(1, 1001)
	p.settle()
	p.r.stop()
	p.interval = 24 * time.Hour
	p.r = p.up()
	p.allow()
	_, lead := p.r.view()
	if n, err := lead.Term.Redrive(t.Context(), []uint64{1}); n != 1 || err != nil {
		t.Fatal(n, err)
	}
	p.r.stop()
	p.write(1, 1)
	p.r = p.up()
	p.awaitIngested()
	_, lead = p.r.view()
	if err := lead.Term.CutOpenBatch(t.Context()); err != nil {
		t.Fatal(err)
	}
	p.wantUsers("1=1")
}

// Each row has a parked event, and at most one later event, which nothing repairs if it is overwritten.
func TestEventsKeepArrivingDuringARedrive(t *testing.T) {
	t.Parallel()
	for seed := range uint64(4) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			const users = 300
			random := rand.New(rand.NewPCG(seed, 1))
			p := newCopyPlace(t, 2, "", "")
			p.interval = time.Duration(100+random.IntN(200)) * time.Millisecond
			if seed%2 == 1 {
				p.retention = time.Millisecond
			}
			p.r = p.up()
			source := map[int]int{}
			change := func(id, n int) {
				source[id] = n
				p.send(int32(id%2), id, n, "note")
			}
			for i, id := range slices.Concat(random.Perm(users), random.Perm(users)[:users/4]) {
				change(id, 1000+i)
			}
			p.settle()
			p.allow()
			var producing sync.WaitGroup
			producing.Go(func() {
				for _, id := range random.Perm(users)[:users*9/10] {
					change(id, random.IntN(3))
				}
			})
			order := rand.New(rand.NewPCG(seed, 2))
			await.That(t, "all records to be redriven or discarded", func() bool {
				l, _ := p.r.view()
				ids := l.ParkedIDs("rows")
				if len(ids) == 0 {
					return true
				}
				order.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
				done, err := p.r.RedriveParked(t.Context(), api.Redrive{IDs: ids[:min(len(ids), 25)]})
				if err != nil || done.Unverified > 0 {
					t.Errorf("the redrive returned %+v, %v", done, err)
				}
				return t.Failed()
			})
			producing.Wait()
			var want []string
			for id, n := range source {
				if n != 0 {
					want = append(want, fmt.Sprintf("%d=%d", id, n))
				}
			}
			p.wantUsers(want...)
		})
	}
}
