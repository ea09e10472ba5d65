package lasttables

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"forebay/sinks"
)

// settings is a TOML table, with each value as it is written in the file.
type settings map[string]string

// setText omits an empty text.
func (s settings) setText(key, text string) {
	if text != "" {
		s[key] = quote(text)
	}
}

// setList omits an empty list.
func (s settings) setList(key string, texts []string) {
	if len(texts) > 0 {
		s[key] = quoteAll(texts)
	}
}

// setTable omits an empty table.
func (s settings) setTable(key string, texts map[string]string) {
	table := settings{}
	for name, text := range texts {
		table[quote(name)] = quote(text)
	}
	if len(table) > 0 {
		s[key] = table.inline()
	}
}

func (s settings) pairs() (pairs []string) {
	for _, key := range slices.Sorted(maps.Keys(s)) {
		pairs = append(pairs, key+" = "+s[key])
	}
	return pairs
}

func (s settings) inline() string { return "{ " + strings.Join(s.pairs(), ", ") + " }" }

func (s settings) lines() string { return strings.Join(s.pairs(), "\n") + "\n" }

// quote returns a string that is valid in JSON, in TOML and in an expression.
func quote(text string) string {
	quoted, _ := json.Marshal(text)
	return string(quoted)
}

func quoteAll(texts []string) string {
	quoted, _ := json.Marshal(texts)
	return string(quoted)
}

func mappingSettings(m *sinks.Mapping) settings {
	s := settings{}
	s.setText("fields", m.Fields)
	s.setText("unwrap", m.Unwrap)
	s.setText("rest", m.Rest)
	s.setText("flatten", m.Flatten)
	s.setText("timeZone", m.TimeZone)
	s.setText("hashKey", string(m.HashKey))
	s.setList("include", m.Include)
	s.setList("exclude", m.Exclude)
	s.setList("hash", m.Hash)
	s.setTable("mask", m.Mask)
	s.setTable("rename", m.Rename)
	if m.Schema != nil {
		s["schema"] = settings{"subject": quote(m.Schema.Subject), "version": strconv.Itoa(m.Schema.Version)}.inline()
	}
	var columns []string
	for _, c := range m.Columns {
		column := settings{"name": quote(c.Name)}
		column.setText("value", c.Value)
		column.setText("type", c.Type)
		columns = append(columns, column.inline())
	}
	if len(columns) > 0 {
		s["columns"] = "[" + strings.Join(columns, ", ") + "]"
	}
	return s
}
