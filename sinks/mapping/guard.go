package mapping

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/builtin"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/types"
)

// allowed tells whether a builtin of expr may be used. Each listed one is deterministic on every
// machine, and its arguments bound its time and memory. A builtin that a later version of expr
// adds is refused until somebody lists it here.
func allowed(name string) bool {
	switch name {
	case "all", "none", "any", "one", "filter", "map", "find", "findIndex", "findLast", "findLastIndex", "count", "sum", "reduce",
		"len", "type", "ceil", "floor", "round",
		"trim", "trimPrefix", "trimSuffix", "indexOf", "lastIndexOf", "hasPrefix", "hasSuffix",
		"first", "last", "get", "take", "reverse", "concat", "sort",
		"bitand", "bitor", "bitxor", "bitnand", "bitshr", "bitushr", "bitnot":
		return true
	}
	return false
}

// refusal says why a builtin of expr is refused, and what to use instead.
func refusal(name string) string {
	switch name {
	case "now":
		return "now() is not available, because its result would differ between delivery attempts; use timestamp"
	case "date", "duration", "timezone":
		return name + "() is not available, because it depends on the machine's time zone database; use parseTime(text) and formatTime(ms), which default to UTC"
	case "fromJSON":
		return "fromJSON() is not available, because it converts integers to floats; use json(text)"
	}
	return name + "() is not available in mappings"
}

// guard walks each expression before it is compiled. It does three things:
//   - It refuses constructs that are not deterministic or not bounded.
//   - It notes which names of the record are used.
//   - It replaces unbounded operations of expr with metered or checked functions.
type guard struct {
	run       *evaluation
	names     types.Map
	uses      map[string]bool
	functions []function
	errs      []error
	// uncalled holds the names of functions for which no call has been seen so far.
	uncalled []*ast.IdentifierNode
	// strayItem is true if the expression uses "item" where that has no meaning.
	strayItem bool
	// foreignNil is the word of another language for nil, if the expression has one.
	foreignNil string
}

// Visit is called by expr for each node, children first.
func (g *guard) Visit(node *ast.Node) {
	giveFloats(*node)
	switch n := (*node).(type) {
	case *ast.IdentifierNode:
		g.identifier(n)
	case *ast.MemberNode:
		g.member(n)
	case *ast.StringNode:
		g.run.literals[n.Value] = true
	case *ast.IntegerNode:
		g.run.literals[strconv.Itoa(n.Value)] = true
	case *ast.UnaryNode:
		if _, fixed := constant(n); n.Operator == "-" && !fixed {
			replace(node, negateName, n.Node)
		}
	case *ast.CallNode:
		callee, ok := n.Callee.(*ast.IdentifierNode)
		if !ok {
			g.refuse(n, "only functions can be called")
			return
		}
		if _, ok := g.names[callee.Value]; ok {
			g.refuse(n, "%s is not a function", callee.Value)
		}
		g.uncalled = slices.DeleteFunc(g.uncalled, func(n *ast.IdentifierNode) bool { return n == callee })
		g.arguments(callee.Value, n.Arguments)
		g.decoder(callee, n.Arguments)
		markPart(callee.Value, n.Arguments)
	case *ast.BuiltinNode:
		g.builtin(node, n)
	case *ast.PredicateNode:
		ast.Walk(&n.Node, meter{})
		n.Node = &ast.SequenceNode{Nodes: []ast.Node{call(stepName), n.Node}}
	case *ast.BinaryNode:
		if g.run.passNils {
			allowNil(n)
		}
		g.binary(node, n)
	}
}

func (g *guard) builtin(node *ast.Node, n *ast.BuiltinNode) {
	switch {
	case n.Name == "sum" && len(n.Arguments) == 1:
		replace(node, sumName, n.Arguments[0])
	case n.Name == "sum" && len(n.Arguments) == 2:
		// sum(list, f) becomes reduce(list, #acc + f, 0), with the checked +.
		each, ok := n.Arguments[1].(*ast.PredicateNode)
		if !ok {
			return
		}
		add := call(anyName("+"), &ast.PointerNode{Name: "acc"}, each.Node)
		add.SetLocation(n.Location())
		loop := &ast.BuiltinNode{Name: "reduce", Arguments: []ast.Node{n.Arguments[0], &ast.PredicateNode{Node: add}, &ast.IntegerNode{}}}
		loop.SetLocation(n.Location())
		replace(node, sameName, loop)
	case allowed(n.Name):
	case slices.ContainsFunc(g.run.numberFunctions(), func(f function) bool { return f.name == n.Name }):
		ast.Patch(node, call(n.Name, n.Arguments...)) // written as ::max(…)
	default:
		g.refuse(n, "%s", refusal(n.Name))
	}
}

// arguments refuses literal arguments with which a function would refuse every record.
func (g *guard) arguments(name string, args []ast.Node) {
	if name == "parseNumber" && len(args) > 1 {
		g.separators(args[1:])
	}
	if name == "replaceRegex" && len(args) == 3 {
		g.compilePattern(args)
	}
	if len(args) != 2 {
		return
	}
	if layout, ok := args[1].(*ast.StringNode); ok && (name == "parseTime" || name == "formatTime") {
		if err := foreignLayout(layout.Value); err != nil {
			g.refuse(layout, "%v", err)
		}
	}
	if layout, ok := args[1].(*ast.StringNode); ok && name == "parseTime" {
		g.run.warnsOfYear = g.run.warnsOfYear || !hasYear(layout.Value)
		if zone := spelledZone(layout.Value); zone != "" {
			g.refuse(layout, "the layout contains the time zone abbreviation %s, whose offset is unknown: %s", zone, zoneAdvice)
		}
	}
	if sep, ok := args[1].(*ast.StringNode); ok && name == "csv" && !validSeparator(sep.Value) {
		g.refuse(sep, "%v", errSeparator)
	}
	if places, ok := constant(args[1]); ok && name == "scaled" && (places < 0 || places > maxPlaces) {
		g.refuse(args[1], "%v", errPlaces())
	}
}

// decoder refuses a call of a decoding function, such as avro, if it has no registry to use.
func (g *guard) decoder(callee *ast.IdentifierNode, args []ast.Node) {
	if _, decodes := decoders()[callee.Value]; !decodes {
		return
	}
	from := ""
	if len(args) == 2 {
		name, fixed := args[1].(*ast.StringNode)
		if !fixed && len(g.run.schemas.clients) > 0 {
			return
		} else if fixed {
			from = name.Value
		}
	}
	if _, err := g.run.schemas.client(from); err != nil {
		g.refuse(callee, "%s(…): %v", callee.Value, err)
	}
}

// constant returns the value of an integer literal.
func constant(n ast.Node) (int, bool) {
	switch n := n.(type) {
	case *ast.IntegerNode:
		return n.Value, true
	case *ast.UnaryNode:
		v, ok := constant(n.Node)
		return -v, ok && n.Operator == "-"
	}
	return 0, false
}

// rounded tells whether round, floor or ceil occur in n.
func rounded(n ast.Node) bool {
	return ast.Find(n, func(n ast.Node) bool {
		b, ok := n.(*ast.BuiltinNode)
		return ok && (b.Name == "round" || b.Name == "floor" || b.Name == "ceil")
	}) != nil
}

// replace replaces a node with a call. The call keeps the node's type, which its parent needs.
func replace(node *ast.Node, name string, args ...ast.Node) {
	c := call(name, args...)
	c.SetNature(*(*node).Nature())
	ast.Patch(node, c)
}

func (g *guard) identifier(n *ast.IdentifierNode) {
	if n.Value == "$env" {
		g.refuse(n, "$env is not available in mappings")
		return
	}
	if _, ok := g.names[n.Value]; ok {
		g.uses[n.Value] = true
		return
	}
	g.strayItem = g.strayItem || n.Value == "item"
	if isForeignNil(n.Value) {
		g.foreignNil = n.Value
	}
	_, isFunction := builtin.Index[n.Value]
	isFunction = isFunction || slices.ContainsFunc(g.functions, func(f function) bool { return f.name == n.Value })
	if isFunction {
		g.uncalled = append(g.uncalled, n)
	}
}

func (g *guard) binary(node *ast.Node, n *ast.BinaryNode) {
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
		from, fromFixed := constant(n.Left)
		to, toFixed := constant(n.Right)
		if !fromFixed || !toFixed || tooWide(from, to) {
			replace(node, rangeName, n.Left, n.Right)
		}
	case "in":
		if c, ok := n.Right.(*ast.CallNode); ok && c.Callee.String() == rangeName {
			replace(node, betweenName, append([]ast.Node{n.Left}, c.Arguments...)...)
			return
		}
		r, isRange := n.Right.(*ast.BinaryNode)
		_, isArray := n.Right.(*ast.ArrayNode)
		if isArray || (isRange && r.Operator == "..") {
			return // a literal, which expr looks up or compares directly
		}
		ast.Patch(node, call(inName, n.Left, n.Right))
	case "+", "-", "*":
		replace(node, checked(n), n.Left, n.Right)
	}
}

// checked returns the name of the bounds-checked function for the operation n. Operations on
// floats are checked too, because a value typed as float may be an integer, as in max(n, 0.5).
func checked(n *ast.BinaryNode) string {
	switch l, r := kindOf(n.Left), kindOf(n.Right); {
	case l == reflect.Int && r == reflect.Int:
		return intName(n.Operator)
	case n.Operator == "+" && l == reflect.String && r == reflect.String:
		return concatName
	}
	return anyName(n.Operator)
}

func kindOf(n ast.Node) reflect.Kind {
	t := n.Type()
	if t == nil {
		return reflect.Interface
	}
	return t.Kind()
}

func call(name string, args ...ast.Node) ast.Node {
	return &ast.CallNode{Callee: &ast.IdentifierNode{Value: name}, Arguments: args}
}

func (g *guard) refuse(n ast.Node, format string, args ...any) {
	g.errs = append(g.errs, &file.Error{Location: n.Location(), Line: 1, Column: n.Location().From, Message: fmt.Sprintf(format, args...)})
}

// err returns the first refusal, or nil.
func (g *guard) err() error {
	for _, n := range g.uncalled {
		g.refuse(n, "%s is a function, so it must be called with parentheses", n.Value)
	}
	if len(g.errs) == 0 {
		return nil
	}
	return g.errs[0]
}
