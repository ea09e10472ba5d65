package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"
)

// Render returns the configuration in force as TOML. Defaults are filled in and secrets are
// redacted. A string that came from ${env:…} or ${file:…} is shown as it was written.
func (f *File) Render() (string, error) {
	sinks := map[string]any{}
	for name, sink := range f.shown.Sinks {
		sinks[name] = withKey(sink, sink.Kind(), asReleased(sink.Settings()))
	}
	var shown any = f.shown
	if !f.HasShortForm() {
		shown = withKey(shown, "receiver", withKey(f.shown.Receiver, "kafka", (*Kafka)(nil)))
	}
	text, err := toml.Marshal(withKey(shown, "sinks", sinks))
	return string(text), err
}

// asReleased spells a kind's keys as the release that brought them did, because programs read the
// result.
func asReleased(settings any) any {
	fields := fieldsOf("", reflect.Indirect(reflect.ValueOf(settings)))
	for i, f := range fields {
		fields[i].tag = reflect.StructTag(strings.Replace(string(f.tag), `toml:"`+f.key, `toml:"`+f.comparedKey(), 1))
	}
	return structOf(fields)
}

// withKey copies a struct into a new one whose last key holds value.
func withKey(table any, key string, value any) any {
	fields := slices.DeleteFunc(fieldsOf("", reflect.ValueOf(table)), func(f field) bool { return f.key == key })
	return structOf(append(fields, field{tag: reflect.StructTag(fmt.Sprintf("toml:%q", key)), value: reflect.ValueOf(value)}))
}

// structOf makes a table of some keys. A map would not do, because the encoder sorts its keys.
func structOf(fields []field) any {
	var types []reflect.StructField
	for i, f := range fields {
		types = append(types, reflect.StructField{Name: fmt.Sprint("F", i), Type: f.value.Type(), Tag: f.tag})
	}
	result := reflect.New(reflect.StructOf(types)).Elem()
	for i, f := range fields {
		result.Field(i).Set(f.value)
	}
	return result.Interface()
}
