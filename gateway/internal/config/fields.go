package config

import (
	"reflect"
	"slices"
	"strings"
)

// field is one key of a table, with the Go value that holds it.
type field struct {
	table, key string
	tag        reflect.StructTag
	value      reflect.Value
	// stated is the next field, if that has the tag stated:"KEY". It tells whether the file has the
	// key, which a default that is written out does not show.
	stated reflect.Value
}

// fieldsOf returns the keys of a struct in order, including those of embedded structs. A field
// with the tag only:"TABLE" is a key only in tables whose names end so.
func fieldsOf(table string, v reflect.Value) []field {
	var fields []field
	for _, f := range reflect.VisibleFields(v.Type()) {
		if !strings.HasSuffix(table, f.Tag.Get("only")) {
			continue
		}
		if key, _, _ := strings.Cut(f.Tag.Get("toml"), ","); key != "" && key != "-" {
			fields = append(fields, field{table: table, key: key, tag: f.Tag, value: v.FieldByIndex(f.Index)})
		} else if last := len(fields) - 1; last >= 0 && f.Tag.Get("stated") == fields[last].key {
			fields[last].stated = v.FieldByIndex(f.Index)
		}
	}
	return fields
}

// allFields returns the keys of a struct and of the tables in it. An absent table gives its keys
// with zero values. It does not enter maps and lists.
func allFields(table string, v reflect.Value) []field {
	if v.Kind() == reflect.Pointer {
		if v.IsNil() {
			v = reflect.New(v.Type().Elem())
		}
		v = v.Elem()
	}
	if v.Kind() != reflect.Struct {
		return nil
	}
	var all []field
	for _, f := range fieldsOf(table, v) {
		all = append(append(all, f), allFields(join(table, f.key), f.value)...)
	}
	return all
}

// allFields returns the keys of a sink, including those in the tables of its kinds.
func (s Sink) allFields(table string) []field {
	all := allFields(table, reflect.ValueOf(&s))
	for _, t := range s.Tables {
		settings := reflect.ValueOf(t.Settings)
		all = append(all, field{table: table, key: t.Kind, value: settings})
		all = append(all, allFields(join(table, t.Kind), settings)...)
	}
	return all
}

// knownFields returns every key that a file may have, with its default. The keys of a sink stand
// under the table sink.
func knownFields(kinds kindList, sink string) []field {
	config, everyKind := Default(), defaultSink()
	for _, kind := range kinds {
		everyKind.Tables = append(everyKind.Tables, Table{kind.Name, kind.Defaults()})
	}
	kafka, http := defaultKafka(), defaultHTTPReceiver()
	receiver := allFields("receivers.NAME", reflect.ValueOf(&NamedReceiver{Kafka: &kafka, HTTP: &http}))
	config.Cluster = new(defaultCluster())
	config.Registries = map[string]Registry{"NAME": defaultRegistry()}
	return slices.Concat(allFields("", reflect.ValueOf(&config)), everyKind.allFields(sink), receiver, config.registryFields())
}

func join(table, name string) string {
	if table == "" {
		return name
	}
	return table + "." + name
}
