package replicate

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// leadPoll bounds the delay when a notification of Raft about the lead is missed.
const leadPoll = 100 * time.Millisecond

// Lead calls fn once for each term in which this node leads the lane. Before the call, all entries
// of earlier terms are applied here, and so are the lane's Form and the term's Begin.
//
// The context of fn ends when the lead is lost or ctx ends. Before the next term, Lead waits for
// fn to return and for the outcomes of all appended blocks. If fn returns early, the term goes on
// without it.
//
// Lead returns the error of ctx when ctx ends, and ErrClosed when the lane is closed. It also
// returns when a term fails to begin for a permanent reason. Call it once.
func (l *Lane) Lead(ctx context.Context, fn func(ctx context.Context, t *Term)) error {
	if !l.leading.enter() {
		return ErrClosed
	}
	defer l.leading.leave()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(l.ctx, func() { cancel(ErrClosed) })()

	var last uint64
	for {
		if err := l.awaitLead(ctx, last); err != nil {
			return err
		}
		t, err := l.beginTerm(ctx)
		switch {
		case err == nil:
			last = t.number
			l.runTerm(ctx, t, fn)
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case isTransient(err):
			l.awaitLeaderChange(ctx)
		default:
			return fmt.Errorf("starting a term: %w", err)
		}
	}
}

// isTransient reports whether beginTerm is worth another attempt after err. That is so if the lead
// was lost, or if it is being handed over, because a hand-over can fail.
func isTransient(err error) bool {
	return errors.Is(err, record.ErrLeadLost) || errors.Is(err, raft.ErrLeadershipTransferInProgress)
}

// awaitLead returns when this node leads in a term later than after. Raft's LeaderCh keeps only
// the latest notification, so awaitLead uses it only to wake up.
func (l *Lane) awaitLead(ctx context.Context, after uint64) error {
	for ctx.Err() == nil && !l.leads(after+1) {
		l.awaitLeaderChange(ctx)
	}
	return context.Cause(ctx)
}

// leads reports whether this node leads in this term or a later one.
func (l *Lane) leads(term uint64) bool {
	return l.raft.State() == raft.Leader && l.raft.CurrentTerm() >= term
}

// awaitLeaderChange waits for a notification of Raft about the lead, at most for leadPoll.
func (l *Lane) awaitLeaderChange(ctx context.Context) {
	timer := time.NewTimer(leadPoll)
	defer timer.Stop()
	select {
	case <-l.raft.LeaderCh():
	case <-timer.C:
	case <-ctx.Done():
	}
}

// beginTerm proposes a barrier, then Form if the lane is new, then Begin. The barrier comes first
// because the state may lack entries of earlier leaders until it is applied.
func (l *Lane) beginTerm(ctx context.Context) (*Term, error) {
	number := l.raft.CurrentTerm()
	if err := l.barrier(ctx, ctx); err != nil {
		return nil, err
	}
	at := l.cfg.Clock().UnixMilli()
	if _, formed := l.Identity(); !formed {
		form := state.Form{
			Gateway: l.cfg.Gateway, Lane: l.cfg.Lane, Lanes: l.cfg.Lanes,
			Node: l.cfg.NodeID, Incarnation: l.cfg.Incarnation, At: at, LogID: l.cfg.LogID,
		}
		if form.LogID == (state.LogID{}) {
			rand.Read(form.LogID[:])
		}
		if _, err := l.propose(ctx, ctx, state.Encode(form)); err != nil {
			return nil, err
		}
	}
	if id, _ := l.Identity(); id.Gateway != l.cfg.Gateway || id.Lane != l.cfg.Lane || id.Lanes != l.cfg.Lanes {
		return nil, fmt.Errorf("%w: the log was created for gateway %q, lane %d of %d, but the configuration specifies gateway %q, lane %d of %d",
			ErrForeign, id.Gateway, id.Lane, id.Lanes, l.cfg.Gateway, l.cfg.Lane, l.cfg.Lanes)
	}
	res, err := l.propose(ctx, ctx, state.Encode(state.Begin{Term: number, Node: l.cfg.NodeID, At: at}))
	if err != nil {
		return nil, err
	}
	if res.term != number {
		return nil, fmt.Errorf("%w: term %d started while term %d was being opened", record.ErrLeadLost, res.term, number)
	}
	return newTerm(ctx, l, number), nil
}

// runTerm runs fn for one term, until the lead is lost or ctx ends.
func (l *Lane) runTerm(ctx context.Context, t *Term, fn func(context.Context, *Term)) {
	l.cfg.Logger.Info("leading", "term", t.number)
	l.metrics.leading.Set(1)
	defer l.metrics.leading.Set(0)
	ran := make(chan struct{})
	go func() {
		defer close(ran)
		fn(t.ctx, t)
	}()
	for t.ctx.Err() == nil {
		select {
		case <-l.raft.LeaderCh():
			// The notification may be a late one about the start of this term. A lead that was
			// lost and won again shows as another term.
			if !l.leads(t.number) || l.raft.CurrentTerm() != t.number {
				t.end(record.ErrLeadLost)
			}
		case <-t.ctx.Done():
		}
	}
	t.finish()
	<-ran
	reason := context.Cause(t.ctx)
	if errors.Is(reason, context.Canceled) {
		reason = errors.New("stop requested")
	}
	l.cfg.Logger.Info("no longer leading", "term", t.number, "reason", reason)
}
