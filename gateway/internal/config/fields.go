package config

import (
	"reflect"
	"slices"
	"strings"
	"sync"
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
	members := membersOf(v.Type())
	fields := make([]field, 0, len(members))
	for _, m := range members {
		if !strings.HasSuffix(table, m.only) {
			continue
		}
		if m.key != "" && m.key != "-" {
			fields = append(fields, field{table: table, key: m.key, tag: m.tag, value: v.FieldByIndex(m.index)})
		} else if last := len(fields) - 1; last >= 0 && m.stated == fields[last].key {
			fields[last].stated = v.FieldByIndex(m.index)
		}
	}
	return fields
}

// member is a field of a struct type, with the values of its tags.
type member struct {
	index             []int
	tag               reflect.StructTag
	key, only, stated string
}

// membersByType has the results of membersOf, because each sink needs the same ones several times.
var membersByType sync.Map

func membersOf(t reflect.Type) []member {
	if known, found := membersByType.Load(t); found {
		return known.([]member)
	}
	var members []member
	for _, f := range reflect.VisibleFields(t) {
		key, _, _ := strings.Cut(f.Tag.Get("toml"), ",")
		members = append(members, member{f.Index, f.Tag, key, f.Tag.Get("only"), f.Tag.Get("stated")})
	}
	membersByType.Store(t, members)
	return members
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
