package mapping

import (
	"math"
	"reflect"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/ast"

	"forebay/internal/typed"
)

// bigInt holds the digits of a JSON integer that does not fit 64 bits, or of a number that is too
// large for a float. Arithmetic on it is refused, because it would be inexact.
type bigInt string

// exact is a JSON number whose digits a float would change. Columns and conversions take the
// digits. Comparisons and arithmetic take the float.
type exact struct {
	digits string
	float  float64
}

// String gives the digits to the columns of a JSON Schema.
func (e exact) String() string { return e.digits }

// isBig tells whether a number is written as a whole one, and has the length of one beyond 64
// bits.
func isBig(digits string) bool { return len(digits) > 18 && !strings.ContainsAny(digits, ".eE") }

// number converts a JSON number that is no int.
func (r *evaluation) number(digits string) any {
	f, err := strconv.ParseFloat(digits, 64)
	switch {
	case err != nil || isBig(digits):
		return bigInt(digits)
	case !r.rules.Strict && math.Abs(f) <= 1<<53 && floatHolds(digits, f):
		return f
	}
	r.hasExact = true
	return exact{digits, f}
}

// floatHolds tells whether the shortest digits of f are those of the number that it was read from.
func floatHolds(digits string, f float64) bool {
	// Any 15 digits survive, unless the float is so small that it has fewer bits.
	if len(digits) <= 15 && math.Abs(f) > 1e-300 {
		return true
	}
	_, same := typed.SameFloat(typed.OfText(digits).Bytes)
	return same
}

// appendNumber appends a JSON number. Without fields, one that a float holds is spelled as that
// float, as in version 0.3.
func (r *evaluation) appendNumber(dst []byte, digits string) []byte {
	if !r.rules.Strict && !isBig(digits) {
		if f, err := strconv.ParseFloat(digits, 64); err == nil && floatHolds(digits, f) {
			return strconv.AppendFloat(dst, f, 'g', -1, 64)
		}
	}
	return append(dst, digits...)
}

// floats replaces each exact in v with its float, for an operation of expr.
func (r *evaluation) floats(v any, depth int) (_ any, err error) {
	if !r.hasExact || depth > maxDepth {
		return v, nil
	}
	switch v := v.(type) {
	case exact:
		return v.float, nil
	case []any:
		list := append(v[:0:0], v...)
		for i := range list {
			if list[i], err = r.floats(v[i], depth+1); err != nil {
				return nil, err
			}
		}
		return list, r.payWork(len(v))
	case map[string]any:
		object := make(map[string]any, len(v))
		for name := range v {
			if object[name], err = r.floats(v[name], depth+1); err != nil {
				return nil, err
			}
		}
		return object, r.payWork(len(v))
	}
	return v, nil
}

// giveFloats wraps the operands that expr itself computes with, because it does not know exact.
func giveFloats(node ast.Node) {
	switch n := node.(type) {
	case *ast.BinaryNode:
		switch n.Operator {
		case "==", "!=", "<", "<=", ">", ">=", "/":
			if !neverNumber(n.Left) && !neverNumber(n.Right) {
				wrapFloats(&n.Left)
				wrapFloats(&n.Right)
			}
		case "in": // run.in converts a list that is no literal
			wrapFloats(&n.Left)
			if _, ok := n.Right.(*ast.ArrayNode); ok {
				wrapFloats(&n.Right)
			}
		}
	case *ast.MemberNode:
		wrapFloats(&n.Property)
	case *ast.SliceNode:
		wrapFloats(&n.From)
		wrapFloats(&n.To)
	case *ast.BuiltinNode:
		for i := range n.Arguments {
			switch n.Name {
			case "type", "ceil", "floor", "round", "sort":
				wrapFloats(&n.Arguments[i])
			case "get", "take":
				if i > 0 {
					wrapFloats(&n.Arguments[i])
				}
			}
		}
	}
}

func neverNumber(n ast.Node) bool {
	switch n.(type) {
	case *ast.NilNode, *ast.BoolNode, *ast.StringNode:
		return true
	}
	return false
}

func wrapFloats(node *ast.Node) {
	if list, ok := (*node).(*ast.ArrayNode); ok {
		for i := range list.Nodes {
			wrapFloats(&list.Nodes[i])
		}
		return
	}
	if _, fixed := literalOf(*node); fixed || *node == nil {
		return
	}
	// The static type cannot tell: expr takes that of a ? 1 : b for int.
	switch name, _ := callOf(*node); name {
	case "len", "count", "int", "float", "string", "scaled", "parseTime":
	default:
		replace(node, floatsName, *node)
	}
}

// allowNil hides the type of a comparison's left side. For a known type, expr picks an instruction
// that cannot take the nil which int(…) or string(…) has passed on.
func allowNil(n *ast.BinaryNode) {
	_, inList := n.Right.(*ast.ArrayNode)
	if k := kindOf(n.Left); (k == reflect.Int || k == reflect.String) && (n.Operator == "==" || n.Operator == "!=" || (n.Operator == "in" && inList)) {
		ast.Patch(&n.Left, call(sameName, n.Left))
	}
}
