package bench

import (
	"fmt"
	"os"
	"testing"
)

// TestClusterLargeBlocks measures the intake of one lane of three nodes. It alternates blocks that
// travel as one entry with blocks that travel in parts.
func TestClusterLargeBlocks(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: writes some GB; run it with `make bench NAME=cluster`")
	}
	sizes := []int{256 << 10, 2 << 20, 15 << 20}
	o := newOurs(t, 1, 0)
	defer o.close()
	turns := make([][]measurement, len(sizes))
	for round := range clusterRounds + 1 {
		for i, size := range sizes {
			o.size = size
			count := clusterSlice / size
			o.prepare(count)
			s := measure(t, func() (int64, error) {
				// As many at once as the lane allows.
				return int64(count * size), pump(o, 0, count, count)
			})
			if round > 0 { // the first round warms up
				turns[i] = append(turns[i], s)
			}
		}
	}
	fmt.Printf("\nOne lane of three nodes on this machine, medians of %d turns.\n\n| block | MiB/s | of the smallest's | CPU s/GiB | of the smallest's |\n|---|---|---|---|---|\n", clusterRounds)
	for i, size := range sizes {
		fmt.Printf("| %d KiB | %.0f | %.2f | %.2f | %.2f |\n", size>>10, medianOf(turns[i], measurement.rate),
			ratio(turns[i], turns[0], measurement.rate),
			medianOf(turns[i], measurement.cpuPerGiB), ratio(turns[i], turns[0], measurement.cpuPerGiB))
	}
}
