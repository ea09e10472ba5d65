package receiver

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// gateway is a lane of a gateway, with what it has logged.
type gateway struct {
	*running
	log *memLog

	mu   sync.Mutex
	said strings.Builder
}

func (g *gateway) Write(p []byte) (int, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.said.Write(p)
}

func (g *gateway) logged() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.said.String()
}

// of configures lane 0 of a gateway. A log with a higher number is younger. Log 0 stands for
// release 0.2, whose members name no log and send no pulse.
func (b *broker) of(name string, log int, topics ...string) Config {
	cfg := b.config(topics...)
	cfg.InstanceID = name + "-lane-0"
	if log > 0 {
		cfg.LogID, cfg.Formed = fmt.Sprint("log", log), time.Unix(int64(log), 0)
	}
	return cfg
}

// run starts a gateway that never counts silence as a stop, so that no test depends on timing.
func run(t *testing.T, cfg Config, log *memLog, change ...func(*ownership)) *gateway {
	t.Helper()
	g := &gateway{log: log}
	cfg.Logger = slog.New(slog.NewTextHandler(g, nil))
	r, err := New(cfg, log)
	if err != nil {
		t.Fatal(err)
	}
	r.owner.silence = time.Hour
	for _, c := range change {
		c(&r.owner)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s of %q:\n%s", cfg.InstanceID, cfg.LogID, g.logged())
		}
	})
	g.running = serve(t, r)
	return g
}

func (g *gateway) reads() *gateway {
	g.t.Helper()
	g.awaitStatus("reading", func(s Status) bool {
		for _, p := range s.Partitions {
			if p.State != StateConsuming {
				return false
			}
		}
		return s.Joined && s.Problem == ""
	})
	return g
}

func (g *gateway) refuses(words ...string) Status {
	g.t.Helper()
	return g.awaitStatus(fmt.Sprint("a problem with ", words), func(s Status) bool {
		for _, w := range words {
			if !strings.Contains(s.Problem, w) {
				return false
			}
		}
		return !s.Joined
	})
}

func (g *gateway) sessions() float64 { return testutil.ToFloat64(g.metrics.sessions) }

// kill ends a gateway without a last commit.
func (g *gateway) kill() {
	g.log.set(func() { g.log.deposed = true })
	_ = g.stop() // the error may be the lost lead
	g.log.set(func() { g.log.deposed = false })
}

// expire does what Kafka does after a session timeout.
func (b *broker) expire(instance string) {
	b.t.Helper()
	if _, err := b.adm.LeaveGroup(context.Background(), kadm.LeaveGroup("g").InstanceIDs(instance)); err != nil {
		b.t.Fatal(err)
	}
}

func TestASecondGatewayLeavesTheFirstInPeace(t *testing.T) {
	t.Parallel()
	host, _ := os.Hostname()
	for name, c := range map[string]struct {
		first, second int // the numbers of their logs
		name, topic   string
		word          string
	}{
		"same name, same topics":   {1, 2, "gw", "a", "is in use by"},
		"same name, other topics":  {1, 2, "gw", "b", "is in use by"},
		"other name, same topics":  {1, 2, "two", "a", "is in use by"},
		"other name, other topics": {1, 2, "two", "b", "is in use by"},
		"the second is older":      {2, 1, "gw", "a", "is in use by"},
		"0.2, other topics":        {0, 2, "gw", "b", "still lists"},
		"0.2, other name":          {0, 2, "two", "a", "still lists"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBroker(t, 2, "a", "b")
			first := run(t, b.of("gw", c.first, "a"), newMemLog(t)).reads()
			second := run(t, b.of(c.name, c.second, c.topic), newMemLog(t))
			s := second.refuses(c.word, `another gateway named "gw"`, "127.0.0.1", "topics a)", "set receiver.kafka.group")
			if c.first > 0 && !strings.Contains(s.Problem, host) {
				t.Errorf("no host name in %q", s.Problem)
			}
			if p := s.partition(c.topic, 1); p.State != StateUnassigned || !strings.Contains(p.Detail, "in use") || p.End != -1 {
				t.Errorf("partition %+v", p)
			}
			b.produce(numbered("a", 2, 0, 10)...)
			first.log.await("the first one's records", func() bool { return first.log.total() == 10 })
			if n := first.sessions(); n != 1 || strings.Contains(first.logged(), "WARN") {
				t.Errorf("the first was disturbed: %v sessions", n)
			}
			if topics := second.log.Topics(); len(topics) > 0 {
				t.Errorf("the second has taken first offsets of %v from a group that is not its own", topics)
			}
			if err := first.stop(); err != nil {
				t.Fatal(err)
			}
			b.expire("gw-lane-0")
			second.reads()
		})
	}
}

// A gateway of release 0.2 with the same name and topics looks like our own predecessor, so we
// replace it. It takes its place back once, which proves that it is running.
func TestAFirstGatewayOf02TakesItsPlaceBack(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2, "a")
	first := run(t, b.of("gw", 0, "a"), newMemLog(t)).reads()
	second := run(t, b.of("gw", 2, "a"), newMemLog(t))
	second.refuses("is in use by another gateway", "set receiver.kafka.group")
	first.reads()
	if n := first.sessions(); n != 2 {
		t.Errorf("the first has had %v sessions, want 2", n)
	}
}

// The first gateway is silent, so the second assumes that it has stopped and replaces it. The
// first gets the group back, because its log is older.
func TestAGatewayThatWasSilentKeepsItsGroup(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "a")
	cfg := b.of("gw", 1, "a")
	cfg.CommitInterval = time.Hour
	first := run(t, cfg, newMemLog(t)).reads()
	poll(t, "its only pulse", func() int64 { return b.committed("g", "a", 0) }, func(o int64) bool { return o == 0 })
	second := run(t, b.of("gw", 2, "a"), newMemLog(t), func(o *ownership) { o.silence = 0 })
	second.refuses("is in use by another gateway")
	first.reads()
}

// Both gateways see an empty group before either joins.
func TestTwoGatewaysStartAtOnce(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, topic string }{{"gw", "a"}, {"gw", "b"}, {"another", "a"}, {"another", "b"}} {
		t.Run(c.name+" "+c.topic, func(t *testing.T) {
			t.Parallel()
			b := newBroker(t, 2, "a", "b")
			blind := b.k.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeGroups}, Err: kerr.GroupIDNotFound, Count: -1})
			closed := b.k.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.JoinGroup}, Err: kerr.CoordinatorLoadInProgress, Count: -1})
			one, two := run(t, b.of("gw", 1, "a"), newMemLog(t)), run(t, b.of(c.name, 2, c.topic), newMemLog(t))
			poll(t, "both to be about to join", func() int { return len(one.log.Topics()) + len(two.log.Topics()) }, func(n int) bool { return n == 2 })
			blind.Remove()
			closed.Remove()
			waits := func(g *gateway) bool { return strings.Contains(g.Status().Problem, "is in use by another gateway") }
			poll(t, "one to give way", func() bool { return waits(one) || waits(two) }, func(ok bool) bool { return ok })
			if waits(one) {
				one, two = two, one
			}
			one.reads()
			two.refuses("is in use by another gateway")
			if _, err := b.k.WaitGroupStable(t.Context(), "g", 1); err != nil {
				t.Fatal(err)
			}
		})
	}
}

func TestAGroupOfOtherConsumers(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "a")
	other := b.client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("a"), kgo.ClientID("billing"))
	defer other.Close()
	if _, err := b.k.WaitGroupStable(t.Context(), "g", 1); err != nil {
		t.Fatal(err)
	}
	g := run(t, b.of("gw", 1, "a"), newMemLog(t))
	g.refuses("consumers other than Forebay", "client ID billing", "topics a", "set receiver.kafka.group")
	other.Close()
	g.reads()
}

// TestNoFalseAlarm: the predecessor's member is still listed. Silence counts only after an hour,
// and Kafka keeps the member for five minutes. A successor that waited for either would fail.
func TestNoFalseAlarm(t *testing.T) {
	t.Parallel()
	exited := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^$")
	if err := exited.Run(); err != nil {
		t.Fatal(err)
	}
	same := func(*ownership) {}
	for name, c := range map[string]struct {
		before, after int // the numbers of their logs
		topic         string
		killed, anew  bool
		old, new      func(*ownership)
	}{
		"restart":                     {1, 1, "a", false, false, same, same},
		"fail-over, or recover":       {1, 1, "a", true, false, func(o *ownership) { o.self.Host, o.self.Machine = "n1", "n1" }, same},
		"restart with other topics":   {1, 1, "b", true, false, same, same},
		"upgrade":                     {0, 1, "a", true, false, same, same},
		"upgrade with other topics":   {0, 1, "b", true, false, same, same},
		"anew after a stop":           {1, 2, "a", false, true, same, same},
		"anew with other topics":      {1, 2, "b", false, true, same, same},
		"anew after 0.2":              {0, 2, "a", true, true, same, same},
		"anew after a kill elsewhere": {1, 2, "a", true, true, same, func(o *ownership) { o.silence = pulseSilence }},
		"anew after a kill here": {
			1, 2, "a", true, true,
			func(o *ownership) { o.self.Machine, o.self.PID = "here", exited.Process.Pid }, func(o *ownership) { o.self.Machine = "here" },
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBroker(t, 1, "a", "b")
			cfg, log := b.of("gw", c.before, "a"), newMemLog(t)
			cfg.SessionTimeout = 5 * time.Minute
			old := run(t, cfg, log, c.old).reads()
			poll(t, "a commit", func() int64 { return b.committed("g", "a", 0) }, func(o int64) bool { return o == 0 })
			if c.killed {
				old.kill()
			} else if err := old.stop(); err != nil {
				t.Fatal(err)
			}
			if c.anew {
				log = newMemLog(t)
			}
			next := run(t, b.of("gw", c.after, c.topic), log, c.new).reads()
			if strings.Contains(next.logged(), "receiver problem") {
				t.Error("an alarm was logged")
			}
		})
	}
}

// Lanes of 0.2 and of this release share the group during an upgrade.
func TestLanesOfTwoReleasesAreOneGateway(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 3, "a")
	var lanes []*gateway
	for lane, log := range []int{0, 1, 1} {
		cfg := b.of("gw", log, "a")
		cfg.Lane, cfg.Lanes, cfg.InstanceID = uint32(lane), 3, fmt.Sprint("gw-lane-", lane)
		lanes = append(lanes, run(t, cfg, newMemLog(t)).reads())
	}
	for _, g := range lanes {
		if strings.Contains(g.reads().logged(), "receiver problem") {
			t.Error("an alarm was logged")
		}
	}
}

func TestAGroupThatCannotBeDescribedIsJoined(t *testing.T) {
	t.Parallel()
	for name, refuse := range map[string]func(*kfake.Cluster){
		"by an ACL": func(k *kfake.Cluster) {
			k.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeGroups}, Err: kerr.GroupAuthorizationFailed, Count: -1})
		},
		"by hanging up": func(k *kfake.Cluster) {
			k.ControlKey(int16(kmsg.DescribeGroups), func(kmsg.Request) (kmsg.Response, error, bool) {
				k.KeepControl()
				return nil, errors.New("not spoken here"), true
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBroker(t, 1, "a")
			refuse(b.k)
			b.produce(numbered("a", 1, 0, 10)...)
			g := run(t, b.of("gw", 1, "a"), newMemLog(t)).reads()
			g.log.await("the records", func() bool { return g.log.total() == 10 })
			if strings.Contains(g.logged(), "receiver problem") {
				t.Error("an alarm was logged")
			}
		})
	}
}

// A member without a pulse counts as running if Kafka still lists it after its session timeout.
func TestAMemberThatOutlastsItsSessionRuns(t *testing.T) {
	t.Parallel()
	cfg := Config{Group: "g", InstanceID: "gw-lane-0", LogID: "log"}.withDefaults()
	o := ownership{cfg: &cfg, self: cfg.identity(), silence: pulseSilence}
	e := evidence{now: time.Unix(0, 0), view: groupView{stable: true, protocol: strategyName, members: []groupMember{
		{id: "m", instance: "old-lane-0", address: "10.0.0.1", topics: []string{"a\x1b"}, data: memberData{Lanes: 1}},
	}}}
	const hint = "set receiver.kafka.group to a name that only this gateway uses, and restart this gateway"
	for _, want := range []string{
		`consumer group "g" still lists another gateway named "old" (host 10.0.0.1; topics a\x1b) as a member. If that gateway has stopped, this gateway will start consuming automatically within 30s. If it is still running, ` + hint,
		`consumer group "g" is in use by another gateway named "old" (host 10.0.0.1; topics a\x1b). This gateway will not consume until the group is free. To fix this, ` + hint,
	} {
		if got := o.judge(e); got == nil || got.text != want {
			t.Errorf("got  %v\nwant %s", got, want)
		}
		e.now = e.now.Add(time.Minute)
	}
}

func FuzzPulse(f *testing.F) {
	f.Add(pulse{log: "0a", lane: 2, at: 1e12, stopped: true}.String())
	f.Add("forebay/2 log=0a")
	f.Add("")
	f.Fuzz(func(t *testing.T, text string) {
		if p, ok := parsePulse(text); ok {
			if again, ok := parsePulse(p.String()); !ok || again != p {
				t.Errorf("%q is %+v, and written again %+v", text, p, again)
			}
		}
	})
}
