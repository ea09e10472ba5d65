package whole

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/bench/internal/orders"
	"forebay/internal/api"
)

// TestAudit measures what the continuous audit costs a PostgreSQL sink at its peak rate, and how soon
// it verifies deliveries at a quarter of that rate. FOREBAY_BENCH_SCALE scales the records.
func TestAudit(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: measures the continuous audit; run it with `make bench NAME=tables ONLY=Audit`")
	}
	const rounds = 3
	b := newAuditBench(t)
	records := scaled(t, 1_000_000, 1000)
	var plain, indexed, audited []float64
	for range rounds {
		plain = append(plain, b.peakRate(records))
		b.db.exec("CREATE INDEX for_audit ON " + b.table + " (_partition, _offset)")
		indexed = append(indexed, b.peakRate(records))
		b.setAudit(true)
		audited = append(audited, b.peakRate(records))
		b.setAudit(false)
		b.db.exec("DROP INDEX for_audit")
	}
	median := func(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }
	b.db.exec("TRUNCATE " + b.table + "; CREATE INDEX for_audit ON " + b.table + " (_partition, _offset)")
	b.setAudit(true)
	rate := int(median(plain) / 4)
	longest, last := b.steadyDelay(rate, scaled(t, 75, 5))
	publish(t, "audit", fmt.Sprintf(`
| records per second | each round | median | share of the first row |
|---|---|---|---|
| without the audit and its index | %.0f | %.0f | 1 |
| with only the index | %.0f | %.0f | %.2f |
| with the audit | %.0f | %.0f | %.2f |

At %d records per second, the verified time lagged by at most %.1f s. The audit compared %d records and skipped %d.
`, plain, median(plain), indexed, median(indexed), median(indexed)/median(plain), audited, median(audited), median(audited)/median(plain),
		rate, longest.Seconds(), last.Compared, last.Skipped))
}

// auditBench is one node that inserts one topic into one table.
type auditBench struct {
	*workload
	db    *database
	node  *live
	table string
}

func newAuditBench(t *testing.T) *auditBench {
	b := &auditBench{workload: newWorkload(t, orders.New().Append, spread{topics: 1, partitions: 6, topicOf: func(int) int { return 0 }})}
	b.db, b.table = newDatabase(t, b.names), b.names[0]
	b.db.exec("ALTER TABLE " + b.table + " ADD _partition int, ADD _offset bigint")
	keys := strings.Replace(b.db.sinkKeys(b.table), `unwrap = "connect"`, `fields = "json"`, 1)
	b.node = b.deploy(deployment{nodes: 1, Batch: "[audit]\nenabled = false", Sinks: []sinkTable{{Name: "orders", Keys: keys}}})
	b.awaitRows()
	return b
}

func (b *auditBench) awaitRows() time.Time {
	return b.node.until(b.t, "all rows", func(context.Context) bool { return b.arrived(b.db) })
}

// setAudit exempts the sink while it turns the audit on, so that the rows which the benchmark has
// deleted are not rechecked.
func (b *auditBench) setAudit(on bool) {
	change := func(old, text string) {
		b.node.edit(b.t, old, text)
		_, err := b.node.client.Reload(b.t.Context(), api.ReloadRequest{})
		must(b.t, err)
	}
	if !on {
		change("enabled = true", "enabled = false")
		return
	}
	change("enabled = false", "enabled = true")
	for _, exempt := range []bool{false, true, false} {
		if exempt {
			change("[sinks.orders]", "[sinks.orders]\naudit = false")
		}
		b.node.until(b.t, "the audit's settings", func(ctx context.Context) bool { return (b.audit(ctx) == nil) == exempt })
		if exempt {
			change("\naudit = false", "")
		}
	}
}

func (b *auditBench) audit(ctx context.Context) *api.SinkAudit {
	if sinks := b.node.lane(ctx).Sinks; len(sinks) > 0 {
		return sinks[0].Audit
	}
	return nil
}

func (b *auditBench) peakRate(records int) float64 {
	b.db.exec("TRUNCATE " + b.table)
	b.db.exec("CHECKPOINT")
	b.stageBacklog(records)
	began := time.Now()
	b.commit()
	return float64(records) / b.awaitRows().Sub(began).Seconds()
}

// steadyDelay produces at a rate, and returns by how much the verified time has lagged at most.
func (b *auditBench) steadyDelay(rate, seconds int) (longest time.Duration, last *api.SinkAudit) {
	const stepsPerSecond = 20
	began, acked := time.Now(), kgo.AbortingFirstErrPromise(b.direct)
	look := func(ctx context.Context) time.Time {
		verified := began
		last = b.audit(ctx)
		if last.State == api.AuditDiffers {
			b.t.Fatalf("the audit finds a difference: %+v", last)
		} else if last.VerifiedTo != nil {
			verified = *last.VerifiedTo
		}
		longest = max(longest, time.Since(verified))
		return verified
	}
	for step := range seconds * stepsPerSecond {
		time.Sleep(time.Until(began.Add(time.Duration(step) * time.Second / stepsPerSecond)))
		b.send(b.direct, max(rate/stepsPerSecond, 1), acked)
		if step%stepsPerSecond == 0 {
			look(b.t.Context())
		}
	}
	b.check(acked.Err())
	delivered := b.awaitRows()
	b.node.until(b.t, "the last check", func(ctx context.Context) bool { return look(ctx).After(delivered) })
	return longest, last
}
