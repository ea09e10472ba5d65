package sqltest

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"forebay/internal/base/preflight"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// Gateways tests two gateways that share table = "{topic}" in one database. Their sinks have the
// same name.
type Gateways struct {
	// New builds a sink.
	New func(t *testing.T, table string, n *sinks.Neighbours) sinks.Sink
	// Exec runs a statement, and Expect compares a query's rows, which are separated by spaces.
	Exec   func(t *testing.T, statement string)
	Expect func(t *testing.T, query, want string)
}

// GatewayCases lists the tests. Each needs an empty database.
func GatewayCases() map[string]func(Gateways, *testing.T) {
	return map[string]func(Gateways, *testing.T){
		"OwnTables": Gateways.ownTables, "Move": Gateways.move, "Resumed": Gateways.resumed, "OlderVersion": Gateways.olderVersion,
		"SingleTable": Gateways.singleTable, "Race": Gateways.race, "Rewind": Gateways.rewind,
	}
}

func twoGateways(t *testing.T, first *DB) {
	for name, test := range GatewayCases() {
		t.Run(name, func(t *testing.T) {
			d := first.New(t)
			test(Gateways{
				New: func(t *testing.T, table string, n *sinks.Neighbours) sinks.Sink {
					target := Raw()
					target.Table = table
					sink, err := sqlsink.NewServer(d.Config(d.Addr, d.Space, target, sinks.Env{Neighbours: n}))
					Must(t, err)
					return sink
				},
				Exec:   func(t *testing.T, statement string) { d.Exec(t, statement) },
				Expect: func(t *testing.T, query, want string) { t.Helper(); d.Expect(t, query, want) },
			}, t)
		})
	}
}

// gatewayLane is one lane of a gateway, with a log that the test scripts.
type gatewayLane struct {
	sinks.Sink
	t  *testing.T
	id sinks.Identity

	current  []string
	finished map[string]sinks.TopicEnds
	// refusal is what the log answers to a handover. handovers lists those that it has accepted.
	refusal   error
	handovers []sinks.Handover
}

func (g Gateways) lane(t *testing.T, gateway string, lane, lanes uint32) *gatewayLane {
	l := &gatewayLane{Sink: g.New(t, "{topic}", &sinks.Neighbours{Gateway: gateway, Self: "pg"}), t: t, finished: map[string]sinks.TopicEnds{}}
	t.Cleanup(func() { _ = l.Close() })
	l.id = sinks.Identity{
		Gateway: gateway, LogID: "log-" + gateway, Sink: "pg", Node: "n1", Lane: lane,
		Next: record.BatchID{Lane: lane, Seq: 1}, Newest: record.BatchID{Lane: lane, Seq: 100},
		Topics: &sinks.LaneTopics{
			Lanes: lanes,
			List:  func() (_, _ []string) { return slices.Clone(l.current), slices.Collect(maps.Keys(l.finished)) },
			Finished: func(_ context.Context, topic string) (sinks.TopicEnds, bool) {
				return l.finished[topic], true
			},
			Continue: func(_ context.Context, h sinks.Handover) (sinks.TopicEnds, error) {
				if l.refusal == nil {
					l.handovers = append(l.handovers, h)
				}
				return nil, l.refusal
			},
		},
	}
	return l
}

// reopen opens the lane in its next term.
func (l *gatewayLane) reopen() error {
	Must(l.t, l.Close())
	l.id.Term++
	return l.Open(l.t.Context(), l.id)
}

func (l *gatewayLane) opened() *gatewayLane {
	l.t.Helper()
	Must(l.t, l.reopen())
	return l
}

// deliver sends one record of each topic, whose offset is the batch's number. A refused record would
// be dropped, so it fails the test.
func (l *gatewayLane) deliver(topics ...string) error {
	b := record.Batch{ID: l.id.Next, Gateway: l.id.Gateway, LogID: l.id.LogID, Term: l.id.Term, DropsRefused: true}
	b.Read = func(_ context.Context, fn func(*record.Record) error) error {
		for _, topic := range topics {
			if err := fn(&record.Record{Topic: topic, Offset: int64(b.ID.Seq), Value: []byte(l.id.Gateway)}); err != nil {
				return err
			}
		}
		return nil
	}
	err := l.Deliver(l.t.Context(), b, func(_ context.Context, refused []record.Refusal) error {
		if len(refused) > 0 {
			l.t.Errorf("gateway %s refuses %v", l.id.Gateway, refused)
		}
		return nil
	})
	if err == nil {
		l.id.Next.Seq++
	}
	return err
}

func (l *gatewayLane) finish(topic string, next int64) {
	l.t.Helper()
	l.finished[topic] = sinks.TopicEnds{"id": {int32(l.id.Lane): next}}
	Must(l.t, l.Sink.(sinks.Watcher).Watch(l.t.Context()))
}

// isBlocked expects an error that the batcher retries, and returns its text.
func (l *gatewayLane) isBlocked(words string, topics ...string) string {
	l.t.Helper()
	err := l.deliver(topics...)
	if err == nil || sinks.IsPermanent(err) || !strings.Contains(err.Error(), words) {
		l.t.Fatalf("gateway %s delivers %v: got %v, want a temporary error with %q", l.id.Gateway, topics, err, words)
	}
	return err.Error()
}

// validates expects a result of `validate --connect`.
func (g Gateways) validates(t *testing.T, gateway, table, topic string, status preflight.Status, words string) {
	t.Helper()
	var all []preflight.Result
	request := preflight.Request{Sink: "pg", Gateway: gateway, Topics: func() []string { return []string{topic} }}
	sink := g.New(t, table, &sinks.Neighbours{Gateway: gateway, Self: "pg"})
	sink.(preflight.Checker).Preflight(t.Context(), request, func(r preflight.Result) { all = append(all, r) })
	if !slices.ContainsFunc(all, func(r preflight.Result) bool { return r.Status == status && strings.Contains(r.Message, words) }) {
		t.Errorf("got %+v, want %v with %q", all, status, words)
	}
}

func statementIn(message string) string { return message[strings.LastIndex(message, "DELETE FROM"):] }

const ownedByA = `owned by sink "pg" of gateway "a"`

func (g Gateways) ownTables(t *testing.T) {
	a, b := g.lane(t, "a", 0, 1).opened(), g.lane(t, "b", 0, 1).opened()
	Must(t, a.deliver("x"))
	Must(t, a.deliver("eu:x"))
	Must(t, b.deliver("y"))
	b.isBlocked(ownedByA, "y", "z", "x")
	b.isBlocked(ownedByA, "X")
	g.validates(t, "b", "{topic}", "x", preflight.Failed, ownedByA)
	Must(t, a.opened().deliver("x", "z")) // the blocked batch has claimed nothing
	g.Expect(t, `SELECT (SELECT count(*) FROM x), (SELECT count(*) FROM y), (SELECT count(*) FROM z)`, "3|1|1")

	for _, l := range []*gatewayLane{a, b} { // as an adoption or an audit does
		closed := g.lane(t, l.id.Gateway, 0, 1).Sink.(sinks.Adoptable)
		claim, err := closed.Claim(t.Context())
		Must(t, err)
		marks, err := closed.Marks(t.Context())
		if err != nil || claim.LogID != l.id.LogID || len(marks) != 1 || marks[0].Next != l.id.Next.Seq {
			t.Errorf("gateway %s finds %+v, %+v, %v", l.id.Gateway, claim, marks, err)
		}
	}
	sameName, sameLog := g.lane(t, "b", 0, 1), g.lane(t, "c", 0, 1)
	sameName.id.LogID, sameLog.id.LogID = "another", a.id.LogID
	for _, l := range []*gatewayLane{sameName, sameLog} {
		if err := l.reopen(); !errors.Is(err, sinks.ErrForeign) {
			t.Errorf("gateway %s with log %s: got %v, want a foreign destination", l.id.Gateway, l.id.LogID, err)
		}
	}

	b.Sink = g.New(t, "{topic}", &sinks.Neighbours{Gateway: "b", Self: "renamed"})
	b.id.Was, b.id.Sink = "pg", "renamed"
	Must(t, b.opened().deliver("y"))
	message := a.isBlocked(`owned by sink "renamed" of gateway "b"`, "y")
	g.Exec(t, statementIn(message))
	Must(t, a.deliver("y"))
}

func (g Gateways) move(t *testing.T) {
	a0, a1, b := g.lane(t, "a", 0, 2).opened(), g.lane(t, "a", 1, 2).opened(), g.lane(t, "b", 0, 1).opened()
	Must(t, a0.deliver("x", "y"))
	a0.finish("x", 7)
	b.isBlocked("remove it from the receiver", "x")
	a1.finish("x", 9)
	g.validates(t, "b", "{topic}", "x", preflight.OK, `released by gateway "a"`)

	b.refusal = errors.New("records would be missing")
	b.isBlocked("records would be missing", "x")
	b.refusal = nil
	Must(t, b.deliver("x"))
	Must(t, b.opened().deliver("x"))
	if h := b.handovers; len(h) != 1 || !h[0].Begins || !maps.Equal(h[0].Ends["id"], map[int32]int64{0: 7, 1: 9}) {
		t.Errorf("the handovers are %+v", h)
	}
	b.isBlocked(ownedByA, "y")

	Must(t, a0.deliver("y"))
	a0.isBlocked(`of gateway "b"`, "x")
	a1.opened().isBlocked(`of gateway "b"`, "x")
	b.finish("x", 20)
	Must(t, a0.deliver("x"))
	if h := a0.handovers; len(h) != 1 || h[0].Ends["id"][0] != 20 {
		t.Errorf("the handovers of the move back are %+v", h)
	}
	g.Expect(t, `SELECT count(*) FROM x`, "4")
}

// resumed withdraws a release, by a record or by the configuration. A deposed leader releases nothing.
func (g Gateways) resumed(t *testing.T) {
	a, b := g.lane(t, "a", 0, 1).opened(), g.lane(t, "b", 0, 1).opened()
	Must(t, a.deliver("x", "y", "z"))
	a.finish("x", 1)
	a.finish("y", 1)
	clear(a.finished)
	Must(t, a.opened().deliver("x"))
	b.isBlocked(ownedByA, "x")
	a.current = []string{"y"}
	Must(t, a.Sink.(sinks.Watcher).Watch(t.Context()))
	b.isBlocked(ownedByA, "y")

	next := g.lane(t, "a", 0, 1)
	next.id.Term, next.id.Next = a.id.Term, a.id.Next
	next.opened()
	a.finished["z"] = nil
	if err := a.Sink.(sinks.Watcher).Watch(t.Context()); !errors.Is(err, sinks.ErrFenced) {
		t.Errorf("the deposed leader: got %v, want it fenced", err)
	}
	b.isBlocked(ownedByA, "z")
}

// olderVersion begins with the rows that version 0.5 leaves in the sink's own tables.
func (g Gateways) olderVersion(t *testing.T) {
	a0, a1, b := g.lane(t, "a", 0, 2).opened(), g.lane(t, "a", 1, 2).opened(), g.lane(t, "b", 0, 1)
	Must(t, a0.deliver("x", "y"))
	g.Exec(t, `DELETE FROM forebay_ledger WHERE target <> '{topic}'`)
	a0.current, a1.current = []string{"x", "y", "unused"}, []string{"x", "y", "unused"}
	for _, upgraded := range []*gatewayLane{a0, a1} {
		if err := b.reopen(); !errors.Is(err, sinks.ErrForeign) || !strings.Contains(err.Error(), "Upgrade all nodes") {
			t.Fatalf("got %v, want advice to upgrade", err)
		}
		upgraded.opened()
	}
	Must(t, b.opened().deliver("unused"))
	b.isBlocked(ownedByA, "x")
	b.isBlocked(ownedByA, "y")
	Must(t, a0.deliver("y"))
	a0.current, a1.current = nil, nil
	a0.finish("x", 1)
	a1.finish("x", 0)
	Must(t, b.deliver("x"))
	if len(b.handovers) != 1 {
		t.Errorf("the handovers are %+v", b.handovers)
	}
}

func (g Gateways) singleTable(t *testing.T) {
	a := g.lane(t, "a", 0, 1).opened()
	Must(t, a.deliver("x"))
	single := func(gateway, table string) error {
		l := g.lane(t, gateway, 0, 1)
		l.Sink, l.id.Sink, l.id.Topics = g.New(t, table, nil), "single", nil
		return l.reopen()
	}
	if err := single("b", "x"); !errors.Is(err, sinks.ErrForeign) || !strings.Contains(err.Error(), ownedByA) {
		t.Errorf("got %v, want a foreign destination", err)
	}
	g.validates(t, "b", "x", "x", preflight.Failed, ownedByA)
	Must(t, errors.Join(single("a", "x"), single("b", "y")))
	Must(t, a.opened().deliver("x"))
	a.isBlocked(`owned by sink "single" of gateway "b"`, "y")
}

func (g Gateways) race(t *testing.T) {
	lanes := []*gatewayLane{g.lane(t, "a", 0, 1), g.lane(t, "b", 0, 1)}
	errs := make([]error, len(lanes))
	var running sync.WaitGroup
	for i, l := range lanes {
		running.Go(func() {
			l.id.Term = 1
			for range 3 { // SQLite reports that a new file is busy
				if errs[i] = l.Open(t.Context(), l.id); errs[i] == nil {
					errs[i] = errors.Join(l.deliver("only_"+l.id.Gateway), l.deliver("x"))
					return
				}
			}
		})
	}
	running.Wait()
	if err := errors.Join(errs...); (errs[0] == nil) == (errs[1] == nil) || !strings.Contains(err.Error(), "is owned by") {
		t.Errorf("got %v, want one gateway to be blocked", errs)
	}
	g.Expect(t, `SELECT (SELECT count(*) FROM x), (SELECT count(*) FROM only_a), (SELECT count(*) FROM only_b)`, "1|1|1")
}

func (g Gateways) rewind(t *testing.T) {
	a, b := g.lane(t, "a", 0, 1).opened(), g.lane(t, "b", 0, 1).opened()
	Must(t, a.deliver("x", "y"))
	a.finish("x", 2)
	a.finish("y", 2)
	Must(t, b.deliver("x"))
	Must(t, a.Close())
	deletion := func(l *gatewayLane, topic string) (sinks.RowDeleter, sinks.Deletion) {
		what := sinks.Deletion{LogID: l.id.LogID, Tables: map[string][]string{topic: {topic}}}
		what.Topics, what.Spans = []string{topic}, []sinks.Span{{Topic: topic, First: 1, Last: 1}}
		return g.lane(t, l.id.Gateway, 0, 1).Sink.(interface{ Deleter() sinks.RowDeleter }).Deleter(), what
	}
	deleter, what := deletion(a, "x")
	if err := deleter.DeleteRows(t.Context(), what, 10); err == nil || !strings.Contains(err.Error(), `of gateway "b"`) {
		t.Errorf("the former owner deletes rows: %v", err)
	}
	deleter, what = deletion(b, "x")
	if count, err := deleter.CountRows(t.Context(), what); err != nil || !count.Inherited {
		t.Errorf("the new owner counts %+v, %v, want inherited rows", count, err)
	}
	deleter, what = deletion(a, "y")
	Must(t, deleter.DeleteRows(t.Context(), what, 10))
	b.isBlocked(ownedByA, "y")
	g.Expect(t, `SELECT (SELECT count(*) FROM x), (SELECT count(*) FROM y)`, "2|0")
}
