// Package hiding finds the ways in which the rules that hide fields can work against their operator:
// a changed rule that splits a keyed table, a mask that its column cannot store, and a hidden value
// that reaches the destination through a record's key or headers.
//
// The package keeps no state. Package destinations records the [Rules] under which a sink has
// written, and its DESIGN.md explains when a warning begins and ends.
package hiding

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// Rules says how a mapping hides the value of each column. It is stored in the log, so it contains
// neither a secret nor a mask. The zero value hides nothing. Each list has sorted, folded names.
type Rules struct {
	// KeyCheck is [mapping.HashKeyCheck], or unknownKey.
	KeyCheck string   `json:"key,omitempty"`
	Hashed   []string `json:"hash,omitempty"`
	Masked   []string `json:"mask,omitempty"`
	Excluded []string `json:"exclude,omitempty"`
	// Included is empty if all other columns are kept.
	Included []string `json:"include,omitempty"`
	// Digested lists the columns whose expressions call sha256.
	Digested []string `json:"sha256,omitempty"`
	// Checksum replaces the lists if they exceed maxRules. Any change then counts for every column.
	Checksum uint32 `json:"sum,omitempty"`
}

// maxRules bounds the JSON of one Rules in bytes, so that several fit into a value of the log.
const maxRules = 10 << 10

// RulesOf returns the rules of a mapping, which may be nil.
func RulesOf(m *sinks.Mapping) (r Rules) {
	if m == nil {
		return r
	}
	r.KeyCheck = mapping.HashKeyCheck(m)
	r.Hashed, r.Excluded = columnsOf(m, m.Hash), columnsOf(m, m.Exclude)
	r.Masked = columnsOf(m, slices.Collect(maps.Keys(m.Mask)))
	r.Included = columnsOf(m, m.Include)
	for _, c := range m.Columns {
		if c.Value != "" && r.Included != nil {
			r.Included = append(r.Included, fold(c.Name))
		}
		if strings.Contains(c.Value, "sha256(") {
			r.Digested = append(r.Digested, fold(c.Name))
		}
	}
	slices.Sort(r.Included)
	slices.Sort(r.Digested)
	if len(r.encoded()) > maxRules {
		return Rules{Checksum: r.Sum()}
	}
	return r
}

// unknownKey differs from the check value of every key.
const unknownKey = "unknown"

// Assumed returns the rules for rows that were written under a mapping of which there is no record. They
// resemble those of the present mapping, but conflict with them in every hashed column.
func Assumed(present *sinks.Mapping) Rules {
	r := RulesOf(present)
	r.KeyCheck = unknownKey
	return r
}

func (r Rules) isAssumed() bool { return r.KeyCheck == unknownKey }

func (r Rules) encoded() []byte {
	text, _ := json.Marshal(r) // cannot fail for this type
	return text
}

// Sum is a checksum of the rules.
func (r Rules) Sum() uint32 { return crc32.ChecksumIEEE(r.encoded()) }

// Equal reports whether two rules treat every column alike.
func (r Rules) Equal(other Rules) bool { return reflect.DeepEqual(r, other) }

func columnsOf(m *sinks.Mapping, paths []string) (columns []string) {
	for _, path := range paths {
		if column := columnOf(m, path); column != "" {
			columns = append(columns, column)
		}
	}
	slices.Sort(columns)
	return slices.Compact(columns)
}

// listPath matches the path at the end of an expression such as json(value).order.items.
var listPath = regexp.MustCompile(`(\.\w+)+$`)

// columnOf returns the folded name of the column that the field at a path fills. It returns "" if
// the field is only a part of a column, or if an expression fills that column from the original record.
func columnOf(m *sinks.Mapping, path string) string {
	steps := strings.Split(path, ".")
	names := slices.Clone(steps)
	for from, to := range m.Rename {
		if depth := strings.Count(from, ".") + 1; depth <= len(steps) && typed.Fold(from) == typed.Fold(strings.Join(steps[:depth], ".")) {
			names[depth-1] = to
		}
	}
	if list := listPath.FindString(m.Each); list != "" { // a row is an element of that list
		if !strings.HasPrefix(typed.Fold("."+path), typed.Fold(list+".")) {
			return ""
		}
		names = names[strings.Count(list, "."):]
	}
	column := fold(strings.Join(names, m.Flatten))
	isComputed := slices.ContainsFunc(m.Columns, func(c sinks.Column) bool { return c.Value != "" && fold(c.Name) == column })
	if isComputed || (len(names) > 1 && m.Flatten == "") {
		return ""
	}
	return column
}

// fold also removes the characters that some destinations replace in the name of a column.
func fold(name string) string {
	return typed.Fold(strings.NewReplacer(".", "", "-", "", " ", "").Replace(name))
}

// form is what rules do to the value of one column. Its texts complete "the column is …".
type form struct {
	name string
	// variant distinguishes forms that have the same name, but produce different values.
	variant string
}

var (
	plain    = form{name: "not hidden"}
	masked   = form{name: "masked"}
	excluded = form{name: "excluded"}
)

const hashed, unknown = "hashed", "subject to rules that are too long to compare"

func (r Rules) formOf(column string) form {
	name := fold(column)
	switch {
	case r.Checksum != 0:
		return form{unknown, fmt.Sprint(r.Checksum, r.KeyCheck)}
	case slices.Contains(r.Excluded, name), !r.includes(column):
		return excluded
	case slices.Contains(r.Masked, name):
		return masked
	case slices.Contains(r.Hashed, name):
		return form{hashed, r.KeyCheck}
	case slices.Contains(r.Digested, name):
		return form{name: "computed with sha256"}
	}
	return plain
}

// includes accepts a prefix, because flatten turns an included object into several columns.
func (r Rules) includes(column string) bool {
	isMetadata := strings.HasPrefix(column, "_") && column != "_id" // such as _topic
	return len(r.Included) == 0 || isMetadata || slices.ContainsFunc(r.Included, func(name string) bool { return strings.HasPrefix(fold(column), name) })
}

// losesValue reports whether all rows get the same value.
func (f form) losesValue() bool { return f == masked || f == excluded }

// describeChange completes a sentence whose subject is a key column.
func describeChange(was, now form) string {
	switch {
	case was.name == hashed && now.name == hashed:
		return "is now hashed with another hashKey"
	case was.name == unknown, now.name == unknown:
		return "may be hidden differently now"
	}
	return fmt.Sprintf("was %s and is now %s", was.name, now.name)
}
