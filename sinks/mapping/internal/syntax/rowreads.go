package syntax

import "github.com/expr-lang/expr/ast"

// RowReads is a visitor that collects what expressions read from the variable row.
type RowReads struct {
	// Fields contains each NAME that occurs as row.NAME.
	Fields map[string]bool
	// Identifiers contains all identifiers, including those of other variables.
	Identifiers map[string]bool
	// whole counts the uses of row that do not select a field by name.
	whole int
}

// NewRowReads returns a visitor that has not seen any expression.
func NewRowReads() *RowReads {
	return &RowReads{Fields: map[string]bool{}, Identifiers: map[string]bool{}}
}

// Visit implements [ast.Visitor].
func (r *RowReads) Visit(node *ast.Node) {
	r.Identifiers[NameOf(*node)] = true
	if name, ok := RowField(*node); ok {
		r.Fields[name] = true
		r.whole--
	} else if NameOf(*node) == "row" {
		r.whole++
	}
}

// Has reports whether the expressions may read a field of row.
func (r *RowReads) Has(field []byte) bool { return r.whole > 0 || r.Fields[string(field)] }

// RowField returns NAME if n is the expression row.NAME.
func RowField(n ast.Node) (name string, ok bool) {
	if member, ok := n.(*ast.MemberNode); ok && NameOf(member.Node) == "row" {
		if name, ok := member.Property.(*ast.StringNode); ok {
			return name.Value, true
		}
	}
	return "", false
}
