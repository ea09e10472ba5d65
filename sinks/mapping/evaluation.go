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
	"forebay/sinks/mapping/internal/reason"
	"forebay/sinks/mapping/internal/schemaset"
	"forebay/sinks/registry"
)

// evaluation is the state of the functions for the current record, including the budget that has
// been spent. It also caches the last results of json, csv and split, because several columns
// usually parse the same text.
type evaluation struct {
	recordState

	// event is the program's current one.
	event *event
	rules typed.Rules
	// passNils is true if the functions that convert a value return nil for nil.
	passNils bool
	// keepsSpelling is true if a JSON number such as 1.50 keeps its digits when it becomes text.
	keepsSpelling bool
	// findings is what compilation has learned about the mapping's expressions.
	findings guard.Findings
	// layout is the last layout that parseTime found valid.
	layout  notation.Layout
	schemas *schemaset.Set
	parsed  []parsed
	members []member
	// naming is true if the decoders must record names for typeName.
	naming  bool
	notices *notice.Set
	// transformer is nil without transforms. tracksOrigins is true if the mapping needs origins.
	transformer   *transform.Transformer
	tracksOrigins bool
	// unwrap is the mapping's setting of that name.
	unwrap string
	// logical restores the types of nested values.
	logical envelope.Logical
	// lastSchemas contains the schemas of the last value and the last key, so that most records need
	// no lookup in the shared cache.
	lastSchemas [2]cachedSchema
	// hidden is nil unless a union could reveal a hidden field.
	hidden    *hiddenPaths
	describer describer
}

// recordState is the part of an evaluation that is cleared for each record.
type recordState struct {
	rec     *record.Record
	account budget.Account
	// hasExact is true once an expression may have received a value of type exact.
	hasExact bool
	// yearless is true once parseTime has returned a time in the year 0, which no column may store.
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
	// missing is set if the record needs a schema that has not been fetched.
	missing *schemaset.Missing
}

func (r *evaluation) reset(rec *record.Record) {
	clear(r.parsed)
	r.parsed = r.parsed[:0]
	r.recordState = recordState{rec: rec}
	if r.tracksOrigins {
		r.logical.Reset()
	}
	if r.transformer != nil {
		r.transformer.Reset()
	}
}

// step charges for one iteration of a loop.
func (r *evaluation) step() error { return r.account.PayWork(1) }

// scan charges for matching a text against a pattern.
func (r *evaluation) scan(a ...any) (any, error) {
	s, _ := a[0].(string)
	return a[0], r.account.PayWork(len(s))
}

// read charges for reading a whole text or list.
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

// kind returns the name of the static type of an expression's result. Except for "list" and "map",
// the name is also that of a column kind.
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

// fits reports whether the static type of the result allows one of these kinds.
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

// arithmetic implements +, - and *. Integers must not overflow, and concatenated text is charged
// for its bytes. The other cases are left to expr.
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
		negatesMin := x == -1 && y == math.MinInt // the division does not detect this overflow
		ok = x == 0 || (z/x == y && !negatesMin)
	}
	if !ok {
		return nil, fmt.Errorf("%s %c %s does not fit in 64 bits", reason.Number(x), op, reason.Number(y))
	}
	return z, nil
}
