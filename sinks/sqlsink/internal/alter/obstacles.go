package alter

import (
	"maps"
	"slices"
	"sync"
	"time"

	"forebay/internal/notice"
	"forebay/sinks/sqlsink/internal/planning"
)

// maxObstacles limits the size of an obstacleSet, because records may name any number of tables and
// columns.
const maxObstacles = 4096

// obstacleKind says why a change to a table was not made.
type obstacleKind uint8

const (
	// contended means that the table was locked, but the next attempt will probably acquire the
	// lock.
	contended obstacleKind = iota
	// busy means that another program has held a lock on the table for a long time.
	busy
	// rewriting means that a full rewrite of the table is under way, or about to begin.
	rewriting
	// interrupted means that the sink's timeout has ended the statement.
	interrupted

	// The following kinds last until an operator acts.

	// denied means that the database user lacks a privilege.
	denied
	// dependent means that, according to the catalog, an object such as a view depends on the
	// column's type.
	dependent
	// rejected means that the database has rejected the statement for any other reason.
	rejected
	// tooCostly means that the change needs a rewrite that the sink is not allowed to start.
	tooCostly
)

// obstacle is the reason why one change was not made.
type obstacle struct {
	kind obstacleKind
	// reason completes a sentence after "because".
	reason string
	// id is the [planning.Change.ID], and column the name of its column.
	id, column string
	// retryAt is the time until which the obstacle is assumed to remain. failures counts the attempts.
	retryAt  time.Time
	failures int
	// bypassed is true if the rest column stores the values in the meantime.
	bypassed bool
}

func (o *obstacle) isLasting() bool { return o.kind >= denied }

func (o *obstacle) isDue() bool { return !time.Now().Before(o.retryAt) }

// obstacleSet holds a lane's latest obstacles, by table and [planning.Change.Subject]. It lets the
// following batches skip a survey that would only run into the same obstacle. It is safe for
// concurrent use.
type obstacleSet struct {
	mu    sync.Mutex
	known map[[2]string]obstacle
	// narrow has, for each table, a column that a batch has left too narrow.
	narrow map[string]string
}

func (s *obstacleSet) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.known = nil
	s.narrow = nil
}

func (s *obstacleSet) noteNarrow(table, column string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.narrow == nil || len(s.narrow) == maxObstacles {
		s.narrow = map[string]string{}
	}
	s.narrow[table] = column
}

func (s *obstacleSet) narrowColumn(table string) (column string, found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	column, found = s.narrow[table]
	return column, found
}

func (s *obstacleSet) find(table, subject string) (o obstacle, found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	o, found = s.known[[2]string{table, subject}]
	return o, found
}

// put stores an obstacle. If the obstacle has no retryAt, put sets one with a delay that grows with
// each failure.
func (s *obstacleSet) put(table, subject string, o obstacle) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := [2]string{table, subject}
	if o.retryAt.IsZero() {
		o.failures = s.known[key].failures + 1
		o.retryAt = time.Now().Add(alterDelay(o.failures))
	}
	if s.known == nil || len(s.known) == maxObstacles {
		s.known = map[[2]string]obstacle{}
	}
	s.known[key] = o
}

func (s *obstacleSet) remove(table, subject string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.known, [2]string{table, subject})
}

func (s *obstacleSet) removeColumn(table, column string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.known, func(key [2]string, o obstacle) bool { return key[0] == table && o.column == column })
}

// ForgetObstacles makes the next batch attempt its changes again, and report what still prevents them.
func (ch *Changer) ForgetObstacles() { ch.obstacles.forget() }

// IsWorthSurvey reports whether a batch should be surveyed for a change that its rows call for.
// staysNarrow is the result of [Changer.FailedToWiden] for the table.
func (ch *Changer) IsWorthSurvey(table string, w planning.Want, staysNarrow bool) bool {
	if o, known := ch.obstacles.find(table, w.Subject); known {
		// A record must never be refused because of an obstacle that may since have been removed.
		return o.isDue() || (!w.Optional && !o.bypassed)
	}
	return !w.Optional || !staysNarrow
}

// NoteNarrow remembers whether the findings of a batch show that a table has remained too narrow.
func (ch *Changer) NoteNarrow(table string, findings []planning.Finding) {
	if i := slices.IndexFunc(findings, func(f planning.Finding) bool { return f.Code == notice.ColumnTooNarrow }); i >= 0 {
		ch.obstacles.noteNarrow(table, findings[i].Column)
	}
}

// FailedToWiden reports whether a batch has left a column of the table too narrow since the sink
// was opened, and the column is still too narrow. Failures before that do not count, because the
// obstacle may have been removed in the meantime.
func (ch *Changer) FailedToWiden(table string) bool {
	column, found := ch.obstacles.narrowColumn(table)
	if found {
		_, found = ch.board.Set().Find(notice.ColumnTooNarrow, notice.Subject{Table: table, Column: column})
	}
	return found
}

// WithoutExplained removes the findings about narrow columns that have a lasting obstacle, because
// such an obstacle has its own warning.
func (ch *Changer) WithoutExplained(table string, findings []planning.Finding) []planning.Finding {
	return slices.DeleteFunc(findings, func(f planning.Finding) bool {
		if f.Code != notice.ColumnTooNarrow {
			return false
		}
		o, known := ch.obstacles.find(table, f.Column)
		return known && o.isLasting()
	})
}
