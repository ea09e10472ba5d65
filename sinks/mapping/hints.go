package mapping

import (
	"fmt"
	"slices"
	"strings"

	"github.com/expr-lang/expr/ast"
)

const (
	// nameAsIndex is expr's message for a field of a text or a list.
	nameAsIndex  = "invalid operation: int(string)"
	decodeAdvice = "text and lists have no fields; decode text first, as in json(value)"
)

// member warns of a field of the key or the value, which are text. It is no error, because the
// expression passes where it is never reached, and earlier versions take it.
func (g *guard) member(n *ast.MemberNode) {
	name := nameOf(n.Node)
	if _, isField := n.Property.(*ast.StringNode); !isField || (name != "value" && name != "key") {
		return
	}
	written := n.String()
	warning := fmt.Sprintf("%s causes every record to be refused, because %s is text: write json(%[2]s)%s, or decode(%[2]s)%[3]s if you use a schema registry",
		written, name, strings.TrimPrefix(written, name))
	if !slices.Contains(g.run.undecoded, warning) {
		g.run.undecoded = append(g.run.undecoded, warning)
	}
}

func isForeignNil(name string) bool { return strings.EqualFold(name, "null") || name == "None" }
