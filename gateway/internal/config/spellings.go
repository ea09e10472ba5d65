package config

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"

	"forebay/internal/base/setting"
)

// OtherSpelling returns the second name under which every table takes a key, or "".
func OtherSpelling(name string) string {
	for _, pair := range [][]string{
		{"roleARN", "roleArn"}, {"clientID", "clientId"}, {"externalId", "externalID"}, {"tenantId", "tenantID"},
	} {
		if i := slices.Index(pair, name); i >= 0 {
			return pair[1-i]
		}
	}
	return ""
}

// respell returns a copy of a table in which each key is spelled as its field is.
func (d *decoder) respell(key string, table map[string]any, fields []field) map[string]any {
	table = maps.Clone(table)
	for _, f := range fields {
		other := OtherSpelling(f.key)
		if other == "" || slices.ContainsFunc(fields, func(f field) bool { return f.key == other }) {
			continue
		}
		if value, given := table[other]; given {
			if _, both := table[f.key]; both {
				d.add(join(key, other), "is an alternative spelling of %s, which is also set: remove one of them", f.key)
			}
			table[f.key] = value
			delete(table, other)
		}
		if line := cmp.Or(d.lines[join(key, other)], d.lines[join(key, f.key)]); line > 0 {
			d.lines[join(key, f.key)] = line
			d.lines[join(key, other)] = line
		}
	}
	return table
}

// comparedKey is the name under which nodes compare a key. The tag was:"KEY" keeps that of an
// earlier release, so that equal files have equal fingerprints during an upgrade.
func (f field) comparedKey() string { return cmp.Or(f.tag.Get("was"), f.key) }

// words returns those of a tag such as words:"oldest newest". The key also takes their synonyms.
func (f field) words() []string { return slices.Collect(strings.FieldsSeq(f.tag.Get("words"))) }

func replaceSynonyms(fields []field) {
	for _, f := range fields {
		if words := f.words(); words != nil && f.value.Kind() == reflect.String {
			f.value.SetString(setting.Canonical(f.value.String(), words...))
		}
	}
}
