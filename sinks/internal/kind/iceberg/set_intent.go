package iceberg

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"forebay/sinks"
)

// tablesAtOnce bounds the tables that a lane writes or commits to at a time.
const tablesAtOnce = 8

// eachTable runs a task for all items, even after an error, and returns the first error. Cancelling a
// commit would only leave its outcome in doubt.
func eachTable[T any](items []T, task func(index int, item T) error) error {
	var group errgroup.Group
	group.SetLimit(tablesAtOnce)
	for i, item := range items {
		group.Go(func() error { return task(i, item) })
	}
	return group.Wait()
}

// takeOver fences the ledger, concludes the lane's intent, and then applies a decision. It changes nothing
// if the decision fails for a reason that no intent explains.
func (s *TableSet) takeOver(ctx context.Context, v *view, l *lane, decide decision) error {
	v, err := s.fenceLedger(ctx, v, func(v *view) (change, error) {
		c, undecided := decide(v)
		in, err := v.intentOf(l.id.Lane)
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
	defer d.close(ctx)
	return s.ledger.commit(ctx, v, d, decide)
}

// fenceLedger returns the ledger with every commit of the lane that will ever arrive. Those commits add no
// snapshot, so one may arrive unnoticed just before the fence. The fence therefore stores only the term and the
// owner of its decision, unless it claims the ledger.
func (s *TableSet) fenceLedger(ctx context.Context, v *view, decide decision) (*view, error) {
	err := s.ledger.fence(ctx, v, func(v *view) (change, error) {
		c, err := decide(v)
		if v.owned() {
			c.isTermOnly, c.further = true, nil
		}
		return c, err
	})
	return s.ledger.last.Load(), err
}

// conclude ends the lane's intent, or makes it a partial one. No intent of the lane may be on its way to
// the ledger.
func (s *TableSet) conclude(ctx context.Context, v *view, l *lane) (*view, error) {
	in, err := v.intentOf(l.id.Lane)
	if err != nil || in == nil || in.Partial {
		return v, s.ledger.about(err)
	}
	has := make([]bool, len(in.Shares))
	err = eachTable(in.Shares, func(i int, part share) error {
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
	partial := intent{Mark: in.Mark, Upserts: in.Upserts, Partial: true}
	partial.Mark.Positions = ""
	for i, part := range in.Shares {
		if part.Staged = nil; has[i] {
			partial.Shares = append(partial.Shares, part)
		}
	}
	return s.updateLedger(ctx, v, l, func(c *change) {
		switch {
		case !slices.Contains(has, false):
			c.complete(in)
		case !slices.Contains(has, true):
			c.removeIntent()
		default:
			c.record(partial.Shares)
			c.setIntent(partial)
		}
	})
}

// keepMark is the decision of a commit to the ledger that leaves the lane's mark as it is.
func (s *TableSet) keepMark(v *view, l *lane) (change, error) {
	return change{owner: v.owner, lane: l.id.Lane, mark: v.marks[l.id.Lane]}, s.ledger.about(l.verify(v))
}

// updateLedger commits properties, and returns the ledger.
func (s *TableSet) updateLedger(ctx context.Context, v *view, l *lane, edit func(*change)) (*view, error) {
	d := s.ledger.newDraft(v)
	defer d.close(ctx)
	err := s.ledger.commit(ctx, v, d, func(v *view) (change, error) {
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

// stagedFiles are those of one table.
type stagedFiles struct {
	member    *member
	locations []string
}

// currentLedger returns the ledger at a moment when no commit of the lane is on its way to any table.
func (s *TableSet) currentLedger(ctx context.Context) (*view, error) {
	v, err := s.ledger.load(ctx)
	if err != nil {
		return nil, reopenIfDropped(err)
	}
	if _, err := s.keepMark(v, s.lane); err != nil {
		return nil, err
	}
	if s.ledger.isInDoubt() || len(s.stranded) > 0 {
		if v, err = s.fenceLedger(ctx, v, func(v *view) (change, error) { return s.keepMark(v, s.lane) }); err != nil {
			return nil, err
		}
		s.deleteStranded(ctx, v)
	}
	return s.conclude(ctx, v, s.lane)
}

// deleteStranded takes the ledger after a fence. An intent that has arrived is still open then.
func (s *TableSet) deleteStranded(ctx context.Context, v *view) {
	stranded := s.stranded
	s.stranded = nil
	if in, err := v.intentOf(s.lane.id.Lane); err != nil || (in != nil && !in.Partial) {
		return
	}
	_ = eachTable(stranded, func(_ int, files stagedFiles) error { // cannot fail
		d := files.member.table.newDraft(nil)
		d.Discard(files.locations...)
		d.close(ctx)
		return nil
	})
}
