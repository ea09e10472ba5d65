package sqlite

import (
	"context"

	"forebay/sinks/sqlsink"
)

// dialect is the [sqlsink.Dialect] of one Sink. It is also its one [sqlsink.Conn].
type dialect struct{ sink *Sink }

// Version 0.2 does not write the column "had". If that version wrote last, the ledger gives the
// newest batch.
const (
	newestInLedger = `(SELECT coalesce(max(seq), 0) FROM forebay_ledger l
		WHERE l.target = forebay_lanes.target AND l.log_id = forebay_lanes.log_id AND l.lane = forebay_lanes.lane)`
	newestApplied = `max(had, ` + newestInLedger + `)`
)

func (d dialect) Traits() sqlsink.Traits {
	return sqlsink.Traits{
		Where: d.sink.cfg.Path, Elsewhere: "table or file", PerNode: !d.sink.cfg.Shared, Reserved: "sqlite_",
		Applied: newestApplied, CreatePositions: createPositions,
		ReplacePositions: "ON CONFLICT (target, log_id, lane) DO UPDATE SET next = excluded.next, positions = excluded.positions",
		AllClasses:       true, PartialUpdates: true, SoftDeletes: true, ChunkRows: chunkRows, ChunkBytes: chunkBytes, Explain: explain,
	}
}

func (dialect) Quote(name string) string    { return quote(name) }
func (dialect) Qualify(table string) string { return quote(table) }
func (dialect) CheckName(string) error      { return nil }

// CheckUpdate matters because the driver would silently run a second statement.
func (dialect) CheckUpdate(e string) error { return sqlsink.CheckExpression(e, "'\"`[", "?:@$") }

// Dial opens nothing yet. Begin opens the file if the sink has no usable session.
func (d dialect) Dial(context.Context, sqlsink.Mark) (sqlsink.Conn, error) { return d, nil }

func (d dialect) Begin(ctx context.Context) error {
	if err := d.sink.connect(ctx); err != nil {
		return err
	}
	return d.sink.begin(ctx)
}

func (d dialect) Step(ctx context.Context, name string, op func(context.Context, sqlsink.Tx) error) error {
	ses := d.sink.session
	return d.sink.do(ctx, name, func() error { return op(uncancelled(), ses) })
}

func (d dialect) Close() { d.sink.drop(context.Background()) }
