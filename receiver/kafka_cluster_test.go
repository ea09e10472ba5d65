package receiver

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kversion"

	"forebay/internal/record"
)

// newCluster is newBroker with further options.
func newCluster(t *testing.T, opts ...kfake.Opt) *broker {
	t.Helper()
	k, err := kfake.NewCluster(append([]kfake.Opt{
		kfake.NumBrokers(1), kfake.GroupMinSessionTimeout(100 * time.Millisecond),
		kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}),
	}, opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	b := &broker{t: t, k: k}
	b.cl = b.client()
	b.adm = kadm.NewClient(b.cl)
	t.Cleanup(func() { b.cl.Close(); k.Close() })
	return b
}

// filled is a cluster whose topics have one partition each, with n records numbered from first on.
func filled(t *testing.T, id string, topicIDs bool, first, n int, topics ...string) *broker {
	t.Helper()
	opts := []kfake.Opt{kfake.ClusterID(id), kfake.SeedTopics(1, topics...)}
	if !topicIDs {
		opts = append(opts, kfake.MaxVersions(kversion.V2_7_0()))
	}
	b := newCluster(t, opts...)
	for _, topic := range topics {
		b.produce(numbered(topic, 1, first, n)...)
	}
	return b
}

// switchLog can lose the lead at a chosen write.
type switchLog struct {
	*memLog
	crashIn atomic.Int32 // the write that fails, counted from 1; 0: none
}

func newSwitchLog(t *testing.T) *switchLog { return &switchLog{memLog: newMemLog(t)} }

func (l *switchLog) crashes() bool { return l.crashIn.Add(-1) == 0 }

func (l *switchLog) ReplaceTopic(ctx context.Context, c record.TopicChange, suspect uint64) error {
	if l.crashes() {
		return record.ErrLeadLost
	}
	return l.memLog.ReplaceTopic(ctx, c, suspect)
}

func (l *switchLog) Advance(ctx context.Context, a record.Advance) error {
	if l.crashes() {
		return record.ErrLeadLost
	}
	return l.memLog.Advance(ctx, a)
}

func (l *switchLog) Set(ctx context.Context, key, value string) error {
	if l.crashes() {
		return record.ErrLeadLost
	}
	return l.memLog.Set(ctx, key, value)
}

// awaitNumbers waits for the last of the wanted records of a topic, and then compares all. Each
// pair of bounds is a first number and a count.
func (l *switchLog) awaitNumbers(topic string, bounds ...int) {
	l.t.Helper()
	var got, want []string
	for i := 0; i < len(bounds); i += 2 {
		for _, rec := range numbered(topic, 1, bounds[i], bounds[i+1]) {
			want = append(want, string(rec.Value))
		}
	}
	l.await(want[len(want)-1], func() bool {
		got = nil
		for _, rec := range l.records[partKey(topic, 0)] {
			got = append(got, string(rec.Value))
		}
		return len(got) > 0 && got[len(got)-1] == want[len(want)-1]
	})
	if diff := cmp.Diff(want, got); diff != "" {
		l.t.Errorf("topic %s (-want +got):\n%s", topic, diff)
	}
}

// awaitWayOut waits until the status shows the command that accepts a cluster.
func (r *running) awaitWayOut(id string) {
	r.t.Helper()
	r.awaitStatus("the way out", func(s Status) bool {
		return strings.Contains(s.Problem, "`forebay receiver accept-cluster "+id+"`")
	})
}

func (r *running) accept(id string) *running {
	r.t.Helper()
	r.awaitWayOut(id)
	if err := r.AcceptCluster(r.t.Context(), id); err != nil {
		r.t.Fatal(err)
	}
	return r
}

// readFirst reads the ten records that each topic of a first cluster has, and stops.
func readFirst(t *testing.T, b *broker, topics ...string) *switchLog {
	t.Helper()
	l := newSwitchLog(t)
	r := start(t, b.config(topics...), l)
	for _, topic := range topics {
		l.awaitNumbers(topic, 0, 10)
	}
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	return l
}

// Topic b appears in the new cluster only after the switch.
func TestAnAcceptedClusterIsReadFromItsStart(t *testing.T) {
	t.Parallel()
	for _, ids := range [][2]bool{{true, true}, {true, false}, {false, true}, {false, false}} {
		t.Run(fmt.Sprint("topic ids ", ids), func(t *testing.T) {
			t.Parallel()
			l := readFirst(t, filled(t, "old", ids[0], 0, 10, "a", "b"), "a", "b")
			standby := filled(t, "new", ids[1], 100, 15, "a")
			r := start(t, standby.config("a", "b"), l).accept("new")
			l.awaitNumbers("a", 0, 10, 100, 15)
			if err := r.stop(); err != nil {
				t.Fatal(err)
			}
			standby.makeFilled("b", 1, 15)
			start(t, standby.config("a", "b"), l)
			l.awaitNumbers("b", 0, 10, 0, 15)
		})
	}
}

func TestACrashWhileAClusterIsAccepted(t *testing.T) {
	t.Parallel()
	for ids, writes := range map[bool]int32{true: 4, false: 5} {
		for crash := range writes {
			t.Run(fmt.Sprintf("topic ids %t, write %d", ids, crash+1), func(t *testing.T) {
				t.Parallel()
				l := readFirst(t, filled(t, "old", ids, 0, 10, "a"), "a")
				standby := filled(t, "new", ids, 100, 15, "a")
				standby.commit("g", "a", 0, 4)
				l.crashWhileAccepting(standby, "new", crash+1)
				start(t, standby.config("a"), l)
				l.awaitNumbers("a", 0, 10, 104, 11)
			})
		}
	}
}

// crashWhileAccepting accepts a cluster, and ends the term at one of the writes that follow.
func (l *switchLog) crashWhileAccepting(b *broker, id string, write int32) {
	l.t.Helper()
	l.crashIn.Store(write + 1) // the command itself writes first
	r := start(l.t, b.config("a"), l).accept(id)
	poll(l.t, "the crash", l.crashIn.Load, func(n int32) bool { return n <= 0 })
	_ = r.stop() // the error is the lost lead
}

// The node crashes during a switch, after the log has stored the standby's offset. That offset
// must not be used in the first cluster.
func TestBackAtTheFirstClusterAfterHalfASwitch(t *testing.T) {
	t.Parallel()
	first, standby := filled(t, "old", false, 0, 10, "a"), filled(t, "new", false, 100, 15, "a")
	l := readFirst(t, first, "a")
	standby.commit("g", "a", 0, 14)
	l.crashWhileAccepting(standby, "new", 5)
	first.produce(numbered("a", 1, 10, 10)...)
	start(t, first.config("a"), l).accept("old")
	l.awaitNumbers("a", 0, 20)
}

// An operator accepts a cluster, but the switch never happens. The acceptance must be cleared, or
// a mistyped address could cause a switch later.
func TestAnUnusedConsentEnds(t *testing.T) {
	t.Parallel()
	first, standby := filled(t, "old", true, 0, 10, "a"), filled(t, "new", true, 100, 15, "a")
	l := readFirst(t, first, "a")
	l.crashWhileAccepting(standby, "new", 1)
	first.produce(numbered("a", 1, 10, 10)...)
	start(t, first.config("a"), l)
	l.awaitNumbers("a", 0, 20)
	if accepted, _ := l.Value(acceptKey); accepted != "" {
		t.Errorf("cluster %s is still accepted", accepted)
	}
}

func TestTheSameClusterIDWithOtherTopicIDs(t *testing.T) {
	t.Parallel()
	l := readFirst(t, filled(t, "same", true, 0, 10, "a", "b"), "a", "b")
	r := start(t, filled(t, "same", true, 100, 15, "a", "b").config("a", "b"), l)
	r.awaitWayOut("same")
	if n := len(recordsOf(l.memLog, "a", 0)); n != 10 || r.Status().Joined {
		t.Errorf("%d records, %+v", n, r.Status())
	}
	r.accept("same")
	l.awaitNumbers("a", 0, 10, 100, 15)
	l.awaitNumbers("b", 0, 10, 100, 15)
}

// redirect sends all connections to one cluster, as a DNS name does.
type redirect struct {
	mu    sync.Mutex
	to    string
	conns []net.Conn
}

func (d *redirect) dial(ctx context.Context, network, _ string) (net.Conn, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	conn, err := new(net.Dialer).DialContext(ctx, network, d.to)
	if err == nil {
		d.conns = append(d.conns, conn)
	}
	return conn, err
}

func (d *redirect) point(b *broker) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.to = b.k.ListenAddrs()[0]
	for _, conn := range d.conns {
		_ = conn.Close()
	}
}

// The first cluster has had more elections, so its leader epochs are higher than the standby's.
func TestAFailOverDuringASession(t *testing.T) {
	t.Parallel()
	for _, ids := range []bool{true, false} {
		t.Run(fmt.Sprint("topic ids ", ids), func(t *testing.T) {
			t.Parallel()
			first, standby := filled(t, "old", ids, 0, 10, "a"), filled(t, "new", ids, 100, 15, "a")
			first.k.ShufflePartitionLeaders()
			var name redirect
			name.point(first)
			cfg := first.config("a")
			cfg.Dial = name.dial
			l := newSwitchLog(t)
			r := start(t, cfg, l)
			l.awaitNumbers("a", 0, 10)
			name.point(standby)
			r.accept("new")
			l.awaitNumbers("a", 0, 10, 100, 15)
		})
	}
}
