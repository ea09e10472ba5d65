package sqlsink

import (
	"context"
	"fmt"
	"slices"
	"sync"
)

// maxTableNotices bounds a tableNotices. Records may choose their tables.
const maxTableNotices = 64

// noticeCause tells the notices of one table apart.
type noticeCause uint8

const (
	causeRefusals noticeCause = iota
	causeOtherKey
	causeNarrow
	causeResets
	causePreserve
)

// tableNotice is a warning that holds until its table is changed. Only a setting ends causeResets.
type tableNotice struct {
	table string
	cause noticeCause
	text  string
	// columns are those that the text names, for causeResets.
	columns []string
	// stored is the definition that it is about. It is nil for a missing table.
	stored *Stored
}

// tableNotices holds what a lane has seen since its sink was made. It is safe for concurrent use.
type tableNotices struct {
	mu      sync.Mutex
	notices []tableNotice
}

func (n *tableNotices) list() []tableNotice {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.notices)
}

// put replaces the table's notice of the same cause, and tells whether the text is new.
func (n *tableNotices) put(notice tableNotice) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	for i, old := range n.notices {
		if old.table == notice.table && old.cause == notice.cause {
			n.notices[i] = notice
			return old.text != notice.text
		}
	}
	if len(n.notices) == maxTableNotices {
		return false
	}
	n.notices = append(n.notices, notice)
	return true
}

// find returns the zero notice if there is none.
func (n *tableNotices) find(table string, cause noticeCause) tableNotice {
	for _, notice := range n.list() {
		if notice.table == table && notice.cause == cause {
			return notice
		}
	}
	return tableNotice{}
}

func (n *tableNotices) removeOutdated(table string, now *Stored) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.notices = slices.DeleteFunc(n.notices, func(old tableNotice) bool {
		return old.table == table && old.cause != causeResets && !old.stored.sameAs(now)
	})
}

// warn adds a notice, and logs it once.
func (s *Sink) warn(notice tableNotice) {
	if s.notices.put(notice) {
		s.logger.Warn("sink warns of a table", "table", notice.table, "reason", notice.text)
	}
}

// Notices implements [sinks.Notifier].
func (s *Sink) Notices() []string {
	texts := s.unstoredNotices()
	for _, notice := range s.notices.list() {
		texts = append(texts, fmt.Sprintf("table %q %s", notice.table, notice.text))
	}
	slices.Sort(texts)
	return texts
}

// RefreshNotices ends the notices that a change of their table has mended. It only reads.
func (s *Sink) RefreshNotices(ctx context.Context, tx Definer) error {
	tables := s.unstored.tables()
	for _, notice := range s.notices.list() {
		if notice.cause != causeResets {
			tables = append(tables, notice.table)
		}
	}
	slices.Sort(tables)
	for _, name := range slices.Compact(tables) {
		stored, err := tx.Describe(ctx, name)
		if transient(ctx, err) {
			return err
		}
		if err == nil {
			s.endMended(name, stored)
		}
	}
	return nil
}

// endMended ends the notices that a table's definition has mended. stored may be nil.
func (s *Sink) endMended(table string, stored *Stored) {
	s.unstored.remove(func(f unstoredField) bool { return f.table == table && s.hasPlace(stored, f) })
	s.notices.removeOutdated(table, stored)
}
