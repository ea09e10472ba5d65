package remnant

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"forebay/internal/readback"
)

// maxPaths bounds the statements for one column. A search after they have run finds further paths.
const maxPaths = 100

// plainName matches the names that can appear in a path of any dialect without escaping.
var plainName = regexp.MustCompile(`^[\pL\pN_$@.:-]+$`)

// members collects the paths of the remnants within the values of one column.
type members struct {
	rules Rules
	// fields is nil unless the members of a value are the fields of a record, as in the rest column.
	fields *tableFields
	paths  map[string][]readback.Step
	// isManual is true if some remnant cannot be removed by its path.
	isManual bool
}

// search reports whether a value has a remnant.
func (m *members) search(text []byte) bool { return m.searchIn(text, m.rules, nil) }

func (m *members) searchIn(value []byte, rules Rules, path []readback.Step) (found bool) {
	var elements []json.RawMessage
	var object map[string]json.RawMessage
	var document string
	switch value = bytes.TrimSpace(value); {
	case bytes.HasPrefix(value, []byte("[")) && json.Unmarshal(value, &elements) == nil:
		for i, element := range elements {
			found = m.searchIn(element, rules, append(path, readback.Step{Index: i})) || found
		}
	case bytes.HasPrefix(value, []byte("{")) && json.Unmarshal(value, &object) == nil:
		for name, member := range object {
			found = m.searchMember(member, rules, append(path, readback.Step{Name: name})) || found
		}
	case json.Unmarshal(value, &document) == nil && document != "": // the rules continue into text that contains JSON
		found = (&members{rules: rules}).search([]byte(document))
		m.isManual = m.isManual || found
	}
	return found
}

func (m *members) searchMember(value []byte, rules Rules, path []readback.Step) bool {
	name := path[len(path)-1].Name
	own, inner := rules.member(name)
	if isField := m.fields != nil && len(path) == 1; isField && own.action != renamed && m.fields.omits(name) {
		own.action = excluded
	} else if isField && own.action >= unlisted && m.fields.stores(name) {
		return false
	}
	if string(value) == "null" {
		return false
	}
	switch own.action {
	case kept:
		return inner.Any() && m.searchIn(value, inner, path)
	case hashed, masked: // a removal would also affect the rows that are correct
		var text string
		found := json.Unmarshal(value, &text) != nil || own.rejects(text)
		m.isManual = m.isManual || found
		return found
	case unlisted, excluded:
		m.add(path)
		return true
	case renamed:
	}
	return false
}

func (m *members) add(path []readback.Step) {
	if m.paths == nil {
		m.paths = map[string][]readback.Step{}
	}
	needsEscaping := func(s readback.Step) bool { return s.Name != "" && !plainName.MatchString(s.Name) }
	if path[len(path)-1].Name == "" || slices.ContainsFunc(path, needsEscaping) {
		m.isManual = true
	} else if len(m.paths) < maxPaths {
		m.paths[fmt.Sprint(path)] = slices.Clone(path)
	}
}

func (m *members) statements(t *readback.StoredTable, column int) (statements []string, isManual bool) {
	isManual = m.isManual
	for _, key := range slices.Sorted(maps.Keys(m.paths)) {
		if statement := t.RemovalSQL(column, m.paths[key]); statement == "" {
			isManual = true
		} else if !slices.Contains(statements, statement) {
			statements = append(statements, statement)
		}
	}
	return statements, isManual
}
