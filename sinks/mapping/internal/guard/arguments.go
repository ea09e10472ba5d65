package guard

import (
	"github.com/expr-lang/expr/ast"

	"forebay/internal/base/numerals"
	"forebay/sinks/mapping/internal/notation"
	"forebay/sinks/mapping/internal/schemaset"
	"forebay/sinks/mapping/internal/syntax"
	"forebay/sinks/registry"
)

// checkArguments rejects literal arguments that would cause a function to refuse every record.
func (g *Guard) checkArguments(name string, args []ast.Node) {
	if name == "parseNumber" && len(args) > 1 {
		g.checkSeparators(args[1:])
	}
	if name == "replaceRegex" && len(args) == 3 {
		g.compilePattern(args)
	}
	if len(args) != 2 {
		return
	}
	text, isText := args[1].(*ast.StringNode)
	switch name {
	case "parseTime", "formatTime":
		if isText {
			g.checkLayout(name, text)
		}
	case "csv":
		if isText && !notation.ValidSeparator(text.Value) {
			g.refuse(text, "%v", notation.ErrSeparator)
		}
	case "scaled":
		places, isInteger := syntax.Integer(args[1])
		if isInteger && (places < 0 || places > notation.MaxPlaces) {
			g.refuse(args[1], "%v", notation.ErrPlaces)
		}
	}
}

// checkLayout checks the literal layout of parseTime or formatTime.
func (g *Guard) checkLayout(function string, layout *ast.StringNode) {
	if err := notation.CheckLayoutSyntax(layout.Value); err != nil {
		g.refuse(layout, "%v", err)
	}
	if function != "parseTime" {
		return
	}
	if !notation.HasYear(layout.Value) {
		g.findings.YearlessLayout = true
	}
	if zone := notation.SpelledZone(layout.Value); zone != "" {
		g.refuse(layout, "the layout contains the time zone abbreviation %s, whose offset is unknown: %s",
			zone, notation.ZoneAdvice)
	}
}

// checkSeparators checks the separators of parseNumber, if they are literals.
func (g *Guard) checkSeparators(args []ast.Node) {
	var texts [2]string
	for i, arg := range args {
		literal, ok := arg.(*ast.StringNode)
		if !ok || i == len(texts) {
			return
		}
		texts[i] = literal.Value
	}
	if err := notation.CheckNumberFormat(numerals.Format{Decimal: texts[0], Thousands: texts[1]}); err != nil {
		g.refuse(args[0], "%v", err)
	}
}

// compilePattern replaces the pattern argument of replaceRegex with its compiled form.
func (g *Guard) compilePattern(args []ast.Node) {
	source, ok := args[1].(*ast.StringNode)
	if !ok {
		g.refuse(args[1], "%v", notation.ErrPatternNotLiteral)
		return
	}
	compiled, err := notation.NewPattern(source.Value)
	if err != nil {
		g.refuse(source, "%v", err)
		return
	}
	if replacement, ok := args[2].(*ast.StringNode); ok {
		if name := compiled.UnknownGroup(replacement.Value); name != "" {
			g.refuse(replacement, "the replacement refers to the group %q, which does not exist in the pattern: write ${1}x for a group followed by text, and $$ for a dollar sign", name)
		}
	}
	ast.Patch(&args[1], &ast.ConstantNode{Value: compiled})
}

// checkDecoder rejects a call of a decoding function, such as avro, if no registry can serve it.
func (g *Guard) checkDecoder(callee *ast.IdentifierNode, args []ast.Node) {
	if _, decodes := schemaset.Decoders()[callee.Value]; !decodes {
		return
	}
	from := ""
	if len(args) == 2 {
		name, fixed := args[1].(*ast.StringNode)
		if !fixed && g.scope.Schemas.HasRegistry() {
			return // the registry is chosen for each record
		}
		if fixed {
			from = name.Value
		}
	}
	if _, err := g.scope.Schemas.Client(from); err != nil {
		g.refuse(callee, "%s(…): %v", callee.Value, err)
	}
}

// markPart lets a call such as avro(key) know that its argument is the key. The bytes alone do not
// show that, because a key and a value without a prefix can be identical although their schemas
// differ.
func markPart(callee string, args []ast.Node) {
	if _, decodes := schemaset.Decoders()[callee]; len(args) == 0 || (!decodes && callee != "schemaID") {
		return
	}
	if header, ok := map[string]string{"key": registry.KeyHeader, "value": registry.ValueHeader}[syntax.NameOf(args[0])]; ok {
		replace(&args[0], PartName, args[0], &ast.StringNode{Value: header})
	}
}
