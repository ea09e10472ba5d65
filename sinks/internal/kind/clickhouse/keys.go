package clickhouse

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// keyColumns lists the columns that decide where a row goes and whether it stays: those in the
// engine's arguments, keys and TTL, and those from which they are computed.
func (s server) keyColumns(ctx context.Context, columns []resultRow) ([]string, error) {
	_, where := s.table()
	tables, err := s.ask(ctx, "SELECT name, engine_full AS value FROM system.tables WHERE "+where)
	if err != nil {
		return nil, fmt.Errorf("reading the table's keys from system.tables, for mapping.rest: %w", err)
	}
	var keys, pending []string
	for _, table := range tables {
		pending = identifiers(table.Value)
	}
	for ; len(pending) > 0; pending = pending[1:] {
		at := slices.IndexFunc(columns, func(c resultRow) bool { return c.Name == pending[0] })
		if at >= 0 && !slices.Contains(keys, pending[0]) {
			keys = append(keys, pending[0])
			pending = append(pending, identifiers(columns[at].Expression)...)
		}
	}
	return keys, nil
}

// token matches a text, a quoted name, or a word with the bracket that makes it a function.
var token = regexp.MustCompile(`'(?:\\.|[^'\\])*'|` + "`(?:\\\\.|[^`\\\\])*`" + `|\w+\(?`)

// identifiers lists the words of some SQL that may name columns.
func identifiers(sql string) (names []string) {
	for _, word := range token.FindAllString(sql, -1) {
		switch {
		case word == "SETTINGS":
			return names
		case word[0] == '`':
			name, _ := cutName(word)
			names = append(names, name)
		case word[0] != '\'' && !strings.HasSuffix(word, "("):
			names = append(names, word)
		}
	}
	return names
}
