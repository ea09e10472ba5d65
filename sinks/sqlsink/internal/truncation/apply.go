package truncation

import (
	"context"
	"fmt"

	"forebay/internal/typed"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// shardColumn is the field that Debezium's ByLogicalTableRouter adds to the keys of the tables that
// it routes into one topic.
const shardColumn = "__dbz__physicalTableIdentifier"

// referrerFinder is the part of sqlsink.ConstraintReader that lists the foreign keys to a table.
type referrerFinder interface {
	ReferringColumns(ctx context.Context, stored *sqlmodel.Stored) ([][]string, error)
}

// CheckTable refuses the event if emptying an existing table could remove rows of other source
// tables. A foreign key would either cascade into a table that may already have newer rows, or
// reject the statement. db is a transaction or a reader of the dialect.
func (e *Event) CheckTable(ctx context.Context, db any, stored *sqlmodel.Stored) error {
	if sqlmodel.ColumnsLike(stored, shardColumn) > 0 {
		e.Refuse("its column " + shardColumn + " shows that it has rows from several source tables")
	}
	target := &e.layout.Target
	if target.Replica || target.SoftDelete != "" {
		return nil
	}
	finder, ok := db.(referrerFinder)
	if !ok {
		if sqlmodel.HasDependents(stored) {
			e.Refuse("a foreign key may refer to the table")
		}
		return nil
	}
	columns, err := finder.ReferringColumns(ctx, stored)
	if len(columns) > 0 {
		const referringTable = 2
		e.Refuse(fmt.Sprintf("a foreign key of table %q refers to it; set replica = true", columns[0][referringTable]))
	}
	return err
}

// inheritor is an optional part of a [sqlmodel.Tx] whose tables can inherit from each other.
type inheritor interface {
	// OwnRowsSQL names a table in a DELETE or UPDATE that must spare the tables which inherit from it.
	OwnRowsSQL(t *sqlmodel.Table) string
}

// Apply deletes all rows of a prepared table, or marks them as deleted. It does not use TRUNCATE,
// which commits the transaction in MySQL, and blocks readers in PostgreSQL.
//
// It ignores versions. In a single partition, a stored row can be newer than the event only if the
// event is a repeat, and then the events that wrote the row are repeated after it.
func Apply(ctx context.Context, l *sqlmodel.Layout, tx sqlmodel.Tx, t *sqlmodel.Table) error {
	name := l.Dialect.Qualify(t.Name)
	if db, ok := tx.(inheritor); ok {
		name = db.OwnRowsSQL(t)
	}
	statement := "DELETE FROM " + name
	if i := t.FlagColumn(); i >= 0 {
		flag, set := l.Dialect.Quote(t.Columns[i].Name), "1"
		if t.Columns[i].Class == typed.Bool {
			set = "TRUE"
		}
		statement = fmt.Sprintf("UPDATE %s SET %s = %s WHERE %[2]s IS NULL OR %[2]s <> %[3]s", name, flag, set)
	}
	if err := tx.Exec(ctx, statement); err != nil {
		return fmt.Errorf(`truncating table %q, which truncates = "refuse" would skip: %w`, t.Name, err)
	}
	return nil
}
