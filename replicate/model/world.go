package model

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// Mistake is a bug that can be injected into the model.
type Mistake int

// The mistakes.
const (
	None Mistake = iota
	// NoBarrier: a new leader delivers before it has applied the commits of earlier leaders.
	NoBarrier
	// NoFloor: the log drops applied entries that sinks still need.
	NoFloor
	// NewestSnapshot: a follower that is too far behind gets the newest snapshot, not the floor's.
	NewestSnapshot
	// DoneFirst: the cursor moves before the sink has the batch.
	DoneFirst
	// RefusedLate: refusals are recorded after the sink has made the batch durable.
	RefusedLate
	// NoFence: an exactly-once sink takes a batch from a deposed leader.
	NoFence
	// EarlyAck: offsets are acknowledged when a block is proposed.
	EarlyAck
	// EmptiedVotes: a node whose disk was emptied votes at once.
	EmptiedVotes
	// NoSkip: batch numbers are reused after a recovery from one disk.
	NoSkip
	// OwnOffsets: after a lost block, a receiver continues at its own offset, not the log's.
	OwnOffsets
	// OtherHistory: a receiver reads on although Kafka's history has changed.
	OtherHistory
	// ForgetsRefused: a batch's refusals are forgotten once the sink has the batch.
	ForgetsRefused
	// NoSpare: after a start, followers get no snapshot until the state has caught up.
	NoSpare
	// GathersAtOnce: a run begins with a batch that the sink may have got alone.
	GathersAtOnce
)

// Violation is an invariant that did not hold.
type Violation struct {
	Seed uint64
	Step int
	What string
	// Trace holds the last steps before the violation.
	Trace []string
}

// Error includes the seed, so the run can be replayed.
func (v *Violation) Error() string {
	return fmt.Sprintf("seed %d, step %d: %s\n%s", v.Seed, v.Step, v.What, strings.Join(v.Trace, "\n"))
}

// abort is the panic value that ends a run.
type abort string

// World is one run.
type World struct {
	rng     *rand.Rand
	mistake Mistake
	tracing bool
	trace   []string
	step    int

	now    int64
	nodes  []*node
	cut    [][]bool // cut[a][b]: nothing from a reaches b
	fresh  byte     // the last incarnation that was assigned
	source *source
	sinks  []*sink
	// late are unfinished deliveries of deposed leaders.
	late []*delivery
	// pool holds entries that may be proposed once more.
	pool      []entry
	passed    map[string][]int32 // the records that Kafka had, by the data of an advance
	oracle    oracle
	faultFree bool // no more faults
	sealer    *record.Sealer

	// withLetters adds dead letters and redrives. letters holds their serials, and originals the
	// record that each stands for.
	withLetters bool
	letters     map[letterKey]int32
	originals   map[int32]int32
	// withRuns lets the sinks gather.
	withRuns bool
	// withCheckpoints lets the leaders write checkpoints.
	withCheckpoints bool
	// posts is nil in a run without an HTTP receiver.
	posts *posts
}

const (
	traceLength = 60
	runSteps    = 1000
)

// Run plays a seed. It returns nil if all invariants held.
func Run(seed uint64, mistake Mistake) *Violation {
	v := run(seed, mistake, false)
	if v == nil {
		return nil
	}
	if again := run(seed, mistake, true); again != nil {
		return again // with its trace
	}
	v.What += " (and not when it was played again)"
	return v
}

func run(seed uint64, mistake Mistake, tracing bool) (v *Violation) {
	w := newWorld(seed, mistake)
	w.tracing = tracing
	defer func() {
		switch what := recover().(type) {
		case nil:
		case abort:
			v = &Violation{Seed: seed, Step: w.step, What: string(what), Trace: w.trace}
		default:
			panic(fmt.Sprintf("seed %d, step %d: %v\n%s", seed, w.step, what, strings.Join(w.trace, "\n")))
		}
	}()
	w.play()
	return nil
}

func (w *World) play() {
	for range runSteps {
		w.step++
		w.act()
	}
	w.quiesce()
}

func newWorld(seed uint64, mistake Mistake) *World {
	w := &World{
		passed: map[string][]int32{},
		rng:    rand.New(rand.NewPCG(seed, 0x466f7265626179)), mistake: mistake,
		now: 1_700_000_000_000, sealer: record.NewSealer(record.None),
		withLetters: mistake == None && seed%2 == 1, letters: map[letterKey]int32{}, originals: map[int32]int32{},
	}
	w.withRuns = (mistake == None && seed%5 == 3) || mistake == GathersAtOnce
	w.withCheckpoints = mistake == None && (seed%7 == 1 || seed%7 == 4 || seed%7 == 5)
	w.oracle.reset()
	w.source = newSource(w)
	if mistake == None && seed%4 >= 2 {
		w.posts = newPosts()
	}
	w.sinks = []*sink{{name: "ledger", kind: fenced}, {name: "named", kind: named}, {name: "plain", kind: repeating}}
	for _, s := range w.sinks {
		s.gone = map[int32]bool{}
	}
	size := []int{1, 3, 3, 3, 5}[w.rng.IntN(5)]
	for i := range max(size, 3) {
		w.nodes = append(w.nodes, &node{w: w, at: i, wanted: i < size, voted: nobody, first: 1})
		w.cut = append(w.cut, make([]bool, max(size, 3)))
	}
	for _, n := range w.nodes {
		n.who = w.identity(n.at)
	}
	w.form(size)
	return w
}

// chance is true once in n times.
func (w *World) chance(n int) bool { return w.rng.IntN(n) == 0 }

func (w *World) fail(format string, args ...any) { panic(abort(fmt.Sprintf(format, args...))) }

func (w *World) note(format string, args ...any) {
	if !w.tracing {
		return
	}
	if len(w.trace) == traceLength {
		w.trace = append(w.trace[:0], w.trace[1:]...)
	}
	w.trace = append(w.trace, fmt.Sprintf("%4d ", w.step)+fmt.Sprintf(format, args...))
}

// event is one possible step, with its relative weight.
type event struct {
	weight int
	do     func(w *World)
}

func events() []event {
	someone := func(do func(w *World, n *node)) func(*World) {
		return func(w *World) { do(w, w.nodes[w.rng.IntN(len(w.nodes))]) }
	}
	leading := func(do func(n *node)) func(*World) {
		return func(w *World) {
			if n := w.aLeader(); n != nil {
				do(n)
			}
		}
	}
	return []event{
		{150, func(w *World) { w.replicateSome() }},
		{150, someone(func(w *World, n *node) { n.apply(1 + w.rng.IntN(12)) })},
		{50, someone(func(w *World, n *node) { w.timeout(n) })},
		{8, someone(func(_ *World, n *node) { n.snapshot() })},
		{3, someone(func(_ *World, n *node) { n.crash() })},
		{25, someone(func(_ *World, n *node) { n.start() })},
		{3, func(w *World) { w.cutSome() }},
		{30, func(w *World) { w.healSome() }},
		{1, someone(func(_ *World, n *node) { n.wipe() })},
		{30, func(w *World) { w.source.step() }},
		{60, leading((*node).open)},
		{60, leading((*node).receive)},
		{20, leading((*node).cutBatch)},
		{150, leading((*node).deliver)},
		{20, leading((*node).retain)},
		{12, leading((*node).reconcile)},
		{4, leading((*node).administer)},
		{8, leading((*node).proposeAgain)},
		{6, func(w *World) { w.writeLate() }},
		{6, func(w *World) { w.restore() }},
		{1, func(w *World) { w.loseAllButOne() }},
	}
}

func (w *World) act() {
	w.now += w.rng.Int64N(500)
	all := events()
	total := 0
	for _, e := range all {
		total += e.weight
	}
	pick := w.rng.IntN(total)
	for _, e := range all {
		pick -= e.weight
		if pick < 0 {
			e.do(w)
			return
		}
	}
}

// aLeader returns a node that believes it leads, or nil.
func (w *World) aLeader() *node {
	at := w.rng.IntN(len(w.nodes))
	for i := range w.nodes {
		if n := w.nodes[(at+i)%len(w.nodes)]; n.up && n.lead != nil {
			return n
		}
	}
	return nil
}

func (w *World) cutSome() {
	a, b := w.rng.IntN(len(w.nodes)), w.rng.IntN(len(w.nodes))
	switch w.rng.IntN(3) {
	case 0: // one direction
		w.cut[a][b] = a != b
	case 1: // a pair
		w.cut[a][b], w.cut[b][a] = a != b, a != b
	default: // a node from all others
		for i := range w.nodes {
			w.cut[a][i], w.cut[i][a] = i != a, i != a
		}
	}
	w.note("cut")
}

func (w *World) healSome() {
	for a := range w.nodes {
		for b := range w.nodes {
			w.cut[a][b] = w.cut[a][b] && w.chance(3)
		}
	}
	w.note("mended")
}

// reaches reports whether a message arrives. Apart from cuts, one message in ten is lost.
func (w *World) reaches(a, b *node) bool {
	return a == b || (!w.cut[a.at][b.at] && b.up && (w.faultFree || !w.chance(10)))
}

// ok reports whether an entry was accepted.
func ok(out state.Outcome) bool { return out.Err == nil }
