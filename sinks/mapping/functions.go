package mapping

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/builtin"
	"github.com/expr-lang/expr/conf"
	"github.com/expr-lang/expr/vm/runtime"

	"forebay/sinks/mapping/internal/budget"
	"forebay/sinks/mapping/internal/guard"
	"forebay/sinks/mapping/internal/reason"
)

// function is one function that expressions can call. types holds a pointer to each accepted
// signature. The checker enforces them before call runs.
type function struct {
	name  string
	call  func(args ...any) (any, error)
	types []any
	// result may replace types. It computes the result type from the argument types.
	result func(args []reflect.Type) (reflect.Type, error)
}

// functions lists the functions that expressions can call besides the allowed builtins. They close
// over r, so each Program has its own.
func (r *evaluation) functions() []function {
	texts, numbers := textLibrary{r}, numberLibrary{r}
	fs := []function{
		fn("json", func(a ...any) (any, error) { return r.json(a[0]) }, new(func(any) any)),
		fn("toJSON", func(a ...any) (any, error) { return r.toJSON(a[0]) }, new(func(any) string)),
		fn("string", func(a ...any) (any, error) { return r.str(a[0]) }, new(func(any) string)),
		fn("bytes", func(a ...any) (any, error) { return r.bytes(a[0]) }, new(func(any) []byte)),
		fn("upper", texts.metered("upper", 1, strings.ToUpper), new(func(any) string)),
		fn("lower", texts.metered("lower", 1, strings.ToLower), new(func(any) string)),
		fn("toBase64", texts.metered("toBase64", 2, toBase64), new(func(any) string)),
		fn("fromBase64", texts.fromBase64, new(func(any) string)),
		fn("int", func(a ...any) (any, error) { return r.toInt(a[0]) }, new(func(any) int)),
		fn("float", func(a ...any) (any, error) { return r.toFloat(a[0]) }, new(func(any) float64)),
		fn("header", func(a ...any) (any, error) { return r.header(a[0].(string)) }, new(func(string) any)),
		fn("split", texts.split, new(func(any, string) []string), new(func(any, string, int) []string)),
		fn("csv", texts.csv, new(func(any) []string), new(func(any, string) []string)),
		fn("parseNumber", numbers.parseNumber, new(func(any, string) any), new(func(any, string, string) any)),
		fn("connectDecimal", numbers.connectDecimal, new(func(any, int) any)),
		fn("fields", texts.fields, new(func(any) []string)),
		fn("replace", texts.replace, new(func(any, string, string) string)),
		fn("replaceRegex", texts.replaceRegex, new(func(any, any, string) string)),
		fn("sha256", texts.sha256, new(func(any) string)),
		fn("repeat", texts.repeat, new(func(any, int) string)),
		fn("join", texts.join, new(func(any) string), new(func(any, string) string)),
		fn("substring", texts.substring, new(func(any, int) string), new(func(any, int, int) string)),
		{name: guard.FindName, call: texts.find, result: guard.FindType},
		fn("keys", mapKeys, new(func(any) []any)),
		fn("values", mapValues, new(func(any) []any)),
		fn("parseTime", r.parseTime, new(func(any) int), new(func(any, string) int)),
		fn("formatTime", r.formatTime, new(func(int) string), new(func(int, string) string)),
		fn(fieldTypeName, r.fieldType, new(func(string, ...string) any)),
		fn("refuse", r.refuse, new(func(string) any)),
		fn(guard.StepName, func(...any) (any, error) { return true, r.step() }, new(func() bool)),
		fn(guard.FloatsName, func(a ...any) (any, error) { return r.floats(a[0], 0) }, new(func(any) any)),
		fn(guard.TypeName, func(a ...any) (any, error) { return builtin.Type(a[0]), nil }, new(func(any) string)),
		fn(guard.ReadName, r.read, new(func(any) any)),
		fn(guard.ReadTextName, r.read, new(func(string) string)),
		fn(guard.ScanName, r.scan, new(func(any) any)),
		fn(guard.ScanTextName, r.scan, new(func(string) string)),
		fn(guard.InName, func(a ...any) (any, error) { return r.in(a[0], a[1]) }, new(func(any, any) bool)),
		fn(guard.ConcatName, func(a ...any) (any, error) { return r.arithmetic('+', a[0], a[1]) }, new(func(string, string) string)),
	}
	for _, op := range "+-*" {
		f := func(a ...any) (any, error) { return r.arithmetic(byte(op), a[0], a[1]) }
		fs = append(fs,
			fn(guard.IntName(string(op)), f, new(func(int, int) int)),
			fn(guard.AnyName(string(op)), f, new(func(any, any) any)))
	}
	return slices.Concat(fs, numbers.functions(), r.schemaFunctions())
}

func fn(name string, call func(...any) (any, error), types ...any) function {
	return function{name: name, call: call, types: types}
}

func functionNames(functions []function) []string {
	names := make([]string, len(functions))
	for i, f := range functions {
		names[i] = f.name
	}
	return names
}

// option declares f to expr.
func (f function) option() expr.Option {
	call := func(a ...any) (any, error) {
		v, err := f.call(a...)
		if err != nil {
			return nil, reason.Marked{Err: err}
		}
		return v, nil
	}
	return func(c *conf.Config) {
		expr.Function(f.name, call, f.types...)(c)
		c.Functions[f.name].Validate = f.result
	}
}

func signatures(s ...any) []any { return s }

// asText returns v as text and charges for reading it. name is the calling function, which the
// error mentions.
func (r *evaluation) asText(name string, v any) (string, error) {
	switch v := v.(type) {
	case string:
		return v, r.account.PayWork(len(v) / budget.ReadUnit)
	case []byte:
		return string(v), r.account.PayBytes(len(v))
	}
	return "", fmt.Errorf("%s(…) expects text, but received %s", name, typeName(v))
}

// header returns the value of the last header with this key, as Kafka's lastHeader does.
func (r *evaluation) header(key string) (any, error) {
	for _, h := range slices.Backward(r.rec.Headers) {
		if string(h.Key) == key {
			return text(h.Value), r.account.PayBytes(len(h.Value))
		}
	}
	return nil, nil
}

func (r *evaluation) bytes(v any) (any, error) {
	if s, ok := v.(string); ok {
		if err := r.account.PayBytes(len(s)); err != nil {
			return nil, err
		}
	}
	b, err := bytesOf(v)
	if b == nil {
		return nil, err
	}
	return b, err
}

func mapKeys(a ...any) (any, error) {
	keys, _, err := pairs(a[0])
	return keys, err
}

func mapValues(a ...any) (any, error) {
	_, values, err := pairs(a[0])
	return values, err
}

// pairs returns the keys and the values of a map, sorted by key.
func pairs(v any) (keys, values []any, err error) {
	m, ok := v.(map[string]any)
	if !ok {
		return nil, nil, fmt.Errorf("keys(…) and values(…) expect a map, but received %s", typeName(v))
	}
	names := make([]string, 0, len(m))
	for k := range m {
		names = append(names, k)
	}
	slices.Sort(names)
	for _, k := range names {
		keys, values = append(keys, k), append(values, m[k])
	}
	return keys, values, nil
}

func (r *evaluation) in(needle, list any) (any, error) {
	switch l := list.(type) {
	case map[string]any:
		k, ok := needle.(string)
		if !ok {
			return nil, fmt.Errorf("cannot look up %s in a map, because map keys are text", typeName(needle))
		}
		_, ok = l[k]
		return ok, nil
	case []string:
		s, ok := needle.(string)
		return ok && slices.Contains(l, s), r.account.PayWork(len(l))
	}
	v := reflect.ValueOf(list)
	if list != nil && v.Kind() != reflect.Slice {
		return nil, fmt.Errorf("the in operator expects a list or a map, but received %s", typeName(list))
	}
	if list == nil {
		return false, nil
	}
	if err := r.account.PayWork(v.Len()); err != nil {
		return nil, err
	}
	if _, isText := needle.(string); isText {
		return runtime.In(needle, list), nil
	}
	list, err := r.floats(list, 0)
	return err == nil && runtime.In(needle, list), err
}
