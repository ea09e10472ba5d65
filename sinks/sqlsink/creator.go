package sqlsink

import (
	"fmt"
	"iter"

	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/planning"
)

// Creator is an optional interface of a [Dialect]. It provides [Definer.CreateSQL] without a
// connection.
type Creator interface{ CreateSQL(t *Table) string }

// Proposer describes the tables that a sink would create. Every SQL sink implements it, and it
// needs no connection.
type Proposer interface {
	// ProposeTable returns the statement with which the sink would create a table for the given
	// rows of its mapping. It reads the rows only if the mapping uses fields.
	ProposeTable(name string, rows iter.Seq[*sinks.Row]) (string, error)
	// TableOf returns a function that computes the table name of a record. Only one goroutine may
	// use that function.
	TableOf() func(*sinks.Record) (string, error)
	// ColumnOf returns the name of a field's column in a new table, or an error if the field cannot
	// have a column.
	ColumnOf(field string) (string, error)
}

// ProposeTable implements [Proposer].
func (s *Sink) ProposeTable(name string, rows iter.Seq[*sinks.Row]) (string, error) {
	d, ok := s.layout.Dialect.(Creator)
	if !ok {
		return "", fmt.Errorf("cannot generate a CREATE TABLE statement for %s without a connection", s.layout.Traits.Where)
	}
	t, err := planning.TableFor(s.layout, name, rows)
	if err != nil {
		return "", err
	}
	return d.CreateSQL(t), nil
}

// TableOf implements [Proposer].
func (s *Sink) TableOf() func(*sinks.Record) (string, error) {
	names := s.layout.Pattern.Clone()
	return func(rec *sinks.Record) (string, error) {
		if names == nil {
			return s.layout.Target.Table, nil
		}
		name, err := names.Of(rec)
		if err != nil {
			return "", err
		}
		return string(name), s.layout.CheckTableName(string(name))
	}
}

// ColumnOf implements [Proposer].
func (s *Sink) ColumnOf(field string) (string, error) {
	return planning.NewColumnName(s.layout, field)
}
