package mapping

import (
	"bytes"
	"math"
	"slices"
	"strconv"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
)

// shortcut evaluates a simple expression without the interpreter, and allocates nothing. It
// returns false for anything unusual. The interpreter then gives the result or the error.
type shortcut func(v *typed.Value) bool

func giveUp(*typed.Value) bool { return false }

// shortcuts holds the shortcuts of a Program, and the documents that they read.
type shortcuts struct {
	when, each shortcut
	cells      []shortcut
	// computed lists the columns that an expression or a schema fills.
	computed []int

	run     *evaluation
	current *item
	event   *event
	source  place

	scanner          jsonscan.Scanner
	value, key, item place
	valueDoc, keyDoc typed.Value
	items            []typed.Value
	result           typed.Value
	// digits holds the numbers that string(…) has written.
	digits []byte
}

func (p *Program) newShortcuts() *shortcuts {
	s := &shortcuts{run: &p.run, current: &p.item, event: &p.event, cells: make([]shortcut, len(p.cells))}
	s.when, s.each = s.of(syntaxOf(p.config.When)), s.of(syntaxOf(p.config.Each))
	for i, name := range p.names {
		if p.cells[i] != nil {
			s.cells[i] = s.of(p.declared[name].syntax)
			if p.config.Hides() {
				s.cells[i] = onlyScalars(s.cells[i])
			}
		}
		if p.cells[i] != nil || i < len(p.fields) {
			s.computed = append(s.computed, i)
		}
	}
	return s
}

// onlyScalars leaves lists and objects to the interpreter, which writes them without hidden fields.
func onlyScalars(short shortcut) shortcut {
	return func(v *typed.Value) bool { return short(v) && v.Class != typed.JSON }
}

// syntaxOf returns the tree of an expression as it is written, or nil.
func syntaxOf(source string) ast.Node {
	if _, err := checkSize(source); err != nil || source == "" {
		return nil
	}
	tree, err := parser.Parse(source)
	if err != nil {
		return nil
	}
	return tree.Node
}

// callOf returns the name and the arguments of a call. For any other node the name is "".
func callOf(n ast.Node) (name string, args []ast.Node) {
	switch n := n.(type) {
	case *ast.BuiltinNode:
		return n.Name, n.Arguments
	case *ast.CallNode:
		return nameOf(n.Callee), n.Arguments
	}
	return "", nil
}

func nameOf(n ast.Node) string {
	if name, ok := n.(*ast.IdentifierNode); ok {
		return name.Value
	}
	return ""
}

func (s *shortcuts) reset(rec *record.Record) {
	s.scanner.Reset()
	s.valueDoc = typed.Value{Class: typed.JSON, Bytes: rec.Value}
	s.keyDoc = typed.Value{Class: typed.JSON, Bytes: rec.Key}
	s.value.set(&s.valueDoc)
	s.key.set(&s.keyDoc)
	s.item.set(nil)
	s.items, s.digits = emptied(s.items), emptied(s.digits)
}

// try returns the result of a shortcut, or nil.
func (s *shortcuts) try(short shortcut) *typed.Value {
	if short(&s.result) {
		return &s.result
	}
	return nil
}

func (s *shortcuts) of(n ast.Node) shortcut {
	if fixed, ok := literalOf(n); ok {
		return func(v *typed.Value) bool { *v = fixed; return true }
	}
	switch n := n.(type) {
	case *ast.IdentifierNode:
		return s.variable(n.Value)
	case *ast.ChainNode:
		return s.of(n.Node)
	case *ast.BinaryNode:
		return s.operator(n)
	}
	switch end, path := s.pathOf(n); {
	case len(path) == 1:
		return path[0].shortcut(&s.scanner)
	case len(path) > 0:
		return func(v *typed.Value) bool { return follow(path, &s.scanner, v) }
	case end != nil:
		return func(v *typed.Value) bool {
			var err error
			*v, err = s.scanner.Value(end.value.Bytes)
			return err == nil
		}
	}
	name, args := callOf(n)
	convert := s.conversion(name, args)
	if convert == nil {
		return giveUp
	}
	argument := s.of(args[0])
	return func(v *typed.Value) bool {
		return argument(v) && ((v.Class == typed.Null && s.run.passNils) || convert(v))
	}
}

func literalOf(n ast.Node) (typed.Value, bool) {
	switch n := n.(type) {
	case *ast.NilNode:
		return typed.Value{}, true
	case *ast.BoolNode:
		return typed.OfBool(n.Value), true
	case *ast.StringNode:
		return typed.OfText(n.Value), true
	case *ast.FloatNode:
		return typed.Of(n.Value)
	}
	whole, ok := constant(n)
	return ofInt(whole), ok
}

func ofInt[T int | int32 | int64](n T) typed.Value {
	return typed.Value{Class: typed.Int, Int: int64(n)}
}

func ofText(b []byte) typed.Value {
	if b == nil {
		return typed.Value{}
	}
	return typed.Value{Class: typed.Text, Bytes: b}
}

func (s *shortcuts) variable(name string) shortcut {
	return func(v *typed.Value) bool {
		rec := s.run.rec
		switch {
		case name == "topic":
			*v = typed.OfText(rec.SourceTopic())
		case name == "receiver":
			*v = typed.OfText(rec.Receiver())
		case name == "partition":
			*v = ofInt(rec.Partition)
		case name == "offset":
			*v = ofInt(rec.Offset)
		case name == "timestamp":
			*v = ofInt(rec.Timestamp)
		case name == "op":
			*v = typed.OfText(string(s.event.op))
		case name == "recordType":
			*v = s.event.recordType()
		case name == "key":
			*v = ofText(rec.Key)
		case name == "value":
			*v = ofText(rec.Value)
		case name == "index" && s.current.there:
			*v = ofInt(s.current.index)
		case name == "item" && s.current.raw != nil:
			*v = *s.current.raw
		default:
			return false
		}
		return true
	}
}

// pathOf reads json(value), json(key) or item, and the names after it. Otherwise end is nil.
func (s *shortcuts) pathOf(n ast.Node) (end *place, path []step) {
	if member, ok := n.(*ast.MemberNode); ok {
		name, fixed := member.Property.(*ast.StringNode)
		from, path := s.pathOf(member.Node)
		if !fixed || from == nil {
			return nil, nil
		}
		end = from.child(name.Value)
		return end, append(path, step{from, end, member.Optional})
	}
	switch name, args := callOf(n); {
	case nameOf(n) == "source":
		return &s.source, nil
	case nameOf(n) == "item":
		return &s.item, nil
	case name == "json" && nameOf(args[0]) == "value":
		return &s.value, nil
	case name == "json" && nameOf(args[0]) == "key":
		return &s.key, nil
	}
	return nil, nil
}

func (s *shortcuts) operator(n *ast.BinaryNode) shortcut {
	left, right := s.of(n.Left), s.of(n.Right)
	switch n.Operator {
	case "??":
		return func(v *typed.Value) bool { return left(v) && (v.Class != typed.Null || right(v)) }
	case "and", "&&", "or", "||":
		decides := n.Operator == "or" || n.Operator == "||"
		return func(v *typed.Value) bool {
			return left(v) && v.Class == typed.Bool && (v.Int == 1 == decides || right(v))
		}
	case "==", "!=":
		want, other := n.Operator == "==", new(typed.Value)
		return func(v *typed.Value) bool {
			if !left(v) || !right(other) {
				return false
			}
			simple := v.Class == other.Class && slices.Contains([]typed.Class{typed.Bool, typed.Int, typed.Text}, v.Class)
			sure := simple || v.Class == typed.Null || other.Class == typed.Null
			equal := v.Class == other.Class && v.Int == other.Int && bytes.Equal(v.Bytes, other.Bytes)
			*v = typed.OfBool(equal == want)
			return sure
		}
	}
	return giveUp
}

// conversion returns a shortcut that applies a function to the value that it is given, or nil.
func (s *shortcuts) conversion(name string, args []ast.Node) shortcut {
	var second typed.Value
	if len(args) == 2 {
		var fixed bool
		if second, fixed = literalOf(args[1]); !fixed {
			return nil
		}
	}
	switch {
	case name == "int":
		return shortInt
	case name == "float":
		return shortFloat
	case name == "string":
		return s.shortString
	case name == "scaled" && second.Class == typed.Int:
		return func(v *typed.Value) bool { return shortScaled(v, int(second.Int), true) }
	case name == "parseTime" && len(args) == 1:
		return shortTime(s.run.usualTime)
	case name == "parseTime" && hasYear(string(second.Bytes)):
		l := newLayout(string(second.Bytes))
		return shortTime(func(text string) (int, error) { return s.run.timeIn(&l, text) })
	}
	return nil
}

func shortTime(parse func(text string) (ms int, err error)) shortcut {
	return func(v *typed.Value) bool {
		if v.Class != typed.Text {
			return false
		}
		ms, err := parse(view(v.Bytes))
		*v = ofInt(ms)
		return err == nil
	}
}

func shortInt(v *typed.Value) bool {
	if v.Class != typed.Text {
		return v.Class == typed.Int || shortScaled(v, 0, false)
	}
	n, err := strconv.ParseInt(view(v.Bytes), 10, 64)
	*v = ofInt(n)
	return err == nil
}

func shortFloat(v *typed.Value) bool {
	f, ok := float64(v.Int), v.Class == typed.Int
	if v.Class == typed.Text || v.Class == typed.Decimal {
		var err error
		f, err = strconv.ParseFloat(view(v.Bytes), 64)
		ok = err == nil && finite(f)
	}
	*v = typed.Value{Class: typed.Float, Float: f}
	return ok
}

func finite(f float64) bool { return math.Abs(f) <= math.MaxFloat64 }

func (s *shortcuts) shortString(v *typed.Value) bool {
	start := len(s.digits)
	switch v.Class {
	case typed.Int, typed.Bool:
		s.digits = v.AppendText(s.digits)
	case typed.Decimal:
		s.digits = s.run.appendNumber(s.digits, view(v.Bytes))
	default:
		return v.Class == typed.Text
	}
	*v = ofText(slices.Clip(s.digits[start:]))
	return true
}

func shortScaled(v *typed.Value, places int, round bool) bool {
	if v.Class == typed.Int {
		for ; places > 0 && v.Int <= math.MaxInt64/10 && v.Int >= math.MinInt64/10; places-- {
			v.Int *= 10
		}
		return places == 0
	}
	d, ok := parseDecimal(view(v.Bytes))
	n, fits := d.scaled(places, round)
	*v = ofInt(n)
	return ok && fits
}
