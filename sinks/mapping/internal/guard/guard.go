// Package guard makes the expressions of a mapping deterministic and bounded. A [Guard] visits the
// syntax tree before expr compiles it. It rejects the constructs that are not deterministic or not
// bounded, records which variables are used, and replaces expr's unbounded operations with calls
// of checked or metered functions. Package mapping implements those functions under the names that
// this package defines. The code in this package runs only during compilation, except for
// [TooWide].
package guard

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/builtin"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/types"

	"forebay/sinks/mapping/internal/budget"
	"forebay/sinks/mapping/internal/schemaset"
	"forebay/sinks/mapping/internal/syntax"
)

// Scope describes what an expression may use.
type Scope struct {
	Variables types.Map
	// Declared contains the names that the expression declares with let.
	Declared map[string]bool
	// Functions names the mapping's own functions. NumberFunctions names those among them that
	// compute with numbers, some of which replace a builtin of expr.
	Functions       []string
	NumberFunctions []string
	Schemas         *schemaset.Set
	// PassNils is true if conversions such as int(x) return nil for nil.
	PassNils bool
}

// Findings collects what the guards have learned about all expressions of a mapping.
type Findings struct {
	// Variables contains the variables that the expressions use.
	Variables map[string]bool
	// Literals contains the strings and integers of the source. An error may quote them openly,
	// because they do not come from a record.
	Literals map[string]bool
	// YearlessLayout is true if a literal layout of parseTime has no year.
	YearlessLayout bool
	// Warnings has a warning for each field that is read from the undecoded key or value.
	Warnings []string
}

// NewFindings returns the findings of a mapping whose expressions have not been visited.
func NewFindings() Findings {
	return Findings{Variables: map[string]bool{}, Literals: map[string]bool{}}
}

// Guard is the visitor that checks and rewrites one expression.
type Guard struct {
	scope    Scope
	findings *Findings
	errs     []error
	// uncalled contains the identifiers that name a function, until the call around them is visited.
	uncalled []*ast.IdentifierNode

	// StrayItem is true if the expression uses "item" where that variable is not defined.
	StrayItem bool
	// ForeignNil is another language's keyword for nil, if the expression contains one.
	ForeignNil string
}

// New returns a guard for one expression. The guard adds to findings.
func New(scope Scope, findings *Findings) *Guard {
	return &Guard{scope: scope, findings: findings}
}

// Visit implements [ast.Visitor]. It is called for the children of a node before the node itself.
func (g *Guard) Visit(node *ast.Node) {
	giveFloats(*node)
	switch n := (*node).(type) {
	case *ast.IdentifierNode:
		g.visitIdentifier(n)
	case *ast.MemberNode:
		g.visitMember(n)
	case *ast.SliceNode:
		n.Optional = false // expr would also return nil for some empty lists
	case *ast.ChainNode:
		if slice, ok := n.Node.(*ast.SliceNode); ok {
			*node = slice
		}
	case *ast.StringNode:
		g.findings.Literals[n.Value] = true
	case *ast.IntegerNode:
		g.findings.Literals[strconv.Itoa(n.Value)] = true
	case *ast.UnaryNode:
		if _, fixed := syntax.Integer(n); n.Operator == "-" && !fixed {
			replace(node, NegateName, n.Node)
		}
	case *ast.CallNode:
		g.visitCall(n)
	case *ast.BuiltinNode:
		g.visitBuiltin(node, n)
	case *ast.PredicateNode:
		ast.Walk(&n.Node, Meter{})
		n.Node = &ast.SequenceNode{Nodes: []ast.Node{call(StepName), n.Node}}
	case *ast.BinaryNode:
		if g.scope.PassNils {
			allowNil(n)
		}
		g.visitBinary(node, n)
	}
}

func (g *Guard) visitCall(n *ast.CallNode) {
	callee, ok := n.Callee.(*ast.IdentifierNode)
	if !ok {
		g.refuse(n, "only functions can be called")
		return
	}
	if _, isVariable := g.scope.Variables[callee.Value]; isVariable {
		g.refuse(n, "%s is not a function", callee.Value)
	}
	g.uncalled = slices.DeleteFunc(g.uncalled, func(n *ast.IdentifierNode) bool { return n == callee })
	g.checkArguments(callee.Value, n.Arguments)
	g.checkDecoder(callee, n.Arguments)
	markPart(callee.Value, n.Arguments)
}

func (g *Guard) visitBuiltin(node *ast.Node, n *ast.BuiltinNode) {
	switch {
	case n.Name == "sum" && len(n.Arguments) == 1:
		replace(node, SumName, n.Arguments[0])
	case n.Name == "sum" && len(n.Arguments) == 2:
		replaceSumLoop(node, n)
	case n.Name == "type" && len(n.Arguments) == 1: // expr would count the result's bytes as elements
		replace(node, TypeName, n.Arguments[0])
	case slices.Contains(g.scope.NumberFunctions, n.Name):
		ast.Patch(node, call(n.Name, n.Arguments...)) // the source has the form ::max(…)
	case !Allowed(n.Name):
		g.refuse(n, "%s", refusal(n.Name))
	}
}

// replaceSumLoop replaces sum(list, f) with reduce(list, #acc + f, 0), which uses the checked +.
func replaceSumLoop(node *ast.Node, n *ast.BuiltinNode) {
	term, ok := n.Arguments[1].(*ast.PredicateNode)
	if !ok {
		return
	}
	add := call(AnyName("+"), &ast.PointerNode{Name: "acc"}, term.Node)
	add.SetLocation(n.Location())
	loop := &ast.BuiltinNode{
		Name:      "reduce",
		Arguments: []ast.Node{n.Arguments[0], &ast.PredicateNode{Node: add}, &ast.IntegerNode{}},
	}
	loop.SetLocation(n.Location())
	replace(node, SameName, loop)
}

func (g *Guard) visitIdentifier(n *ast.IdentifierNode) {
	if n.Value == "$env" {
		g.refuse(n, "$env is not available in mappings")
		return
	}
	if _, ok := g.scope.Variables[n.Value]; ok {
		g.findings.Variables[n.Value] = true
		return
	}
	g.StrayItem = g.StrayItem || n.Value == "item"
	if isForeignNil(n.Value) {
		g.ForeignNil = n.Value
	}
	_, isBuiltin := builtin.Index[n.Value]
	isBuiltin = isBuiltin && !g.scope.Declared[n.Value]
	if isBuiltin || slices.Contains(g.scope.Functions, n.Value) {
		g.uncalled = append(g.uncalled, n)
	}
}

func isForeignNil(name string) bool { return strings.EqualFold(name, "null") || name == "None" }

// visitMember warns if a field is read from the key or the value, which are text. This is not an
// error, because the expression works as long as that part is never evaluated, and earlier
// versions accept it.
func (g *Guard) visitMember(n *ast.MemberNode) {
	name := syntax.NameOf(n.Node)
	if _, isField := n.Property.(*ast.StringNode); !isField || (name != "value" && name != "key") {
		return
	}
	written := n.String()
	warning := fmt.Sprintf("%s causes every record to be refused, because %s is text: write json(%[2]s)%s, or decode(%[2]s)%[3]s if you use a schema registry",
		written, name, strings.TrimPrefix(written, name))
	if !slices.Contains(g.findings.Warnings, warning) {
		g.findings.Warnings = append(g.findings.Warnings, warning)
	}
}

func (g *Guard) visitBinary(node *ast.Node, n *ast.BinaryNode) {
	switch n.Operator {
	case "**", "^":
		g.refuse(n, "exponentiation is not available, because the last digit of the result may differ between processors; use multiplication instead")
	case "matches":
		s, ok := n.Right.(*ast.StringNode)
		if !ok {
			g.refuse(n, "matches requires its pattern to be a string literal, so that the pattern is compiled only once")
		} else if _, err := regexp.Compile(s.Value); err != nil {
			g.refuse(n, "%v", err)
		}
	case "..":
		from, fromFixed := syntax.Integer(n.Left)
		to, toFixed := syntax.Integer(n.Right)
		if !fromFixed || !toFixed || TooWide(from, to) {
			replace(node, RangeName, n.Left, n.Right)
		}
	case "in":
		if c, ok := n.Right.(*ast.CallNode); ok && c.Callee.String() == RangeName {
			replace(node, BetweenName, append([]ast.Node{n.Left}, c.Arguments...)...)
			return
		}
		r, isRange := n.Right.(*ast.BinaryNode)
		_, isArray := n.Right.(*ast.ArrayNode)
		if isArray || (isRange && r.Operator == "..") {
			return // a literal, which expr looks up or compares directly
		}
		ast.Patch(node, call(InName, n.Left, n.Right))
	case "+", "-", "*":
		replace(node, checkedName(n), n.Left, n.Right)
	}
}

// checkedName returns the name of the function that performs the operation n with an overflow
// check. Operations on floats are checked too, because a value whose static type is float may be
// an integer, as in max(n, 0.5).
func checkedName(n *ast.BinaryNode) string {
	switch l, r := kindOf(n.Left), kindOf(n.Right); {
	case l == reflect.Int && r == reflect.Int:
		return IntName(n.Operator)
	case n.Operator == "+" && l == reflect.String && r == reflect.String:
		return ConcatName
	}
	return AnyName(n.Operator)
}

// TooWide reports whether the range from..to has more elements than an expression may create.
func TooWide(from, to int) bool { return from <= to && uint(to)-uint(from) >= budget.MaxElements }

func (g *Guard) refuse(n ast.Node, format string, args ...any) {
	g.errs = append(g.errs, &file.Error{Location: n.Location(), Line: 1, Column: n.Location().From, Message: fmt.Sprintf(format, args...)})
}

// Err returns the first reason to reject the expression, or nil. Call it once, after the walk.
func (g *Guard) Err() error {
	for _, n := range g.uncalled {
		g.refuse(n, "%s is a function, so it must be called with parentheses", n.Value)
	}
	if len(g.errs) == 0 {
		return nil
	}
	return g.errs[0]
}
