package destinations

import (
	"testing"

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
