package lanes

import (
	"context"
	"sync/atomic"

	"forebay/batcher"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/node/inforce"
	"forebay/gateway/internal/node/intake"
	"forebay/internal/record"
	"forebay/replicate"
)

// Lead holds the parts that receive, cut and deliver during one term. Its fields never change: a
// reload that replaces the receivers makes a copy with WithIntake.
type Lead struct {
	Term    *replicate.Term
	Intake  *intake.Intake
	Batcher *batcher.Batcher
	// Tables has the batcher's counts for the sinks with several tables.
	Tables record.TableTotals
	// Claim is the same term, as package destinations needs it.
	Claim   destinations.Lead
	Changes Changes
	// Joined is true once the receivers have been seen in their groups.
	Joined atomic.Bool
}

// Changes applies changes to the sinks and the receivers of a running term, one at a time.
type Changes interface {
	// Wake says that the setup in force may have changed. It does not block.
	Wake()
	// Leave says that this node must stop leading. It does not block.
	Leave()
	// Unfollowed lists the parts of a setup that the term has not applied. final is false while the
	// term is still applying them.
	Unfollowed(s *inforce.Setup) (open []string, final bool)
	// WhileClosed closes a sink, calls do, and starts the sink again with the settings of s.
	WhileClosed(ctx context.Context, s *inforce.Setup, sink string, do destinations.Step) error
}

// WithIntake returns a copy of the lead that has another intake.
func (l *Lead) WithIntake(in *intake.Intake) *Lead {
	next := &Lead{Term: l.Term, Intake: in, Batcher: l.Batcher, Claim: l.Claim, Changes: l.Changes}
	next.Joined.Store(l.Joined.Load())
	return next
}

// SinkStatus tells what the worker of a sink is doing.
func (l *Lead) SinkStatus(name string) (_ batcher.SinkStatus, running bool) {
	for _, s := range l.Batcher.Status() {
		if s.Name == name {
			return s, true
		}
	}
	return batcher.SinkStatus{}, false
}
