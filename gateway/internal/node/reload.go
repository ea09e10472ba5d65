package node

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/cluster/reload"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/setup/validate"
	"forebay/internal/api"
	"forebay/internal/base/retry"
	"forebay/internal/base/systemd"
	"forebay/replicate/peer"
	"forebay/replicate/state"
	"forebay/sinks"
)

// This file joins package reload with the API, the log and the other nodes.

// These operations run on the leader of lane 0.
var (
	reloadAll = forward.New("reload", func(local *localLane, ctx context.Context, o reload.Order) (api.Reloaded, error) {
		return local.reloads.Reload(ctx, o)
	})
	limitRate = forward.New("limitRate", func(local *localLane, ctx context.Context, o reload.LimitOrder) ([]api.RateLimit, error) {
		return local.reloads.Limit(ctx, o)
	})
	adoptReload = forward.New("adoptReload", func(local *localLane, ctx context.Context, a reload.Adoption) (struct{}, error) {
		return struct{}{}, local.reloads.Adopt(ctx, a)
	})
	configHistory = forward.New("configHistory", func(local *localLane, _ context.Context, _ struct{}) ([]api.ConfigEvent, error) {
		return local.reloads.History()
	})
)

// reloadStepKind is the call that runs a step of a reload on a node.
const reloadStepKind = "reloadStep"

func (n *Node) prepareReloads(o Options) {
	n.setups.level = o.LogLevel
	n.setups.now.Store(n.newSetup(reload.NewSnapshot(o.Config), nil, nil))
	p := reloadPorts{n}
	n.reloads = reload.New(reload.Config{Self: o.Config.Node.ID, Node: p, Log: p, Peers: p, Logger: n.logger})
}

func (ops *operations) serveReloads(hub *peer.Hub) {
	reloadAll.Serve(ports{ops.n})
	limitRate.Serve(ports{ops.n})
	adoptReload.Serve(ports{ops.n})
	configHistory.Serve(ports{ops.n})
	ops.n.serveFingerprint(hub)
	hub.Handle(reloadStepKind, func(ctx context.Context, call peer.Call, out io.Writer) error {
		if len(ops.n.localLanes()) == 0 {
			return errors.New("the node is starting") // it counts as away, and adopts the reload
		}
		text, err := ops.n.reloads.Answer(ctx, call.Request)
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
			if _, lead := local.view(); lead != nil {
				signal(lead.changes.leave)
			}
		}
	})
}

// sinksInForce is membership.Config.Sinks.
func (n *Node) sinksInForce() (names []string, changing bool) {
	return slices.Sorted(maps.Keys(n.current().Sinks)), n.reloads.Changing()
}

// onFirstLeader runs an operation that every node must be able to follow.
func onFirstLeader[A, R any](ctx context.Context, n *Node, op forward.Op[*localLane, A, R], args A) (none R, err error) {
	if _, err := n.laneAt(0); err != nil {
		return none, err
	}
	// A leader of 0.2 would not know the operation.
	if err := forward.AwaitVersion(ctx, ports{n}.ElectionWait(), n.allCanFollow); err != nil {
		return none, err
	}
	return op.Retry(ctx, ports{n}, 0, args)
}

// allCanFollow refuses while a node of 0.2 may be a member. It would ignore reloads and limits.
func (n *Node) allCanFollow() error {
	const since state.Version = 0<<16 | 3
	if v := (ports{n}).ClusterVersion(); n.hub() != nil && v != 0 && v < since {
		return forward.Refuse(api.ErrNotLeader,
			"this needs version %v on every node, and the cluster has recorded %v: start or upgrade the other nodes first", since, v)
	}
	return nil
}

// Reload implements admin.Reloader.
func (ops *operations) Reload(ctx context.Context, who string, dryRun bool) (api.Reloaded, error) {
	return onFirstLeader(ctx, ops.n, reloadAll, reload.Order{Who: who, DryRun: dryRun})
}

// LimitRate implements admin.Reloader. The limit then shows in current, as the receiver's maxRate.
func (ops *operations) LimitRate(ctx context.Context, who, receiver string, rate *int64, during time.Duration) ([]api.RateLimit, error) {
	o := reload.LimitOrder{Receiver: receiver, For: during, Clear: rate == nil, Who: who}
	if rate != nil {
		o.MaxRate = *rate
	}
	return onFirstLeader(ctx, ops.n, limitRate, o)
}

// storedHistory implements admin.Reloader. If the leader does not answer, this node's copy does.
func (v *views) storedHistory(ctx context.Context) ([]api.ConfigEvent, error) {
	local, err := v.n.laneAt(0)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, forward.AskTimeout)
	defer cancel()
	if events, err := configHistory.Call(ctx, ports{v.n}, 0, struct{}{}); err == nil {
		return events, nil
	}
	if _, _, err := local.opened(); err != nil {
		return nil, err
	}
	return v.n.reloads.History()
}

// fileToken is node.token as the file had it at the last look.
type fileToken struct {
	turn    chan struct{} // a semaphore of one, which guards the rest
	reading sinks.Stubborn
	token   config.Secret
	readAt  time.Time
}

// fileTokenPause is the least time between two looks. Clients without a token can cause them.
const fileTokenPause = 250 * time.Millisecond

// FileToken implements admin.Reloader.
func (ops *operations) FileToken(ctx context.Context) string {
	f, asked := &ops.fileToken, time.Now()
	ctx, cancel := context.WithTimeout(ctx, destinations.OpenTimeout)
	defer cancel()
	select {
	case f.turn <- struct{}{}:
		defer func() { <-f.turn }()
	case <-ctx.Done():
		return ""
	}
	if f.readAt.After(asked) {
		return string(f.token)
	}
	if retry.Sleep(ctx, time.Until(f.readAt.Add(fileTokenPause))) != nil {
		return ""
	}
	var file *config.File
	f.token, f.readAt = "", time.Now()
	// An invalid file may still have its token. The reload then says what is wrong.
	if f.reading.Do(ctx, func() error { file, _ = ops.n.current().ReadAgain(); return nil }) == nil && file != nil {
		f.token = file.Node.Token
	}
	return string(f.token)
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
		return nil, errors.New(p.n.config.Path() + ", or a file that it names, cannot be read in time")
	case err != nil:
		return nil, err
	}
	return next, nil
}

func (p reloadPorts) Warnings(ctx context.Context, next *reload.Snapshot) (texts []string) {
	history := make(chan []string, 1) // each check may wait for a server
	go func() { history <- p.n.historyWarnings(ctx, next.File) }()
	for _, warning := range validate.Warnings(ctx, next.File) {
		texts = append(texts, warning.Text)
	}
	return slices.Concat(texts, sinkbuild.ChangedTypes(ctx, p.InForce().File, next.File), <-history)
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
		if l, _ := local.view(); l != nil {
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
	_, lead := local.view()
	if lead == nil {
		return forward.Refuse(api.ErrNotLeader, "this node does not lead lane %d at the moment", lane)
	}
	if err := local.allCanFollow(); err != nil && lane == 0 {
		return err
	}
	return lead.term.Set(ctx, reload.Key, text)
}

func (p reloadPorts) Members() (nodes []string) {
	if p.n.hub() == nil {
		return []string{p.n.config.Node.ID}
	}
	if local, err := p.n.laneAt(0); err == nil {
		if l, _ := local.view(); l != nil {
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
		return nil, errors.New("it cannot be reached")
	}
	return hub.Call(ctx, node, reloadStepKind, request)
}

func (p reloadPorts) Adopt(ctx context.Context, a reload.Adoption) error {
	_, err := adoptReload.Call(ctx, ports(p), 0, a)
	return err
}
