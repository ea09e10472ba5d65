package iceberg

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/sinktest"
)

// process is one leader, whose steps fail from a drawn one onward.
type process struct {
	mu sync.Mutex
	// left counts the steps until the failure. With isDead, all later steps fail too.
	left   int
	isDead bool
	// late has the commits that the failure has left on their way.
	late []func()
}

func (p *process) step(context.Context, string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.left--
	if p.left == 0 || (p.left < 0 && p.isDead) {
		return sinktest.ErrInjected
	}
	return nil
}

// lateClient keeps a commit that fails before it is sent.
type lateClient struct {
	client
	of *process
}

func (c lateClient) Commit(ctx context.Context, r []catalog.Requirement, u []catalog.Update) (*catalog.Metadata, error) {
	if err := c.of.step(ctx, "commit"); err != nil {
		c.of.mu.Lock()
		defer c.of.mu.Unlock()
		c.of.late = append(c.of.late, func() { _, _ = c.client.Commit(ctx, r, u) }) // it may well be shut out
		return nil, err
	}
	m, err := c.client.Commit(ctx, r, u)
	if err != nil {
		return nil, err
	}
	return m, c.of.step(ctx, "answer")
}

// overtakenClient lets something happen between the decision on a commit and its arrival.
type overtakenClient struct {
	client
	meanwhile func()
}

func (c overtakenClient) Commit(ctx context.Context, r []catalog.Requirement, u []catalog.Update) (*catalog.Metadata, error) {
	c.meanwhile()
	return c.client.Commit(ctx, r, u)
}

func overtaken(s *TableSet, meanwhile func()) *TableSet {
	s.ledger.catalog = overtakenClient{s.ledger.catalog, meanwhile}
	return s
}

// A commit to a ledger adds no snapshot, so it causes no conflict with a fence that was decided before it.
func TestAFenceKeepsWhatTheOldLeaderCommitsJustBeforeIt(t *testing.T) {
	t.Parallel()
	l, lines := newSetLake(newLake(t, ""), datafile.Insert), []string{`a {"id":1}`, `b {"id":2}`}
	old := l.openSet(inTerm(1, 1))
	s := overtaken(l.set(), sync.OnceFunc(func() { l.write(old, 1, lines...) }))
	check(t, s.Open(t.Context(), inTerm(2, 1)))
	l.write(s, 1, lines...)
	l.topic("a").hasLines("id", "1")

	adopter := overtaken(l.set(), sync.OnceFunc(func() { l.write(s, 2, `a {"id":3}`) }))
	if final, err := adopter.Fence(t.Context(), inTerm(3, 1)); err != nil || final.Positions != "after 2" {
		t.Errorf("the final mark is %+v: %v", final, err)
	}
}

// faultyLane delivers records through failures, failovers and adoptions. Its positions count records.
type faultyLane struct {
	setLake
	rand    *rand.Rand
	records []sinks.Record
	id      sinks.Identity
	// first and end bound the records of the batch at the cursor.
	first, end int
	process    *process
	sink       *TableSet
	late       []func()
}

func (f *faultyLane) newProcess() {
	f.process, f.sink = new(process), f.set()
	p := f.process
	eachTableOf(f.sink, func(t *table) {
		t.catalog, t.files.Storage = lateClient{t.catalog, p}, steppedStorage{t.files.Storage, p.step}
	})
	overtaken(f.sink, f.letArrive)
	f.id.Term++
}

// letArrive applies some of the commits that are on their way.
func (f *faultyLane) letArrive() {
	f.late = slices.DeleteFunc(f.late, func(arrive func()) bool {
		arrives := f.rand.IntN(2) == 0
		if arrives {
			arrive()
		}
		return arrives
	})
}

func (f *faultyLane) attempt() (err error) {
	f.process.left, f.process.isDead = f.rand.IntN(40), f.rand.IntN(2) == 0
	defer func() { f.late, f.process.late = append(f.late, f.process.late...), nil }()
	if f.sink.lane == nil {
		f.id.Positions = strconv.Itoa(f.first)
		if err := f.sink.Open(f.t.Context(), f.id); err != nil {
			return err
		}
		f.id.Claimed = true
	}
	b := sinktest.NewBatch(f.id.Term, f.id.Next.Seq, f.records[f.first:f.end])
	b.ID.Lane, b.Positions = f.id.Lane, func() string { return strconv.Itoa(f.end) }
	return f.sink.Deliver(f.t.Context(), b, func(context.Context, []sinks.Refusal) error { f.letArrive(); return nil })
}

func (f *faultyLane) adopt() {
	f.id.Term += 1000
	final, err := overtaken(f.set(), f.letArrive).Fence(f.t.Context(), f.id)
	check(f.t, err)
	first, err := strconv.Atoi(final.Positions)
	check(f.t, err)
	f.id.Next.Seq, f.id.Held, f.id.Positions = final.Next+1000, 0, final.Positions
	check(f.t, f.set().Open(f.t.Context(), f.id))
	f.cut(first)
}

func (f *faultyLane) cut(first int) {
	f.first, f.end, f.id.Held = first, min(first+1+f.rand.IntN(6), len(f.records)), f.id.Next.Seq
}

// step reports whether all records have been delivered.
func (f *faultyLane) step() (done bool) {
	f.letArrive()
	if f.first == len(f.records) {
		return true
	}
	err := f.attempt()
	if err == nil {
		f.id.Next.Seq++
		f.cut(f.end)
		return false
	}
	says(f.t, err, "injected")
	f.letArrive()
	if f.process.isDead {
		if f.id.Claimed && f.rand.IntN(2) == 0 {
			f.adopt()
		}
		f.newProcess()
	}
	return false
}

func TestEachTableReceivesEachRecordOnceThroughFaults(t *testing.T) {
	t.Parallel()
	for seed := range uint64(16) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			mode := []datafile.Mode{datafile.Insert, datafile.Upsert}[seed%2]
			l, r := newSetLake(newLake(t, ""), mode), rand.New(rand.NewPCG(seed, 0))
			l.settings.Types = map[string]string{"id": "long", "v": "long"}
			want := map[string]map[int]string{"a": {}, "b": {}, "c": {}}
			var lanes []*faultyLane
			for lane := range 2 {
				f := &faultyLane{setLake: l, rand: r, id: at(uint32(lane), 1)}
				f.records = topicRecords(0, drawLines(r, mode, lane, want)...)
				f.cut(0)
				f.newProcess()
				lanes = append(lanes, f)
			}
			for busy := slices.Clone(lanes); len(busy) > 0; {
				busy = slices.DeleteFunc(busy, (*faultyLane).step)
			}
			for _, f := range lanes {
				for _, arrive := range f.late {
					arrive()
				}
			}
			for topic, rows := range want {
				l.topic(topic).hasLines("id,v", strings.Join(slices.Sorted(maps.Values(rows)), " "))
			}
		})
	}
}

// drawLines adds the resulting rows to want. Lanes have different keys.
func drawLines(r *rand.Rand, mode datafile.Mode, lane int, want map[string]map[int]string) (lines []string) {
	for n := range 30 {
		topic, id := []string{"a", "b", "c"}[r.IntN(3)], 100*lane+n
		if mode == datafile.Upsert {
			id = 100*lane + r.IntN(4)
		}
		if mode == datafile.Upsert && n > 10 && r.IntN(4) == 0 {
			lines = append(lines, fmt.Sprintf(`%s {"id":%d}|`, topic, id))
			delete(want[topic], id)
			continue
		}
		lines = append(lines, fmt.Sprintf(`%s {"id":%d,"v":%d}`, topic, id, n))
		want[topic][id] = fmt.Sprint(id, ",", n)
	}
	return lines
}
