package sqlsink

import (
	"testing"

	"forebay/sinks/sqlsink/internal/planning"
)

func TestConcurrentPassesShareTheMemoryForChunks(t *testing.T) {
	const limit = 4 << 20
	for writers, want := range map[int64]int{1: limit, 2: limit, 8: limit / 4, 1000: planning.BlockBytes} {
		var supply chunkSupply
		supply.writers.Store(writers)
		if got := supply.share(limit); got != want {
			t.Errorf("%d writers each get %d bytes, want %d", writers, got, want)
		}
	}
}
