package mapping

import (
	"fmt"

	"github.com/expr-lang/expr/ast"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping/internal/syntax"
)

// TombstoneWarning returns a warning if "when" withholds tombstones from a sink that would apply
// them as deletes, and otherwise "". onNil is the sink's deleteOnNil, and ofEvents is true if the
// sink applies the deletes of change events. For flattened events, the tombstone may be the only
// delete, whereas with envelopes a delete event precedes each tombstone.
func (p *Program) TombstoneWarning(onNil, ofEvents bool) string {
	if !onNil && (!ofEvents || p.config.Unwrap != unwrapFlat) {
		return ""
	}
	trial := tombstoneTrial{program: p}
	if onNil && p.Unwraps() { // without deleteOnNil, a test of op ignores deletes on purpose
		trial.prefix = fmt.Sprintf("let op = %q; ", sinks.OpDelete)
	}
	const advice = "so the sink never deletes their rows. To keep tombstones, write when = 'value == nil || (…)'"
	switch trial.judge(syntax.Parse(p.config.When)) {
	case verdictFalse:
		return "mapping.when filters out tombstones (records with a nil value), " + advice + ", or remove mapping.when"
	case verdictFails:
		return "mapping.when fails for tombstones (records with a nil value), which are then refused, " + advice
	default:
		return ""
	}
}

// verdict is the result that a condition has for every tombstone.
type verdict int

const (
	// verdictUnknown means that the result may depend on other parts of the record.
	verdictUnknown verdict = iota
	verdictTrue
	verdictFalse
	verdictFails
)

func (v verdict) losesTombstones() bool { return v == verdictFalse || v == verdictFails }

// tombstoneTrial evaluates the parts of a condition that read nothing but the value.
type tombstoneTrial struct {
	program *Program
	// prefix declares the variables that are in scope.
	prefix string
}

func (t tombstoneTrial) judge(n ast.Node) verdict {
	if n == nil {
		return verdictUnknown
	}
	if v := t.evaluate(n); v != verdictUnknown {
		return v
	}
	switch n := n.(type) {
	case *ast.VariableDeclaratorNode:
		t.prefix += fmt.Sprintf("let %s = (%s); ", n.Name, n.Value)
		return t.judge(n.Expr)
	case *ast.ConditionalNode:
		return judgeBranches(t.judge(n.Cond), t.judge(n.Exp1), t.judge(n.Exp2))
	case *ast.BinaryNode:
		switch n.Operator {
		case "&&", "and":
			return judgeBranches(t.judge(n.Left), t.judge(n.Right), verdictFalse)
		case "||", "or":
			return judgeBranches(t.judge(n.Left), verdictTrue, t.judge(n.Right))
		}
	}
	return verdictUnknown
}

// judgeBranches gives the verdict of "condition ? then : otherwise".
func judgeBranches(condition, then, otherwise verdict) verdict {
	switch {
	case condition == verdictFails:
		return verdictFails
	case condition == verdictTrue:
		return then
	case condition == verdictFalse:
		return otherwise
	case then == otherwise, then.losesTombstones() && otherwise.losesTombstones():
		return then
	}
	return verdictUnknown
}

// evaluate runs a condition for a tombstone, unless it reads more than the value.
func (t tombstoneTrial) evaluate(n ast.Node) verdict {
	c := Config{When: t.prefix + "(" + n.String() + ")"}
	if t.program.run.passNils {
		c.Nils = "pass"
	}
	p, err := compileWith(c, t.program.run.schemas)
	if err != nil || !whenReadsOnlyValue(p) {
		return verdictUnknown
	}
	var rows sinks.Rows
	switch err := p.MapRows(new(record.Record), &rows); {
	case err != nil:
		return verdictFails
	case len(rows.List) == 0:
		return verdictFalse
	}
	return verdictTrue
}

func whenReadsOnlyValue(p *Program) bool {
	for name := range p.run.findings.Variables {
		if name != "value" {
			return false
		}
	}
	readsHeader := func(n ast.Node) bool {
		name, _ := syntax.CallOf(n)
		return name == "header"
	}
	return ast.Find(syntax.Parse(p.config.When), readsHeader) == nil
}
