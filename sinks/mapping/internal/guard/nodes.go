package guard

import (
	"reflect"

	"github.com/expr-lang/expr/ast"
)

func call(name string, args ...ast.Node) ast.Node {
	return &ast.CallNode{Callee: &ast.IdentifierNode{Value: name}, Arguments: args}
}

// replace replaces a node with a call. The call keeps the node's type, because the parent node
// depends on it.
func replace(node *ast.Node, name string, args ...ast.Node) {
	c := call(name, args...)
	c.SetNature(*(*node).Nature())
	ast.Patch(node, c)
}

func kindOf(n ast.Node) reflect.Kind {
	t := n.Type()
	if t == nil {
		return reflect.Interface
	}
	return t.Kind()
}
