package guard

import (
	"slices"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"
)

// RenameTextFinds renames each find(text, part) in the source to FindName. This is necessary
// because expr's parser knows only find(list, predicate), and always treats the second argument as
// a predicate.
func RenameTextFinds(source string) string {
	if !strings.Contains(source, "find") {
		return source
	}
	tree, err := parser.Parse(source)
	if err != nil {
		return source // the compiler reports the error
	}
	f := findRenamer{source: []rune(source)}
	ast.Walk(&tree.Node, &f)
	if !f.renamed {
		return source
	}
	return string(f.source)
}

type findRenamer struct {
	source  []rune
	renamed bool
}

// Visit implements [ast.Visitor]. It is called for the children of a node before the node itself.
func (f *findRenamer) Visit(node *ast.Node) {
	n, ok := (*node).(*ast.BuiltinNode)
	if !ok || n.Name != "find" || len(n.Arguments) != 2 {
		return
	}
	second, ok := n.Arguments[1].(*ast.PredicateNode)
	at := n.Location().From
	if !ok || f.source[second.Location().From] == '{' || strings.HasSuffix(string(f.source[max(0, at-2):at]), "::") {
		return
	}
	// In map(words, find(value, #)), the # belongs to map, because value is not a list.
	_, bare := second.Node.(*ast.PointerNode)
	name, named := n.Arguments[0].(*ast.IdentifierNode)
	ofRecord := named && slices.Contains([]string{"value", "key", "topic"}, name.Value)
	if (bare && ofRecord) || freePointers(second.Node) == 0 {
		copy(f.source[at:], []rune(FindName))
		f.renamed = true
		*node = call(FindName, n.Arguments[0], second.Node)
	}
}

// freePointers counts the occurrences of # in n that do not belong to a predicate within n.
func freePointers(n ast.Node) int {
	c := pointerCount{free: map[*ast.PointerNode]bool{}}
	ast.Walk(&n, &c)
	return len(c.free)
}

type pointerCount struct {
	free map[*ast.PointerNode]bool
	// bound is true for the walk inside a predicate, which removes the pointers that it visits.
	bound bool
}

// Visit implements [ast.Visitor]. It is called for the children of a node before the node itself.
func (c *pointerCount) Visit(node *ast.Node) {
	switch n := (*node).(type) {
	case *ast.PointerNode:
		c.free[n] = true
		if c.bound {
			delete(c.free, n)
		}
	case *ast.PredicateNode:
		if !c.bound {
			ast.Walk(&n.Node, &pointerCount{free: c.free, bound: true})
		}
	}
}
