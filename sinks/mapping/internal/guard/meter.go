package guard

import (
	"reflect"

	"github.com/expr-lang/expr/ast"
)

// Meter is the visitor for the body of a loop. It makes each operation that reads a whole text or
// list pay for that length in every iteration. Code outside loops needs no metering, because it
// runs once, so the length of the expression bounds its work.
type Meter struct{}

// Visit implements [ast.Visitor]. It is called for the children of a node before the node itself.
func (Meter) Visit(node *ast.Node) {
	switch n := (*node).(type) {
	case *ast.BuiltinNode:
		for i := range n.Arguments {
			if _, ok := n.Arguments[i].(*ast.PredicateNode); ok {
				return // a nested loop counts its own steps
			}
		}
		for i := range n.Arguments {
			chargeRead(&n.Arguments[i], ReadName, ReadTextName)
		}
	case *ast.BinaryNode:
		switch n.Operator {
		case "matches": // far slower per byte than the other operators
			chargeRead(&n.Left, ScanName, ScanTextName)
		case "contains":
			chargeRead(&n.Left, ReadName, ReadTextName)
		case "==", "!=", "<", "<=", ">", ">=":
			if !isLiteral(n.Left) && !isLiteral(n.Right) {
				chargeRead(&n.Left, ReadName, ReadTextName)
			}
		}
	}
}

func isLiteral(n ast.Node) bool {
	switch n.(type) {
	case *ast.NilNode, *ast.BoolNode, *ast.IntegerNode, *ast.FloatNode, *ast.StringNode:
		return true
	}
	return false
}

// chargeRead wraps an argument in a metered read, unless the argument is already wrapped or has a
// fixed size.
func chargeRead(node *ast.Node, name, textName string) {
	if c, ok := (*node).(*ast.CallNode); ok {
		if f, ok := c.Callee.(*ast.IdentifierNode); ok && (f.Value == name || f.Value == textName) {
			return
		}
	}
	switch kindOf(*node) {
	case reflect.Int, reflect.Float64, reflect.Bool:
		return
	case reflect.String:
		name = textName
	}
	if isLiteral(*node) {
		return
	}
	c := call(name, *node)
	c.SetNature(*(*node).Nature())
	ast.Patch(node, c)
}
