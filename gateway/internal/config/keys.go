package config

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"forebay/sinks"
)

// Key describes one key of the file.
type Key struct {
	// Name includes the tables, as in "wal.maxBytes" and "sinks.NAME.backoff.max".
	// The key of a table in a list reads "sinks.NAME.mapping.columns[].name".
	Name string
	Type Type
	// Default is written as in TOML. It is "" for an empty string, list or table.
	// So it is also "" where the key is required, or its default is decided later.
	Default string
	// Words are those of the values that have a synonym.
	Words []string
}

// Type describes the values of a key.
type Type struct {
	// Kind is "string", "integer", "float", "boolean", "duration", "size", "secret", "table",
	// "list" or "map". A table has fixed keys. A map is a TOML table whose keys the user chooses.
	Kind string
	// Element is the type of the values in a list or map. It is nil for the other kinds.
	Element *Type
}

// Keys lists every key that holds a value, including those of each kind of sink.
// gateway/internal/describe derives [Schema] from this list.
func Keys(kinds Kinds) []Key { return keysOf(knownFields(kinds.list, "sinks.NAME")) }

// KeysOfKind lists the keys in the table of one kind of sink.
func KeysOfKind(kind sinks.Kind) []Key {
	return keysOf(allFields("sinks.NAME."+kind.Name, reflect.ValueOf(kind.Defaults())))
}

func keysOf(fields []field) []Key {
	var keys []Key
	for _, f := range fields {
		name, t := join(f.table, f.key), f.value.Type()
		if typeOf(t).Kind == "table" || name == "sinks" || name == "registries" || name == "receivers" {
			continue // its keys are among the fields
		}
		keys = append(keys, Key{name, typeOf(t), literal(f.value), f.words()})
		if t.Kind() == reflect.Slice {
			keys = append(keys, keysOf(allFields(name+"[]", reflect.New(t.Elem())))...)
		} else if t.Kind() == reflect.Map {
			keys = append(keys, keysOf(allFields(name+".NAME", reflect.New(t.Elem())))...)
		}
	}
	return keys
}

func typeOf(t reflect.Type) Type {
	switch t {
	case reflect.TypeFor[Duration]():
		return Type{Kind: "duration"}
	case reflect.TypeFor[Size]():
		return Type{Kind: "size"}
	case reflect.TypeFor[Secret]():
		return Type{Kind: "secret"}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return typeOf(t.Elem())
	case reflect.Struct:
		return Type{Kind: "table"}
	case reflect.Slice:
		return Type{"list", new(typeOf(t.Elem()))}
	case reflect.Map:
		return Type{"map", new(typeOf(t.Elem()))}
	case reflect.Int, reflect.Int64:
		return Type{Kind: "integer"}
	case reflect.Float64:
		return Type{Kind: "float"}
	case reflect.Bool:
		return Type{Kind: "boolean"}
	}
	return Type{Kind: "string"}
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
