package node

import (
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/recovery/audit/continuous"
	"forebay/replicate"
)

// newAuditor connects the continuous audit to the node. It runs while the node leads lane 0.
func (n *Node) newAuditor() *continuous.Auditor {
	return continuous.New(continuous.Config{Setup: n.auditSetup, Lanes: n.openCopies, Join: n.pools.Join, Logger: n.partLogger})
}

func (n *Node) auditSetup() continuous.Setup {
	s := n.currentSetup()
	return continuous.Setup{
		File: s.File, Fingerprint: s.KindFingerprint,
		Settings: func(sink string) *config.Sink { return s.Versions[sink].Remap.Load().Settings },
	}
}

// openCopies returns this node's copies of all lanes, or nil if one is closed or not formed yet.
func (n *Node) openCopies() (copies []*replicate.Lane) {
	for _, local := range n.lanes.All() {
		lane, _ := local.View()
		if lane == nil {
			return nil
		}
		if _, isFormed := lane.Identity(); !isFormed {
			return nil
		}
		copies = append(copies, lane)
	}
	return copies
}
