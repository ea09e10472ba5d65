package node

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/cluster/reload"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/node/control"
	"forebay/gateway/internal/setup/validate"
	"forebay/internal/api"
	"forebay/internal/base/preflight"
	"forebay/internal/base/systemd"
	"forebay/replicate"
	"forebay/replicate/peer"
	"forebay/sinks"
)

// This file joins package reload with the log and the other nodes.

// adoptReload runs on the leader of lane 0.
var adoptReload = forward.New("adoptReload", func(local *localLane, ctx context.Context, a reload.Adoption) (struct{}, error) {
	return struct{}{}, local.node.reloads.Adopt(ctx, a)
})

// reloadStepKind is the call that runs a step of a reload on a node.
const reloadStepKind = "reloadStep"

func (n *Node) prepareReloads(o Options) {
	n.setups.level = o.LogLevel
	n.inForce.SetSetup(n.newSetup(reload.NewSnapshot(o.Config), nil, nil).Setup)
	p := reloadPorts{n}
	n.reloads = reload.New(reload.Config{Self: o.Config.Node.ID, Node: p, Log: p, Peers: p, Logger: n.logger})
}

func (n *Node) serveReloadSteps(hub *peer.Hub) {
	hub.Handle(reloadStepKind, func(ctx context.Context, call peer.Call, out io.Writer) error {
		if len(n.localLanes()) == 0 {
			return errors.New("the node is starting") // it counts as away, and adopts the reload
		}
		text, err := n.reloads.Answer(ctx, call.Request)
		if err == nil {
			_, err = out.Write(text)
		}
		return err
	})
}

// followLog follows the reloads and the limits that the log records, until lifetime ends.
func (n *Node) followLog(lifetime context.Context) {
	n.reloads.Follow(lifetime, func() {
		for _, local := range n.localLanes() {
			if _, lead := local.View(); lead != nil {
				lead.Changes.Leave()
			}
		}
	})
}

// sinksInForce is membership.Config.Sinks.
func (n *Node) sinksInForce() (names []string, changing bool) {
	return slices.Sorted(maps.Keys(n.current().Sinks)), n.reloads.Changing()
}

// reloadPorts implements reload.Node, reload.Log and reload.Peers, which document its methods.
type reloadPorts struct{ n *Node }

func (p reloadPorts) InForce() *reload.Snapshot { return p.n.currentSetup().Snapshot }

func (p reloadPorts) Read(ctx context.Context) (*reload.Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, destinations.OpenTimeout/2)
	defer cancel()
	var next *reload.Snapshot
	var reading sinks.Stubborn // so that a hung disk does not block the reload
	err := reading.Do(ctx, func() error {
		file, err := validate.Check(p.n.current().ReadAgain())
		if err == nil {
			err = validate.Lasting(file, systemd.OwnSandbox())
		}
		if err == nil {
			next = reload.NewSnapshot(file)
		}
		return err
	})
	switch {
	case reading.Hung():
		return nil, errors.New(p.n.config.Path() + " or a file that it references could not be read before the timeout")
	case err != nil:
		return nil, err
	}
	return next, nil
}

func (p reloadPorts) Warnings(ctx context.Context, next *reload.Snapshot) (texts []string) {
	history, rules := make(chan []string, 1), make(chan []string, 1) // each check may wait for a server
	go func() { history <- p.n.historyWarnings(ctx, next.File) }()
	go func() { rules <- p.n.ruleWarnings(ctx, next.File) }()
	for _, warning := range validate.WarningsWith(ctx, next.File, &p.n.pools) {
		texts = append(texts, warning.Text)
	}
	now := p.InForce().File
	return slices.Concat(texts, sinkbuild.ChangedTypes(ctx, now, next.File), <-history, <-rules, validate.Change{Now: now, Next: next.File}.UnlistedTopics())
}

// lanesOfReload returns the open lanes on the node that runs a reload, and nil on the others. Only one
// node gives the warnings that depend on the log, because its copies would give different texts.
func (n *Node) lanesOfReload() (open []*replicate.Lane) {
	first, err := n.laneAt(0)
	if err != nil {
		return nil
	}
	if _, lead := first.View(); lead == nil {
		return nil
	}
	for lane := range n.lanes.OpenLanes() {
		open = append(open, lane)
	}
	return open
}

func (n *Node) ruleWarnings(ctx context.Context, next *config.File) []string {
	lanes, now := n.lanesOfReload(), n.current()
	if lanes == nil {
		return nil
	}
	return validate.RuleWarnings(ctx, next, lanes, &n.pools, func(name string) string { return formerName(now, next, name) })
}

func (p reloadPorts) Plan(ctx context.Context, changes []api.KeyChange) (_ *preflight.Plan, warnings []string) {
	next, err := p.Read(ctx)
	if err != nil {
		return nil, []string{"cannot show the plan: " + err.Error()}
	}
	change := validate.Change{Now: p.InForce().File, Next: next.File, Pools: &p.n.pools}
	for _, c := range changes {
		change.Keys = append(change.Keys, c.Key)
	}
	for lane := range p.n.lanes.OpenLanes() {
		change.Positions = append(change.Positions, lane.Positions()...)
	}
	findings, plan := change.Plan(ctx)
	for _, f := range findings {
		warnings = append(warnings, f.Key+": "+f.Subject+": "+f.Message)
	}
	return &plan, warnings
}

func (p reloadPorts) Stage(ctx context.Context, next *reload.Snapshot) (reload.Staged, error) {
	return p.n.stageSetup(ctx, next)
}

func (p reloadPorts) Limit(limits []api.RateLimit) {
	p.n.setups.mu.Lock()
	defer p.n.setups.mu.Unlock()
	p.n.setups.limits = limits
	p.n.publish()
}

func (p reloadPorts) Stored() []string {
	lanes := p.n.localLanes()
	stored := make([]string, len(lanes))
	for k, local := range lanes {
		if l, _ := local.View(); l != nil {
			stored[k], _ = l.Value(reload.Key)
		}
	}
	return stored
}

func (p reloadPorts) Store(ctx context.Context, lane uint32, text string) error {
	local, err := p.n.laneAt(lane)
	if err != nil {
		return err
	}
	_, lead := local.View()
	if lead == nil {
		return forward.Refuse(api.ErrNotLeader, "this node is not currently the leader of lane %d", lane)
	}
	if err := control.AllCanFollow(p.n.lanes); err != nil && lane == 0 {
		return err
	}
	return lead.Term.Set(ctx, reload.Key, text)
}

func (p reloadPorts) Members() (nodes []string) {
	if p.n.hub() == nil {
		return []string{p.n.config.Node.ID}
	}
	if local, err := p.n.laneAt(0); err == nil {
		if l, _ := local.View(); l != nil {
			for _, m := range l.Members() {
				nodes = append(nodes, m.Node)
			}
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

func (p reloadPorts) Ask(ctx context.Context, node string, request []byte) ([]byte, error) {
	hub := p.n.hub()
	if !slices.ContainsFunc(hub.Peers(), func(s peer.Status) bool { return s.Node == node && s.Reachable }) {
		return nil, errors.New("the node is unreachable")
	}
	return hub.Call(ctx, node, reloadStepKind, request)
}

func (p reloadPorts) Adopt(ctx context.Context, a reload.Adoption) error {
	_, err := adoptReload.Call(ctx, p.n.router(), 0, a)
	return err
}
