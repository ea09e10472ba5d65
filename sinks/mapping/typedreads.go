package mapping

import (
	"slices"

	"github.com/expr-lang/expr/ast"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/mapping/internal/schemaset"
	"forebay/sinks/mapping/internal/syntax"
)

// typedRead is a column whose expression is a plain path into a value that may have a schema, such as
// item.price or row.address.since.
type typedRead struct {
	column int
	// root is "item", "row", or the variable that a function decodes: "key" or "value".
	root  string
	names []string
}

// findTypedReads lists the columns that are typed reads. It omits row.NAME, whose shortcut copies
// the field with its type.
func findTypedReads(p *Program) (reads []typedRead) {
	for i, name := range p.names {
		read := typedRead{column: i}
		isPath := p.HasFields() && read.parse(p.declared[name].syntax)
		if isPath && (read.root != "row" || len(read.names) > 1) {
			reads = append(reads, read)
		}
	}
	return reads
}

func (t *typedRead) parse(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.ChainNode:
		return t.parse(n.Node)
	case *ast.MemberNode:
		name, fixed := n.Property.(*ast.StringNode)
		if !fixed || !t.parse(n.Node) {
			return false
		}
		t.names = append(t.names, name.Value)
		return true
	}
	function, args := syntax.CallOf(n)
	if _, decodes := schemaset.Decoders()[function]; decodes && len(args) > 0 {
		t.root = syntax.NameOf(args[0])
		return t.root == "key" || t.root == "value"
	}
	t.root = syntax.NameOf(n)
	return t.root == "item" || t.root == "row"
}

// schemaIn returns the schema of the value that the column has read in the current row of p, or
// nil.
func (t *typedRead) schemaIn(p *Program) (schema *typed.Schema) {
	names := t.names
	switch t.root {
	case "row":
		if f := envelope.Find(p.event.fields, names[0]); f != nil {
			schema, names = f.Schema, names[1:]
		}
	case "item":
		schema = p.itemOrigin().schema
	default:
		isRoot := func(d decoding) bool { return d.part == map[string]part{"key": keyPart, "value": valuePart}[t.root] }
		if i := slices.IndexFunc(p.run.decodings, isRoot); i >= 0 {
			schema = p.run.decodings[i].schema.Describe(p.run.decodings[i].Decoded)
		}
	}
	for _, name := range names {
		schema = schema.Member(0, typed.OfText(name).Bytes)
	}
	return schema
}

// typeReads tells the sink the kinds of the columns that only read a field of a schema.
func (p *Program) typeReads(row *sinks.Row) {
	for i := range p.typedReads {
		read := &p.typedReads[i]
		schema, cell := read.schemaIn(p), &row.Cells[read.column]
		if schema == nil || len(schema.Parts) > 0 {
			continue
		}
		if schema.Kind == colkind.Bytes.Name() && !p.config.DecodesFields() {
			continue
		}
		if kind := p.restore(schema, cell); kind != "" {
			for len(row.ReadKinds) <= read.column {
				row.ReadKinds = append(row.ReadKinds, "")
			}
			row.ReadKinds[read.column] = widest(kind)
		}
	}
}

// widest returns a kind that can also store the values of later schema versions. That is necessary
// because a column with an expression is not widened when its field's schema changes.
func widest(kind string) string {
	if colkind.HasDecimals(kind) {
		return sinks.KindDecimal
	}
	return colkind.Widest(kind)
}

// restore converts a value from the interpreter to the type that its schema declares, and returns
// its kind, or "". Earlier releases delivered such values as text, so the value is changed only if
// the mapping uses a setting that those releases lacked. The kind alone is enough to give a new
// column the right type.
func (p *Program) restore(schema *typed.Schema, v *typed.Value) (kind string) {
	switch {
	case schema == nil, v.IsNumber() && colkind.Of(schema.Kind).IsTime(): // decode(…) leaves Debezium's times as numbers
		return ""
	case p.config.DecodesFields() || p.transforms != nil:
		p.run.logical.Restore(schema, v)
	case v.Class == typed.JSON:
		envelope.MarkBytes(schema, v)
	case schema.Kind == colkind.Bytes.Name():
		v.Connect = v.Class == typed.Text // so that a column for bytes decodes the base64
	}
	return schema.Column
}
