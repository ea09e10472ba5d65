package guard

import (
	"reflect"
	"slices"

	"github.com/expr-lang/expr/ast"

	"forebay/sinks/mapping/internal/syntax"
)

// giveFloats wraps the operands with which expr itself computes, because expr does not know the
// mapping's type for exact numbers.
func giveFloats(node ast.Node) {
	switch n := node.(type) {
	case *ast.BinaryNode:
		switch n.Operator {
		case "==", "!=", "<", "<=", ">", ">=", "/":
			if !syntax.NeverNumber(n.Left) && !syntax.NeverNumber(n.Right) {
				wrapFloats(&n.Left)
				wrapFloats(&n.Right)
			}
		case "in": // the function InName converts a list that is not a literal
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

// wrapFloats wraps an operand in a call of FloatsName, unless it cannot be an exact number.
func wrapFloats(node *ast.Node) {
	if list, ok := (*node).(*ast.ArrayNode); ok {
		for i := range list.Nodes {
			wrapFloats(&list.Nodes[i])
		}
		return
	}
	if _, fixed := syntax.Literal(*node); fixed || *node == nil {
		return
	}
	// The static type is not reliable, because expr types the expression a ? 1 : b as an int.
	neverExact := []string{"len", "count", "int", "float", "string", "scaled", "parseTime"}
	if name, _ := syntax.CallOf(*node); !slices.Contains(neverExact, name) {
		replace(node, FloatsName, *node)
	}
}

// allowNil hides the type of a comparison's left operand. For a known type, expr selects an
// instruction that cannot accept the nil which int(…) or string(…) has passed on.
func allowNil(n *ast.BinaryNode) {
	_, inList := n.Right.(*ast.ArrayNode)
	testsEquality := n.Operator == "==" || n.Operator == "!=" || (n.Operator == "in" && inList)
	kind := kindOf(n.Left)
	if testsEquality && (kind == reflect.Int || kind == reflect.String) {
		ast.Patch(&n.Left, call(SameName, n.Left))
	}
}
