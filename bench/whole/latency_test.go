package whole

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"
)

const (
	latencyTime = 20 * time.Second
	// warmTime lets the producer connect and warm up. Its records of that time do not count.
	warmTime = time.Second
	// logLook is how often the log's progress is polled. It is the precision of "durable".
	logLook = 2 * time.Millisecond
)

// TestLatency writes records at a fixed rate, in an open loop. It measures the time from a
// record's due time until Kafka acknowledges it, until it is in the log, and until it is in a
// file.
//
// The broker's data is in memory. On the shared disk nobody would sync it. The kernel would then
// write back seconds of it at once, and stall everything else.
func TestLatency(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: measures how long records take at 10, 50 and 90 % of what the machine can do; run it with `make bench`")
	}
	h := newHarness(t, "log.dirs="+memory(t))
	s := scenario{size: 1024, partitions: 4, fill: letters}
	capacity := h.stream(t, s, math.Inf(1)).rate
	var table strings.Builder
	table.WriteString("| of capacity | records/s | acknowledged by Kafka: p50, p99, p99.9, ms | durable in the log | in a file |\n|---|---|---|---|---|\n")
	defer func() {
		publish(t, "latency", fmt.Sprintf("\nFrom the time when a record of 1 KiB was due at the producer; batches of 1 s. "+
			"Capacity, with the producer and the broker on the same machine: %.0f records/s.\n\n%s", capacity, table.String()))
	}()
	const half = 0.5
	fmt.Fprintf(&table, "| %.0f %%, and nobody reads | %.0f | %s | | |\n", half*100, half*capacity,
		quantiles(h.unread(t, s, half*capacity)))
	for _, share := range []float64{0.1, half, 0.9} {
		got := h.stream(t, s, share*capacity)
		fmt.Fprintf(&table, "| %.0f %% | %.0f | %s | %s | %s |\n", share*100, got.rate, quantiles(got.acked),
			quantiles(got.durable), quantiles(got.filed))
	}
}

// memory returns a temporary directory, in memory if the system offers that.
func memory(t *testing.T) string {
	t.Helper()
	if _, err := os.Stat("/dev/shm"); err != nil {
		t.Logf("no /dev/shm: the broker shares the disk, and these figures tell of it, too")
		return t.TempDir()
	}
	dir, err := os.MkdirTemp("/dev/shm", "forebay-") //nolint:usetesting // t.TempDir is on disk
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// streamed is the result of a stream. It has one delay per record, from the record's due time.
type streamed struct {
	rate                  float64 // records a second that the log took
	acked, durable, filed []time.Duration
}

// stream starts a gateway on a topic, and produces perSecond records a second, or as many as
// possible.
func (h *harness) stream(t *testing.T, s scenario, perSecond float64) streamed {
	t.Helper()
	topic := h.fill(t, s) // without records
	defer h.forget(t, topic)
	l := h.live(t, s, topic, false)
	defer os.RemoveAll(l.Dir)
	defer l.stop()
	l.until(t, "the gateway to consume", l.has(0))

	began, sent := time.Now(), make(chan int, 1)
	due := dueFrom(began, perSecond)
	var out streamed
	go func() {
		records, acked := s.stream(t, l.Brokers, topic, due)
		out.acked = acked
		sent <- records
	}()
	looks := l.follow(t, sent)
	records := looks[len(looks)-1].records()
	out.rate = float64(records) / looks[len(looks)-1].at.Sub(began).Seconds()
	l.until(t, "all records in the files", func(context.Context) bool {
		return l.delivered(t) == int64(records*(s.size+1))
	})

	warm := due(0).Add(warmTime)
	at := make([]int, s.partitions) // by partition: an index into looks
	for number := range records {
		partition, offset := number%s.partitions, int64(number/s.partitions)
		for looks[at[partition]].next[partition] <= offset {
			at[partition]++
		}
		if due(number).After(warm) {
			out.durable = append(out.durable, looks[at[partition]].at.Sub(due(number)))
		}
	}
	out.filed = l.filed(t, due, warm)
	return out
}

// filed returns the delays until records were in a file, for those that were due after a time.
func (l *live) filed(t *testing.T, due func(int) time.Time, after time.Time) (delays []time.Duration) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(l.Dir, l.files[0]))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		var info unix.Stat_t
		if err := unix.Stat(name, &info); err != nil {
			t.Fatal(err)
		}
		named := time.Unix(info.Ctim.Unix()) // a file gets its name when it is complete
		err := eachLine(name, func(line []byte) {
			if from := due(numberIn(line)); from.After(after) {
				delays = append(delays, named.Sub(from))
			}
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return delays
}

// unread does the same without a gateway. It measures the producer and the broker alone.
func (h *harness) unread(t *testing.T, s scenario, perSecond float64) (acked []time.Duration) {
	t.Helper()
	topic := h.fill(t, s) // without records
	defer h.forget(t, topic)
	_, acked = s.stream(t, h.cluster.Brokers()[0], topic, dueFrom(time.Now(), perSecond))
	return acked
}

// dueFrom returns a function that gives each record's due time.
func dueFrom(began time.Time, perSecond float64) func(number int) time.Time {
	return func(number int) time.Time {
		return began.Add(time.Duration(float64(number) / perSecond * float64(time.Second)))
	}
}

// stream produces records for latencyTime, each at its due time. It returns their number, and the
// delays until their acknowledgements.
func (s scenario) stream(
	t *testing.T, broker, topic string, due func(int) time.Time,
) (sent int, acked []time.Duration) {
	ctx, cancel := context.WithTimeout(t.Context(), latencyTime)
	defer cancel()
	return s.streamDuring(ctx, t, job{Brokers: broker, Topic: topic}, due)
}

// streamDuring is stream into a job's topic, until ctx ends.
func (s scenario) streamDuring(
	ctx context.Context, t *testing.T, to job, due func(int) time.Time,
) (sent int, acked []time.Duration) {
	client, err := kgo.NewClient(kgo.SeedBrokers(to.Brokers), kgo.DefaultProduceTopic(to.Topic),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(time.Millisecond), kgo.MaxBufferedRecords(100_000))
	if err != nil {
		t.Error(err)
		return 0, nil
	}
	defer client.Close()
	var (
		mu   sync.Mutex
		warm = due(0).Add(warmTime)
	)
	pattern := make([]byte, s.size)
	s.fill(pattern, rand.NewChaCha8([32]byte{1}))
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for ; ctx.Err() == nil; <-tick.C {
		for now := time.Now(); !due(sent).After(now) && ctx.Err() == nil; sent++ {
			value := bytes.Clone(pattern)
			putNumber(value, sent)
			from := due(sent)
			client.Produce(t.Context(), &kgo.Record{Value: value, Partition: int32(sent % s.partitions)}, func(_ *kgo.Record, err error) {
				if err != nil {
					t.Error(err)
				}
				if from.After(warm) {
					mu.Lock()
					defer mu.Unlock()
					acked = append(acked, time.Since(from))
				}
			})
			if sent%1000 == 0 {
				now = time.Now() // Produce blocks if the broker falls behind
			}
		}
	}
	if err := client.Flush(t.Context()); err != nil {
		t.Error(err)
	}
	return sent, acked
}

// progress is how many records of each partition were in the log at a time.
type progress struct {
	at   time.Time
	next []int64
}

func (p progress) records() int {
	sum := int64(0)
	for _, n := range p.next {
		sum += n
	}
	return int(sum)
}

// follow polls the gateway's progress until the log has all sent records.
func (l *live) follow(t *testing.T, sent <-chan int) (looks []progress) {
	t.Helper()
	tick := time.NewTicker(logLook)
	defer tick.Stop()
	all := -1
	for late := time.Now().Add(runTimeout); all < 0 || looks[len(looks)-1].records() < all; <-tick.C {
		next, err := l.logged(t.Context())
		if err != nil || time.Now().After(late) {
			t.Fatalf("the log does not have all: %v, %v\n%s", next, err, l.processes[0].said())
		}
		looks = append(looks, progress{time.Now(), next})
		select {
		case all = <-sent:
		default:
		}
	}
	return looks
}

func quantiles(delays []time.Duration) string {
	slices.Sort(delays)
	var out []string
	for _, q := range []float64{0.5, 0.99, 0.999} {
		at := int(math.Ceil(q*float64(len(delays)))) - 1
		out = append(out, fmt.Sprintf("%.1f", delays[at].Seconds()*1000))
	}
	return strings.Join(out, ", ")
}
