package ledger

import (
	"context"
	"time"

	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Snapshot is the state of all lanes of one log in one schema. It is immutable. If its queries have
// failed, it contains no lanes.
type Snapshot struct {
	// Began is the time before the first query.
	Began  time.Time
	lanes  map[laneKey]snapshotLane
	exists func(table string) bool
}

type laneKey struct {
	target string
	lane   uint64
}

type snapshotLane struct {
	laneRow
	awaited bool
}

// Confirms reports whether the snapshot shows that the lane passes every check of the sink's Watch.
// A false result may only mean that the sink has committed a batch since the snapshot began.
func (p *Snapshot) Confirms(lg *Lane, fixed string, known Progress) bool {
	lane, found := p.lanes[laneKey{lg.key, uint64(lg.id.Lane)}]
	isCurrent := found && lane.term == lg.id.Term && lane.firstMissing() >= known.FirstNew
	if !isCurrent {
		return false
	}
	return fixed == "" || lane.awaited || p.exists(fixed)
}

// TableChecker is the part of a connection that finds out which tables exist.
type TableChecker interface {
	ListTables(ctx context.Context) (exists func(table string) bool, err error)
}

// ReadSnapshot reads the state of all lanes of this lane's log. It needs only two queries, however
// many sinks there are.
func (lg *Lane) ReadSnapshot(ctx context.Context, tx sqlmodel.Querier, tables TableChecker) (*Snapshot, error) {
	p := &Snapshot{Began: time.Now(), lanes: map[laneKey]snapshotLane{}}
	awaited := lg.Notes().countAwaitedSQL()
	rows, err := tx.Query(ctx, `SELECT lane, term, next, `+lg.layout.Traits.Applied+`, `+awaited+`, target FROM `+lg.store.own("lanes")+` WHERE log_id = ?`, lg.id.LogID)
	if err != nil {
		return nil, err
	}
	for _, texts := range rows {
		var row laneRow
		var lane, notes uint64
		if err := numbers(texts, &lane, &row.term, &row.next, &row.applied, &notes); err != nil {
			return nil, err
		}
		p.lanes[laneKey{texts[5], lane}] = snapshotLane{row, notes > 0}
	}
	p.exists, err = tables.ListTables(ctx)
	return p, err
}
