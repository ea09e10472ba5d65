package whole

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"forebay/bench/internal/orders"
	"forebay/internal/api"
)

// TestCatchUp measures how a PostgreSQL sink delivers 10,000 small batches that were cut while it
// was paused. FOREBAY_BENCH_SCALE scales that number.
func TestCatchUp(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: measures how a sink catches up with 10,000 batches; run it with `make bench NAME=tables ONLY=CatchUp`")
	}
	const sink, cutAtOnce = "orders", "maxRecords = 1"
	w := newWorkload(t, orders.New().WithSchema().Append, spread{topics: 1, partitions: 1, topicOf: func(int) int { return 0 }})
	db := newDatabase(t, w.names)
	l := w.deploy(deployment{nodes: 1, Batch: cutAtOnce, Sinks: []sinkTable{{Name: sink, Keys: db.sinkKeys(w.names[0])}}})
	arrived := func(context.Context) bool { return w.arrived(db) }
	l.until(t, "the first row", arrived)
	must(t, l.client.PauseSink(t.Context(), sink, true))

	began := time.Now()
	w.produceBatches(l, scaled(t, 10_000, 10))
	t.Logf("cutting the batches took %.1f s", time.Since(began).Seconds())
	// The sink catches up with the default limits, because the tiny one only serves to cut batches.
	l.edit(t, cutAtOnce, "")
	_, err := l.client.Reload(t.Context(), api.ReloadRequest{})
	must(t, err)

	batches, before, cpuBefore := l.waiting(t), db.work(), l.used(t).cpu
	began = time.Now()
	must(t, l.client.PauseSink(t.Context(), sink, false))
	seconds := l.until(t, "all rows", arrived).Sub(began).Seconds()
	cpu, work := l.used(t).cpu-cpuBefore, db.work().since(before)
	w.verify(db)
	publish(t, "catch-up", fmt.Sprintf(`
Every record arrived once. The target is under 100 transactions for 10,000 batches.

| waiting batches | records | transactions | statements | seconds | own CPU s | PostgreSQL's CPU s |
|---|---|---|---|---|---|---|
| %d | %d | %d | %d | %.2f | %.2f | %.2f |
`, batches, w.total-1, work.transactions, work.statements, seconds, cpu, work.cpu))
}

// produceBatches produces single records until at least count batches are waiting. Records that
// arrive close together share a batch, so it can take more records than that.
func (w *workload) produceBatches(l *live, count int) {
	const recordsPerCheck = 200
	for missing := count; missing > 0; missing = count - l.waiting(w.t) {
		for range min(missing, recordsPerCheck) {
			w.produce(w.direct, 1)
		}
		l.until(w.t, "the records in the log", func(ctx context.Context) bool {
			partitions := l.lane(ctx).Partitions
			return len(partitions) == 1 && partitions[0].Next == int64(w.total)
		})
	}
}

// waiting returns the number of batches that the only sink has not received yet.
func (l *live) waiting(t *testing.T) int {
	t.Helper()
	status, err := l.client.Status(t.Context())
	must(t, err)
	return int(status.Lanes[0].Sinks[0].Behind)
}
