package mapping

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"unicode/utf8"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"
)

// findName replaces the name of find(text, part) before compiling. It is as long as "find", so
// that positions in messages stay right.
const findName = "_fnd"

// substring implements substring(text, from[, to]). The positions count characters.
func (r *evaluation) substring(a ...any) (any, error) {
	s, err := r.asText("substring", a[0])
	if err != nil {
		return nil, err
	}
	bounds := [2]int{0, len(s)}
	for i, v := range a[1:] {
		n, ok := v.(int)
		if !ok {
			return nil, fmt.Errorf("substring(…) expects integer positions, but received %s", typeName(v))
		}
		bounds[i] = byteOf(s, n)
	}
	return s[min(bounds[0], bounds[1]):bounds[1]], nil
}

// byteOf returns the offset at which character n begins. A negative n counts from the end. A byte
// of invalid UTF-8 counts as one character, as it does for len.
func byteOf(s string, n int) int {
	if n < 0 {
		n += utf8.RuneCountInString(s)
	}
	for at := range s {
		if n <= 0 {
			return at
		}
		n--
	}
	return len(s)
}

// find implements find(text, part). It returns the first character position of part, or -1.
func (r *evaluation) find(a ...any) (any, error) {
	if wanted, ok := a[1].(bool); ok { // find(list, predicate) with a constant predicate
		list := reflect.ValueOf(a[0])
		if list.Kind() != reflect.Slice {
			return nil, fmt.Errorf("find(list, predicate) expects a list, but received %s", typeName(a[0]))
		}
		if !wanted || list.Len() == 0 {
			return nil, nil
		}
		return list.Index(0).Interface(), nil
	}
	s, err := r.asText("find", a[0])
	if err != nil {
		return nil, err
	}
	part, err := r.asText("find", a[1])
	if err != nil {
		return nil, err
	}
	at := strings.Index(s, part)
	if at < 0 {
		return -1, nil
	}
	return utf8.RuneCountInString(s[:at]), nil
}

// findType returns the result type of find for the types of its two arguments.
func findType(args []reflect.Type) (reflect.Type, error) {
	if len(args) == 2 && args[0] != nil && args[1] != nil {
		in, part := args[0].Kind(), args[1].Kind()
		mayBeText := func(t reflect.Type) bool {
			return t.Kind() == reflect.String || t.Kind() == reflect.Interface || t == reflect.TypeFor[[]byte]()
		}
		switch {
		case part == reflect.Bool, part == reflect.Interface && (in == reflect.Interface || in == reflect.Slice):
			return reflect.TypeFor[any](), nil
		case mayBeText(args[0]) && mayBeText(args[1]):
			return reflect.TypeFor[int](), nil
		}
	}
	return nil, errors.New(`expected find(text, text), or find(list, predicate) as in find(list, # == "a")`)
}

// renameTextFinds renames each find(text, part) in the source to findName. The parser of expr
// knows only find(list, predicate), and takes every second argument for a predicate.
func renameTextFinds(source string) string {
	if !strings.Contains(source, "find") {
		return source
	}
	tree, err := parser.Parse(source)
	if err != nil {
		return source // the compiler reports the error
	}
	f := finds{source: []rune(source)}
	ast.Walk(&tree.Node, &f)
	if !f.renamed {
		return source
	}
	return string(f.source)
}

type finds struct {
	source  []rune
	renamed bool
}

// Visit is called for each node, children first.
func (f *finds) Visit(node *ast.Node) {
	n, ok := (*node).(*ast.BuiltinNode)
	if !ok || n.Name != "find" || len(n.Arguments) != 2 {
		return
	}
	second, ok := n.Arguments[1].(*ast.PredicateNode)
	at := n.Location().From
	if !ok || f.source[second.Location().From] == '{' || strings.HasSuffix(string(f.source[max(0, at-2):at]), "::") {
		return
	}
	// In map(words, find(value, #)), the # belongs to map, because value is no list.
	_, bare := second.Node.(*ast.PointerNode)
	name, named := n.Arguments[0].(*ast.IdentifierNode)
	ofRecord := named && (name.Value == "value" || name.Value == "key" || name.Value == "topic")
	if (bare && ofRecord) || pointers(second.Node) == 0 {
		copy(f.source[at:], []rune(findName))
		f.renamed = true
		*node = call(findName, n.Arguments[0], second.Node)
	}
}

// pointers counts the # in n that do not belong to a predicate within n.
func pointers(n ast.Node) int {
	c := pointerCount{free: map[*ast.PointerNode]bool{}}
	ast.Walk(&n, &c)
	return len(c.free)
}

type pointerCount struct {
	free map[*ast.PointerNode]bool
	// bound is true for a walk inside a predicate. That walk removes the pointers that it meets.
	bound bool
}

// Visit is called for each node, children first.
func (c *pointerCount) Visit(node *ast.Node) {
	switch n := (*node).(type) {
	case *ast.PointerNode:
		c.free[n] = true
		if c.bound {
			delete(c.free, n)
		}
	case *ast.PredicateNode:
		if !c.bound {
			ast.Walk(&n.Node, &pointerCount{free: c.free, bound: true})
		}
	}
}
