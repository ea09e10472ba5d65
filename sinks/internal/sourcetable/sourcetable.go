// Package sourcetable identifies the source table of Debezium's events, so that a sink can notice
// when it copies two of them into one table.
package sourcetable

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"forebay/sinks"
)

// Holder keeps the source block of the event that a mapper has read last. A mapper embeds it, which
// gives the built-in sinks access to the block without adding to the mapper's public methods.
type Holder struct{ block []byte }

// Hold returns a Holder for a source block, which must stay valid until the next record.
func Hold(block []byte) Holder { return Holder{block} }

func (h *Holder) sourceBlock() []byte { return h.block }

// BlockOf returns the source block of the record that a mapper has mapped last. It returns nil if
// the record has none, and for a large record, which a mapper does not keep.
func BlockOf(m sinks.Mapper) []byte {
	if h, ok := m.(interface{ sourceBlock() []byte }); ok {
		return h.sourceBlock()
	}
	return nil
}

// source is one source table.
type source struct {
	// name consists of the connector's topic prefix, the database, the schema and the table.
	name string
	// members has the JSON text of each of those parts, as it appears in a source block.
	members []member
}

type member struct {
	text []byte
	// at is the position of the text in the last block. Most blocks have it in the same place.
	at int
}

// parse returns a source without a name if the block names no table.
func parse(block []byte) (s source) {
	var fields struct{ Name, DB, Schema, Table json.RawMessage }
	if json.Unmarshal(block, &fields) != nil {
		return s
	}
	var parts []string
	keys := []string{"name", "db", "schema", "table"}
	for i, text := range []json.RawMessage{fields.Name, fields.DB, fields.Schema, fields.Table} {
		var part string
		if json.Unmarshal(text, &part) == nil && part != "" {
			parts = append(parts, part)
			s.members = append(s.members, member{text: fmt.Appendf(nil, "%q:%s", keys[i], text)})
		} else if keys[i] == "table" {
			return source{}
		}
	}
	s.name = strings.Join(parts, ".")
	return s
}

// matches is much faster than parse, but does not recognize a block that is formatted with spaces.
func (s *source) matches(block []byte) bool {
	for i := range s.members {
		m := &s.members[i]
		if m.at < len(block) && bytes.HasPrefix(block[m.at:], m.text) {
			continue
		}
		at := bytes.Index(block, m.text)
		if at < 0 {
			return false
		}
		m.at = at
	}
	return true
}

// maxTables bounds the tables that a Collector remembers, because records can choose tables.
const maxTables = 4096

// Collector finds the first two source tables of each destination table. The zero value is ready to
// use. One goroutine uses it at a time.
type Collector struct{ tables map[string]*[2]source }

// Note records that an event goes to a table. It reports whether the event is the first of a second
// source table.
func (c *Collector) Note(table string, block []byte) (isMerged bool) {
	if block == nil {
		return false
	}
	known := c.tables[table]
	if known != nil && (known[1].name != "" || known[0].matches(block)) {
		return false
	}
	found := parse(block)
	switch {
	case found.name == "":
		return false
	case known == nil:
		if c.tables == nil || len(c.tables) == maxTables {
			c.tables = map[string]*[2]source{}
		}
		c.tables[table] = &[2]source{found}
		return false
	case found.name == known[0].name:
		return false
	}
	known[1] = found
	return true
}

// Of returns the names of a table's sources. They are "" until Note has found them.
func (c *Collector) Of(table string) (first, second string) {
	if known := c.tables[table]; known != nil {
		return known[0].name, known[1].name
	}
	return "", ""
}

// Warning returns the text that follows the name of a table with two sources, and the next step.
func Warning(one, other string) (text, next string) {
	return fmt.Sprintf("receives the change events of two source tables, %.256q and %.256q, so their rows are mixed, and rows with the same key replace each other",
			min(one, other), max(one, other)),
		`Copy them with a table setting that distinguishes them, such as "{source.schema}_{source.table}". ` +
			"If they belong in one table, set mergeTables = true"
}

// IfRenamed follows the next step in a lasting warning.
const IfRenamed = ". If the source table was only renamed, dismiss this warning"
