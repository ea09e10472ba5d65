// Package typetable defines the shared table of test values and column types. Every sink with typed
// columns runs the same table, so that the sinks convert and refuse values consistently.
package typetable

import (
	_ "embed"
	"encoding/hex"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
)

//go:embed table.txt
var table string

// Null stands for a column without a value.
const Null = "NULL"

// Batch has the cases that can share a mapping. The index of a case is the offset of its record.
type Batch struct {
	// Name can name a table.
	Name    string
	Mapping sinks.Mapping
	// Own has the sink's own type for each column that has none in the mapping.
	Own     map[string]string
	Cases   []Case
	Records []record.Record
}

// Case is one value for one column. Its record has no other field.
type Case struct {
	Column      sinks.Column
	Value, Want string
	heading     string
}

// For returns the batches of one sink, which may have more than one name in the table.
func For(sink ...string) (all []*Batch) {
	var b *Batch
	var c Case
	for i, line := range strings.Split(table, "\n") {
		cells := strings.Split(strings.TrimSpace(line), " | ")
		switch {
		case line == "" || line[0] == '#':
		case line[0] == '\t' && b != nil:
			b.add(c, sink, cells)
		case line[0] != '\t':
			only, own, isOwn := strings.Cut(cells[0], ":")
			b = nil
			if isOwn && only != sink[0] {
				continue
			}
			column, m := parseHeading(fmt.Sprint("line", i+1), cells)
			at := slices.IndexFunc(all, func(b *Batch) bool { return b.Mapping.Fields == m.Fields && b.Mapping.TimeZone == m.TimeZone })
			if at < 0 {
				at, all = len(all), append(all, &Batch{Name: fmt.Sprint("types", len(all)), Mapping: m, Own: map[string]string{}})
			}
			b = all[at]
			if isOwn {
				b.Own[column.Name], column.Type = own, ""
			}
			b.Mapping.Columns, c = append(b.Mapping.Columns, column), Case{Column: column, heading: line}
		}
	}
	return all
}

func parseHeading(name string, cells []string) (sinks.Column, sinks.Mapping) {
	c := sinks.Column{Name: name, Type: cells[0]}
	m := sinks.Mapping{Fields: "json", Columns: []sinks.Column{{Name: "o", Value: "offset"}, {Name: "p", Value: "partition"}}}
	for _, option := range cells[1:] {
		switch key, value, _ := strings.Cut(option, "="); key {
		case "unit":
			c.Unit = sinks.Unit(value)
		case "zone":
			m.TimeZone = value
		case "0.3":
			m.Fields, c.Value = "", "json(value)."+name
		case "toJSON":
			c.Value = "toJSON(json(value)." + name + ")"
		}
	}
	return c, m
}

func (b *Batch) add(c Case, sink, cells []string) {
	c.Value, c.Want = cells[0], cells[1]
	for _, cell := range cells[2:] {
		if names, want, _ := strings.Cut(cell, " "); slices.ContainsFunc(sink, func(s string) bool { return strings.Contains(names, s) }) {
			c.Want = want
		}
	}
	value := fmt.Appendf(nil, "{%q:%s}", c.Column.Name, c.Value)
	b.Cases, b.Records = append(b.Cases, c), append(b.Records, record.Record{Topic: "t", Offset: int64(len(b.Cases)), Value: value})
}

// Check compares what is stored, as text, or else the reason of the refusal.
func (c *Case) Check(t testing.TB, stored, reason string) {
	t.Helper()
	words, refused := strings.CutPrefix(c.Want, "!")
	if c.Column.Type == "bytes" {
		stored = hex.EncodeToString([]byte(stored))
	}
	if refused != (reason != "") || (refused && !strings.Contains(reason, words)) || (!refused && c.plain(stored) != c.plain(c.Want)) {
		t.Errorf("%s into %s: got %s%s, want %s", c.Value, c.heading, stored, reason, c.Want)
	}
}

// plain removes the differences in how destinations print the same value.
func (c *Case) plain(text string) string {
	switch name, _, _ := strings.Cut(c.Column.Type, "("); name {
	case "bool":
		return strings.NewReplacer("1", "true", "0", "false").Replace(text)
	case "float", "decimal":
		if n, ok := new(big.Rat).SetString(text); ok {
			return n.String()
		}
		return strings.TrimSuffix(text, "inity")
	case "json", "int[]":
		return strings.ReplaceAll(text, " ", "")
	case "timestamp", "datetime", "time":
		if text = strings.NewReplacer("T", " ", "Z", "", "+00", "").Replace(text); strings.Contains(text, ".") {
			return strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
		}
	}
	return text
}
