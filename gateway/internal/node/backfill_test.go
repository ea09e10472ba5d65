package node

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/test/await"
)

const backfillsAll = "backfill = \"oldest\"\n"

// placeWithHistory has a log that begins after the values, which only Kafka has.
func placeWithHistory(t *testing.T, values ...string) (*place, *broker) {
	t.Helper()
	b := newBroker(t, 1, "clicks")
	b.produce("clicks", 0, values...)
	p := reloadablePlace(t, b, "clicks")
	p.kafka = `startFrom = "latest"`
	return p, b
}

func (r *running) inLog(sink string) record.SinkState {
	r.awaitLead()
	l, _ := r.view()
	known, _ := l.Sink(sink)
	return known
}

// awaitJoined waits until a sink reads the log again, and all sinks have the offsets below next.
func (r *running) awaitJoined(sink string, next int64) {
	r.t.Helper()
	r.awaitNext("clicks", 0, next)
	await.That(r.t, sink+" to join the log", func() bool {
		known := r.inLog(sink)
		return known.Joined > 0 && !known.Detached
	}, func() string { return fmt.Sprintf("%+v\n%+v", r.sink(sink), r.inLog(sink)) })
	r.awaitCaughtUp()
}

func (r *running) awaitStopped(sink, state, words string) {
	r.t.Helper()
	await.That(r.t, sink+" to say "+words, func() bool {
		s := r.sink(sink)
		return s.State == state && strings.Contains(s.LastError, words)
	}, func() string { return fmt.Sprintf("%+v", r.sink(sink)) })
}

func (r *running) wantLeftOut(sink string, want ...string) {
	r.t.Helper()
	p, err := backfill.Of(r.inLog(sink))
	var got []string
	for _, gap := range p.Gaps.List {
		got = append(got, fmt.Sprint(gap.Reason, " ", gap))
	}
	if err != nil || !slices.Equal(got, want) {
		r.t.Errorf("left out: %q, %v; want %q", got, err, want)
	}
}

func (p *place) wantRowsInOrder(want []string) {
	p.t.Helper()
	if diff := cmp.Diff(want, p.rows("rows.db")); diff != "" {
		p.t.Error(diff)
	}
}

func TestANewSinkGetsKafkasHistoryAndJoinsTheLog(t *testing.T) {
	t.Parallel()
	p, b := placeWithHistory(t, numbers(0, 300)...)
	r := p.up()
	r.awaitNext("clicks", 0, 300)
	p.take(r, b, 300, 10)

	p.sinks += p.rowsSink("rows.db", backfillsAll+"maxRate = 300") + p.fileSink("fast", backfillsAll)
	p.save()
	r.reload()
	next := 310
	for _, chunk := range []uint64{3, 6} {
		await.That(t, "a further chunk", func() bool { return r.inLog("rows").Delivered >= chunk })
		b.produce("clicks", 0, numbers(next, 10)...)
		next += 10
		r.stop()
		r = p.up()
	}
	r.awaitJoined("rows", 330)
	r.awaitJoined("fast", 330)
	p.take(r, b, 330, 5)
	if joined := r.inLog("rows").Joined; joined <= 310/30 {
		t.Errorf("it has joined at batch %d, so a chunk had more than an interval of maxRate", joined)
	}
	r.stop()

	p.run(b, 335, 5) // the key counts once
	p.wantRowsInOrder(numbers(0, 340))
	p.wantValues("fast", numbers(0, 340))
	p.wantValues("files", numbers(300, 40))
}

func TestABackfillBeginsAtATime(t *testing.T) {
	t.Parallel()
	for _, logBegins := range []string{"earliest", "latest"} {
		b := newBroker(t, 1, "clicks")
		for i, value := range numbers(0, 6) {
			rec := &kgo.Record{Topic: "clicks", Value: []byte(value), Timestamp: time.Now().Add(time.Duration(i-6) * time.Hour)}
			if err := b.cl.ProduceSync(t.Context(), rec).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		p := newPlace(t, b, "clicks")
		p.kafka = fmt.Sprintf("startFrom = %q", logBegins)
		p.sinks = p.fileSink("files", `backfill = "150m"`)
		r := p.up()
		r.awaitJoined("files", 6)
		p.take(r, b, 6, 1)
		p.wantValues("files", numbers(4, 3))
	}
}

// numberSink refuses a value that is no number.
func (p *place) numberSink(more string) string {
	return strings.Replace(p.rowsSink("rows.db", more), "string(value)", "string(int(string(value)))", 1)
}

func TestARefusedRecordInTheHistoryIsSkippedAndListed(t *testing.T) {
	t.Parallel()
	p, _ := placeWithHistory(t, "0", "bad", "2", "worse", "4")
	p.sinks = p.numberSink(backfillsAll + `refused = "block"`)
	r := p.up()
	r.awaitStopped("rows", "blocked", "clicks/0@1")
	shown, err := r.SkipRecord(t.Context(), "rows", api.SinkSkip{DryRun: true})
	if err != nil || string(shown.Record.Value) != "bad" {
		t.Fatalf("%+v, %v", shown, err)
	}
	if done, err := r.SkipRecord(t.Context(), "rows", api.SinkSkip{}); err != nil || done.Listed != 1 || done.Parked != 0 {
		t.Fatalf("%+v, %v", done, err)
	}
	r.awaitStopped("rows", "blocked", "clicks/0@3")
	l, _ := r.view()
	safe, err := r.localLanes()[0].Destinations.SafeOffsets(t.Context(), l)
	if at, known := safe[positions.Partition{Topic: "clicks"}]; err != nil || !known || at.Next != 0 {
		t.Errorf("the safe offsets are %v, %v", safe, err)
	}
	r.stop()

	p.sinks = p.numberSink(backfillsAll + `refused = "drop"`)
	r = p.up()
	r.awaitJoined("rows", 5)
	r.wantLeftOut("rows", "skipped clicks/0 at offsets 1 to 1", "dropped clicks/0 at offsets 3 to 3")
	if dropped := r.sink("rows").Dropped; dropped != 2 {
		t.Errorf("%d records count as dropped", dropped)
	}
	r.stop()
	p.wantRowsInOrder([]string{"0", "2", "4"})
}

func TestABackfillListsWhatItCannotParkAndAnUndoKeepsThat(t *testing.T) {
	t.Parallel()
	p, _ := placeWithHistory(t, "0", "bad", "2")
	p.sinks = p.numberSink(backfillsAll + `refused = "park"`)
	r := p.up()
	r.awaitJoined("rows", 3)
	r.wantLeftOut("rows", "skipped clicks/0 at offsets 1 to 1")
	r.rewindRows(allOfKafka())
	r.rewindRows(api.RewindOrder{Undo: true})
	r.wantLeftOut("rows", "skipped clicks/0 at offsets 1 to 1")
	r.stop()
	p.wantRowsInOrder([]string{"0", "2"})
}

func TestABackfillIsBlockedByARecordThatWouldBeADeadLetter(t *testing.T) {
	t.Parallel()
	p, _ := placeWithHistory(t, "0", "bad", "2")
	p.sinks = p.numberSink(backfillsAll+`refused = "sink:dead"`) + p.fileSink("dead", "")
	p.up().awaitStopped("rows", "blocked", "dead letters cannot be sent during a backfill")
}

func TestABackfillThatCannotListARefusalIsBlocked(t *testing.T) {
	t.Parallel()
	p, _ := placeWithHistory(t, slices.Repeat([]string{"bad", "0"}, 1001)...)
	p.sinks = p.numberSink(backfillsAll + `refused = "park"`)
	p.up().awaitStopped("rows", "blocked", "can list only 1000 ranges")
}

func TestABackfillRefusesTheTableOfAnEarlierSink(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	files := p.sinks
	p.sinks = files + p.rowsSink("rows.db", "")
	next := p.run(b, 0, 3)
	p.release()
	p.sinks = files
	r := p.up()
	if err := r.RemoveSink(t.Context(), "rows", next, false); err != nil {
		t.Fatal(err)
	}
	r.stop()
	p.sinks = files + p.rowsSink("rows.db", backfillsAll)
	_ = p.mustFail("an earlier sink has delivered to this destination")
	p.wantRowsInOrder(numbers(0, 3))
}

// A new cluster takes the entries of a backfill only once it has found out its version.
func TestANewClusterBackfillsThroughAFailover(t *testing.T) {
	t.Parallel()
	c := newTrio(t, newBroker(t, trioPartitions, "clicks"), "clicks")
	c.produce(0, 60)
	for _, p := range c.places {
		p.kafka = `startFrom = "latest"`
		p.sinks = "[sinks.files]\nmaxRate = 200\n" + backfillsAll + p.sinks
	}
	c.start()
	await.That(t, "the first chunk", func() bool { return len(c.delivered()) > 0 })
	c.produce(60, 10)
	c.nodes[0].stop()
	c.nodes[0] = nil
	c.awaitDelivered(70)
	c.wantOnce(70)
}

func TestAPoisonRecordInTheHistoryIsFoundAndSkipped(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var taken []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if strings.Contains(string(body), "666") {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		mu.Lock()
		defer mu.Unlock()
		taken = append(taken, strings.Fields(string(body))...)
	}))
	defer server.Close()
	p, _ := placeWithHistory(t, "1", "2", "666", "3")
	p.sinks = fmt.Sprintf("[sinks.hook]\n%sbackoff = { initial = '10ms', max = '50ms' }\nhttp.url = %q\n", backfillsAll, server.URL)
	r := p.up()
	r.awaitStopped("hook", "blocked", "clicks/0@2 fails on every attempt")
	if _, err := r.SkipRecord(t.Context(), "hook", api.SinkSkip{}); err != nil {
		t.Fatal(err)
	}
	r.awaitJoined("hook", 4)
	r.wantLeftOut("hook", "skipped clicks/0 at offsets 2 to 2")
	mu.Lock()
	defer mu.Unlock()
	if diff := cmp.Diff([]string{"1", "2", "3"}, taken); diff != "" {
		t.Error(diff)
	}
}

// Such a sink's cursor moves before it writes, and stdout reads the chunk once more after that.
func TestABackfillOfAnAtMostOnceSink(t *testing.T) {
	t.Parallel()
	p, _ := placeWithHistory(t, numbers(0, 25)...)
	var out logs
	p.stdout = &out
	p.sinks = "[sinks.out]\n" + backfillsAll + "maxRate = 100\ndelivery = 'at-most-once'\nstdout.encoding = 'utf8'\n"
	p.up().awaitJoined("out", 25)
	if got := out.lines("value-"); len(got) != 25 {
		t.Errorf("it has got %q", got)
	}
}
