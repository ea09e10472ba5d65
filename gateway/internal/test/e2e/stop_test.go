package e2e_test

import (
	"context"
	"syscall"
	"testing"
	"time"

	"forebay/internal/test/await"
)

// FAULTS row 36: on SIGTERM under load the gateway drains in time and exits with 0. Nothing is
// repeated after a restart.
func TestSigtermUnderLoad(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("t", 3)
	s := b.settings(topic)
	s.node = `stopTimeout = "10s"`
	g := newGateway(t, s)
	o := newOracle(g, b, topic)
	p := b.producer(topic, 12)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	wait := p.stream(ctx, 5000, mixed)
	for range size(3, 15) {
		g.up()
		before := o.output.got.count()
		await.That(t, "some records",
			func() bool { o.output.scan(t); return o.output.got.count() > before+500 }, g.show)
		_, next := o.offsets()
		at := time.Now()
		g.signal(syscall.SIGTERM)
		if code := g.exit(11 * time.Second); code != 0 {
			t.Errorf("exit code %d after SIGTERM, want 0", code)
		}
		took := time.Since(at)
		// Everything that the log had at the signal is committed to Kafka.
		committed := b.committed(g.settings.group)
		for place, n := range next {
			if committed[place] < n {
				t.Errorf("%v: the log held all below %d, only %d is committed", place, n, committed[place])
			}
		}
		o.output.scan(t)
		o.output.unchanged(t)
		t.Logf("stopped within %s", took.Round(time.Millisecond))
	}
	cancel()
	wait()
	g.up()
	o.delivered(time.Minute)
	o.acknowledged(p)
	g.stop()
	o.verify()
}

// SIGTERM ends a process in any state, and an idle one quickly.
func TestSigtermAtAnyMoment(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("t", 1)
	g := newGateway(t, b.settings(topic))
	random := newRandom(t)
	for range size(5, 30) {
		g.start()
		g.awaitLog("serving HTTP", 10*time.Second)
		select { // pick a random moment
		case <-time.After(time.Duration(random.IntN(800)) * time.Millisecond):
		case <-g.run.Done():
		}
		at := time.Now()
		g.stop()
		if took := time.Since(at); took > 12*time.Second {
			t.Errorf("an idle gateway took %s to stop", took)
		}
	}
}
