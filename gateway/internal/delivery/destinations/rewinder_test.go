package destinations

import (
	"testing"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// clusterAt is a node of a cluster that has agreed on a version.
type clusterAt struct {
	Node
	version state.Version
}

func (clusterAt) Clustered() bool                 { return true }
func (c clusterAt) ClusterVersion() state.Version { return c.version }

func TestARewindWaitsForTheUpgrade(t *testing.T) {
	for version, allowed := range map[state.Version]bool{version03: false, version04: true} {
		if err := (&Registry{node: clusterAt{version: version}}).CanRewind(); (err == nil) != allowed {
			t.Errorf("at version %v: %v", version, err)
		}
	}
}

func TestOnlyAResumeSaysWhichBatchesAreRedelivered(t *testing.T) {
	for name, c := range map[string]struct {
		rewind   Rewind
		progress string
		want     uint64
	}{
		"before the resume":        {Rewind{Phase: Lowering, To: 7}, "", 0},
		"a rewind":                 {Rewind{Phase: Released, To: 7}, "", 7},
		"a backfill of everything": {Rewind{Phase: Released, To: 7, FromKafka: true}, `{"format":1}`, 1},
		"a backfill from a time":   {Rewind{Phase: Released, To: 7, FromKafka: true}, `{"format":1,"from":"2026-01-01T00:00:00Z"}`, 0},
	} {
		if got := c.rewind.redelivers(record.SinkState{Backfill: c.progress}); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
