package generated

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Source is an optional interface of a [sqlmodel.Tx] and of a reader.TableReader. It describes how a
// database fills columns by itself.
type Source interface {
	// HasVaryingDefault reports whether a column's default may differ for each row, like a serial ID.
	HasVaryingDefault(stored *sqlmodel.Stored, c *sqlmodel.StoredColumn) bool
	// TriggerSources returns the source code of the table's triggers, as far as the user has
	// permission to read it.
	TriggerSources(ctx context.Context, stored *sqlmodel.Stored) ([][]string, error)
}

// Columns identifies the columns of one table that the database may fill. The zero value identifies
// none.
type Columns struct {
	db       Source
	stored   *sqlmodel.Stored
	triggers string
}

// Read loads the triggers of a table. If db is nil, it returns the zero Columns.
func Read(ctx context.Context, db Source, stored *sqlmodel.Stored) (Columns, error) {
	if db == nil {
		return Columns{}, nil
	}
	sources, err := db.TriggerSources(ctx, stored)
	return Columns{db: db, stored: stored, triggers: strings.Join(slices.Concat(sources...), " ")}, err
}

// Explains reports whether a column's values come from the database rather than from an
// application. isInEveryRow must be true for that, because a trigger may merely read a column that
// an application fills, and then only some of the rows have a value.
func (g Columns) Explains(c *sqlmodel.StoredColumn, isInEveryRow bool) bool {
	if g.db == nil || !isInEveryRow {
		return false
	}
	mention := regexp.MustCompile(`(?i)(^|[^\pL\pN_])` + regexp.QuoteMeta(strings.ToValidUTF8(c.Name, "")) + `($|[^\pL\pN_])`)
	return g.db.HasVaryingDefault(g.stored, c) || mention.MatchString(g.triggers)
}
