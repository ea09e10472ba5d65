package sqlsink

import (
	"fmt"
	"iter"

	"forebay/sinks"
)

// Creator is an optional part of a Dialect. It is [Definer.CreateSQL] without a connection.
type Creator interface{ CreateSQL(t *Table) string }

// Proposer is a part of each SQL sink. It needs no connection.
type Proposer interface {
	// ProposeTable returns the statement with which the sink would make a table for some rows of
	// its mapping. It reads the rows only under fields.
	ProposeTable(name string, rows iter.Seq[*sinks.Row]) (string, error)
}

// ProposeTable implements [Proposer].
func (s *Sink) ProposeTable(name string, rows iter.Seq[*sinks.Row]) (string, error) {
	d, ok := s.dialect.(Creator)
	if !ok {
		return "", fmt.Errorf("%s gives no statement without a connection", s.traits.Where)
	}
	t, err := s.tableFor(name, rows)
	if err != nil {
		return "", err
	}
	return d.CreateSQL(t), nil
}
