// Package shortcut evaluates the simple expressions of a mapping, such as json(value).id, without
// the interpreter and without allocating. A shortcut has no errors of its own: in any unusual case
// it gives up, and the caller runs the interpreter, which produces the result or the error. An
// [Evaluator] and its shortcuts are not safe for concurrent use.
package shortcut

import (
	"bytes"
	"slices"

	"github.com/expr-lang/expr/ast"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks/mapping/internal/notation"
	"forebay/sinks/mapping/internal/syntax"
)

// Func is a shortcut. It stores the result of its expression in v and returns true, or returns
// false to leave the expression to the interpreter.
type Func func(v *typed.Value) bool

// GiveUp is the shortcut of an expression that always needs the interpreter.
func GiveUp(*typed.Value) bool { return false }

// OnlyScalars returns a shortcut that leaves lists and objects to the interpreter, which writes
// them without their hidden fields.
func OnlyScalars(short Func) Func {
	return func(v *typed.Value) bool { return short(v) && v.Class != typed.JSON }
}

// Host provides the parts of a shortcut that depend on the mapping. Its functions must give the
// same results as the interpreter.
type Host struct {
	// Variable returns the shortcut that reads a variable.
	Variable func(name string) Func
	// TimeParser returns the function that implements parseTime for a layout. A nil layout stands
	// for parseTime with a single argument.
	TimeParser func(layout *notation.Layout) func(text string) (ms int, err error)
	// PassNils is true if conversions such as int(x) return nil for nil.
	PassNils bool
	// KeepSpelling is true if string(x) must keep the digits of a number as the record has them.
	KeepSpelling bool
}

// Evaluator compiles the shortcuts of one mapping, and holds the documents that they read in the
// current record. It must not be copied after Compile, because its shortcuts point into it.
type Evaluator struct {
	Host Host

	Scanner jsonscan.Scanner
	// Value, Key, Item and Source are the roots of the paths that begin with json(value), json(key),
	// item and source. Reset sets the first two, and the caller sets the others.
	Value, Key, Item, Source Place
	// Items is the caller's buffer for the elements of a list. Reset empties it.
	Items []typed.Value

	valueDoc, keyDoc typed.Value
	result           typed.Value
	// digits holds the numbers that string(…) has formatted for the current record.
	digits []byte
}

// Reset makes rec the current record.
func (e *Evaluator) Reset(rec *record.Record) {
	e.Scanner.Reset()
	e.valueDoc = typed.Value{Class: typed.JSON, Bytes: rec.Value}
	e.keyDoc = typed.Value{Class: typed.JSON, Bytes: rec.Key}
	e.Value.Set(&e.valueDoc)
	e.Key.Set(&e.keyDoc)
	e.Item.Set(nil)
	e.Items = emptied(e.Items)
	e.digits = emptied(e.digits)
}

// Try runs a shortcut and returns its result, or nil if it gave up. The result is valid until the
// next call.
func (e *Evaluator) Try(short Func) *typed.Value {
	if short(&e.result) {
		return &e.result
	}
	return nil
}

// Compile returns the shortcut of an expression. It never returns nil.
func (e *Evaluator) Compile(n ast.Node) Func {
	if fixed, ok := syntax.Literal(n); ok {
		return func(v *typed.Value) bool {
			*v = fixed
			return true
		}
	}
	switch n := n.(type) {
	case *ast.IdentifierNode:
		return e.Host.Variable(n.Value)
	case *ast.ChainNode:
		return e.Compile(n.Node)
	case *ast.BinaryNode:
		return e.operator(n)
	}
	switch end, path := e.pathOf(n); {
	case len(path) == 1:
		return path[0].compile(&e.Scanner)
	case len(path) > 0:
		return func(v *typed.Value) bool { return follow(path, &e.Scanner, v) }
	case end != nil:
		return func(v *typed.Value) bool {
			var err error
			*v, err = e.Scanner.Value(end.value.Bytes)
			return err == nil
		}
	}
	name, args := syntax.CallOf(n)
	convert := e.conversion(name, args)
	if convert == nil {
		return GiveUp
	}
	argument := e.Compile(args[0])
	return func(v *typed.Value) bool {
		return argument(v) && ((v.Class == typed.Null && e.Host.PassNils) || convert(v))
	}
}

// pathOf resolves an expression that consists of json(value), json(key), item or source, followed
// by any number of field names. For any other expression, end is nil.
func (e *Evaluator) pathOf(n ast.Node) (end *Place, path []step) {
	if member, ok := n.(*ast.MemberNode); ok {
		name, fixed := member.Property.(*ast.StringNode)
		from, path := e.pathOf(member.Node)
		if !fixed || from == nil {
			return nil, nil
		}
		end = from.child(name.Value)
		return end, append(path, step{from, end, member.Optional})
	}
	switch name, args := syntax.CallOf(n); {
	case syntax.NameOf(n) == "source":
		return &e.Source, nil
	case syntax.NameOf(n) == "item":
		return &e.Item, nil
	case name == "json" && syntax.NameOf(args[0]) == "value":
		return &e.Value, nil
	case name == "json" && syntax.NameOf(args[0]) == "key":
		return &e.Key, nil
	}
	return nil, nil
}

func (e *Evaluator) operator(n *ast.BinaryNode) Func {
	left, right := e.Compile(n.Left), e.Compile(n.Right)
	switch n.Operator {
	case "??":
		return func(v *typed.Value) bool { return left(v) && (v.Class != typed.Null || right(v)) }
	case "and", "&&", "or", "||":
		// decisive is the value of the left operand that makes the right operand irrelevant.
		decisive := n.Operator == "or" || n.Operator == "||"
		return func(v *typed.Value) bool {
			if !left(v) || v.Class != typed.Bool {
				return false
			}
			return (v.Int == 1) == decisive || right(v)
		}
	case "==", "!=":
		want := n.Operator == "=="
		other := new(typed.Value)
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
	return GiveUp
}
