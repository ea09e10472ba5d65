package sqlite

import (
	"iter"

	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// CreateSQL implements [sqlsink.Creator].
func (dialect) CreateSQL(t *sqlsink.Table) string { return tableOf(t).createSQL() + auditIndexSQL(t) }

// ProposeTable implements [sqlsink.Proposer].
func (s *Sink) ProposeTable(name string, rows iter.Seq[*sinks.Row]) (string, error) {
	return s.shared.ProposeTable(name, rows)
}

// TableOf implements [sqlsink.Proposer].
func (s *Sink) TableOf() func(*sinks.Record) (string, error) { return s.shared.TableOf() }

// ColumnOf implements [sqlsink.Proposer].
func (s *Sink) ColumnOf(field string) (string, error) { return s.shared.ColumnOf(field) }
