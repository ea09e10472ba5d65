// Package remnant finds the values that a table still has although its mapping no longer stores
// them, and writes the statements that remove them. It never changes a table. ../DESIGN.md explains
// which values count as remnants.
package remnant

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks"
)

// action is what a mapping does to a field. If several rules apply, the greatest action wins.
type action uint8

const (
	kept action = iota
	// renamed applies to the field's old name.
	renamed
	hashed
	masked
	// unlisted applies to a field that include does not list.
	unlisted
	excluded
)

// rule applies to a path of names as they are stored. Its action is kept for a path of include.
type rule struct {
	path   []string
	action action
	// text is the mask, or the stored name of a renamed field.
	text string
}

// Rules are the transforms of a mapping, for the columns of a table or the members of one value.
type Rules struct {
	mapping *sinks.Mapping
	rules   []rule
	// filters is true if only the names that include lists are stored.
	filters bool
}

// RulesOf returns the rules for a table's columns. m may be nil.
func RulesOf(m *sinks.Mapping) Rules {
	r := Rules{mapping: cmp.Or(m, new(sinks.Mapping))}
	m = r.mapping
	r.filters = len(m.Include) > 0
	for _, path := range m.Include {
		r.rules = append(r.rules, rule{path: r.storedPath(path)})
	}
	for _, path := range m.Exclude {
		r.addHiding(path, excluded, "")
	}
	for _, path := range m.Hash {
		r.addHiding(path, hashed, "")
	}
	for _, path := range slices.Sorted(maps.Keys(m.Mask)) {
		r.addHiding(path, masked, m.Mask[path])
	}
	for _, path := range slices.Sorted(maps.Keys(m.Rename)) {
		if old := strings.Split(path, "."); !r.isTarget(old) {
			r.rules = append(r.rules, rule{old, renamed, strings.Join(r.storedPath(path), r.separator())})
		}
	}
	if m.Schema != nil {
		for _, name := range m.Schema.Exclude {
			r.rules = append(r.rules, rule{path: []string{name}, action: excluded})
		}
	}
	return r
}

// addHiding adds the rules for a hidden field. An earlier mapping may have stored its value under
// the name that it has before any renaming, unless another field now has that name.
func (r *Rules) addHiding(path string, does action, mask string) {
	old, stored := strings.Split(path, "."), r.storedPath(path)
	isRenamed := !slices.Equal(old, stored)
	if !r.isTarget(old) && (isRenamed || does == excluded) {
		r.rules = append(r.rules, rule{path: old, action: excluded})
	}
	if isRenamed || !r.isTarget(old) {
		r.rules = append(r.rules, rule{stored, does, mask})
	}
}

// storedPath applies rename to each step of a path.
func (r Rules) storedPath(path string) []string {
	steps := strings.Split(path, ".")
	stored := slices.Clone(steps)
	for i := range steps {
		for from, to := range r.mapping.Rename {
			if sameName(from, strings.Join(steps[:i+1], ".")) {
				stored[i] = to
			}
		}
	}
	return stored
}

// isTarget reports whether rename gives some field this path.
func (r Rules) isTarget(path []string) bool {
	for from := range r.mapping.Rename {
		if slices.EqualFunc(r.storedPath(from), path, sameName) {
			return true
		}
	}
	return false
}

func sameName(a, b string) bool { return typed.Fold(a) == typed.Fold(b) }

func (r Rules) separator() string { return cmp.Or(r.mapping.Flatten, ".") }

// Any reports whether a rule applies to any name.
func (r Rules) Any() bool { return r.filters || len(r.rules) > 0 }

// member returns the rule for a name, and the rules for the members of its value. A flattened name
// stands for several steps of a path.
func (r Rules) member(name string) (own rule, inner Rules) {
	inner.mapping = r.mapping
	var isIncluded, leadsToIncluded bool
	for _, one := range r.rules {
		for n := 1; n <= len(one.path); n++ {
			if !sameName(name, strings.Join(one.path[:n], r.separator())) {
				continue
			}
			if n < len(one.path) {
				inner.rules = append(inner.rules, rule{one.path[n:], one.action, one.text})
				leadsToIncluded = leadsToIncluded || one.action == kept
			} else if one.action > own.action {
				own = one
			}
		}
		suffix, isWithin := r.cutPath(name, one.path)
		isIncluded = isIncluded || (isWithin && one.action == kept)
		if isWithin && one.action == renamed && own.action == kept {
			own = rule{action: renamed, text: one.text + suffix}
		}
	}
	inner.filters = r.filters && !isIncluded && own.action != renamed
	if inner.filters && !leadsToIncluded && own.action != excluded {
		own = rule{action: unlisted}
	}
	return own, inner
}

// cutPath reports whether a name is that of a path, or may be that of a flattened member of it.
// suffix is the part of the name that follows the path.
func (r Rules) cutPath(name string, path []string) (suffix string, isWithin bool) {
	whole := strings.Join(path, r.separator())
	for i := range name {
		if strings.HasPrefix(name[i:], r.separator()) && sameName(name[:i], whole) {
			return name[i:], true
		}
	}
	return "", sameName(name, whole)
}

// Omits reports whether the mapping appears to leave a column empty on purpose.
func (r Rules) Omits(column string) bool {
	if slices.ContainsFunc(r.mapping.Columns, func(c sinks.Column) bool { return c.Value != "" && sameName(c.Name, column) }) {
		return false
	}
	if own, _ := r.member(column); own.action == renamed || own.action >= unlisted {
		return true
	}
	return slices.ContainsFunc(r.rules, func(one rule) bool {
		isOfElement := r.mapping.Each != "" && sameName(column, one.path[len(one.path)-1])
		_, isWithin := r.cutPath(column, one.path)
		return one.action == excluded && (isOfElement || isWithin)
	})
}

// certain returns only the rules for which a name is sufficient evidence. With each or value, a row
// is not the object at which the paths begin. With a registry, include also lists former names.
func (r Rules) certain() Rules {
	if r.mapping.Each != "" || r.mapping.Value != "" {
		return Rules{mapping: r.mapping}
	}
	r.filters = r.filters && r.mapping.Fields != sinks.FieldsRegistry
	return r
}
