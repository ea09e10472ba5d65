package e2e_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/await"
	"forebay/internal/test/realkafka"
)

// Each of three brokers has its own rack. The gateway reads from the one in its rack, from the
// leaders while that one is dead, and then from that one again.
func TestARackReadsFromItsFollower(t *testing.T) {
	cluster := realkafka.Start(t, realkafka.Options{
		Nodes: 3, Set: []string{"replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector"},
	})
	b := newBroker(t, cluster)
	topic := b.topic("t", 6, "min.insync.replicas=2")
	s := b.settings(topic)
	s.node = `rack = "rack-3"`
	g := newGateway(t, s)
	g.up()
	o, p := newOracle(g, b, topic), b.producer(topic, 392)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	wait := p.endless(ctx)
	fromFollower := func() {
		const name = "forebay_receiver_follower_bytes_total"
		before, _ := g.metric(ctx, name)
		await.That(t, "records from the follower", func() bool {
			now, _ := g.metric(ctx, name)
			return now > before+(256<<10)
		}, g.show)
	}
	fromFollower()
	cluster.Kill9(2)
	o.goesOn(30 * time.Second)
	o.caughtUpTo(30 * time.Second)
	cluster.Boot(2)
	fromFollower()
	cancel()
	wait()
	o.delivered(time.Minute)
	o.acknowledged(p)
	for _, name := range []string{"gaps", "rewinds", "topic_changes"} {
		if n, _ := g.metric(t.Context(), "forebay_receiver_"+name+"_total"); n != 0 {
			t.Errorf("%v %s", n, name)
		}
	}
	g.stop()
	o.verify()
}

// traffic is what a process exchanges with a broker: TCP's payload in both directions, and the
// packets of data that it sends. A small request is one packet.
type traffic struct{ bytes, packets float64 }

// trafficSoFar reads the kernel's counters of the open connections whose owner matches.
func (b *broker) trafficSoFar(owner string) (sum traffic) {
	b.t.Helper()
	if _, err := exec.LookPath("ss"); err != nil {
		b.t.Skip("skipped: needs ss, of iproute2")
	}
	out, err := exec.CommandContext(b.t.Context(), "ss", "-tinpHO", "dst", b.cluster.Brokers()[0]).Output()
	if err != nil {
		b.t.Fatal(err)
	}
	counters := regexp.MustCompile(` (bytes_sent|bytes_received|data_segs_out):(\d+)`)
	for line := range strings.Lines(string(out)) {
		for _, m := range counters.FindAllStringSubmatch(line, -1) {
			n, _ := strconv.ParseFloat(m[2], 64)
			switch {
			case !strings.Contains(line, owner):
			case m[1] == "data_segs_out":
				sum.packets += n
			default:
				sum.bytes += n
			}
		}
	}
	return sum
}

// trafficPerSecond counts for a time, and logs the result for each name.
func (b *broker) trafficPerSecond(window time.Duration, owners map[string]string) map[string]traffic {
	b.t.Helper()
	all, began := map[string]traffic{}, map[string]time.Time{}
	for name, owner := range owners {
		all[name], began[name] = b.trafficSoFar(owner), time.Now()
	}
	<-time.After(window)
	for name, owner := range owners {
		now, seconds := b.trafficSoFar(owner), time.Since(began[name]).Seconds()
		all[name] = traffic{(now.bytes - all[name].bytes) / seconds, (now.packets - all[name].packets) / seconds}
		b.t.Logf("%s: %.1f kB/s, %.1f requests/s", name, all[name].bytes/1000, all[name].packets)
	}
	return all
}

func (g *gateway) socketOwner() string { return fmt.Sprintf("pid=%d,", g.run.PID()) }

// With FOREBAY_BENCH=1, Java's consumer runs beside the gateway. So does the program that
// FOREBAY_BENCH_BESIDE names, such as an earlier release.
func TestIdlePartitionsCostLittle(t *testing.T) {
	const partitions = 500
	b := newBroker(t, sharedKafka(t))
	topic, window, owners := b.topic("t", partitions), 2*time.Second, map[string]string{}
	t.Cleanup(func() { _, _ = b.admin.DeleteTopic(context.WithoutCancel(t.Context()), topic) })
	settled := func(group string) {
		await.That(t, "the commits of "+group, func() bool { return len(b.committed(group)) == partitions })
	}
	run := func(name, kafka, path string) *gateway {
		s := b.settings(topic)
		s.group, s.kafka = s.group+name, kafka
		g := newNode(t, s)
		if path != "" {
			g.prepare = func(cmd *exec.Cmd) { cmd.Path = path }
		}
		g.up()
		settled(s.group)
		owners[name] = g.socketOwner()
		return g
	}
	if os.Getenv("FOREBAY_BENCH") != "" {
		var java sync.WaitGroup
		t.Cleanup(java.Wait)
		java.Go(func() {
			_, _ = b.cluster.Tool(t.Context(), "org.apache.kafka.tools.consumer.ConsoleConsumer",
				"--bootstrap-server", b.cluster.Brokers()[0], "--topic", topic, "--group", "java")
		})
		window, owners["java"] = 20*time.Second, `"java"`
		settled("java")
		run("refresh-10s", `metadataRefresh = "10s"`, "")
		if path := os.Getenv("FOREBAY_BENCH_BESIDE"); path != "" {
			run("beside", "", path)
		}
	}
	g := run("forebay", "", "")
	// The metadata takes 26 bytes of each partition. Fetches without a session would add 140.
	await.That(t, "an idle gateway", func() bool {
		got := b.trafficPerSecond(window, owners)["forebay"]
		return got.bytes > 0 && got.bytes < 45*partitions
	})
	b.producer(topic, 227).send(t.Context(), 1000, mixed)
	newOracle(g, b, topic).delivered(time.Minute)
	g.stop()
}

// A backlog waits at a cap, beside a quiet topic on the same broker.
func TestACappedBacklogCausesFewRequests(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	busy, quiet := b.topic("busy", 1), b.topic("quiet", 1)
	b.producer(busy, 1).send(t.Context(), 20000, func(random *rand.Rand) *kgo.Record {
		value := make([]byte, 1000)
		for i := range value {
			value[i] = byte(random.Uint32()) // so that compression leaves a backlog
		}
		return &kgo.Record{Value: value}
	})
	s := b.settings(busy, quiet)
	s.receiver = "maxRate = 100"
	g := newNode(t, s)
	g.up()
	await.That(t, "the backlog to move", func() bool { return g.partition(busy, 0).Next > 100 }, g.show)
	got := b.trafficPerSecond(3*time.Second, map[string]string{"capped": g.socketOwner()})["capped"]
	if got.packets == 0 || got.packets > 10 {
		t.Errorf("%.1f requests/s, want about 6", got.packets)
	}
	b.producer(quiet, 2).send(t.Context(), 1, mixed)
	await.That(t, "the quiet topic's record", func() bool { return g.partition(quiet, 0).Next == 1 }, g.show)
	g.stop()
}
