package mapping

import (
	"slices"
	"strings"
)

// GivesChanges reports whether the rows are change events, which may update and delete.
func (p *Program) GivesChanges() bool { return givesChanges(&p.config) }

// Expression returns the source of a column, or "" if a field fills it.
func (p *Program) Expression(column int) string {
	i := slices.IndexFunc(p.config.Columns, func(c Column) bool { return c.Name == p.names[column] })
	if i < 0 {
		return ""
	}
	return strings.TrimSpace(p.config.Columns[i].Value)
}

// Unwraps reports whether the fields come out of an envelope, or are decoded by a schema. See
// [sinks.Mapping.HasEvents].
func (p *Program) Unwraps() bool { return p.config.HasEvents() }

// ListsColumns reports whether the setting "columns" lists any column. The column that "rest" adds
// does not count.
func (p *Program) ListsColumns() bool { return p.listsColumns }

// IsCopy reports whether the rows were read from a source by Kafka Connect, in which case the
// stored rows must not differ from the source.
func (p *Program) IsCopy() bool { return p.config.Unwrap != "" }
