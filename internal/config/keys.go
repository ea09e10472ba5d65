package config

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"forebay/sinks/kinds"
)

// Key describes one key of the file.
type Key struct {
	// Name includes the tables, as in "wal.maxBytes" and "sinks.NAME.backoff.max".
	// The key of a table in a list reads "sinks.NAME.mapping.columns[].name".
	Name string
	// Type is "string", "integer", "float", "boolean", "duration", "size", "secret" or "table",
	// or "list of" or "table of" one of these in the plural, as in "list of strings".
	Type string
	// Default is written as in TOML. It is "" for an empty string, list or table.
	// So it is also "" where the key is required, or its default is decided later.
	Default string
}

// Keys lists every key that holds a value, including those of each kind of sink.
// ops/describe derives [Schema] from this list.
func Keys() []Key { return keysOf(knownFields(kinds.All(), "sinks.NAME")) }

func keysOf(fields []field) []Key {
	var keys []Key
	for _, f := range fields {
		name, t := join(f.table, f.key), f.value.Type()
		if typeName(t) == "table" || name == "sinks" || name == "registries" || name == "receivers" {
			continue // its keys are among the fields
		}
		keys = append(keys, Key{name, typeName(t), literal(f.value)})
		if t.Kind() == reflect.Slice {
			keys = append(keys, keysOf(allFields(name+"[]", reflect.New(t.Elem())))...)
		}
	}
	return keys
}

func typeName(t reflect.Type) string {
	switch t {
	case reflect.TypeFor[Duration]():
		return "duration"
	case reflect.TypeFor[Size]():
		return "size"
	case reflect.TypeFor[Secret]():
		return "secret"
	}
	switch t.Kind() {
	case reflect.Pointer:
		return typeName(t.Elem())
	case reflect.Struct:
		return "table"
	case reflect.Slice:
		return "list of " + typeName(t.Elem()) + "s"
	case reflect.Map:
		return "table of " + typeName(t.Elem()) + "s"
	case reflect.Int, reflect.Int64:
		return "integer"
	case reflect.Float64:
		return "float"
	case reflect.Bool:
		return "boolean"
	}
	return "string"
}

// literal writes a default as TOML. Maps and pointers have no defaults.
func literal(v reflect.Value) string {
	switch v.Kind() {
	case reflect.Map, reflect.Pointer:
		return ""
	case reflect.String:
		if v.Len() == 0 {
			return ""
		}
		return strconv.Quote(v.String())
	case reflect.Slice:
		if v.Len() == 0 {
			return ""
		}
		elements := make([]string, v.Len())
		for i := range elements {
			elements[i] = literal(v.Index(i))
		}
		return "[" + strings.Join(elements, ", ") + "]"
	}
	if withUnit, ok := v.Interface().(fmt.Stringer); ok {
		return strconv.Quote(withUnit.String())
	}
	return fmt.Sprint(v.Interface())
}
