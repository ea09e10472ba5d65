package receiver

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestOldRecordsFromATieredStorage: Kafka 3.6 and 3.7 return such records only if they are loaded
// before the poll ends.
func TestOldRecordsFromATieredStorage(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "a")
	b.produce(numbered("a", 1, 0, 10)...)
	b.k.ControlKey(int16(kmsg.Fetch), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		b.k.KeepControl()
		req := kreq.(*kmsg.FetchRequest)
		if req.MaxWaitMillis > 1500 || len(req.Topics) == 0 {
			return nil, nil, false
		}
		return withoutRecords(req, 0), nil, true
	})
	l := newMemLog(t)
	start(t, b.config("a"), l)
	l.await("the old records", func() bool { return l.total() == 10 })
}

// TestAQuotaIsSaid: a throttle that outlasts the session timeout shows in the status, and the
// receiver stays in the group. Reading resumes when the throttle ends.
func TestAQuotaIsSaid(t *testing.T) {
	t.Parallel()
	const session, throttle = 2 * time.Second, 3 * time.Second
	b := newBroker(t, 1, "a")
	b.produce(numbered("a", 1, 0, 10)...)
	joins := b.countRequests(kmsg.JoinGroup)
	type moment struct {
		at    time.Time
		joins int64
	}
	throttled := make(chan moment, 1)
	// Like Kafka from 2.0 on, the broker answers the first fetch at once, without records. The
	// client holds the next one back.
	b.k.ControlKey(int16(kmsg.Fetch), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		resp := kreq.(*kmsg.FetchRequest).ResponseKind().(*kmsg.FetchResponse)
		resp.ThrottleMillis = int32(throttle.Milliseconds())
		throttled <- moment{time.Now(), joins.Load()}
		return resp, nil, true
	})
	l := newMemLog(t)
	cfg := b.config("a")
	cfg.SessionTimeout = session
	r := start(t, cfg, l)
	r.awaitStatus("the quota", func(s Status) bool { return strings.Contains(s.Problem, "quota") && s.Joined })
	began := <-throttled
	l.await("the records", func() bool { return l.total() == 10 })
	if waited := time.Since(began.at); waited < throttle {
		t.Errorf("the records came after %v of a throttle of %v", waited, throttle)
	}
	// Kafka takes a commit only from a member.
	poll(t, "the commit", func() int64 { return b.committed("g", "a", 0) }, func(o int64) bool { return o == 10 })
	if n := joins.Load(); began.joins == 0 || n != began.joins {
		t.Errorf("%d requests to join, and %d before the throttle", n, began.joins)
	}
	onceInOrder(t, l, "a", 10)
}

// slowLine lets a few bytes through at a time.
type slowLine struct {
	net.Conn
	perSecond int
}

func (c slowLine) Read(p []byte) (int, error) {
	p = p[:min(len(p), c.perSecond/50)]
	n, err := c.Conn.Read(p)
	// The sleep simulates the link's speed.
	time.Sleep(time.Duration(n) * time.Second / time.Duration(c.perSecond))
	return n, err
}

// TestASlowLineGetsItsRecords: a response may exceed the request timeout as long as bytes keep
// coming.
func TestASlowLineGetsItsRecords(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "a")
	recs := numbered("a", 1, 0, 20)
	for _, r := range recs {
		r.Value = append(r.Value, make([]byte, 50<<10)...)
	}
	b.produce(recs...)
	cfg := b.config("a")
	cfg.RequestTimeout = 400 * time.Millisecond
	cfg.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, network, address)
		return slowLine{c, 1 << 20}, err
	}
	l := newMemLog(t)
	start(t, cfg, l)
	l.await("a MiB, which takes a second", func() bool { return l.total() == 20 })
}
