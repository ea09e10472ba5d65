package replicate

import (
	"testing"
	"testing/synctest"
	"time"
)

// Raft starts an election's timer before it writes term and vote. A slow sync must not make a
// standalone node lose its own election and write both again.
func TestAloneOnASlowDiskOneElectionIsEnough(t *testing.T) {
	for range 10 { // Raft may see either the vote or the timeout first
		synctest.Test(t, func(t *testing.T) {
			cfg := testConfig(t, t.TempDir(), newMemStore())
			cfg.AtDisk = func() func() { time.Sleep(15 * time.Millisecond); return func() {} }
			l := start(t, cfg)
			if got := l.term.Number(); got != 2 { // forming the lane used term 1
				t.Errorf("leads in term %d", got)
			}
			l.stop()
		})
	}
}
