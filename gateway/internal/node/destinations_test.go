package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/sinks"
)

// An exactly-once sink cannot change its destination. The new one would lack the batches that the
// old one has.
func TestAnExactlyOnceSinkKeepsItsDestination(t *testing.T) {
	t.Parallel()
	p := newPlace(t, nil, "clicks")
	r := p.start()
	r.awaitLead()
	r.stop()
	before, after := p.path("files"), p.path("elsewhere")
	p.sinks = strings.ReplaceAll(p.sinks, before, after)
	_ = p.mustFail("sink files", "file:"+before, " to file:"+after, "a new sink name", "or configure the old destination again")
	if _, err := os.Stat(after); !errors.Is(err, os.ErrNotExist) {
		t.Error("the new destination was touched")
	}
	// A sink with a weaker guarantee may move.
	p.sinks = strings.Replace(p.sinks, "[sinks.files]", "[sinks.files]\ndelivery = \"at-least-once\"", 1)
	p.start().awaitLead()
}

// A node does not start if a destination belongs to another gateway, log or sink. It also does not
// start if the destination is ahead of the log.
func TestADestinationOfAnotherStopsTheStart(t *testing.T) {
	t.Parallel()
	mine := func(t *testing.T) *place {
		t.Helper()
		p := newPlace(t, nil, "clicks")
		r := p.start()
		r.awaitLead()
		r.stop()
		return p
	}
	for name, c := range map[string]struct {
		change func(p *place) error
		words  string
	}{
		"another gateway": {func(p *place) error {
			p.node = `gateway = "other"`
			return os.RemoveAll(p.path("data"))
		}, `it belongs to gateway "forebay", but this is gateway "other"`},
		"another log": {func(p *place) error { return os.RemoveAll(p.path("data")) }, "is new, or is not the one that previously delivered to sink files"},
		"another sink": {func(p *place) error {
			others := strings.ReplaceAll(p.sinks, "sinks.files", "sinks.others")
			p.sinks = others + p.fileSink("moved", "") + strings.ReplaceAll(p.sinks, p.path("files"), p.path("new"))
			p.sinks = strings.Replace(p.sinks, "[sinks.files]", "[sinks.files]\ndelivery = \"at-least-once\"", 1)
			return nil
		}, `it belongs to sink "files", but this is sink "others"`},
		"a log that is ahead": {func(p *place) error {
			return os.WriteFile(p.path("files/cursor-0"), []byte("0-00000000000000000007\n"), 0o600)
		}, sinks.ErrAhead.Error()},
	} {
		t.Run(name, func(t *testing.T) {
			p := mine(t)
			if err := c.change(p); err != nil {
				t.Fatal(err)
			}
			_ = p.mustFail("sink ", p.path("files"), c.words)
		})
	}
}

// If two sinks have foreign destinations, the error lists both, sorted by name.
func TestTwoDestinationsOfOthersAreBothSaid(t *testing.T) {
	t.Parallel()
	p := newPlace(t, nil, "clicks")
	p.sinks = p.fileSink("b", "") + p.fileSink("a", "")
	for _, name := range []string{"a", "b"} {
		p.with(&fakeSink{name: name, open: func(context.Context, sinks.Identity) error { return sinks.Permanent(sinks.ErrForeign) }})
	}
	if err := p.mustFail(); err.Error() != "sink a: "+sinks.ErrForeign.Error()+". The same problem affects sink b" {
		t.Errorf("got %q", err)
	}
}

// A dead destination delays neither the start nor the other sinks. It gets all its batches when it
// is back.
func TestADeadDestinationHoldsNobodyBack(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	if err := os.WriteFile(p.path("dead"), []byte("a file where a directory is wanted"), 0o600); err != nil {
		t.Fatal(err)
	}
	p.sinks += p.fileSink("dead", "")
	p.sinks = strings.Replace(p.sinks, "[sinks.dead]", "[sinks.dead]\nbackoff = { initial = \"10ms\", max = \"20ms\" }", 1)
	r := p.up()
	b.produce("clicks", 0, numbers(0, 20)...)
	r.awaitDelivered("files", 20)
	s := r.awaitSink("dead", "retrying")
	if s.Retries == 0 || !strings.Contains(s.LastError, p.path("dead")) || s.Cursor != batchID(1).String() {
		t.Errorf("the dead sink shows as %+v", s)
	}
	if active := r.lane0().Batches.Active; active == 0 {
		t.Error("no batch is active although a sink waits for all")
	}
	// The sink fails before it can try its next batch. The page's view of that batch says why.
	var next api.Batch
	await.That(t, "the batch to show the sink's failure", func() bool {
		next, _ = r.Page().Batch(t.Context(), 0, 1)
		return len(next.Sinks) == 2 && next.Sinks[0].State == "retrying"
	}, func() string { return fmt.Sprintf("%+v", next) })
	if dead, files := next.Sinks[0], next.Sinks[1]; !strings.Contains(dead.Error, p.path("dead")) || files.Error != "" {
		t.Errorf("the page shows the batch as %+v", next.Sinks)
	}
	// The list of batches says the same.
	var listed api.BatchPage
	await.That(t, "the list to show the sink's failure", func() bool {
		listed, _ = r.Batches(0, 2, 1)
		return len(listed.Batches) == 1 && listed.Batches[0].Sinks[0].State == "retrying" &&
			strings.Contains(listed.Batches[0].Sinks[0].Error, p.path("dead"))
	}, func() string { return fmt.Sprintf("%+v", listed) })
	// "paused" is not among the released states of a delivery.
	if err := r.PauseSink(t.Context(), "dead", true); err != nil {
		t.Fatal(err)
	}
	await.That(t, "the sink to pause", func() bool { return r.sink("dead").State == "paused" })
	if listed, _ = r.Batches(0, 2, 1); listed.Batches[0].Sinks[0].State == "paused" {
		t.Errorf("the list shows the batch as %+v", listed.Batches[0].Sinks)
	}
	if err := r.PauseSink(t.Context(), "dead", false); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(p.path("dead")); err != nil {
		t.Fatal(err)
	}
	r.awaitDelivered("dead", 20)
	r.stop()
	p.wantValues("files", numbers(0, 20))
	p.wantValues("dead", numbers(0, 20))
}

// The check of a destination opens the sink with its real lane, next batch and term.
func TestDestinationsAreLookedAtWithTheirOwnBatch(t *testing.T) {
	t.Parallel()
	p := newPlace(t, nil, "clicks")
	seen := make(chan sinks.Identity, 100)
	p.with(&fakeSink{name: "files", open: func(_ context.Context, id sinks.Identity) error {
		seen <- id
		return nil
	}})
	r := p.start()
	id := <-seen
	if id.Next != (record.BatchID{Lane: id.Lane, Seq: 1}) || id.Sink != "files" || id.Gateway != "forebay" || id.Node != "n1" || id.Term == 0 ||
		id.LogID != r.Status().LogID {
		t.Errorf("opened as %+v", id)
	}
}

// A sink that is dropped from the configuration keeps its batches in the log, until an operator
// removes it. The operator must first have seen what the removal gives up (HARD-CASES 28).
func TestASinkDroppedFromTheConfigurationHoldsTheLog(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	both := p.sinks + p.fileSink("old", "")
	p.sinks = both
	r := p.up()
	b.produce("clicks", 0, numbers(0, 10)...)
	r.awaitDelivered("old", 10)
	if err := r.RemoveSink(t.Context(), "old", batchID(2), false); !errors.Is(err, api.ErrConflict) || !strings.Contains(err.Error(), "delete it from the configuration file") {
		t.Errorf("removing a configured sink: %v", err)
	}
	stands := r.awaitSink("old", "idle").Cursor
	r.stop()

	p.sinks = p.fileSink("files", "")
	r = p.up()
	b.produce("clicks", 0, numbers(10, 10)...)
	r.awaitDelivered("files", 20)
	old := r.sink("old")
	if old.Configured || old.Cursor != stands || old.State != "notConfigured" {
		t.Errorf("the dropped sink shows as %+v", old)
	}
	if newest := r.batches()[0]; len(newest.Sinks) != 2 || newest.Sinks[1].Name != "old" || newest.Sinks[1].State != "waiting" {
		t.Errorf("the newest batch does not wait for the dropped sink: %+v", newest)
	}
	if floor, last := r.lane0().Log.Floor, r.lane0().Log.Last; floor >= last {
		t.Errorf("the floor is %d of %d", floor, last)
	}
	at, err := record.ParseBatchID(stands)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name  string
		from  record.BatchID
		want  error
		words string
	}{
		{"none", at, api.ErrNotFound, `unknown sink "none" (sinks recorded in the log: files, old)`},
		{"old", batchID(at.Seq + 1), api.ErrConflict, "is at batch " + api.ShortBatch(stands)},
		{"old", record.BatchID{Lane: 3, Seq: at.Seq}, api.ErrNotFound, "lane 3 does not exist"},
	} {
		if err := r.RemoveSink(t.Context(), c.name, c.from, false); !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.words) {
			t.Errorf("removing %s from %s: %v, want %v and %q", c.name, c.from, err, c.want, c.words)
		}
	}
	if err := r.RemoveSink(t.Context(), "old", at, false); err != nil {
		t.Fatal(err)
	}
	if left := r.lane0(); len(left.Sinks) != 1 || left.Batches.Active != 0 {
		t.Errorf("after the removal: %+v", left)
	}
	if len(r.logs.lines("sink removed by an operator", "gives_up_from="+stands)) != 1 {
		t.Error("the removal is not in the log")
	}
}

// The configuration decides whether a new sink starts at the oldest or the newest batch.
func TestANewSinkStartsAtTheOldestOrTheNewestBatch(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	r := p.up()
	b.produce("clicks", 0, numbers(0, 10)...)
	r.awaitDelivered("files", 10)
	r.stop()
	p.sinks += p.fileSink("all", `startFrom = "oldest"`) + p.fileSink("fresh", `startFrom = "newest"`)
	r = p.up()
	b.produce("clicks", 0, numbers(10, 5)...)
	r.awaitDelivered("all", 15)
	r.awaitDelivered("fresh", 5)
	r.stop()
	p.wantValues("all", numbers(0, 15))
	p.wantValues("fresh", numbers(10, 5))
}

// foreign is the .forebay.json of another gateway's sink.
const foreign = `{"format":1,"gateway":"other","logId":"00","sink":"files"}`

// overwrite changes a file, and returns a function that restores it.
func (p *place) overwrite(name, text string) (giveBack func()) {
	p.t.Helper()
	write := func(text []byte) {
		p.t.Helper()
		if err := os.WriteFile(p.path(name), text, 0o600); err != nil {
			p.t.Fatal(err)
		}
	}
	before, err := os.ReadFile(p.path(name))
	if err != nil {
		p.t.Fatal(err)
	}
	write([]byte(text))
	return func() { write(before) }
}

// A pause survives a restart, and holds back only the paused sink. The node does not touch that
// sink's destination.
func TestAPauseSurvivesARestart(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	p.sinks += p.fileSink("late", "")
	r := p.up()
	if err := r.PauseSink(t.Context(), "late", true); err != nil {
		t.Fatal(err)
	}
	if err := r.PauseSink(t.Context(), "none", true); !errors.Is(err, api.ErrNotFound) {
		t.Errorf("pausing a sink that is not there: %v", err)
	}
	r.awaitSink("late", "paused")
	b.produce("clicks", 0, numbers(0, 10)...)
	r.awaitDelivered("files", 10)
	r.stop()
	giveBack := p.overwrite("late/.forebay.json", foreign)
	r = p.up()
	r.awaitSink("late", "paused")
	b.produce("clicks", 0, numbers(10, 10)...)
	r.awaitDelivered("files", 20)
	p.wantValues("late", nil)
	giveBack()
	if err := r.PauseSink(t.Context(), "late", false); err != nil {
		t.Fatal(err)
	}
	r.awaitDelivered("late", 20)
	r.stop()
	p.wantValues("late", numbers(0, 20))
}

// newClusterOfOne configures a cluster of one node. Others may join it, and it behaves like any
// node of a cluster.
func newClusterOfOne(t *testing.T, b *broker) *place {
	t.Helper()
	p := newPlace(t, b, "clicks")
	p.node = fmt.Sprintf("id = \"n1\"\n[cluster]\npeers = { n1 = %q }", freeAddress(t))
	return p
}

// An at-least-once sink finds that its destination belongs to another gateway. That sink fails and
// gets nothing. The other sinks continue.
func TestAClusterGoesOnBesideADestinationOfAnother(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newClusterOfOne(t, b)
	p.sinks += p.fileSink("taken", `delivery = "at-least-once"`)
	r := p.up()
	b.produce("clicks", 0, numbers(0, 10)...)
	r.awaitDelivered("taken", 10)
	r.stop()
	if err := os.WriteFile(p.path("taken/.forebay.json"), []byte(`{"format":1,"gateway":"other","logId":"00","sink":"taken"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	r = p.up()
	b.produce("clicks", 0, numbers(10, 10)...)
	r.awaitDelivered("files", 20)
	if s := r.awaitSink("taken", "failed"); !strings.Contains(s.LastError, `it belongs to gateway "other"`) {
		t.Errorf("the sink shows as %+v", s)
	}
	r.stop()
	p.wantValues("taken", numbers(0, 10))
}

// A node that takes over a lane does not wait for destinations (FAULTS 1 and 32). Here one sink
// hangs in Open. Another hangs while it resolves the links in its path.
func TestALaneGoesOnWhileASinkHangs(t *testing.T) {
	t.Parallel()
	c := newTrio(t, newBroker(t, trioPartitions, "clicks"), "clicks")
	var hangs atomic.Bool
	var waitedOut atomic.Int32
	answers := make(chan struct{})
	for _, p := range c.places {
		p.with(&fakeSink{name: "slow", open: func(ctx context.Context, _ sinks.Identity) error {
			if !hangs.Load() {
				return nil
			}
			select {
			case <-answers:
			case <-ctx.Done():
				if errors.Is(ctx.Err(), context.DeadlineExceeded) {
					waitedOut.Add(1)
				}
			}
			return ctx.Err()
		}})
		p.with(&fakeSink{name: "linked", place: func() string {
			if hangs.Load() {
				<-answers
			}
			return "linked"
		}})
		p.sinks += fmt.Sprintf("[sinks.slow.stdout]\n[sinks.linked.file]\ndir = %q\nshared = true\n", c.shared+"-linked")
	}
	c.start()
	answer := sync.OnceFunc(func() { close(answers) })
	t.Cleanup(answer)
	c.awaitReady()
	await.That(t, "each node to lead its lane", func() bool { return slices.Equal(c.leaders(), []int{0, 1, 2}) }, func() string { return fmt.Sprintf("%+v", c.leaders()) })
	c.produce(0, 10)
	c.awaitDelivered(10)
	for k, n := range c.nodes {
		l, _ := n.localLanes()[k].View()
		await.That(t, "the slow sink to have all", func() bool { s, _ := l.Sink("slow"); return l.LastSeq() > 0 && s.Cursor > l.LastSeq() })
	}
	const leader = 0
	hangs.Store(true)
	c.nodes[leader].stop()
	c.produce(10, 10)
	c.awaitDelivered(20)
	if n := waitedOut.Load(); n > 0 {
		t.Errorf("%d lanes waited until they gave a destination up", n)
	}
	answer()
	for i, n := range c.nodes {
		if i != leader {
			n.stop()
		}
	}
	c.wantOnce(20)
}
