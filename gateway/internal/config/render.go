package config

import (
	"fmt"
	"reflect"

	"github.com/pelletier/go-toml/v2"
)

// Render returns the configuration in force as TOML. Defaults are filled in and secrets are
// redacted. A string that came from ${env:…} or ${file:…} is shown as it was written.
func (f *File) Render() (string, error) {
	sinks := map[string]any{}
	for name, sink := range f.shown.Sinks {
		sinks[name] = withKey(sink, sink.Kind(), sink.Settings())
	}
	var shown any = f.shown
	if !f.HasShortForm() {
		shown = withKey(shown, "receiver", withKey(f.shown.Receiver, "kafka", (*Kafka)(nil)))
	}
	text, err := toml.Marshal(withKey(shown, "sinks", sinks))
	return string(text), err
}

// withKey copies a struct into a new one whose last key holds value. A map would not do, because
// the encoder sorts the keys of a map.
func withKey(table any, key string, value any) any {
	var types []reflect.StructField
	var values []reflect.Value
	add := func(tag reflect.StructTag, v reflect.Value) {
		name := fmt.Sprint("F", len(types))
		types = append(types, reflect.StructField{Name: name, Type: v.Type(), Tag: tag})
		values = append(values, v)
	}
	for _, f := range fieldsOf("", reflect.ValueOf(table)) {
		if f.key != key {
			add(f.tag, f.value)
		}
	}
	add(reflect.StructTag(fmt.Sprintf("toml:%q", key)), reflect.ValueOf(value))
	result := reflect.New(reflect.StructOf(types)).Elem()
	for i, v := range values {
		result.Field(i).Set(v)
	}
	return result.Interface()
}
