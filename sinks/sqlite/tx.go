package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"path/filepath"
	"strings"

	lib "modernc.org/sqlite/lib"

	"forebay/internal/base/dirs"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

var _ sqlsink.FileTx = (*session)(nil)

// ownTables returns the statements that make the sink's own tables. See
// sinks/sqlsink/internal/ledger/DESIGN.md.
// The column target ignores case, as SQLite does for names of tables.
func ownTables() []string {
	return []string{
		`CREATE TABLE IF NOT EXISTS forebay_sinks (
			target TEXT NOT NULL COLLATE NOCASE PRIMARY KEY,
			format INTEGER NOT NULL, gateway TEXT NOT NULL, log_id TEXT NOT NULL, sink TEXT NOT NULL, node TEXT,
			generation INTEGER NOT NULL DEFAULT 0,
			CHECK (typeof(format) = 'integer' AND typeof(generation) = 'integer')
		)`,
		`CREATE TABLE IF NOT EXISTS forebay_lanes (
			target TEXT NOT NULL COLLATE NOCASE, log_id TEXT NOT NULL, lane INTEGER NOT NULL,
			term INTEGER NOT NULL, next INTEGER NOT NULL, pruned_below INTEGER NOT NULL, had INTEGER NOT NULL DEFAULT 0,
			PRIMARY KEY (target, log_id, lane),
			CHECK (typeof(lane) = 'integer' AND typeof(term) = 'integer' AND typeof(next) = 'integer'
				AND typeof(pruned_below) = 'integer' AND typeof(had) = 'integer')
		) WITHOUT ROWID`,
		`CREATE TABLE IF NOT EXISTS forebay_ledger (
			target TEXT NOT NULL COLLATE NOCASE, log_id TEXT NOT NULL, lane INTEGER NOT NULL, seq INTEGER NOT NULL,
			gateway TEXT NOT NULL, sink TEXT NOT NULL, term INTEGER NOT NULL, at INTEGER NOT NULL, rows INTEGER NOT NULL,
			PRIMARY KEY (target, log_id, lane, seq),
			CHECK (typeof(lane) = 'integer' AND typeof(seq) = 'integer' AND typeof(term) = 'integer')
		) WITHOUT ROWID`,
		createPositions,
	}
}

const createPositions = `CREATE TABLE IF NOT EXISTS forebay_positions (
	target TEXT NOT NULL COLLATE NOCASE, log_id TEXT NOT NULL, lane INTEGER NOT NULL,
	next INTEGER NOT NULL, positions TEXT NOT NULL,
	PRIMARY KEY (target, log_id, lane)
)`

// MakeOwnTables also adds the columns that version 0.2 lacks. That version still works afterwards,
// because its statements name their columns.
func (ses *session) MakeOwnTables(ctx context.Context) error {
	for _, q := range ownTables() {
		if err := ses.exec(q); err != nil {
			return err
		}
	}
	for _, c := range [][2]string{{"forebay_sinks", "generation"}, {"forebay_lanes", "had"}} {
		there, err := ses.Query(ctx, `SELECT 1 FROM pragma_table_info(?) WHERE name = ?`, c[0], c[1])
		if err == nil && len(there) == 0 {
			err = ses.exec(`ALTER TABLE ` + c[0] + ` ADD COLUMN ` + c[1] + ` INTEGER NOT NULL DEFAULT 0`)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (ses *session) Exec(_ context.Context, query string, args ...any) error {
	return ses.exec(query, args...)
}

func (ses *session) Query(ctx context.Context, query string, args ...any) (all [][]string, err error) {
	rows, err := ses.conn.QueryContext(ctx, query, args...)
	if code(err) == lib.SQLITE_ERROR {
		return nil, sqlsink.NoTable.Mark(err)
	}
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	names, err := rows.Columns()
	if err != nil {
		return nil, err
	}
	values, into := make([]sql.NullString, len(names)), make([]any, len(names))
	for i := range values {
		into[i] = &values[i]
	}
	for rows.Next() {
		if err := rows.Scan(into...); err != nil {
			return nil, err
		}
		texts := make([]string, len(values))
		for i, v := range values {
			texts[i] = v.String
		}
		all = append(all, texts)
	}
	return all, rows.Err()
}

func (ses *session) Commit(context.Context) error {
	tables := ses.prepared
	ses.unprepare()
	if err := ses.exec("COMMIT"); err != nil {
		return err
	}
	for _, t := range tables {
		for _, c := range t.widened {
			ses.cfg.Logger.Info("widened an INTEGER column to store fractional numbers", "table", t.name, "column", c.name, "type", c.kind)
		}
	}
	return nil
}

// Flush copies the WAL into the database, as far as readers allow. The commit before it has synced
// the WAL with all earlier commits. The copy matters after a failed sync: a second sync proves
// nothing about that data, so it must be written again. Flush also syncs the directory, because it
// may have a new file.
func (ses *session) Flush(ctx context.Context) error {
	if _, err := ses.Query(ctx, "PRAGMA wal_checkpoint(PASSIVE)"); err != nil {
		return err
	}
	return dirs.Sync(filepath.Dir(ses.cfg.Path))
}

func (*session) CreateSQL(t *sqlsink.Table) string { return dialect{}.CreateSQL(t) }

func (ses *session) Define(_ context.Context, statement string) error {
	if strings.HasPrefix(statement, "ALTER") {
		return ses.alter(statement)
	}
	err := ses.exec(statement)
	switch {
	case code(err) != lib.SQLITE_ERROR:
		return err
	case strings.Contains(err.Error(), "there is already an index named"):
		return sqlsink.Misfit.Mark(bare(err))
	}
	return sinks.Permanent(bare(err))
}
