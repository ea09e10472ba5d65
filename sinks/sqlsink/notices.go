package sqlsink

import (
	"context"
	"fmt"
	"slices"
	"sync"
)

const (
	// maxTableNotices bounds a tableNotices. Records may choose their tables.
	maxTableNotices = 1024
	// maxShownNotices bounds those that the status shows, and whose tables are read for it.
	maxShownNotices = 64
)

const overflowNotice = "there are too many warnings about tables, and further ones are neither shown nor logged: mend the others first"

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
	// overflowed is true from the first notice that has found no room, until all others have ended.
	overflowed bool
}

// shown returns the oldest notices.
func (n *tableNotices) shown() []tableNotice {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.notices[:min(len(n.notices), maxShownNotices)])
}

// omissions says what shown leaves out.
func (n *tableNotices) omissions() (texts []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if more := len(n.notices) - maxShownNotices; more > 0 {
		texts = append(texts, fmt.Sprintf("further warnings about tables, which are only in the node's log: %d", more))
	}
	if n.overflowed {
		texts = append(texts, overflowNotice)
	}
	return texts
}

// put replaces the table's notice of the same cause. It returns a text, and whether that is new.
func (n *tableNotices) put(notice tableNotice) (text string, isNew bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for i, old := range n.notices {
		if old.table == notice.table && old.cause == notice.cause {
			n.notices[i] = notice
			return notice.text, old.text != notice.text
		}
	}
	if len(n.notices) == maxTableNotices {
		isNew = !n.overflowed
		n.overflowed = true
		return overflowNotice, isNew
	}
	n.notices = append(n.notices, notice)
	return notice.text, true
}

// find returns the zero notice if there is none.
func (n *tableNotices) find(table string, cause noticeCause) tableNotice {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, notice := range n.notices {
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
	n.overflowed = n.overflowed && len(n.notices) > 0
}

// warn adds a notice, and logs it once.
func (s *Sink) warn(notice tableNotice) {
	if text, isNew := s.notices.put(notice); isNew {
		s.logger.Warn("sink warns of a table", "table", notice.table, "reason", text)
	}
}

// Notices implements [sinks.Notifier].
func (s *Sink) Notices() []string {
	texts := s.unstoredNotices()
	for _, notice := range s.notices.shown() {
		texts = append(texts, fmt.Sprintf("table %q %s", notice.table, notice.text))
	}
	slices.Sort(texts)
	return append(texts, s.notices.omissions()...)
}

// RefreshNotices ends the notices that a change of their table has mended. It only reads.
func (s *Sink) RefreshNotices(ctx context.Context, tx Definer) error {
	tables := s.unstored.tables()
	for _, notice := range s.notices.shown() {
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
