package formattest

import (
	"context"
	"os"
	"runtime"
	"strconv"
	"syscall"
	"testing"
	"time"

	"forebay/internal/record"
)

// Scaled skips the test unless FOREBAY_BENCH is set. It returns n times FOREBAY_BENCH_SCALE.
func Scaled(t testing.TB, n int) int {
	t.Helper()
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: it measures; run it with FOREBAY_BENCH=1")
	}
	scale, err := strconv.ParseFloat(os.Getenv("FOREBAY_BENCH_SCALE"), 64)
	if err != nil {
		return n
	}
	return max(1, int(float64(n)*scale))
}

// Cost adds up the time of some work, and the processor time of this process meanwhile.
type Cost struct{ Wall, Processor time.Duration }

// Add runs work and adds its cost.
func (c *Cost) Add(work func()) {
	runtime.GC()
	start, used := time.Now(), processorTime()
	work()
	c.Wall += time.Since(start)
	c.Processor += processorTime() - used
}

func processorTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // cannot fail with these arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// PeakHeap returns by how many bytes the live heap grows while deliver reads the batch. It looks
// after every 8,192 records.
func PeakHeap(b record.Batch, deliver func(record.Batch)) uint64 {
	live := func() uint64 {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	live() // pools give their memory back at the second collection
	before, read, n := live(), b.Read, 0
	peak := before
	b.Read = func(ctx context.Context, fn func(*record.Record) error) error {
		return read(ctx, func(rec *record.Record) error {
			n++
			if n%8192 == 0 {
				peak = max(peak, live())
			}
			return fn(rec)
		})
	}
	deliver(b)
	return peak - before
}
