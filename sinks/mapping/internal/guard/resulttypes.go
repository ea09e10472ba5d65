package guard

import (
	"errors"
	"reflect"

	"github.com/expr-lang/expr/builtin"
)

// Builtin returns one of expr's builtins by name.
func Builtin(name string) *builtin.Function { return builtin.Builtins[builtin.Index[name]] }

// ExtremeType computes the result type of max and min. expr uses the type of the first argument,
// which would make max(0, 1.5) an integer.
func ExtremeType(name string) func([]reflect.Type) (reflect.Type, error) {
	return func(args []reflect.Type) (reflect.Type, error) {
		if _, err := Builtin(name).Validate(args); err != nil {
			return nil, err
		}
		result := reflect.TypeFor[int]()
		for _, arg := range args {
			switch {
			case arg == nil || arg.Kind() == reflect.Interface || arg.Kind() == reflect.Slice:
				return reflect.TypeFor[any](), nil
			case arg.Kind() == reflect.Float64:
				result = arg
			}
		}
		return result, nil
	}
}

// AverageType computes the result type of mean and median. It is always float.
func AverageType(name string) func([]reflect.Type) (reflect.Type, error) {
	return func(args []reflect.Type) (reflect.Type, error) {
		_, err := Builtin(name).Validate(args)
		return reflect.TypeFor[float64](), err
	}
}

// FindType returns the result type of find for the types of its two arguments.
func FindType(args []reflect.Type) (reflect.Type, error) {
	if len(args) == 2 && args[0] != nil && args[1] != nil {
		in, part := args[0].Kind(), args[1].Kind()
		mayBeList := in == reflect.Interface || in == reflect.Slice
		mayBeText := func(t reflect.Type) bool {
			return t.Kind() == reflect.String || t.Kind() == reflect.Interface || t == reflect.TypeFor[[]byte]()
		}
		switch {
		case part == reflect.Bool, part == reflect.Interface && mayBeList:
			return reflect.TypeFor[any](), nil
		case mayBeText(args[0]) && mayBeText(args[1]):
			return reflect.TypeFor[int](), nil
		}
	}
	return nil, errors.New(`expected find(text, text), or find(list, predicate) as in find(list, # == "a")`)
}
