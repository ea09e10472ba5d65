package syntax

import (
	"slices"

	"github.com/expr-lang/expr/ast"
)

// IsRounded reports whether n contains a call of round, floor or ceil.
func IsRounded(n ast.Node) bool {
	return ast.Find(n, func(n ast.Node) bool {
		b, ok := n.(*ast.BuiltinNode)
		return ok && slices.Contains([]string{"round", "floor", "ceil"}, b.Name)
	}) != nil
}

// GivesMillis reports whether an expression is known to return either milliseconds since 1970 or
// nil.
func GivesMillis(n ast.Node) bool {
	either := func(a, b ast.Node) bool {
		if GivesMillis(a) {
			return GivesMillis(b) || NeverNumber(b)
		}
		return NeverNumber(a) && GivesMillis(b)
	}
	switch n := n.(type) {
	case *ast.BinaryNode:
		return n.Operator == "??" && either(n.Left, n.Right)
	case *ast.ConditionalNode:
		return either(n.Exp1, n.Exp2)
	case *ast.VariableDeclaratorNode:
		return GivesMillis(n.Expr)
	}
	name, _ := CallOf(n)
	return name == "parseTime" || NameOf(n) == "timestamp"
}

// GivesDocument reports whether an expression returns the text of a JSON document, which a JSON
// column must not quote again.
func GivesDocument(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.BinaryNode:
		return n.Operator == "??" && GivesDocument(n.Left)
	case *ast.ConditionalNode:
		return GivesDocument(n.Exp1) || GivesDocument(n.Exp2)
	case *ast.VariableDeclaratorNode:
		return GivesDocument(n.Expr)
	}
	name, _ := CallOf(n)
	return name == "toJSON"
}

// Branches returns the subexpressions of a conditional expression that can become its result. For
// any other expression, it returns the expression itself.
func Branches(n ast.Node) []ast.Node {
	if choice, ok := n.(*ast.ConditionalNode); ok {
		return append(Branches(choice.Exp1), Branches(choice.Exp2)...)
	}
	return []ast.Node{n}
}
