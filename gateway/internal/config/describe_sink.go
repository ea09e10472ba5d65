package config

import (
	"reflect"
	"slices"
	"strings"

	"forebay/sinks"
)

// ShownKey is a key of a table with its value in TOML, as Render shows it: references stay, and
// secrets are redacted.
type ShownKey struct{ Key, Value string }

// ShownSink holds the parts of a sink's settings that say where and what it writes.
type ShownSink struct {
	// Table has the keys of the kind's table that the file states, and the one of [sinks.Place].
	Table []ShownKey
	// Mapping has the mapping's keys, except for its columns and for booleans that are false.
	Mapping []ShownKey
	Columns []sinks.Column
}

// ShowSink describes a sink of the file.
func (f *File) ShowSink(name string) (shown ShownSink) {
	sink := f.shown.Sinks[name]
	if sink.Kind() == "" {
		return shown
	}
	table := "sinks." + name + "." + sink.Kind()
	defaults := map[string]string{}
	for _, k := range shownKeys(table, f.loaded.kinds.list.named(sink.Kind()).Defaults()) {
		defaults[k.Key] = k.Value
	}
	for _, k := range shownKeys(table, sink.Settings()) {
		if k.Value != defaults[k.Key] || f.source.lines[join(table, k.Key)] > 0 || k.Key == sink.Place().Key {
			shown.Table = append(shown.Table, k)
		}
	}
	if sink.Mapping != nil {
		mapping := *sink.Mapping
		shown.Columns, mapping.Columns = mapping.Columns, nil
		shown.Mapping = slices.DeleteFunc(shownKeys("sinks."+name+".mapping", mapping), func(k ShownKey) bool { return k.Value == "false" })
	}
	return shown
}

// shownKeys lists the keys that are not empty, relative to their table.
func shownKeys(table string, settings any) (keys []ShownKey) {
	walk(table, "", reflect.ValueOf(settings), func(key string, _ reflect.StructTag, v reflect.Value) {
		if text := textOf(v); text != "" && text != shownTable {
			keys = append(keys, ShownKey{strings.TrimPrefix(key, table+"."), text})
		}
	})
	return keys
}
