package mapping

import "github.com/expr-lang/expr/ast"

// FieldsRead lists the fields that a column's expression names. Such a field is in use, though no
// column has its name.
func (p *Program) FieldsRead(column int) []string {
	reads := fieldReads{config: &p.config}
	// Walk writes to the tree, so it gets one of its own.
	if syntax := syntaxOf(p.Expression(column)); syntax != nil {
		ast.Walk(&syntax, &reads)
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

// hasFields tells whether n is the object whose fields fill the columns.
func (r *fieldReads) hasFields(n ast.Node) bool {
	switch {
	case r.config.Each != "":
		return nameOf(n) == "item"
	case r.config.HasEvents():
		return nameOf(n) == "row"
	}
	name, args := callOf(n)
	return (name == "json" || isSchemaFunction(name)) && len(args) == 1 && nameOf(args[0]) == "value"
}
