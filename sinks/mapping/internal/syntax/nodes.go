package syntax

import (
	"github.com/expr-lang/expr/ast"

	"forebay/internal/typed"
)

// CallOf returns the name and the arguments of a call. For any other node, the name is "".
func CallOf(n ast.Node) (name string, args []ast.Node) {
	switch n := n.(type) {
	case *ast.BuiltinNode:
		return n.Name, n.Arguments
	case *ast.CallNode:
		return NameOf(n.Callee), n.Arguments
	}
	return "", nil
}

// NameOf returns the name of an identifier, or "" for any other node.
func NameOf(n ast.Node) string {
	if name, ok := n.(*ast.IdentifierNode); ok {
		return name.Value
	}
	return ""
}

// Literal returns the value of a scalar literal. The second result is false for any other node.
func Literal(n ast.Node) (typed.Value, bool) {
	switch n := n.(type) {
	case *ast.NilNode:
		return typed.Value{}, true
	case *ast.BoolNode:
		return typed.OfBool(n.Value), true
	case *ast.StringNode:
		return typed.OfText(n.Value), true
	case *ast.FloatNode:
		return typed.Of(n.Value)
	}
	whole, ok := Integer(n)
	return typed.Value{Class: typed.Int, Int: int64(whole)}, ok
}

// Integer returns the value of an integer literal, which may be negated.
func Integer(n ast.Node) (int, bool) {
	switch n := n.(type) {
	case *ast.IntegerNode:
		return n.Value, true
	case *ast.UnaryNode:
		v, ok := Integer(n.Node)
		return -v, ok && n.Operator == "-"
	}
	return 0, false
}

// NeverNumber reports whether n is a literal that is not a number.
func NeverNumber(n ast.Node) bool {
	switch n.(type) {
	case *ast.NilNode, *ast.BoolNode, *ast.StringNode:
		return true
	}
	return false
}
