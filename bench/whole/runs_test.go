package whole

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"forebay/bench/internal/orders"
	"forebay/internal/test/testserver"
)

// TestMemoryOfRuns delivers one topic as Parquet into MinIO, in small runs and in large ones.
// FOREBAY_BENCH_SCALE scales both.
func TestMemoryOfRuns(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: measures the memory of large runs; run it with `make bench NAME=runs`")
	}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	small := max(1, int(64*setting(t, "FOREBAY_BENCH_SCALE", 1))) // MiB
	large := 16 * small
	store := testserver.MinIO(t, testserver.Options{})
	catalog := testserver.IcebergOnMinIO(t, store)
	s := newStaging(t, orders.New().Append)
	const sample = 1000
	var sampled []byte
	for n := range sample {
		sampled = s.record(sampled, n)
	}
	perMiB := sample << 20 / len(sampled) // records
	s.createTopic(byForebay, orderPartitions)
	// The first run is short, and the last stays open.
	s.stage(byForebay, 0, (large+2*small+32)*perMiB)
	s.commit()

	var out strings.Builder
	out.WriteString("| sink | gather.bytes, MiB | largest run seen, MiB | peak MiB |\n|---|---|---|---|\n")
	for _, size := range []int{small, large} {
		name := fmt.Sprint("runs", size)
		for _, keys := range []string{icebergKeys(catalog, name), fmt.Sprintf(
			`s3 = { endpoint = "http://%s", bucket = "warehouse", prefix = %q, accessKey = %q, secretKey = %q, format = "parquet", compression = "zstd" }`,
			store.Addr, name, testserver.AccessKey, testserver.SecretKey)} {
			l := s.startLake(byForebay, fmt.Sprintf(`maxBytes = "%dMiB"`, max(1, small/2)),
				fmt.Sprintf("gather = { time = \"1h\", bytes = \"%dMiB\" }\n%s", size, keys))
			largest := l.largestRun(t, large*perMiB*3/4)
			fmt.Fprintf(&out, "| %s | %d | %d | %d |\n", strings.Fields(keys)[0], size, largest/perMiB, s.used(l.processes[0].PID()).peak>>20)
			l.stop()
			s.check(os.RemoveAll(l.Dir))
		}
	}
	publish(t, "runs", out.String())
}

// largestRun waits until the sink has written some records. It returns the most that came at once.
func (l *live) largestRun(t *testing.T, records int) (largest int) {
	t.Helper()
	written := 0
	l.until(t, "the runs", func(ctx context.Context) bool {
		status, _ := l.client.Status(ctx) // empty while the gateway starts
		for _, lane := range status.Lanes {
			if len(lane.Sinks) > 0 && lane.Sinks[0].Counts != nil {
				now := int(lane.Sinks[0].Counts.Written)
				largest, written = max(largest, now-written), now
			}
		}
		return written >= records
	})
	return largest
}
