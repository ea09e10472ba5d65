package lanes

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/internal/api"
	"forebay/internal/base/hint"
	"forebay/replicate"
)

// Lane is one lane on this node.
type Lane struct {
	Number uint32
	// Destinations is what this process has learned about the lane's destinations.
	Destinations destinations.LaneState
	// CaughtUp is set once the open copy reaches the point where the leader was half a second
	// earlier.
	CaughtUp atomic.Bool
	// Backpressure is the limit in force, or nil while there is none.
	Backpressure atomic.Pointer[api.Backpressure]
	// BackfillMeter runs while this node leads.
	BackfillMeter backfill.Meter

	set   *Set
	mu    sync.Mutex
	state State
}

// State is the part of a lane that changes under one lock.
type State struct {
	// Copy is this node's copy of the lane, or nil while it is not open.
	Copy *replicate.Lane
	// Lead is nil unless this node leads the lane and is at work in it.
	Lead *Lead
	// Stage is the present step of the lane's start, or "" afterwards.
	Stage string
	// Damage is what a single node's scrub has found, or "".
	Damage string

	// failure says why the last term could not begin its work. It counts until failedUntil.
	failure     string
	failedUntil time.Time
}

// State returns the state of one moment.
func (local *Lane) State() State {
	local.mu.Lock()
	defer local.mu.Unlock()
	return local.state
}

// Change edits the state under the lane's lock, so edit must not call the lane's methods. A term
// that is at work ends any failure of an earlier one.
func (local *Lane) Change(edit func(*State)) {
	local.mu.Lock()
	defer local.mu.Unlock()
	edit(&local.state)
	if local.state.Lead != nil {
		local.state.failure = ""
	}
}

// NoteFailure records why a term could not begin its work. The node declines the lane for that
// reason until the given time. NoteFailure tells whether the reason differs from the last one.
func (local *Lane) NoteFailure(reason string, until time.Time) (isNew bool) {
	local.Change(func(s *State) {
		isNew = s.failure != reason
		s.failure = reason
		s.failedUntil = until
	})
	return isNew
}

// ExpireFailure stops declining the lane for the reason that NoteFailure has recorded.
func (local *Lane) ExpireFailure() {
	local.Change(func(s *State) { s.failedUntil = time.Time{} })
}

// View returns the open lane and the lead. Either may be nil.
func (local *Lane) View() (*replicate.Lane, *Lead) {
	now := local.State()
	return now.Copy, now.Lead
}

// WhyClosed says why the lane is not open.
func (local *Lane) WhyClosed() string {
	stopping := local.set.Stopping()
	stage := local.State().Stage
	if stopping && stage == "" {
		return "the node is stopping"
	}
	return cmp.Or(stage, "the log is being opened")
}

// Opened is View, with an error if the lane is closed.
func (local *Lane) Opened() (*replicate.Lane, *Lead, error) {
	l, lead := local.View()
	stopping := local.set.Stopping()
	switch {
	case l == nil && stopping:
		return nil, nil, forward.Refuse(api.ErrNotLeader, "the node is stopping and has already closed its log")
	case l == nil:
		return nil, nil, forward.Refuse(api.ErrNotLeader, "the log is still being opened")
	}
	return l, lead, nil
}

// Leading is View, with an error unless this node leads the lane and is at work in it.
func (local *Lane) Leading() (*replicate.Lane, *Lead, error) {
	l, lead, err := local.Opened()
	if why := local.Declines(); err == nil && why != "" {
		err = forward.Refuse(api.ErrNotLeader, "this node cannot lead lane %d: %s", local.Number, why)
	} else if err == nil && lead == nil {
		err = forward.Refuse(api.ErrNotLeader, "this node is not currently the leader of lane %d", local.Number)
	}
	return l, lead, err
}

// Declines says why this node could not work as the lane's leader, or returns "". A fault that
// only a term can find counts for membership.RestTime. Otherwise the lead would keep coming back
// while the fault lasts.
func (local *Lane) Declines() string {
	now := local.State()
	if now.Copy == nil || now.Lead != nil {
		return ""
	}
	if time.Now().After(now.failedUntil) {
		now.failure = ""
	}
	return cmp.Or(local.set.config.Fault(now.Copy, &local.Destinations), now.failure)
}

// ParkedID formats a parked record's number as commands take it. It includes the lane if there are
// several.
func (local *Lane) ParkedID(id uint64) string {
	if len(local.set.All()) == 1 {
		return fmt.Sprint(id)
	}
	return fmt.Sprintf("%d-%d", local.Number, id)
}

// CompleteError completes the commands in an error about this lane. It returns nil for nil.
func (local *Lane) CompleteError(err error) error {
	if err == nil {
		return nil
	}
	return hint.Reword(err, local.Complete(err.Error()))
}

// Complete adds the missing flags to the commands that a text about this lane names.
func (local *Lane) Complete(text string) string {
	return hint.WithConfig(text, local.set.config.File, local.Number)
}
