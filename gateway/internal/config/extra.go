package config

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/pelletier/go-toml/v2"

	"forebay/sinks"
	"forebay/sinks/kinds"
)

var (
	kindName = regexp.MustCompile(`^[a-z][a-z0-9_-]{0,63}$`)
	bareKey  = regexp.MustCompile(`^[A-Za-z0-9_-]+$`)
)

// FindKind is kinds.Find with further kinds. Any name comes before any alias.
func FindKind(name string, extra []sinks.Kind) (sinks.Kind, bool) {
	name = strings.ToLower(name)
	kind, found := kinds.Find(name)
	for _, k := range extra {
		if k.Name == name || (!found && slices.Contains(k.Aliases, name)) {
			kind, found = k, true
		}
	}
	return kind, found
}

// CheckKinds checks the kinds of sink that another module adds to kinds.All. The error has a line
// for each kind that is malformed, or whose name is taken.
func CheckKinds(extra []sinks.Kind) error {
	taken := map[string]string{}
	for _, f := range fieldsOf("", reflect.ValueOf(Sink{})) {
		taken[f.key] = "a key that is common to all sinks"
	}
	for _, kind := range kinds.All() {
		taken[kind.Name] = "a built-in kind"
	}
	var errs []error
	for _, kind := range extra {
		err := checkKind(kind)
		if by := taken[kind.Name]; by != "" {
			err = fmt.Errorf("its Name is already used by %s: choose another name", by)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("cannot register sink kind %q: %w", kind.Name, err))
		}
		taken[kind.Name] = "another custom kind"
	}
	return errors.Join(errs...)
}

func checkKind(kind sinks.Kind) error {
	switch {
	case !kindName.MatchString(kind.Name):
		return errors.New("its Name must start with a letter, contain only lowercase letters, digits, '-' and '_', and be at most 64 characters long")
	case kind.WritesFirst && kind.TypedRows:
		return errors.New("WritesFirst cannot be combined with TypedRows, because the sink could write only some of a record's rows")
	case kind.Guarantee < sinks.AtMostOnce || kind.Guarantee > sinks.ExactlyOnce:
		return errors.New("its Guarantee must be sinks.AtMostOnce, sinks.AtLeastOnce or sinks.ExactlyOnce")
	case kind.Defaults == nil:
		return errors.New("its Defaults function is nil")
	}
	settings := kind.Defaults()
	v := reflect.ValueOf(settings)
	switch {
	case v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct:
		return fmt.Errorf("its Defaults function returned %T, but must return a non-nil pointer to a struct", settings)
	case v.Elem().Type().Size() > 0 && settings == kind.Defaults():
		return errors.New("its Defaults function returned the same struct twice, so sinks would share their settings: allocate a new struct on each call")
	}
	if err := checkTableType(v.Elem().Type(), nil); err != nil {
		return fmt.Errorf("invalid settings type: %w", err)
	}
	var example struct{ Sinks map[string]map[string]any }
	if err := toml.Unmarshal([]byte(kind.Example), &example); err != nil {
		return fmt.Errorf("parsing its Example: %w", err)
	}
	for _, sink := range example.Sinks {
		if _, there := sink[kind.Name]; there {
			return nil
		}
	}
	return fmt.Errorf("its Example must contain a [sinks.NAME.%s] table", kind.Name)
}

// checkTableType refuses a struct that this package cannot decode, show and compare. outer holds
// the structs that it lies in.
func checkTableType(t reflect.Type, outer []reflect.Type) error {
	if slices.Contains(outer, t) {
		return fmt.Errorf("%s contains itself", t)
	}
	keys := map[string]bool{}
	for _, f := range reflect.VisibleFields(t) {
		key, _, _ := strings.Cut(f.Tag.Get("toml"), ",")
		var err error
		switch {
		case f.Anonymous && f.Type.Kind() == reflect.Pointer:
			err = errors.New("embedded pointers are not supported: embed the struct itself")
		case key == "-", key == "" && (!f.IsExported() || (f.Anonymous && f.Type.Kind() == reflect.Struct)):
			continue
		case !f.IsExported():
			err = errors.New("a field with a toml tag must be exported")
		case !bareKey.MatchString(key):
			err = errors.New(`the field needs a tag such as toml:"url" or toml:"-"`)
		case keys[key]:
			err = fmt.Errorf("another field already uses the key %q", key)
		case f.Tag.Get("file") != "" && f.Type != reflect.TypeFor[string]():
			err = errors.New("only a string field can have a file tag")
		default:
			err = checkValueType(f.Type, append(outer, t))
		}
		if err != nil {
			return fmt.Errorf("field %s: %w", f.Name, err)
		}
		keys[key] = true
	}
	if len(keys) == 0 && len(outer) > 0 {
		return fmt.Errorf("%s has no field with a toml tag", t)
	}
	return nil
}

// checkValueType allows a single value or a table, and a pointer to one, or a list or map of them.
// A reload would overlook changes in some deeper nestings, such as a list of maps.
func checkValueType(t reflect.Type, outer []reflect.Type) error {
	one := t
	if k := t.Kind(); k == reflect.Pointer || k == reflect.Slice || (k == reflect.Map && t.Key() == reflect.TypeFor[string]()) {
		one = t.Elem()
	}
	if one == reflect.TypeFor[time.Duration]() {
		return errors.New("a time.Duration would be parsed as nanoseconds: use sinks.Duration instead")
	}
	switch one.Kind() {
	case reflect.String, reflect.Int, reflect.Int64, reflect.Float64, reflect.Bool:
		return nil
	case reflect.Struct:
		return checkTableType(one, outer)
	}
	return fmt.Errorf("unsupported type %s: use string, int, int64, float64, bool, a struct, or a slice or map[string] of one of those", t)
}
