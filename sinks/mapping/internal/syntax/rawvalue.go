package syntax

import (
	"slices"

	"github.com/expr-lang/expr/ast"

	"forebay/sinks/mapping/internal/schemaset"
)

// UsesRawValue reports whether an expression may pass on the bytes of the variable value without
// decoding them. n may be nil.
func UsesRawValue(n ast.Node) bool {
	var uses rawUses
	if n != nil {
		ast.Walk(&n, &uses)
	}
	return uses > 0
}

// rawUses counts the uses of the variable value that may pass on its bytes.
type rawUses int

// Visit implements [ast.Visitor].
func (u *rawUses) Visit(node *ast.Node) {
	name, operands := CallOf(*node)
	harmless := schemaset.IsFunction(name) || slices.Contains([]string{"json", "len", "sha256"}, name)
	if comparison, ok := (*node).(*ast.BinaryNode); ok && (comparison.Operator == "==" || comparison.Operator == "!=") {
		harmless = true
		operands = []ast.Node{comparison.Left, comparison.Right}
	}
	for _, operand := range operands {
		if harmless && NameOf(operand) == "value" {
			*u--
		}
	}
	if NameOf(*node) == "value" {
		*u++
	}
}
