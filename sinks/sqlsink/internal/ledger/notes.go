package ledger

import (
	"context"
	"fmt"

	"forebay/internal/typed"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// A note is a row of forebay_ledger that records something other than an applied batch. It needs no
// further table or privilege, and versions that do not know it ignore it. Its primary key says which
// note it is, and the column sink holds its text. Only the files notes*.go know those keys, which are
// stored and must never change:
//
//	note               target            log_id       lane      seq
//	awaited table      the sink's key    ""           0         0
//	found table, rows  the sink's key    ""           0 to 2    1
//	old warning        the sink's key    ""           the lane  from 2
//	history            the sink's table  ""           0         from 2⁶² + 2⁶¹ + 2
//	owner of a table   forebay_tables    ""           0         hash of the table
//	opening            forebay_opened    share scope  the lane  0
//	earlier topic      forebay_earlier   share scope  0         hash of the topic
//	release            forebay_released  share scope  the lane  hash of the topic
//	source of a table  forebay_sources   share scope  0         hash of the table
const (
	seqAwaited     = 0
	seqFound       = 1
	seqOldWarnings = 2
	seqHistories   = seqOldWarnings + 1<<62 + 1<<61
)

// rowKey is the primary key of a row of forebay_ledger.
type rowKey struct {
	target, logID string
	lane          uint32
	seq           uint64
}

// ofRow selects one row of forebay_ledger. Its arguments are those of [rowKey.args].
const ofRow = ofLane + ` AND seq = ?`

func (k rowKey) args() []any { return []any{k.target, k.logID, int64(k.lane), int64(k.seq)} }

// Notes gives access to the notes that need no open lane.
type Notes struct{ store Store }

// Notes returns the notes of the sink.
func (st Store) Notes() Notes { return Notes{st} }

// table returns the identifier of forebay_ledger.
func (n Notes) table() string { return n.store.own("ledger") }

func (n Notes) delete(ctx context.Context, tx sqlmodel.Querier, key rowKey) error {
	return tx.Exec(ctx, `DELETE FROM `+n.table()+ofRow, key.args()...)
}

// LaneNotes extends [Notes] with the notes that belong to one opening of a lane, or that record the
// lane as their author.
type LaneNotes struct {
	Notes
	lane *Lane
}

// Notes returns the notes as this lane reads and writes them.
func (lg *Lane) Notes() LaneNotes { return LaneNotes{lg.store.Notes(), lg} }

// replace writes a note, whether or not it exists. The caller must hold a lock that excludes other
// writers of the note.
func (n LaneNotes) replace(ctx context.Context, tx sqlmodel.Querier, key rowKey, text string) error {
	if err := n.delete(ctx, tx, key); err != nil {
		return err
	}
	return n.lane.insertRow(ctx, tx, key, text, 0)
}

// ofAwaited selects the note of an awaited table. Its argument is the table's name.
const ofAwaited = ` WHERE target = ? AND log_id = '' AND lane = 0 AND seq = 0`

// countAwaitedSQL returns a subquery, for use in a query of forebay_lanes, that counts the notes
// which mark the lane's table as awaited.
func (n Notes) countAwaitedSQL() string {
	return `(SELECT count(*) FROM ` + n.table() +
		` n WHERE n.target = forebay_lanes.target AND n.log_id = '' AND n.lane = 0 AND n.seq = 0)`
}

// IsAwaited reports whether the sink's table has yet to receive its first row. If the columns come
// from the records' fields, the first record creates the table, so only this note distinguishes a
// new table from one that was dropped.
func (n Notes) IsAwaited(ctx context.Context, tx sqlmodel.Querier) (bool, error) {
	rows, err := tx.Query(ctx, `SELECT 1 FROM `+n.table()+ofAwaited, n.store.layout.Target.Table)
	return len(rows) > 0, err
}

// putAwaited marks the sink's table as awaited. The note must not exist yet.
func (n LaneNotes) putAwaited(ctx context.Context, tx sqlmodel.Querier) error {
	return n.lane.insertRow(ctx, tx, rowKey{target: n.lane.key, seq: seqAwaited}, n.lane.id.Sink, 0)
}

func (n Notes) deleteAwaited(ctx context.Context, tx sqlmodel.Querier) error {
	return tx.Exec(ctx, `DELETE FROM `+n.table()+ofAwaited, n.store.layout.Target.Table)
}

// discovery is something that a sink found in its table when it became the owner. The value is
// stored in the column named lane.
type discovery uint32

const (
	// foundTable says that the table existed before the sink. Only versions 0.5 and 0.6 read it.
	foundTable discovery = 0
	// foundUnrestorableRows says that a sink in accumulate mode found rows, or that the sink has
	// taken over a table from another gateway. A rewind must not empty such a table.
	foundUnrestorableRows discovery = 1
	// foundUpsertedRows says that a sink in upsert mode found rows. Only an audit reads this note.
	foundUpsertedRows discovery = 2
)

func keyOfFound(target string, what discovery) rowKey {
	return rowKey{target: target, lane: uint32(what), seq: seqFound}
}

func (n LaneNotes) putFound(ctx context.Context, tx sqlmodel.Querier, what discovery) error {
	return n.replace(ctx, tx, keyOfFound(n.lane.key, what), n.lane.id.Sink)
}

// hasFound reports whether a discovery has been recorded. target is the sink's key.
func (n Notes) hasFound(ctx context.Context, tx sqlmodel.Querier, target string, what discovery) (bool, error) {
	rows, err := tx.Query(ctx, `SELECT 1 FROM `+n.table()+ofRow, keyOfFound(target, what).args()...)
	return len(rows) > 0, err
}

// eachShareWithFoundRows calls each for every share whose sink found existing rows in its table.
func (n Notes) eachShareWithFoundRows(ctx context.Context, stream Streamer, each func(share)) error {
	const format = `SELECT s.target, s.gateway, s.sink FROM %s s JOIN %s l ` +
		`ON l.target = s.target AND l.log_id = '' AND l.lane IN (%d, %d) AND l.seq = %d`
	query := fmt.Sprintf(format, n.store.own("sinks"), n.table(), foundUnrestorableRows, foundUpsertedRows, seqFound)
	return stream(ctx, query, func(values []typed.Value) error {
		each(shareOf(values))
		return nil
	})
}

// OldWarnings returns the texts of the warnings that versions 0.5 and 0.6 saved for the lane.
func (n LaneNotes) OldWarnings(ctx context.Context, tx sqlmodel.Querier) ([]string, error) {
	first := rowKey{target: n.lane.key, lane: n.lane.id.Lane, seq: seqOldWarnings}
	query := `SELECT sink FROM ` + n.table() + ofLane + ` AND seq >= ? AND seq < ?`
	rows, err := tx.Query(ctx, query, append(first.args(), int64(seqHistories))...)
	if err != nil {
		return nil, err
	}
	texts := make([]string, len(rows))
	for i, row := range rows {
		texts[i] = row[0]
	}
	return texts, nil
}
