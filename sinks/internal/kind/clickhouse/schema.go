package clickhouse

import (
	"context"
	"errors"
	"slices"
	"time"
)

// introspectEvery is how long the server's settings and the user's privileges are cached.
const introspectEvery = 30 * time.Second

// schema is a snapshot of the table's columns and definition, and of the server's capabilities.
type schema struct {
	columns      []resultRow
	capabilities *capabilities
	// definition is nil if the user may not read it. hidden then has the reason.
	definition *definition
	hidden     error
}

// column returns the column of exactly this name, or nil.
func (s *schema) column(name string) *resultRow { return columnNamed(s.columns, name) }

func columnNamed(columns []resultRow, name string) *resultRow {
	for i := range columns {
		if columns[i].Name == name {
			return &columns[i]
		}
	}
	return nil
}

// typeOf returns a column's type, or "" if there is no such column.
func (s *schema) typeOf(name string) string {
	if c := s.column(name); c != nil {
		return c.Type
	}
	return ""
}

func (s *schema) isReplacing() bool {
	return s.definition != nil && s.definition.family() == "ReplacingMergeTree"
}

// keyColumns lists the columns that determine where a row is stored and whether it is kept: those
// that the engine's arguments, keys and TTL depend on. The definition must not be nil.
func (s *schema) keyColumns() []string { return s.sourceColumns(s.definition.EngineFull) }

// sourceColumns lists the columns that some SQL names, and those from which they are computed.
func (s *schema) sourceColumns(sql string) (names []string) {
	for pending := identifiers(sql); len(pending) > 0; pending = pending[1:] {
		if c := s.column(pending[0]); c != nil && !slices.Contains(names, c.Name) {
			names = append(names, c.Name)
			pending = append(pending, identifiers(c.Expression)...)
		}
	}
	return names
}

// schemaReader reads the table's schema, and changes nothing on the server. It is not safe for
// concurrent use.
type schemaReader struct {
	server       server
	capabilities *capabilities
	expires      time.Time
}

func (r *schemaReader) read(ctx context.Context) (*schema, error) {
	columns, err := r.server.describe(ctx)
	if err != nil {
		return nil, err
	}
	if time.Now().After(r.expires) {
		fresh, err := r.server.capabilities(ctx)
		if err != nil {
			return nil, err
		}
		r.capabilities = &fresh
		r.expires = time.Now().Add(introspectEvery)
	}
	s := &schema{columns: columns, capabilities: r.capabilities}
	s.definition, err = r.server.define(ctx, r.server.table(), s.capabilities)
	if errors.Is(err, errHidden) {
		s.hidden = err
		return s, nil
	}
	return s, err
}
