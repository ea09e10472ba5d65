package membership

import (
	"context"
	"errors"
	"fmt"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate"
)

const (
	// requestPoll is how often a waiting request checks that this node still leads the lane.
	requestPoll = 100 * time.Millisecond
	// transferTimeout bounds the transfer. It covers Raft's election timeout and the other node's
	// election.
	transferTimeout = 3 * time.Second
)

// HandOver is a request to give a lane's lead away. The term that receives one ends its work, and
// then calls [Manager.Transfer]. A term that ends by itself, as at a stop, uses the zero value.
type HandOver struct {
	// To names the next leader. "" means the voter with the longest log.
	To string
	// Done receives the outcome once. It is nil if nobody waits.
	Done chan<- error
}

// Group is the part of a replicate.Lane that a transfer needs.
type Group interface {
	Members() []replicate.Member
	// HandOver returns nil once the other node was told to start an election.
	HandOver(ctx context.Context, to string) error
}

// handOver asks the running term to give its lead to a node. It returns nil once the term is over.
// The node hands over one lane at a time.
func (led ledLane) handOver(ctx context.Context, to string) error {
	if to == "" || to == led.config.Node.ID {
		return forward.Refuse(api.ErrNotLeader, "no other node can currently lead lane %d", led.number)
	}
	select {
	case led.handingOver <- struct{}{}:
		defer func() { <-led.handingOver }()
	case <-ctx.Done():
		return led.brokenOff(ctx, to)
	}
	done := make(chan error, 1)
	if err := led.request(ctx, HandOver{To: to, Done: done}); err != nil {
		return err
	}
	select {
	case err := <-done:
		if err == nil {
			led.logger.Info("leadership transferred", "lane", led.number, "to", to)
		}
		return err
	case <-ctx.Done():
		return record.ErrLeadLost
	}
}

// request waits until the term has received r. A term receives only once its work has begun, and
// it may end before that.
func (led ledLane) request(ctx context.Context, r HandOver) error {
	tick := time.NewTicker(requestPoll)
	defer tick.Stop()
	for {
		select {
		case led.own.HandOvers() <- &r:
			return nil
		case <-tick.C:
			if l, _ := led.own.View(); l == nil || l.Status().Role != api.RoleLeader {
				return record.ErrLeadLost
			}
		case <-ctx.Done():
			return led.brokenOff(ctx, r.To)
		}
	}
}

func (led ledLane) brokenOff(ctx context.Context, to string) error {
	return fmt.Errorf("transferring leadership of lane %d to %s: %w", led.number, to, context.Cause(ctx))
}

// Transfer completes a hand-over, and answers the request. The term's work must have ended. It
// returns nil once the term is over, or if the lane has no other member to offer the lead to.
// After an error the term goes on.
func (m *Manager) Transfer(term context.Context, lane uint32, g Group, r *HandOver) error {
	err := m.transfer(term, g, r.To)
	if err != nil {
		m.logger.Warn("failed to transfer leadership", "lane", lane, "to", r.To, "error", err)
	}
	if r.Done != nil {
		r.Done <- err
	}
	return err
}

func (m *Manager) transfer(term context.Context, g Group, to string) error {
	if to == "" && len(g.Members()) == 1 {
		return nil
	}
	ctx, cancel := context.WithTimeout(term, transferTimeout+m.config.ExtraElectionTime())
	defer cancel()
	err := g.HandOver(ctx, to)
	if err == nil {
		<-ctx.Done()
	}
	if term.Err() != nil {
		return nil
	}
	if err == nil {
		err = errors.New("the other node did not take over as leader")
	}
	return err
}
