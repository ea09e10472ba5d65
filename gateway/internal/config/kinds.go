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
)

var (
	kindName = regexp.MustCompile(`^[a-z][a-z0-9_-]{0,63}$`)
	bareKey  = regexp.MustCompile(`^[A-Za-z0-9_-]+$`)
)

// Kinds holds the kinds of sink that a configuration may use. The caller supplies them, so that a
// program or a test links only the kinds that it names. A Kinds is immutable.
type Kinds struct {
	// list has the built-in kinds, followed by those that another module has added.
	list    kindList
	builtIn int
}

// BuiltIn returns a set of Forebay's own kinds. Messages name the kinds in this order and use the
// first one as their example, so loading a configuration requires at least one.
func BuiltIn(kinds ...sinks.Kind) Kinds {
	return Kinds{list: slices.Clone(kinds), builtIn: len(kinds)}
}

// With returns a copy of k that also has the kinds of another module. The result must pass
// [Kinds.Check] before it is used to load a configuration.
func (k Kinds) With(added ...sinks.Kind) Kinds {
	return Kinds{list: slices.Concat(k.list, added), builtIn: k.builtIn}
}

// Added lists the kinds that [Kinds.With] has added.
func (k Kinds) Added() []sinks.Kind { return slices.Clone(k.list[k.builtIn:]) }

// Names lists the names of all kinds, starting with the built-in ones.
func (k Kinds) Names() []string { return k.list.names() }

// Find looks a kind up by its name, or else by the name that another tool has for it. It ignores
// the case of name.
func (k Kinds) Find(name string) (sinks.Kind, bool) {
	name = strings.ToLower(name)
	i := slices.IndexFunc(k.list, func(kind sinks.Kind) bool { return kind.Name == name })
	if i < 0 {
		i = slices.IndexFunc(k.list, func(kind sinks.Kind) bool { return slices.Contains(kind.Aliases, name) })
	}
	if i < 0 {
		return sinks.Kind{}, false
	}
	return k.list[i], true
}

func (k Kinds) builtInNames() []string { return k.list[:k.builtIn].names() }

// Check verifies the added kinds. The error has a line for each kind that is malformed, or whose
// name is already in use.
func (k Kinds) Check() error {
	taken := map[string]string{}
	for _, f := range fieldsOf("", reflect.ValueOf(Sink{})) {
		taken[f.key] = "a key that is common to all sinks"
	}
	for _, name := range k.builtInNames() {
		taken[name] = "a built-in kind"
	}
	var errs []error
	for _, kind := range k.Added() {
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
