package generated

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"forebay/sinks/sqlsink/internal/model"
)

// Source is an optional part of a [model.Tx] and of a [reader.TableReader]. It describes how a database
// fills columns by itself.
type Source interface {
	// HasVaryingDefault reports whether a column's default may differ for each row, like a serial ID.
	HasVaryingDefault(stored *model.Stored, c *model.StoredColumn) bool
	// TriggerSources returns the code of those of a table's triggers that the user may see.
	TriggerSources(ctx context.Context, stored *model.Stored) ([][]string, error)
}

// Columns knows which columns of one table the database may fill. The zero value knows of none.
type Columns struct {
	db       Source
	stored   *model.Stored
	triggers string
}

// Read accepts a nil db.
func Read(ctx context.Context, db Source, stored *model.Stored) (Columns, error) {
	if db == nil {
		return Columns{}, nil
	}
	sources, err := db.TriggerSources(ctx, stored)
	return Columns{db: db, stored: stored, triggers: strings.Join(slices.Concat(sources...), " ")}, err
}

// Explains reports whether a column's values come from the database and not from an application. Only
// some of the rows have a value if an application fills a column that a trigger merely reads.
func (g Columns) Explains(c *model.StoredColumn, isInEveryRow bool) bool {
	if g.db == nil || !isInEveryRow {
		return false
	}
	mention := regexp.MustCompile(`(?i)(^|[^\pL\pN_])` + regexp.QuoteMeta(strings.ToValidUTF8(c.Name, "")) + `($|[^\pL\pN_])`)
	return g.db.HasVaryingDefault(g.stored, c) || mention.MatchString(g.triggers)
}
