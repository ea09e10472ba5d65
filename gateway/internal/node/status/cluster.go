package status

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"sync"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/node/lanes"
	"forebay/gateway/internal/server/admin"
	"forebay/internal/api"
	"forebay/internal/base/release"
	"forebay/replicate/peer"
)

// ClusterReporter adds to the status what only the other nodes know. All fields are required.
type ClusterReporter struct {
	Own *Reporter
	// Changing tells whether a reload is under way or has just ended.
	Changing func() bool
}

var askLaneStatus = forward.New("status", func(local laneStatus, _ context.Context, _ struct{}) (api.Lane, error) {
	return local.status(), nil
})

func (n *ClusterReporter) router() lanes.Router[laneStatus] {
	return lanes.NewRouter(n.Own.Lanes, n.Own.lane)
}

// Serve answers the same questions for the other nodes.
func (n *ClusterReporter) Serve() {
	n.router().Serve(askLaneStatus)
	n.serveFingerprint(n.Own.Lanes.Hub())
	n.Own.serveRefusedPosts(n.Own.Lanes.Hub())
}

// Overview is the status, with each lane as its leader reports it.
func (n *ClusterReporter) Overview(ctx context.Context) api.Status {
	s := n.Own.Status()
	ctx, cancel := context.WithTimeout(ctx, n.Own.Lanes.AskTimeout())
	defer cancel()
	var asking sync.WaitGroup
	for i := range s.Lanes {
		own := &s.Lanes[i]
		if own.Leader == s.Node {
			continue
		}
		asking.Go(func() {
			l, err := askLaneStatus.Call(ctx, n.router(), own.Lane, struct{}{})
			if err != nil {
				own.Problem = err.Error()
				if about, ok := errors.AsType[*forward.LaneError](err); ok {
					own.Problem = about.What // the status names the lane already
				}
				return
			}
			l.Role, l.Closed = own.Role, own.Closed
			fillBehind(&l, *own)
			*own = l
		})
	}
	asking.Wait()
	return s
}

// fillBehind adds the fields that a leader of 0.2 does not report, from this node's copy.
func fillBehind(told *api.Lane, own api.Lane) {
	if told.Batches.IntervalSeconds > 0 {
		return
	}
	told.Batches.IntervalSeconds = own.Batches.IntervalSeconds
	for _, s := range own.Sinks {
		if i := slices.IndexFunc(told.Sinks, func(t api.Sink) bool { return t.Name == s.Name }); i >= 0 {
			told.Sinks[i].Behind, told.Sinks[i].BehindSeconds = s.Behind, s.BehindSeconds
		}
	}
}

// fingerprintCall asks a node which shared keys it runs with, and for its own warnings. A node of 0.2
// does not know it.
const fingerprintCall = "fingerprint"

// fingerprintAnswer is the answer to fingerprintCall.
type fingerprintAnswer struct {
	Fingerprint string `json:"fingerprint"`
	// Release is the node's. Another release may have other defaults, which count as keys.
	Release string `json:"release"`
	// Changing says that a reload is under way or has just ended.
	Changing bool `json:"changing,omitempty"`
	// Warnings are those that only the node can know. A node older than 0.7 omits them.
	Warnings []api.NodeWarning `json:"warnings,omitempty"`
}

func (n *ClusterReporter) fingerprint() fingerprintAnswer {
	return fingerprintAnswer{Fingerprint: n.Own.InForce.Setup().Fingerprint, Release: release.Version, Changing: n.Changing(), Warnings: n.Own.ownWarnings()}
}

func (n *ClusterReporter) serveFingerprint(hub *peer.Hub) {
	hub.Handle(fingerprintCall, func(_ context.Context, _ peer.Call, out io.Writer) error {
		return json.NewEncoder(out).Encode(n.fingerprint())
	})
}

// AskOthers implements admin.PeerAsker.
func (n *ClusterReporter) AskOthers(ctx context.Context) (others admin.OtherNodes) {
	hub, own := n.Own.Lanes.Hub(), n.fingerprint()
	if hub == nil {
		return others
	}
	ctx, cancel := context.WithTimeout(ctx, n.Own.Lanes.AskTimeout())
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
	others.Differing = map[string]string{}
	for i, a := range answers {
		isComparable := a.Release == own.Release && !a.Changing && !own.Changing
		if isComparable && a.Fingerprint != own.Fingerprint {
			others.Differing[peers[i].Node] = a.Fingerprint
		}
		others.Warnings = append(others.Warnings, a.Warnings...)
	}
	return others
}
