package receiver

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// awaitPartition waits until a partition has the given state and end, and its detail contains
// word.
func (r *running) awaitPartition(topic string, partition int32, state, word string, end int64) Status {
	r.t.Helper()
	return r.awaitStatus(state+" with "+word, func(s Status) bool {
		p := s.partition(topic, partition)
		return p.State == state && strings.Contains(p.Detail, word) && p.End == end && (word != "" || p.Detail == "")
	})
}

// cable is a connection to the brokers that a test can pull.
type cable struct {
	mu    sync.Mutex
	out   bool
	conns []net.Conn
}

func (c *cable) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.out {
		return nil, errors.New("the cable is out")
	}
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err == nil {
		c.conns = append(c.conns, conn)
	}
	return conn, err
}

func (c *cable) pull(out bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.out = out
	for _, conn := range c.conns {
		_ = conn.Close()
	}
	c.conns = nil
}

func TestStatusWhileNoBrokerAnswers(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "a")
	b.produce(numbered("a", 1, 0, 10)...)
	var c cable
	cfg, l := b.config("a"), newMemLog(t)
	cfg.Dial = c.dial
	r := start(t, cfg, l)
	l.await("the records", func() bool { return l.total() == 10 })
	r.awaitPartition("a", 0, StateConsuming, "", 10)

	c.pull(true)
	if s := r.awaitPartition("a", 0, StateUnreachable, "no broker is reachable", -1); !strings.Contains(s.Problem, "cannot reach any Kafka broker") {
		t.Errorf("problem %q", s.Problem)
	}
	if n := testutil.CollectAndCount(r.metrics.lag); n != 0 {
		t.Errorf("%d lags are told that are not known", n)
	}
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	r = start(t, cfg, l)
	if p := r.awaitPartition("a", 0, StateUnreachable, "no broker is reachable", -1).partition("a", 0); p.Next != 10 {
		t.Errorf("after a restart: %+v", p)
	}
	c.pull(false)
	r.awaitPartition("a", 0, StateConsuming, "", 10)
}

func TestStatusOfAPartitionThatIsNotRead(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		key         kmsg.Key
		err         *kerr.Error
		state, word string
		end         int64
	}{
		"its leader does not answer": {kmsg.ListOffsets, kerr.NotLeaderForPartition, StateUnreachable, "broker 0", -1},
		"reading is not permitted":   {kmsg.Fetch, kerr.TopicAuthorizationFailed, StateFailing, "TOPIC_AUTHORIZATION_FAILED", 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBroker(t, 2, "a")
			r := start(t, b.config("a"), newMemLog(t))
			r.awaitPartition("a", 1, StateConsuming, "", 0)
			fault := b.k.Fault(kfake.Fault{Keys: []kmsg.Key{c.key, kmsg.Fetch}, Topic: "a", Partitions: []int32{1}, Err: c.err, Count: -1})
			r.awaitPartition("a", 1, c.state, c.word, c.end)
			r.awaitPartition("a", 0, StateConsuming, "", 0)
			fault.Remove()
			r.awaitPartition("a", 1, StateConsuming, "", 0)
		})
	}
}

func TestStatusOfAPartitionThatLosesItsLeader(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2, "a")
	r := start(t, b.config("a"), newMemLog(t))
	r.awaitPartition("a", 1, StateConsuming, "", 0)
	req := kmsg.NewPtrMetadataRequest()
	metadata, err := req.RequestWith(t.Context(), b.cl)
	if err != nil {
		t.Fatal(err)
	}
	for i, p := range metadata.Topics[0].Partitions {
		if p.Partition == 1 {
			metadata.Topics[0].Partitions[i].Leader = -1
		}
	}
	b.k.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
		b.k.KeepControl()
		answer := *metadata
		answer.Version = req.GetVersion()
		return &answer, nil, true
	})
	r.awaitPartition("a", 1, StateNoLeader, "has no leader", -1)
	r.awaitPartition("a", 0, StateConsuming, "", 0)
}

func TestStatusOfAMissingTopicAndOfARefusedJoin(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "a")
	refused := b.k.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.JoinGroup}, Err: kerr.GroupAuthorizationFailed, Count: -1})
	r := start(t, b.config("a", "later"), newMemLog(t))
	r.awaitPartition("a", 0, StateUnassigned, `failed to join consumer group "g" (GROUP_AUTHORIZATION_FAILED: `, 0)
	r.awaitPartition("later", -1, StateNoTopic, `topic "later" does not exist`, -1)
	refused.Remove()
	if err := b.k.CreateTopic("later", 1, nil); err != nil {
		t.Fatal(err)
	}
	if s := r.awaitPartition("later", 0, StateConsuming, "", 0); len(s.Partitions) != 2 {
		t.Errorf("partitions %+v", s.Partitions)
	}
}

// TestNoBrokerIsAllThatIsSaid: the status must not say "reading goes on" when all brokers are
// away.
func TestNoBrokerIsAllThatIsSaid(t *testing.T) {
	r := &Receiver{problems: map[string]string{problemGroup: "reading goes on", problemKafka: "no broker answers"}}
	if got := r.problemText(); got != "no broker answers" {
		t.Errorf("got %q", got)
	}
}
