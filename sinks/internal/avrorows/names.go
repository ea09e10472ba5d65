package avrorows

import (
	"slices"
	"strings"

	"github.com/twmb/avro"
)

// validName replaces each character that Avro does not allow by an underscore, and puts one before a
// leading digit.
func validName(name string) string {
	name = strings.Map(func(r rune) rune {
		isLetter := (r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z')
		if isLetter || (r >= '0' && r <= '9') {
			return r
		}
		return '_'
	}, name)
	if name == "" || name[0] <= '9' {
		return "_" + name
	}
	return name
}

// newRecord returns a record without fields. Each part of its full name is made valid.
func newRecord(name string) *node {
	steps := strings.Split(name, ".")
	for i := range steps {
		steps[i] = validName(steps[i])
	}
	n, last := plain("record"), len(steps)-1
	n.Name, n.Namespace = steps[last], strings.Join(steps[:last], ".")
	if slices.Contains(primitives, n.Name) {
		n.Name += "_"
	}
	return n
}

// member is a field of a record that is being built.
type member struct {
	avro.SchemaField
	typ *node
	// hasOwnName is true if the record's own Avro schema has this name, which is kept even if it is invalid.
	hasOwnName bool
}

// setMembers gives a record its fields, with valid and distinct names. A name that needs no change is kept,
// and the last field has the first claim, because the mapping's columns come last.
func (n *node) setMembers(members []member) {
	exact, folded := map[string]bool{}, map[string]bool{}
	var changed []*member
	for i := range slices.Backward(members) {
		if m := &members[i]; !exact[m.Name] && (m.hasOwnName || validName(m.Name) == m.Name) {
			exact[m.Name], folded[strings.ToLower(m.Name)] = true, true
		} else {
			changed = append(changed, m)
		}
	}
	for _, m := range slices.Backward(changed) {
		m.Name = validName(m.Name)
		for folded[strings.ToLower(m.Name)] { // Spark and DuckDB ignore the case
			m.Name += "_"
		}
		folded[strings.ToLower(m.Name)] = true
	}
	for _, m := range members {
		m.Aliases = slices.DeleteFunc(slices.Clone(m.Aliases), func(alias string) bool { return folded[strings.ToLower(alias)] })
		n.Fields, n.parts = append(n.Fields, m.SchemaField), append(n.parts, m.typ)
	}
}

// newMember returns a field whose default is null, if its type allows that. A reader can then use the
// schema for files that lack the field.
func newMember(name string, typ *node) member {
	return member{SchemaField: avro.SchemaField{Name: name, HasDefault: typ.nullBranch() == 0}, typ: typ}
}
