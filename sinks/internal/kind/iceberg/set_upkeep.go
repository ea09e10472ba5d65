package iceberg

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/mergeplan"
	"forebay/sinks/internal/kind/iceberg/state"
)

const (
	// tablesPerWatch is the number of members that one idle check examines. The checks rotate
	// through all members.
	tablesPerWatch = 4
	// keepMemberFor is how long a lane keeps a member that receives no records. The member's small
	// files have been merged by then.
	keepMemberFor = 2 * mergeplan.QuietAfter
)

// Advanced records the cursor for the next commit, and merges the small files of the tables that
// were just written.
func (s *TableSet) Advanced(ctx context.Context, next, _ record.BatchID) error {
	if s.lane == nil {
		return sinks.ErrNotOpen
	}
	s.lane.id.Next = next
	written := s.written
	lastStart := time.Now().Add(maxCompactTime / beginShare)
	s.written = nil
	for _, i := range rand.Perm(len(written)) {
		m := written[i]
		if v := m.table.last.Load(); v != nil && time.Now().Before(lastStart) {
			m.compact(ctx, v)
		}
		if len(written) > maxConnected {
			m.table.files.Close()
		}
	}
	s.dropIdleMembers()
	return nil
}

// Watch checks the ledger and a few members, and merges the small files of those members.
func (s *TableSet) Watch(ctx context.Context) error {
	if s.lane == nil {
		return sinks.ErrNotOpen
	}
	v, err := s.ledger.load(ctx)
	if err != nil {
		return reopenIfDropped(err)
	}
	if err := s.lane.verify(v); err != nil {
		return s.ledger.wrap(err)
	}
	s.noteLosses(v)
	s.dropIdleMembers()
	entries, err := v.EntriesOf(s.lane.id.Lane)
	if err != nil {
		return s.ledger.wrap(err)
	}
	s.reviewNotices(ctx, v, tablesPerWatch)
	lastStart := time.Now().Add(maxCompactTime / beginShare)
	for _, name := range nextInRotation(slices.Sorted(maps.Keys(entries)), s.checked, tablesPerWatch) {
		if time.Now().After(lastStart) {
			break
		}
		s.checked = name
		if err := s.watchMember(ctx, v, name, entries[name]); err != nil {
			return err
		}
	}
	return nil
}

// nextInRotation returns up to limit of the sorted names, starting after last and wrapping around.
func nextInRotation(names []state.MemberName, last state.MemberName, limit int) []state.MemberName {
	after, _ := slices.BinarySearch(names, last+"\x00")
	return slices.Concat(names[after:], names[:after])[:min(len(names), limit)]
}

// watchMember checks one member for lost rows. It ignores a dropped table, which may be obsolete,
// and an incompatible table, which affects only its own records.
func (s *TableSet) watchMember(
	ctx context.Context, ledger *state.View, name state.MemberName, expected state.Entry,
) error {
	one, isMember, err := s.visit(name)
	if err != nil {
		return err
	}
	defer one.table.files.Close()
	v, err := one.table.load(ctx)
	switch {
	case errors.Is(err, catalog.ErrNoTable), datafile.IsUnfit(err):
		return nil
	case err != nil:
		return err
	}
	// While a commit to the ledger is in doubt, the mark that this update would store may be
	// outdated.
	if lost := expected.LossIn(v, s.lane.id.Lane); lost != nil && !s.ledger.isInDoubt() {
		_, err = s.updateLedger(ctx, ledger, s.lane, func(c *state.Change) {
			c.RecordShares([]state.Share{{Name: name, Entry: expected.ExcusedFrom(lost.From)}})
			c.ReportLoss(ledger, name, *lost)
		})
	}
	one.importNotices(v, s.lane.id.Lane)
	if isMember && err == nil {
		one.rows.ReviewNotices(v.Shape())
		one.compact(ctx, v)
	}
	return err
}

// dropIdleMembers forgets the members that have received no records for a while. A member with a
// standing notice is kept, but its caches are freed.
func (s *TableSet) dropIdleMembers() {
	s.dropMembers(func(m *member) bool {
		if time.Since(m.usedAt) < keepMemberFor {
			return false
		}
		m.table.files.DropCache()
		m.filters.Release()
		return len(m.standingNotices()) == 0
	})
}

func (s *TableSet) dropMembers(drops func(*member) bool) {
	var dropped []*member
	s.mu.Lock()
	for name, m := range s.members {
		if drops(m) {
			dropped = append(dropped, m)
			delete(s.members, name)
		}
	}
	s.mu.Unlock()
	// Close never returns an error.
	_ = eachTable(dropped, func(_ int, m *member) error { return m.Close() })
}
