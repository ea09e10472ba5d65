package e2e_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/receiver"
)

// lanes are the receivers of a gateway with several lanes, each with a log in memory. To a real
// Kafka they look like a cluster.
type lanes struct {
	t     *testing.T
	b     *broker
	conf  receiver.Config
	logs  []*laneLog
	leads []*leader // the current leader of each lane
}

func newLanes(t *testing.T, b *broker, n int, topics ...string) *lanes {
	t.Helper()
	g := &lanes{t: t, b: b, logs: make([]*laneLog, n), leads: make([]*leader, n), conf: receiver.Config{
		Brokers: b.cluster.Brokers(), Group: b.prefix, Topics: topics, Lanes: uint32(n),
	}}
	for k := range n {
		g.logs[k] = newLaneLog()
	}
	return g
}

// leader is a lane's receiver. It has its own connections, so it can be killed like a process.
type leader struct {
	*receiver.Receiver
	t     *testing.T
	term  *laneTerm
	began time.Time
	seen  *prometheus.Registry
	stop  context.CancelFunc
	ended chan error

	mu    sync.Mutex
	dead  bool
	conns []net.Conn
}

// lead begins a lane's next term with a new receiver. The previous leader is deposed.
func (g *lanes) lead(k int) *leader {
	g.t.Helper()
	l := &leader{
		t: g.t, term: g.logs[k].elect(), began: time.Now(), seen: prometheus.NewRegistry(),
		ended: make(chan error, 1),
	}
	conf := g.conf
	conf.Registerer = l.seen
	conf.Lane, conf.InstanceID, conf.Dial = uint32(k), fmt.Sprintf("%s-lane-%d", g.conf.Group, k), l.dial
	if testing.Verbose() {
		conf.Logger = slog.New(slog.NewTextHandler(g.t.Output(), nil)).With("term", l.term.number)
	}
	r, err := receiver.New(conf, l.term)
	if err != nil {
		g.t.Fatal(err)
	}
	l.Receiver = r
	ctx, stop := context.WithCancel(context.Background())
	l.stop = stop
	go func() {
		l.ended <- r.Run(ctx)
		l.term.close()
	}()
	g.t.Cleanup(func() { _ = l.end() })
	g.leads[k] = l
	return l
}

// end stops a receiver gracefully, and returns the result of Run.
func (l *leader) end() error {
	l.t.Helper()
	l.stop()
	select {
	case err := <-l.ended:
		l.ended <- err
		return err
	case <-time.After(time.Minute):
		l.t.Fatal("a receiver does not end")
		return nil
	}
}

// kill ends a receiver like kill -9: its connections close, and it cannot open new ones.
func (l *leader) kill() {
	l.mu.Lock()
	l.dead = true
	for _, c := range l.conns {
		_ = c.Close()
	}
	l.mu.Unlock()
	l.stop()
}

func (l *leader) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.dead {
		return nil, errors.Join(net.ErrClosed, c.Close())
	}
	l.conns = append(l.conns, c)
	return c, nil
}

// first waits for the term's first block, and returns how long it took.
func (l *leader) first() time.Duration {
	l.t.Helper()
	var at time.Time
	await.That(l.t, "the new leader's first block", func() bool {
		for _, b := range l.term.blocks() {
			if b.term == l.term.number {
				at = b.at
				return true
			}
		}
		return false
	}, func() string { return fmt.Sprintf("%+v", l.Status()) })
	return at.Sub(l.began)
}

// counted reads one of the receiver's counters.
func (l *leader) counted(name string) float64 {
	l.t.Helper()
	families, err := l.seen.Gather()
	if err != nil {
		l.t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == "forebay_receiver_"+name {
			return f.GetMetric()[0].GetCounter().GetValue()
		}
	}
	l.t.Fatalf("no counter %s", name)
	return 0
}

// sessions returns the session count of each lane's leader. Every rebalance adds one.
func (g *lanes) sessions() []float64 {
	g.t.Helper()
	var n []float64
	for _, l := range g.leads {
		n = append(n, l.counted("sessions_total"))
	}
	return n
}

// caughtUp waits until the logs have all records of the topics and no rebalance is under way. Then
// every partition is being read, and the lanes' shares of the rate add up to one.
func (g *lanes) caughtUp(topics ...string) {
	g.t.Helper()
	ends := g.b.ends(topics...)
	missing := func() (all []string) {
		for p, end := range ends {
			k := receiver.Lane(p.topic, p.partition, g.conf.Lanes)
			if next := g.logs[k].end(p); next < end {
				all = append(all, fmt.Sprintf("lane %d has %v up to %d of %d", k, p, next, end))
			}
		}
		var share float64
		read := map[partitionID]bool{}
		for _, l := range g.leads {
			s := l.Status()
			share += s.Share
			for _, p := range s.Partitions {
				if p.State == receiver.StateConsuming {
					read[partitionID{p.Topic, p.Partition}] = true
				}
			}
		}
		if len(read) != len(ends) || share < 0.999 || share > 1.001 {
			all = append(all, fmt.Sprintf("%d of %d partitions are read, and the shares are %v in all",
				len(read), len(ends), share))
		}
		return all
	}
	await.That(g.t, "the lanes to have all", func() bool { return len(missing()) == 0 },
		func() string { return lines(missing()) }, g.show)
}

func (g *lanes) show() string {
	var all []string
	for k, l := range g.leads {
		all = append(all, fmt.Sprintf("lane %d, term %d: %+v", k, l.term.number, l.Status()))
	}
	return lines(all)
}

// stream produces to all partitions of a topic until the test ends or stop is called.
func (b *broker) stream(topic string, partitions int32, every time.Duration) (stop func()) {
	b.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.cluster.Internal()...),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	if err != nil {
		b.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(b.t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer client.Close()
		tick := time.NewTicker(every)
		defer tick.Stop()
		for n := 0; ; n++ {
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
			for p := range partitions {
				client.Produce(ctx, &kgo.Record{Topic: topic, Partition: p, Value: fmt.Append(nil, n)}, nil)
			}
		}
	}()
	var once sync.Once
	stop = func() { once.Do(func() { cancel(); <-ended }) }
	b.t.Cleanup(stop)
	return stop
}

// HARD-CASES 31: a lane's new leader has its partitions at once, and no other lane notices. The
// previous leader may be dead, or deposed without knowing it. Partitions and topics that are added
// later reach their lanes, although the member that led the group is gone.
func TestALaneIsTakenOver(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	topic, later := b.topic("t", 6), b.prefix+"-later"
	g := newLanes(t, b, 3, topic, later)
	for k := range g.leads {
		g.lead(k)
	}
	b.stream(topic, 6, 5*time.Millisecond)
	for _, l := range g.leads {
		l.first()
	}
	g.caughtUp(topic) // the initial rebalances are over
	for round := range 2 * len(g.leads) {
		k, before := round%len(g.leads), g.sessions()
		old := g.leads[k]
		dead := round < len(g.leads)
		if dead {
			old.kill()
		}
		l := g.lead(k)
		t.Logf("lane %d: the first block %v after its term began", k, l.first())
		if !dead {
			select {
			case err := <-old.ended:
				old.ended <- err
				if !errors.Is(err, record.ErrLeadLost) {
					t.Errorf("the deposed leader of lane %d ended with %v", k, err)
				}
			case <-time.After(time.Minute):
				t.Fatalf("the deposed leader of lane %d does not end", k)
			}
		}
		before[k] = 1
		if now := g.sessions(); !slices.Equal(now, before) {
			t.Errorf("sessions of the lanes after lane %d was taken over: %v, want %v", k, now, before)
		}
	}
	if _, err := b.admin.UpdatePartitions(t.Context(), 12, topic); err != nil {
		t.Fatal(err)
	}
	b.create(later, 4)
	b.stream(later, 4, 50*time.Millisecond)
	added, err := kgo.NewClient(kgo.SeedBrokers(b.cluster.Internal()...),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer added.Close()
	for p := range int32(12) {
		if err := added.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Partition: p}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	g.caughtUp(topic, later)
}

// HARD-CASES 32: the rate limits apply to the gateway, however many lanes share them. They hold
// while lanes join, while one is taken over, and while partitions are added.
func TestLanesShareTheRate(t *testing.T) {
	const rate = 3000
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("t", 5)
	b.backlog(topic, 5, 100_000)
	g := newLanes(t, b, 3, topic)
	g.conf.MaxRate = rate
	var all []*leader // the dead ones count, too
	g.lead(0)
	all = append(all, g.leads[0])
	var samples []sample
	look := func(within time.Duration, until func() bool) {
		t.Helper()
		await.Within(t, "the intake to go on", within, func() bool {
			s := sample{asked: time.Now()}
			for _, l := range all {
				s.taken += l.counted("records_total")
			}
			s.told = time.Now()
			samples = append(samples, s)
			return until()
		}, g.show)
	}
	lasts := func(d time.Duration) func() bool {
		end := time.Now().Add(d)
		return func() bool { return time.Now().After(end) }
	}
	begun := func(l *leader) func() bool { return func() bool { return l.counted("records_total") > 0 } }
	look(time.Minute, begun(g.leads[0]))
	for k := 1; k < 3; k++ {
		all = append(all, g.lead(k))
	}
	look(time.Minute, begun(g.leads[2]))
	look(time.Minute, lasts(3*time.Second))
	g.leads[1].kill()
	all = append(all, g.lead(1))
	look(time.Minute, begun(g.leads[1]))
	look(time.Minute, lasts(time.Second))
	if _, err := b.admin.UpdatePartitions(t.Context(), 8, topic); err != nil {
		t.Fatal(err)
	}
	look(time.Minute, func() bool { return g.leads[2].counted("sessions_total") > 1 })
	look(time.Minute, lasts(3*time.Second))
	for length, above := range map[time.Duration]float64{time.Second: 0.03, 5 * time.Second: 0.01} {
		fastest, slowest := extremes(samples, length, 100_000)
		t.Logf("in any %s: %.0f to %.0f records/s, %d samples", length, slowest, fastest, len(samples))
		if fastest > rate*(1+above) {
			t.Errorf("%.0f records/s in some %s, more than %.0f %% above %d", fastest, length, 100*above, rate)
		}
	}
}

// A lane is handed over on purpose. The appended offsets are committed, the member stays in the
// group, and the next leader continues at once.
func TestALaneIsHandedOver(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("t", 6)
	g := newLanes(t, b, 3, topic)
	for k := range g.leads {
		g.lead(k)
	}
	stop := b.stream(topic, 6, 5*time.Millisecond)
	for _, l := range g.leads {
		l.first()
	}
	g.caughtUp(topic)
	for k := range g.leads {
		before, began := g.sessions(), time.Now()
		if err := g.leads[k].end(); err != nil {
			t.Errorf("the leader of lane %d ended with %v", k, err)
		}
		ended := time.Since(began)
		for p, at := range b.committed(g.conf.Group) {
			if receiver.Lane(p.topic, p.partition, 3) == uint32(k) && at != g.logs[k].end(p) {
				t.Errorf("committed %d of %v, and the log is at %d", at, p, g.logs[k].end(p))
			}
		}
		l := g.lead(k)
		t.Logf("lane %d: ended in %v, the next one's first block after %v more", k, ended, l.first())
		before[k] = 1
		if now := g.sessions(); !slices.Equal(now, before) {
			t.Errorf("sessions of the lanes after lane %d was handed over: %v, want %v", k, now, before)
		}
	}
	stop()
	g.caughtUp(topic)
}

// backlog fills a topic's partitions evenly.
func (b *broker) backlog(topic string, partitions int32, n int) {
	b.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.cluster.Internal()...),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		b.t.Fatal(err)
	}
	defer client.Close()
	for i := range n {
		client.Produce(b.t.Context(), &kgo.Record{
			Topic: topic, Partition: int32(i) % partitions,
			Value: fmt.Append(nil, i),
		}, nil)
	}
	if err := client.Flush(b.t.Context()); err != nil {
		b.t.Fatal(err)
	}
}
