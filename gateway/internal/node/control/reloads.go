package control

import (
	"context"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/cluster/reload"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/node/inforce"
	"forebay/gateway/internal/node/lanes"
	"forebay/internal/api"
	"forebay/internal/base/retry"
	"forebay/replicate/state"
	"forebay/sinks"
)

// Reloader decides on the configuration of all nodes. It is called only on the leader of lane 0.
type Reloader interface {
	Reload(ctx context.Context, o reload.Order) (api.Reloaded, error)
	Limit(ctx context.Context, o reload.LimitOrder) ([]api.RateLimit, error)
}

// Reloads reloads the configuration of all nodes, and limits the rates of their receivers.
type Reloads struct {
	lanes     *lanes.Set
	inForce   *inforce.Config
	router    lanes.Router[Reloader]
	fileToken fileToken
}

var (
	reloadAll = forward.New("reload", Reloader.Reload)
	limitRate = forward.New("limitRate", Reloader.Limit)
)

// NewReloads calls nothing of its arguments yet.
func NewReloads(all *lanes.Set, inForce *inforce.Config, reloader Reloader) *Reloads {
	return &Reloads{
		lanes: all, inForce: inForce, router: lanes.NewRouter(all, func(*lanes.Lane) Reloader { return reloader }),
		fileToken: fileToken{turn: make(chan struct{}, 1)},
	}
}

// Serve offers the operations to the other nodes.
func (ops *Reloads) Serve() { ops.router.Serve(reloadAll, limitRate) }

// onFirstLeader runs an operation that every node must be able to follow.
func onFirstLeader[A, R any](ctx context.Context, ops *Reloads, op forward.Op[Reloader, A, R], args A) (none R, err error) {
	if _, err := ops.lanes.At(0); err != nil {
		return none, err
	}
	// A leader of 0.2 would not know the operation.
	if err := forward.AwaitVersion(ctx, ops.lanes.ElectionWait(), func() error { return AllCanFollow(ops.lanes) }); err != nil {
		return none, err
	}
	return op.Retry(ctx, ops.router, 0, args)
}

// AllCanFollow refuses while a node of 0.2 may be a member. It would ignore reloads and limits.
func AllCanFollow(all *lanes.Set) error {
	const since state.Version = 0<<16 | 3
	if v := all.ClusterVersion(); all.Clustered() && v != 0 && v < since {
		return forward.Refuse(api.ErrNotLeader,
			"this operation requires version %v on every node, but the recorded cluster version is %v; start or upgrade the other nodes first", since, v)
	}
	return nil
}

// Reload implements admin.Reloader.
func (ops *Reloads) Reload(ctx context.Context, who string, dryRun bool) (api.Reloaded, error) {
	return onFirstLeader(ctx, ops, reloadAll, reload.Order{Who: who, DryRun: dryRun})
}

// LimitRate implements admin.Reloader. The limit then shows in the configuration in force,
// as the receiver's maxRate.
func (ops *Reloads) LimitRate(ctx context.Context, who, receiver string, rate *int64, during time.Duration) ([]api.RateLimit, error) {
	o := reload.LimitOrder{Receiver: receiver, For: during, Clear: rate == nil, Who: who}
	if rate != nil {
		o.MaxRate = *rate
	}
	return onFirstLeader(ctx, ops, limitRate, o)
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
func (ops *Reloads) FileToken(ctx context.Context) string {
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
	if f.reading.Do(ctx, func() error { file, _ = ops.inForce.File().ReadAgain(); return nil }) == nil && file != nil {
		f.token = file.Node.Token
	}
	return string(f.token)
}
