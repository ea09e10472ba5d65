package mapping

import (
	"fmt"
	"math"
	"reflect"
	"unsafe"

	"github.com/expr-lang/expr/vm"
	"github.com/expr-lang/expr/vm/runtime"

	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/internal/transform"
	"forebay/sinks/mapping/internal/budget"
	"forebay/sinks/mapping/internal/guard"
	"forebay/sinks/mapping/internal/notation"
	"forebay/sinks/mapping/internal/schemaset"
	"forebay/sinks/registry"
)

// evaluation is the state of the functions for the current record. It holds the record and the budget
// spent so far. It also caches the last results of json, csv and split, because several columns
// usually parse the same text.
type evaluation struct {
	recordState

	rules typed.Rules
	// passNils is true if the functions that convert a value give nil for nil.
	passNils bool
	// findings is what compilation has learned about the mapping's expressions.
	findings guard.Findings
	// layout is the last layout that parseTime found valid.
	layout  notation.Layout
	schemas *schemaset.Set
	parsed  []parsed
	members []member
	// naming is true if the decoders must note names for typeName.
	naming  bool
	notices *notice.Set
	// transformer is nil without transforms. tracksOrigins is true if the mapping needs origins.
	transformer   *transform.Transformer
	tracksOrigins bool
	// unwrap is the mapping's key of that name.
	unwrap string
	// logical restores the types of nested values.
	logical envelope.Logical
	// lastSchemas has the schemas of the last value and the last key, which spares most records a
	// lookup in the shared cache.
	lastSchemas [2]cachedSchema
}

// recordState is the part of an evaluation that each record begins without.
type recordState struct {
	rec     *record.Record
	account budget.Account
	// hasExact is true once an expression may hold an exact.
	hasExact bool
	// yearless is true once parseTime has given a year 0 that no column may get.
	yearless bool
	// regional is true once text was split at a separator that files with decimal commas use.
	// ambiguous is true if the current column has since read a number such as 1.500.
	regional, ambiguous bool

	splitText, splitSep string
	splitList           []string
	csvText, csvSep     string
	csvList             any

	decodings []decoding
	typeNames map[named]string
	origins   map[unsafe.Pointer]origin
	// value is the decoded value, once a column of a schema has needed it.
	value *registry.Decoded
	// missing is set if the record needs a schema that is not at hand.
	missing *schemaset.Missing
}

func (r *evaluation) reset(rec *record.Record) {
	clear(r.parsed)
	r.recordState, r.parsed = recordState{rec: rec}, r.parsed[:0]
	if r.tracksOrigins {
		r.logical.Reset()
	}
	if r.transformer != nil {
		r.transformer.Reset()
	}
}

// step pays for one turn of a loop.
func (r *evaluation) step() error { return r.account.PayWork(1) }

// scan pays for matching a text against a pattern.
func (r *evaluation) scan(a ...any) (any, error) {
	s, _ := a[0].(string)
	return a[0], r.account.PayWork(len(s))
}

// read pays for reading a whole text or list.
func (r *evaluation) read(a ...any) (any, error) {
	switch v := a[0].(type) {
	case string:
		return v, r.account.PayWork(len(v) / budget.ReadUnit)
	case nil, int, float64, bool:
		return v, nil
	default:
		units := 1
		if rv := reflect.ValueOf(v); rv.Kind() == reflect.Slice || rv.Kind() == reflect.Map {
			units = rv.Len()
		}
		return v, r.account.PayWork(units)
	}
}

// text converts bytes of the record for expressions. Nil stays nil. Other bytes become a string,
// even if they are invalid UTF-8.
func text(b []byte) any {
	if b == nil {
		return nil
	}
	return string(b)
}

func headers(rec *record.Record) []any {
	list := make([]any, len(rec.Headers))
	for i, h := range rec.Headers {
		list[i] = []any{string(h.Key), text(h.Value)}
	}
	return list
}

// bytesOf converts the result of the value expression to bytes.
func bytesOf(v any) ([]byte, error) {
	switch v := v.(type) {
	case nil:
		return nil, nil
	case string:
		return []byte(v), nil
	case []byte:
		return v, nil
	}
	return nil, fmt.Errorf("the result is %s, but must be text or nil; use string(…) or toJSON(…)", typeName(v))
}

// typeName names the type of a value, for messages.
func typeName(v any) string {
	switch v := v.(type) {
	case nil:
		return "nil"
	case bool:
		return "a bool"
	case int, int64, uint8:
		return "an int"
	case float64, exact:
		return "a float"
	case string:
		return "text"
	case []byte:
		return "bytes"
	case bigInt:
		return "an int larger than 64 bits"
	default:
		if reflect.TypeOf(v).Kind() == reflect.Map {
			return "a map"
		}
		return "a list"
	}
}

// kind names the static type of an expression's result.
func kind(p *vm.Program) string {
	if p == nil {
		return "any"
	}
	t := p.Node().Type()
	if t == nil {
		return "any"
	}
	switch t.Kind() {
	case reflect.Int, reflect.Int64, reflect.Uint8:
		return "int"
	case reflect.Float64:
		return "float"
	case reflect.String:
		return "string"
	case reflect.Bool:
		return "bool"
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return "bytes"
		}
		return "list"
	case reflect.Map:
		return "map"
	}
	return "any"
}

// fits tells whether the static type of the result allows one of these kinds.
func fits(p *vm.Program, kinds ...reflect.Kind) bool {
	k := kind(p)
	if k == "any" || p.Node().Type() == nil {
		return true
	}
	for _, want := range kinds {
		if p.Node().Type().Kind() == want && k != "list" {
			return true
		}
	}
	return false
}

// arithmetic does +, - and *. Integers may not wrap around, and joined text pays for its bytes.
// expr does the other cases.
func (r *evaluation) arithmetic(op byte, a, b any) (any, error) {
	a, b = widened(a), widened(b)
	x, xInt := a.(int)
	y, yInt := b.(int)
	if xInt && yInt {
		return checkedInt(op, x, y)
	}
	if s, ok := a.(string); ok && op == '+' {
		if t, ok := b.(string); ok {
			if err := r.account.PayBytes(len(s) + len(t)); err != nil {
				return nil, err
			}
			return s + t, nil
		}
	}
	if !isNumber(a) || !isNumber(b) {
		return nil, fmt.Errorf("cannot compute %s %c %s", typeName(a), op, typeName(b))
	}
	switch op {
	case '+':
		return runtime.Add(a, b), nil
	case '-':
		return runtime.Subtract(a, b), nil
	}
	return runtime.Multiply(a, b), nil
}

func isNumber(v any) bool {
	switch v.(type) {
	case int, float64, uint8, exact:
		return true
	}
	return false
}

func checkedInt(op byte, x, y int) (any, error) {
	var z int
	var ok bool
	switch op {
	case '+':
		z = x + y
		ok = (z > x) == (y > 0)
	case '-':
		z = x - y
		ok = (z < x) == (y > 0)
	default:
		z = x * y
		ok = x == 0 || (z/x == y && (x != -1 || y != math.MinInt))
	}
	if !ok {
		return nil, fmt.Errorf("%s %c %s does not fit in 64 bits", private(x), op, private(y))
	}
	return z, nil
}
