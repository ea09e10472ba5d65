package iceberg

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
)

const (
	// tablesPerWatch is the number of members that one idle check looks at, in turn.
	tablesPerWatch = 4
	// A lane forgets a member after keepMemberFor without records. Its small files have been merged by then.
	keepMemberFor = 2 * quietAfter
	// maxTableNotices bounds the notices about single tables.
	maxTableNotices = 20
)

// Advanced notes the cursor for the next commit, and merges small files of the tables just written.
func (s *TableSet) Advanced(ctx context.Context, next, _ record.BatchID) error {
	if s.lane == nil {
		return sinks.ErrNotOpen
	}
	s.lane.id.Next = next
	written, lastStart := s.written, time.Now().Add(maxCompactTime/beginShare)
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

// Watch checks the ledger and a few members, whose small files it also merges.
func (s *TableSet) Watch(ctx context.Context) error {
	if s.lane == nil {
		return sinks.ErrNotOpen
	}
	v, err := s.ledger.load(ctx)
	if err != nil {
		return reopenIfDropped(err)
	}
	if err := s.lane.verify(v); err != nil {
		return s.ledger.about(err)
	}
	s.noteLosses(v)
	s.dropIdleMembers()
	entries, err := v.entriesOf(s.lane.id.Lane)
	if err != nil {
		return s.ledger.about(err)
	}
	names := slices.Sorted(maps.Keys(entries))
	after, _ := slices.BinarySearch(names, s.checked+"\x00")
	lastStart := time.Now().Add(maxCompactTime / beginShare)
	for _, name := range slices.Concat(names[after:], names[:after])[:min(len(names), tablesPerWatch)] {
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

// watchMember ignores a dropped table, which may be obsolete, and one that only refuses its own records.
func (s *TableSet) watchMember(ctx context.Context, ledger *view, name memberName, expected entry) error {
	s.mu.Lock()
	m := s.members[name]
	s.mu.Unlock()
	t := s.tableOf(name)
	if m != nil {
		t = m.table
	}
	defer t.files.Close()
	v, err := t.load(ctx)
	switch {
	case errors.Is(err, catalog.ErrNoTable), datafile.IsUnfit(err):
		return nil
	case err != nil:
		return err
	}
	if lost := expected.lossIn(v, s.lane.id.Lane); lost != nil && !s.ledger.isInDoubt() { // or the mark may be outdated
		_, err = s.updateLedger(ctx, ledger, s.lane, func(c *change) {
			c.record([]share{{Name: name, entry: expected.excusing(lost.From)}})
			c.reportLoss(ledger, name, *lost)
		})
	}
	if m != nil && err == nil {
		m.rows.RefreshNotices(v.shape())
		m.compact(ctx, v)
	}
	return err
}

// dropIdleMembers keeps a member with a notice, but not its caches.
func (s *TableSet) dropIdleMembers() {
	s.dropMembers(func(m *member) bool {
		if time.Since(m.usedAt) < keepMemberFor {
			return false
		}
		m.table.listed = listings{}
		m.filters.Release()
		return len(m.notices()) == 0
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
	_ = eachTable(dropped, func(_ int, m *member) error { return m.Close() }) // cannot fail
}

// Notices implements [sinks.Notifier].
func (s *TableSet) Notices() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := slices.Clone(s.losses)
	var others []string
	for _, name := range slices.Sorted(maps.Keys(s.members)) {
		m := s.members[name]
		if trouble := m.trouble.get(); trouble != "" {
			all = append(all, trouble)
		} else {
			others = append(others, m.notices()...)
		}
	}
	all = append(all, others...)
	if len(all) > maxTableNotices {
		all = append(all[:maxTableNotices], fmt.Sprintf("%d further warnings about its tables are not shown", len(all)-maxTableNotices))
	}
	return append(all, s.ledger.notices()...)
}

// notices names the table in each notice.
func (m *member) notices() []string {
	if trouble := m.trouble.get(); trouble != "" {
		return []string{trouble}
	}
	all := m.Notices()
	for i, text := range all {
		if !strings.Contains(text, "table "+m.table.name) {
			all[i] = "table " + m.table.name + ": " + text
		}
	}
	return all
}
