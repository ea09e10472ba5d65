package httpin

import (
	"context"
	"errors"
	"math"
	"net"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"forebay/internal/record"
	"forebay/replicate/state"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// memLog is a lane in memory, with the real state machine.
type memLog struct {
	t  testing.TB
	mu sync.Mutex
	st *state.State
	// slow makes blocks wait in pending until the test ends them.
	slow    bool
	pending []pendingBlock
	blocks  int
	records []record.Record
	held    string
	tooNew  error
}

type pendingBlock struct {
	block []byte
	done  func(error)
}

func newMemLog(t testing.TB) *memLog {
	l := &memLog{t: t, st: state.New()}
	if err := l.apply(state.Encode(state.Form{LogID: state.LogID{1}, Gateway: "g", Node: "n", Lanes: 1})); err != nil {
		t.Fatal(err)
	}
	return l
}

func (l *memLog) with(do func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	do()
}

func (l *memLog) apply(entry []byte) error { return l.st.Apply(l.st.AppliedIndex()+1, entry).Err }

func (l *memLog) commit(block []byte) error {
	for _, part := range record.Split(block) {
		if err := l.apply(part); err != nil {
			return err
		}
	}
	l.blocks++
	var d record.Decoder
	for err := d.Open(block, nil); ; {
		var r record.Record
		more, next := d.Next(&r)
		if !more {
			return errors.Join(err, next)
		}
		l.records = append(l.records, r)
	}
}

// endOldest completes the oldest pending block, and applies it if commit is set. The writer gets
// err, joined with any error of the state machine.
func (l *memLog) endOldest(commit bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.pending[0]
	l.pending = l.pending[1:]
	if commit {
		err = errors.Join(err, l.commit(p.block))
	}
	p.done(err)
}

// hurry commits the pending blocks. Later blocks are committed without waiting.
func (l *memLog) hurry() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.pending {
		p.done(l.commit(p.block))
	}
	l.slow, l.pending = false, nil
}

func (l *memLog) values() (values []string) {
	l.with(func() {
		for _, r := range l.records {
			values = append(values, string(r.Value))
		}
	})
	return values
}

func (l *memLog) Append(_ context.Context, block []byte, done func(error)) error {
	l.with(func() {
		if l.slow {
			l.pending = append(l.pending, pendingBlock{block, done})
		} else {
			done(l.commit(block))
		}
	})
	return nil
}

func (l *memLog) Held() (reason string, _ <-chan struct{}) {
	l.with(func() { reason = l.held })
	return reason, nil
}

func (l *memLog) TakesPosts() (err error) {
	l.with(func() { err = l.tooNew })
	return err
}

func (l *memLog) Position(topic string, partition int32) (p record.Position, ok bool) {
	l.with(func() { p, ok = l.st.Position(topic, partition) })
	return p, ok
}

func (l *memLog) SetBases(_ context.Context, bases []record.Base) (err error) {
	l.with(func() { err = l.apply(state.Encode(state.Bases{Bases: bases})) })
	return err
}

func (l *memLog) PostedFloor() (floor int64) {
	l.with(func() { floor = l.st.PostedFloor() })
	return floor
}

func (l *memLog) KeyClock() (clock int64) {
	l.with(func() { clock = l.st.KeyClock() })
	return clock
}

func (l *memLog) SetKeyClock(_ context.Context, clock int64) (err error) {
	l.with(func() { err = l.apply(state.Encode(state.SetKeyClock(clock))) })
	return err
}

func (l *memLog) KeyReceivers() (names []string) {
	l.with(func() { names = l.st.KeyReceivers() })
	return names
}

func (l *memLog) Receipt(at *record.Posted, key record.PostKey) (r record.Receipt, ok bool) {
	l.with(func() { r, ok = l.st.Receipt(at, key) })
	return r, ok
}

func (l *memLog) Receipts(at *record.Posted) (count int, next int64) {
	l.with(func() { count, next = l.st.Receipts(at) })
	return count, next
}

// rig is one lane and three nodes: "leader", "heir" and "entry". Each node has a router. Either
// "leader" or "heir" leads the lane.
type rig struct {
	t       testing.TB
	log     *memLog
	metrics *Metrics
	routers map[string]*Router
	serving sync.WaitGroup

	mu       sync.Mutex
	limits   Limits
	pressure time.Duration
	leader   string
	writer   *Writer
	endTerm  func()
	// deaf is a node that reads its links and never answers.
	deaf string
}

func newRig(t testing.TB) *rig {
	r := &rig{t: t, log: newMemLog(t), limits: Limits{Window: time.Minute, Keys: math.MaxInt32}, routers: map[string]*Router{}}
	r.metrics, _ = NewMetrics(nil)
	for _, node := range []string{"leader", "heir", "entry"} {
		r.routers[node] = NewRouter(rigNode{r, node}, 1<<20, r.metrics)
	}
	r.elect("leader")
	t.Cleanup(func() {
		r.log.hurry()
		r.endTerm()
		for _, router := range r.routers {
			router.Close()
		}
		r.serving.Wait()
	})
	return r
}

func (r *rig) with(do func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	do()
}

// elect ends the term, and starts one on the node.
func (r *rig) elect(node string) {
	if r.endTerm != nil {
		r.endTerm()
	}
	w := NewWriter(WriterConfig{
		Lanes: 1, Compression: record.S2, Metrics: r.metrics,
		Limits: func(name string) (l Limits, ok bool) {
			r.with(func() { l = r.limits })
			return l, name != "unknown"
		},
		Admit: func(int) (wait time.Duration) {
			r.with(func() { wait = r.pressure })
			return wait
		},
	}, r.log)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { w.Run(ctx) })
	r.endTerm = func() { cancel(); running.Wait() }
	r.with(func() { r.leader, r.writer = node, w })
}

// send posts at a node. The answer comes on the channel.
func (r *rig) send(node string, p *Post) <-chan Answer {
	answer := make(chan Answer, 1)
	go func() { answer <- r.routers[node].Send(context.Background(), p) }()
	return answer
}

func (r *rig) want(answer <-chan Answer, outcome Outcome, first int64) Answer {
	r.t.Helper()
	a := <-answer
	if a.Outcome != outcome || a.First != first {
		r.t.Fatalf("the answer is %+v, want outcome %d with offset %d", a, outcome, first)
	}
	return a
}

func post(key string, values ...string) *Post {
	p := &Post{Receiver: "web", Topic: "events"}
	for _, v := range values {
		p.Values = append(p.Values, []byte(v))
	}
	if key != "" {
		p.SetKey(key)
	}
	return p
}

// rigNode implements Cluster.
type rigNode struct {
	*rig
	name string
}

func (rigNode) Lanes() uint32  { return 1 }
func (rigNode) Stopping() bool { return false }

func (n rigNode) Leader(uint32) (*Writer, string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.leader == n.name {
		return n.writer, ""
	}
	return nil, n.leader
}

func (n rigNode) Dial(_ context.Context, node string) (net.Conn, error) {
	n.mu.Lock()
	deaf := n.deaf == node
	n.mu.Unlock()
	if n.routers[node] == nil {
		return nil, errors.New("connection refused")
	}
	near, far := net.Pipe()
	n.serving.Go(func() {
		defer func() { _ = far.Close() }()
		for buffer := make([]byte, 4096); deaf; {
			if _, err := far.Read(buffer); err != nil {
				return
			}
		}
		n.routers[node].Serve(context.Background(), far)
	})
	return near, nil
}
