package node

import (
	"context"
	"encoding/json"
	"io"
	"sync"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/server/admin"
	"forebay/internal/base/release"
	"forebay/replicate/peer"
)

// fingerprintCall asks a node which shared keys it runs with. A node of 0.2 does not know it.
const fingerprintCall = "fingerprint"

// fingerprintAnswer is the answer to fingerprintCall.
type fingerprintAnswer struct {
	Fingerprint string `json:"fingerprint"`
	// Release is the node's. Another release may have other defaults, which count as keys.
	Release string `json:"release"`
	// Changing says that a reload is under way or has just ended.
	Changing bool `json:"changing,omitempty"`
}

var _ admin.ConfigComparer = clusterNode{}

func (n *Node) fingerprint() fingerprintAnswer {
	return fingerprintAnswer{Fingerprint: n.currentSetup().Fingerprint, Release: release.Version, Changing: n.reloads.Changing()}
}

func (n *Node) serveFingerprint(hub *peer.Hub) {
	hub.Handle(fingerprintCall, func(_ context.Context, _ peer.Call, out io.Writer) error {
		return json.NewEncoder(out).Encode(n.fingerprint())
	})
}

// DifferingConfigs implements admin.ConfigComparer.
func (n clusterNode) DifferingConfigs(ctx context.Context) map[string]string {
	hub, own := n.hub(), n.fingerprint()
	if hub == nil || own.Changing {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, forward.AskTimeout)
	defer cancel()
	peers := hub.Peers()
	answers := make([]fingerprintAnswer, len(peers))
	var asking sync.WaitGroup
	for i, p := range peers {
		if p.Reachable {
			asking.Go(func() {
				if text, err := hub.Call(ctx, p.Node, fingerprintCall, nil); err == nil {
					_ = json.Unmarshal(text, &answers[i]) // without a release it is not compared
				}
			})
		}
	}
	asking.Wait()
	differing := map[string]string{}
	for i, a := range answers {
		if a.Release == own.Release && !a.Changing && a.Fingerprint != own.Fingerprint {
			differing[peers[i].Node] = a.Fingerprint
		}
	}
	return differing
}
