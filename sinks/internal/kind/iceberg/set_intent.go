package iceberg

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/state"
)

// tablesAtOnce bounds the tables that a lane writes or commits to concurrently.
const tablesAtOnce = 8

// eachTable runs a task for every item, even after an error, and returns the first error. It does
// not cancel the other tasks, because cancelling a commit would only leave its outcome in doubt.
func eachTable[T any](items []T, task func(index int, item T) error) error {
	var group errgroup.Group
	group.SetLimit(tablesAtOnce)
	for i, item := range items {
		group.Go(func() error { return task(i, item) })
	}
	return group.Wait()
}

// takeOver fences the ledger, concludes the lane's intent, and then commits a decision. If the
// decision fails for a reason that an open intent cannot explain, takeOver changes nothing.
func (s *TableSet) takeOver(ctx context.Context, v *state.View, l *lane, decide decision) error {
	v, err := s.fenceLedger(ctx, v, func(v *state.View) (state.Change, error) {
		c, undecided := decide(v)
		in, err := v.IntentOf(l.id.Lane)
		isOpen := err == nil && in != nil && !in.Partial
		if isOpen && (errors.Is(undecided, sinks.ErrLacks) || errors.Is(undecided, errPartlyAppended)) {
			return c, nil
		}
		return c, undecided
	})
	if err == nil {
		v, err = s.conclude(ctx, v, l)
	}
	if err != nil {
		return err
	}
	d := s.ledger.newDraft(v)
	defer d.Close(ctx)
	return s.ledger.commit(ctx, v, d, decide)
}

// fenceLedger fences the ledger, and returns a view that includes every earlier commit of the lane
// that will ever be applied. Commits to a ledger add no snapshot, so one may be applied just before
// the fence without causing a conflict. To avoid overwriting it, the fence stores only the term and
// the owner from its decision, unless it claims the ledger.
func (s *TableSet) fenceLedger(ctx context.Context, v *state.View, decide decision) (*state.View, error) {
	err := s.ledger.fence(ctx, v, func(v *state.View) (state.Change, error) {
		c, err := decide(v)
		if v.HasOwner() {
			c.IsTermOnly = true
			c.Updates = nil
		}
		return c, err
	})
	return s.ledger.last.Load(), err
}

// conclude completes or removes the lane's intent, or turns it into a partial intent. The caller
// must ensure that no commit of an intent by this lane is still in flight.
func (s *TableSet) conclude(ctx context.Context, v *state.View, l *lane) (*state.View, error) {
	in, err := v.IntentOf(l.id.Lane)
	if err != nil || in == nil || in.Partial {
		return v, s.ledger.wrap(err)
	}
	has := make([]bool, len(in.Shares))
	err = eachTable(in.Shares, func(i int, part state.Share) error {
		m, err := s.member(part.Name, memberIdentity(l.id, v))
		if err != nil {
			return err
		}
		defer m.table.files.Close()
		has[i], err = m.conclude(ctx, part, in.Mark.Next)
		return err
	})
	if err != nil {
		return nil, err
	}
	partial := state.Intent{Mark: in.Mark, Upserts: in.Upserts, Partial: true}
	partial.Mark.Positions = ""
	for i, part := range in.Shares {
		part.Staged = nil
		if has[i] {
			partial.Shares = append(partial.Shares, part)
		}
	}
	return s.updateLedger(ctx, v, l, func(c *state.Change) {
		switch {
		case !slices.Contains(has, false):
			c.Complete(in)
		case !slices.Contains(has, true):
			c.RemoveIntent()
		default:
			c.RecordShares(partial.Shares)
			c.SetIntent(partial)
		}
	})
}

// keepMark is the decision for a commit to the ledger that leaves the lane's mark unchanged.
func (s *TableSet) keepMark(v *state.View, l *lane) (state.Change, error) {
	return state.Change{Owner: v.Owner, Lane: l.id.Lane, Mark: v.Marks[l.id.Lane]}, s.ledger.wrap(l.verify(v))
}

// updateLedger commits the properties that edit changes, and returns the updated ledger.
func (s *TableSet) updateLedger(
	ctx context.Context, v *state.View, l *lane, edit func(*state.Change),
) (*state.View, error) {
	d := s.ledger.newDraft(v)
	defer d.Close(ctx)
	err := s.ledger.commit(ctx, v, d, func(v *state.View) (state.Change, error) {
		c, err := s.keepMark(v, l)
		edit(&c)
		return c, err
	})
	if err != nil {
		return nil, reopenIfDropped(err)
	}
	v = s.ledger.last.Load()
	s.noteLosses(v)
	return v, nil
}

// stagedFiles lists the staged files of one table.
type stagedFiles struct {
	member    *member
	locations []string
}

// currentLedger returns the ledger, after ensuring that no commit of the lane is in flight to any
// table.
func (s *TableSet) currentLedger(ctx context.Context) (*state.View, error) {
	v, err := s.ledger.load(ctx)
	if err != nil {
		return nil, reopenIfDropped(err)
	}
	if _, err := s.keepMark(v, s.lane); err != nil {
		return nil, err
	}
	if s.ledger.isInDoubt() || len(s.stranded) > 0 {
		keepMark := func(v *state.View) (state.Change, error) { return s.keepMark(v, s.lane) }
		if v, err = s.fenceLedger(ctx, v, keepMark); err != nil {
			return nil, err
		}
		s.deleteStranded(ctx, v)
	}
	return s.conclude(ctx, v, s.lane)
}

// deleteStranded deletes the staged files of an intent that never reached the ledger. v must be the
// ledger immediately after a fence. At that point, an intent that did reach the ledger is still
// open, and one that did not can no longer be applied, so the files are unused unless v has an open
// intent.
func (s *TableSet) deleteStranded(ctx context.Context, v *state.View) {
	stranded := s.stranded
	s.stranded = nil
	if in, err := v.IntentOf(s.lane.id.Lane); err != nil || (in != nil && !in.Partial) {
		return
	}
	// The task never returns an error.
	_ = eachTable(stranded, func(_ int, files stagedFiles) error {
		d := files.member.table.newDraft(nil)
		d.Discard(files.locations...)
		d.Close(ctx)
		return nil
	})
}
