package kafka

import (
	"context"
	"encoding/hex"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/record"
	"forebay/internal/test/realkafka"
	"forebay/sinks/sinktest"
)

const (
	speedRounds  = 5
	speedRecords = 300_000
	recordBytes  = 1024
)

// load gives keys and values of 1 KiB that compress poorly.
type load struct{ keys, values [][]byte }

func newLoad() *load {
	l, text := &load{}, []byte(hex.EncodeToString(noise(4096*recordBytes/2)))
	for value := range slices.Chunk(text, recordBytes) {
		l.keys, l.values = append(l.keys, fmt.Append(nil, "key-", len(l.keys))), append(l.values, value)
	}
	return l
}

func (l *load) batch(seq uint64, n int) record.Batch {
	b := sinktest.NewBatch(1, seq, nil)
	b.Read = func(_ context.Context, fn func(*record.Record) error) error {
		rec := record.Record{Topic: "in", Timestamp: time.Now().UnixMilli()}
		for i := range n {
			rec.Offset, rec.Key, rec.Value = int64(i), l.keys[i%len(l.keys)], l.values[i%len(l.values)]
			if err := fn(&rec); err != nil {
				return err
			}
		}
		return nil
	}
	return b
}

// bare writes the same records in one transaction, with the library's defaults.
func (l *load) bare(t *testing.T, client *kgo.Client, topic string, n int) {
	check(t, client.BeginTransaction())
	var first kgo.FirstErrPromise
	now := time.Now()
	for i := range n {
		r := &kgo.Record{Topic: topic, Timestamp: now, Key: l.keys[i%len(l.keys)], Value: l.values[i%len(l.values)]}
		client.Produce(t.Context(), r, first.Promise())
	}
	check(t, client.Flush(t.Context()))
	check(t, first.Err())
	check(t, client.EndTransaction(t.Context(), kgo.TryCommit))
}

// measure returns the wall-clock time and the CPU time that work takes, in seconds.
func measure(t *testing.T, work func()) (wall, processor float64) {
	used := func() float64 {
		var usage syscall.Rusage
		check(t, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
	}
	runtime.GC()
	began, before := time.Now(), used()
	work()
	return time.Since(began).Seconds(), used() - before
}

func TestSpeed(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("measures; run it with FOREBAY_BENCH=1 and FOREBAY_E2E=1")
	}
	scale := 1.0
	if text := os.Getenv("FOREBAY_BENCH_SCALE"); text != "" {
		var err error
		scale, err = strconv.ParseFloat(text, 64)
		check(t, err)
	}
	c, l, n := connected(t, realkafka.Start(t, realkafka.Options{}), nil), newLoad(), int(speedRecords*scale)
	s := opened(t, made(t, c.settings(c.makeTopic(t, "sink", 4))))
	client, bareTopic := c.newClient(t, kgo.TransactionalID("bare"), kgo.TransactionTimeout(10*time.Minute)), c.makeTopic(t, "bare", 4)
	var ratios []float64
	for round := range speedRounds + 1 { // round 0 warms the broker up
		bareWall, bareCPU := measure(t, func() { l.bare(t, client, bareTopic, n) })
		wall, cpu := measure(t, func() { deliverWithRetries(t, s, l.batch(uint64(round+1), n)) })
		if round > 0 {
			ratios = append(ratios, bareWall/wall)
			t.Logf("round %d, %d records: sink %.0f records/s, %.2f processor s; franz-go %.0f records/s, %.2f processor s; ratio %.2f",
				round, n, float64(n)/wall, cpu, float64(n)/bareWall, bareCPU, bareWall/wall)
		}
	}
	slices.Sort(ratios)
	t.Logf("kafka: median ratio %.2f", ratios[len(ratios)/2])

	client.Close()
	runtime.GC()
	huge, peak, count := l.batch(speedRounds+2, int((1<<30)/recordBytes*scale)), uint64(0), 0
	whole := huge.Read
	huge.Read = func(ctx context.Context, fn func(*record.Record) error) error {
		return whole(ctx, func(r *record.Record) error {
			count++
			if count%4096 == 0 {
				var m runtime.MemStats
				runtime.ReadMemStats(&m)
				peak = max(peak, m.HeapAlloc)
			}
			return fn(r)
		})
	}
	deliverWithRetries(t, s, huge)
	t.Logf("kafka: peak heap %d MiB with a batch of %.0f MiB", peak>>20, 1024*scale)
}
