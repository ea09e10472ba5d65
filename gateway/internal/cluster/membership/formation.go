package membership

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"time"

	"forebay/gateway/internal/config"
	"forebay/internal/base/retry"
	"forebay/internal/storage/datadir"
	"forebay/replicate/peer"
	"forebay/replicate/state"
)

// lanesPause is the wait before asking again for the number of lanes.
const lanesPause = 200 * time.Millisecond

// Bootstrap says how many lanes there are, and how to create one of which this node has no log.
type Bootstrap struct {
	Lanes uint32
	// Voters and LogID make a lane's first entries. They are set if the node founds a cluster.
	Voters []peer.Identity
	LogID  state.LogID
	// Join means that the lane starts empty, and waits for a leader to send the log.
	Join bool
}

// WithoutCluster is the start of a node without [cluster]. It refuses a data directory whose log
// other nodes may have too, with datadir.ErrForeignData.
func WithoutCluster(dir *datadir.Dir) (Bootstrap, error) {
	id := dir.Identity()
	if id.Member() {
		return Bootstrap{}, fmt.Errorf("%w: %s belongs to a node of a cluster with %d lanes, but the configuration has no [cluster] section; "+
			"add the section that the other nodes use. A node can only run without [cluster] after it has run as the cluster's only member, "+
			"so first remove the other nodes with `forebay operator remove NODE`", datadir.ErrForeignData, dir.Path(), id.Cluster)
	}
	return Bootstrap{Lanes: max(id.Cluster, 1)}, nil
}

// Inspect notes what the data directory holds, for Describe. Call it before each new hub opens,
// because the other nodes ask at once.
func (m *Manager) Inspect(dir *datadir.Dir) error {
	id, configured := dir.Identity(), uint32(m.config.Cluster.Lanes)
	if err := id.CheckLanes(configured); err != nil {
		return err
	}
	empty, err := dir.EmptyLanes()
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.self = peer.Description{
		Listed: slices.Sorted(maps.Keys(m.listed())), Lanes: cmp.Or(id.LaneCount(), configured), Empty: empty, Plan: id.Plan,
	}
	return nil
}

// Join forms a new cluster, joins an existing one, or resumes this node's part in it. It calls
// decided when the wait for the other nodes is over. The number of lanes and the plan are durable
// in dir when it returns nil.
func (m *Manager) Join(ctx context.Context, dir *datadir.Dir, decided func()) (Bootstrap, error) {
	d, err := m.decide(ctx)
	if err != nil {
		return Bootstrap{}, err
	}
	decided()
	m.node.Hub().SetLanes(d.Lanes)
	plan := m.Describe().Plan
	if d.Action == peer.Form {
		plan = d.Plan
	}
	if err := dir.RecordCluster(d.Lanes, plan); err != nil {
		return Bootstrap{}, err
	}
	m.mu.Lock()
	m.self.Plan, m.self.Lanes = plan, d.Lanes // others may see the plan now that it is on disk
	m.mu.Unlock()
	if plan == nil {
		return Bootstrap{Lanes: d.Lanes, Join: true}, nil
	}
	boot := Bootstrap{Lanes: d.Lanes, LogID: logIDOf(m.config.Node.Gateway, plan)}
	for _, founder := range plan.Members {
		boot.Voters = append(boot.Voters, founder.Identity())
	}
	return boot, nil
}

// decide runs the formation procedure until it gives a decision with a number of lanes.
func (m *Manager) decide(ctx context.Context) (peer.Decision, error) {
	for {
		d, err := m.node.Hub().Formation(ctx, m.Describe)
		switch {
		case err != nil:
			return peer.Decision{}, err
		case d.Action == peer.Refuse:
			return peer.Decision{}, fmt.Errorf("%w: %s", datadir.ErrForeignData, d.Words)
		case d.Action == peer.Form && m.Describe().Plan == nil:
			if err := config.CheckFounders(len(d.Plan.Members)); err != nil {
				return peer.Decision{}, fmt.Errorf(`%w: cluster.peers %w; omit the nodes that will join later, and add them with "forebay operator add"`, config.ErrInvalid, err)
			}
			return d, nil
		case d.Lanes > 0:
			return d, nil
		}
		if retry.Sleep(ctx, lanesPause) != nil { // the others do not know the number yet
			return peer.Decision{}, context.Cause(ctx)
		}
	}
}

// logIDOf derives the log id of all lanes from the plan. It is the same on all nodes. It differs
// between clusters, because incarnations are random.
func logIDOf(gateway string, plan *peer.Plan) state.LogID {
	sum := sha256.New()
	fmt.Fprintf(sum, "forebay log of %q", gateway)
	for _, m := range plan.Members {
		fmt.Fprintf(sum, "\n%q %x", m.Node, m.Incarnation)
	}
	return state.LogID(sum.Sum(nil)[:16])
}

// Describe tells the other nodes what this one has. It waits for no disk and no other node.
func (m *Manager) Describe() peer.Description {
	// The lanes are read first, so that no lane is described without the plan that made it.
	lanes := m.node.Lanes()
	m.mu.Lock()
	self := m.self
	m.mu.Unlock()
	if len(lanes) == 0 {
		return self
	}
	found := self.Empty // by Inspect: a quarantined lane is not empty, although its new log is
	self.Empty = make([]bool, len(lanes))
	for k, own := range lanes {
		l, _ := own.View()
		if l == nil {
			continue // a closed lane may have content
		}
		at := l.Status()
		self.Empty[k] = at.Last == 0 && at.Snapshot == 0 && (k >= len(found) || found[k])
		if k > 0 {
			continue
		}
		for _, member := range l.Members() {
			self.Members = append(self.Members, peer.Member{Node: member.Node, Incarnation: member.Incarnation})
		}
		if identity, formed := l.Identity(); formed {
			self.Cluster = identity.LogID.String()
		}
	}
	return self
}
