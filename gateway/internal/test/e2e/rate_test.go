package e2e_test

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"
)

// sample is the number of records taken in at some moment between asked and told.
type sample struct {
	asked, told time.Time
	taken       float64
}

// maxRate holds from the first second on, whatever the backlog. The rate is at most 3 % above it
// in any second, and 1 % in any five. It is at most 5 % below while there is a backlog.
//
// The test polls the counter of records from outside. The time of a sample is uncertain by the
// duration of its request, so a rate fails only if it is wrong for that whole range. A low rate on
// a busy machine proves nothing, so it is measured again, at most twice.
func TestMaxRate(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	for try := 1; ; try++ {
		slow, busy := takeAtMost(t, b, b.topic(fmt.Sprint("t", try), 4), 5000)
		if slow == "" {
			return
		}
		if try == 3 || busy < 0.3 {
			t.Fatal(slow)
		}
		t.Logf("measuring again: %s, while something waited for a processor %.0f %% of the time", slow, 100*busy)
	}
}

// takeAtMost fills a topic and takes it in at a rate. slow describes a rate that was too low. busy
// is the share of the time in which some process waited for a processor.
func takeAtMost(t *testing.T, b *broker, topic string, rate float64) (slow string, busy float64) {
	t.Helper()
	total := size(100_000, 500_000)
	out, err := b.cluster.Tool(t.Context(), "org.apache.kafka.tools.ProducerPerformance",
		"--topic", topic, "--num-records", fmt.Sprint(total), "--record-size", "300", "--throughput", "-1",
		"--producer-props", "bootstrap.servers="+b.cluster.Internal()[0], "compression.type=lz4")
	if err != nil {
		t.Fatal(err, out)
	}
	s := b.settings(topic)
	s.group, s.receiver = topic, fmt.Sprintf("maxRate = %.0f", rate)
	g := newGateway(t, s)
	g.start()
	waited, at := cpuWait(), time.Now()
	samples := g.sampleIntake(float64(total))
	busy = (cpuWait() - waited).Seconds() / time.Since(at).Seconds()
	seconds := samples[len(samples)-1].told.Sub(samples[0].told).Seconds()
	t.Logf("%d samples over %.1f s (%.0f a second), %.0f records/s overall; meanwhile some process waited for a processor %.0f %% of the time",
		len(samples), seconds, float64(len(samples))/seconds, float64(total)/seconds, 100*busy)
	if float64(len(samples))/seconds < 20 {
		t.Fatal("too few samples to judge by")
	}
	for _, window := range []struct {
		length       time.Duration
		above, below float64 // shares of the rate; a below of 0 is not checked
	}{{time.Second, 0.03, 0}, {5 * time.Second, 0.01, 0.05}} {
		fastest, slowest := extremes(samples, window.length, float64(total))
		t.Logf("in any %s: %.0f to %.0f records/s", window.length, slowest, fastest)
		if fastest > rate*(1+window.above) {
			t.Errorf("%.0f records/s in some %s, more than %.0f %% above %.0f", fastest, window.length,
				100*window.above, rate)
		}
		if window.below > 0 && slowest < rate*(1-window.below) {
			slow = fmt.Sprintf("%.0f records/s in some %s of backlog, more than %.0f %% below %.0f", slowest,
				window.length, 100*window.below, rate)
		}
	}
	o := newOracle(g, b, topic)
	o.delivered(time.Minute)
	g.stop()
	o.verify()
	return slow, busy
}

// cpuWait returns how long any process has waited for a processor since boot. It returns 0 if the
// kernel does not say.
func cpuWait() time.Duration {
	text, _ := os.ReadFile("/proc/pressure/cpu")
	_, rest, _ := strings.Cut(string(text), "total=")
	number, _, _ := strings.Cut(rest, "\n")
	us, _ := strconv.ParseInt(number, 10, 64)
	return time.Duration(us) * time.Microsecond
}

// sampleIntake samples the counter from its last zero until it reaches total.
func (g *gateway) sampleIntake(total float64) []sample {
	g.t.Helper()
	ctx, cancel := context.WithTimeout(g.t.Context(), 5*time.Minute)
	defer cancel()
	tick := time.NewTicker(15 * time.Millisecond)
	defer tick.Stop()
	var samples []sample
	for {
		select {
		case <-tick.C:
		case <-g.run.Done():
			g.alive()
		case <-ctx.Done():
			g.t.Fatalf("not all was taken in: %s", g.show())
		}
		s := sample{asked: time.Now()}
		taken, err := g.metric(ctx, "forebay_receiver_records_total")
		if err != nil {
			continue
		}
		s.told, s.taken = time.Now(), taken
		if s.taken == 0 {
			samples = samples[:0]
		}
		samples = append(samples, s)
		if s.taken >= total {
			return samples
		}
	}
}

// extremes returns the highest and the lowest rate in any window of at least length. The lowest
// counts only windows that end before the backlog does.
func extremes(samples []sample, length time.Duration, total float64) (fastest, slowest float64) {
	first := 0 // the first sample with any records; the backlog drains from there
	for samples[first].taken == 0 {
		first++
	}
	slowest = -1
	for i := range samples {
		for j := i + 1; j < len(samples); j++ {
			if samples[j].asked.Sub(samples[i].told) >= length {
				taken := samples[j].taken - samples[i].taken
				atLeast := taken / samples[j].told.Sub(samples[i].asked).Seconds()
				atMost := taken / samples[j].asked.Sub(samples[i].told).Seconds()
				fastest = max(fastest, atLeast)
				if i >= first && samples[j].taken < total && (slowest < 0 || atMost < slowest) {
					slowest = atMost
				}
				break
			}
		}
	}
	return fastest, slowest
}
