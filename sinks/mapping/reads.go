package mapping

import (
	"github.com/expr-lang/expr/ast"

	"forebay/sinks/mapping/internal/schemaset"
	"forebay/sinks/mapping/internal/syntax"
)

// FieldsRead lists the fields that a column's expression names. Such a field is in use, even
// though no column has its name.
func (p *Program) FieldsRead(column int) []string {
	reads := fieldReads{config: &p.config}
	// Walk modifies the tree, so the expression is parsed again.
	if tree := syntax.Parse(p.Expression(column)); tree != nil {
		ast.Walk(&tree, &reads)
	}
	return reads.names
}

type fieldReads struct {
	config *Config
	names  []string
}

// Visit implements [ast.Visitor].
func (r *fieldReads) Visit(node *ast.Node) {
	if member, ok := (*node).(*ast.MemberNode); ok && r.hasFields(member.Node) {
		if name, ok := member.Property.(*ast.StringNode); ok {
			r.names = append(r.names, name.Value)
		}
	}
}

// hasFields reports whether n is the object whose fields fill the columns.
func (r *fieldReads) hasFields(n ast.Node) bool {
	switch {
	case r.config.Each != "":
		return syntax.NameOf(n) == "item"
	case r.config.HasEvents():
		return syntax.NameOf(n) == "row"
	}
	name, args := syntax.CallOf(n)
	decodes := name == "json" || schemaset.IsFunction(name)
	return decodes && len(args) == 1 && syntax.NameOf(args[0]) == "value"
}
