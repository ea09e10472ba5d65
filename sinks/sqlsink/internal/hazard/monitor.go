package hazard

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"forebay/internal/notice"
	"forebay/sinks/internal/replica"
	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/noticeboard"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

const (
	// After an inspection, the monitor pauses for pauseFactor times its duration, and at least for minPause.
	minPause    = time.Second
	pauseFactor = 50
	// quietPause is the time between inspections while there is neither a warning nor a known change.
	quietPause = 5 * time.Minute
	// maxWritten bounds the tables that a monitor remembers, because records can choose them.
	maxWritten = 4096
)

// Monitor raises and ends the warnings of a running sink. It is safe for concurrent use.
//
// A pattern may match tables that the sink never writes. The monitor therefore raises lasting notices
// only for the tables that have received records. Until the sink's first batch, it also lists standing
// notices for all tables that the pattern matches.
type Monitor struct {
	Inspector
	board    *noticeboard.Board
	isActive bool

	mu      sync.Mutex
	written map[string]writtenTable
	// The next inspection is due at latest, or already at earliest if isUrgent is true.
	earliest, latest time.Time
	isUrgent         bool
	standing         []notice.Notice
}

// writtenTable is a table that has received records since the sink was created.
type writtenTable struct {
	// stored changes whenever the sink has read the definition again.
	stored *sqlmodel.Stored
	// connector is the type of Debezium's connector, or "" if it is unknown.
	connector string
}

// NewMonitor returns a monitor whose first inspection is due.
func NewMonitor(in Inspector, board *noticeboard.Board) *Monitor {
	m := &Monitor{Inspector: in, board: board, isActive: in.applies(), written: map[string]writtenTable{}}
	board.Set().Follow(func() []notice.Notice {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.standing
	})
	return m
}

// EndIfInactive ends the restored warnings if the settings have changed so that no rule applies.
func (m *Monitor) EndIfInactive() {
	if !m.isActive {
		m.board.ReplaceHazards(nil)
	}
}

// NoteWrite is called with the source block of the first record of each table in a batch.
func (m *Monitor) NoteWrite(t *sqlmodel.Table, source []byte) {
	if !m.isActive {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	before, isKnown := m.written[t.Name]
	if !isKnown && len(m.written) == maxWritten {
		return
	}
	now := writtenTable{t.Stored, before.connector}
	if now.connector == "" {
		now.connector = connectorOf(source)
	}
	m.written[t.Name] = now
	m.isUrgent = m.isUrgent || now != before
}

// connectorOf returns "" for a record without a source block, such as a tombstone.
func connectorOf(block []byte) string {
	var source struct{ Connector string }
	_ = json.Unmarshal(block, &source)
	return source.Connector
}

// IsDue reports whether Refresh would read the catalog.
func (m *Monitor) IsDue() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.isDue()
}

func (m *Monitor) isDue() bool {
	now := time.Now()
	return m.isActive && (now.After(m.latest) || (m.isUrgent && now.After(m.earliest)))
}

// Refresh updates the warnings, if that is due. It is called outside any transaction. It only logs a
// failure, because warnings must not stop deliveries.
func (m *Monitor) Refresh(ctx context.Context, tx sqlmodel.Querier, lg *ledger.Lane) {
	began := time.Now()
	written, isDue := m.begin()
	if !isDue {
		return
	}
	lasting, standing, err := m.survey(ctx, tx, lg, written)
	isTransient := sqlmodel.IsTransient(ctx, err)
	if err == nil {
		m.board.ReplaceHazards(lasting)
	} else if !isTransient {
		m.layout.Logger.Warn("failed to check the tables for constraints and triggers", "table", m.layout.Target.Table, "reason", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if err == nil {
		m.standing = standing
	}
	m.earliest = time.Now().Add(min(max(minPause, pauseFactor*time.Since(began)), quietPause))
	m.isUrgent = m.isUrgent || isTransient || len(lasting)+len(standing) > 0
}

// begin keeps other calls from inspecting at the same time.
func (m *Monitor) begin() (written map[string]writtenTable, isDue bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.isDue() {
		return nil, false
	}
	m.latest = time.Now().Add(quietPause)
	m.earliest, m.isUrgent = m.latest, false
	return maps.Clone(m.written), true
}

func (m *Monitor) survey(ctx context.Context, tx sqlmodel.Querier, lg *ledger.Lane, written map[string]writtenTable) (lasting, standing []notice.Notice, err error) {
	id := lg.Identity()
	names := slices.Collect(maps.Keys(written))
	for _, n := range m.board.Hazards() {
		names = append(names, n.Subject.Table)
	}
	isGuess := false
	if m.layout.Pattern == nil {
		names = []string{m.layout.Target.Table}
	} else if len(names) == 0 {
		if hasBatches, err := lg.HasAnyBatch(ctx, tx); hasBatches || err != nil {
			return nil, nil, err
		}
		if names, err = m.candidates(ctx, tx, id.Gateway, id.Sink); err != nil {
			return nil, nil, err
		}
		isGuess = true
	}
	slices.Sort(names)
	tables, err := inspect(ctx, tx, slices.Compact(names))
	var found []notice.Notice
	for _, t := range tables {
		for _, f := range slices.Concat(m.findings(&t, id.Sink), m.sourceFindings(&t, written)) {
			found = append(found, f.About(t.Name))
		}
	}
	if isGuess {
		return nil, found, err
	}
	return found, nil, err
}

// sourceFindings returns the hazards that also depend on the source. Until an event has named its
// connector, a notice from an earlier leader is the evidence.
func (m *Monitor) sourceFindings(t *replica.Table, written map[string]writtenTable) (all []planning.Finding) {
	connector := written[t.Name].connector
	wasRaised := func(code notice.Code) bool {
		_, found := m.board.Set().Find(code, notice.Subject{Table: t.Name})
		return found && connector == ""
	}
	if m.distinguishesKeys(connector) || wasRaised(notice.KeyCollation) {
		all = m.looseKey(t)
	}
	if omitsCascades(connector) || wasRaised(notice.UnloggedCascades) {
		all = append(all, m.cascades(t)...)
	}
	hasEvents := func(name string) bool { return written[name].connector == "postgresql" }
	if (hasEvents(t.Name) && slices.ContainsFunc(t.Partitions, hasEvents)) || wasRaised(notice.PartitionsOverlap) {
		all = append(all, overlappingPartitions())
	}
	return all
}
