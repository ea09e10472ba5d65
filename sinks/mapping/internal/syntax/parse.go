// Package syntax parses the expressions of a mapping, and answers questions about their syntax
// trees without evaluating them. It never changes the meaning of a tree. Because [ast.Walk] writes
// to the nodes that it visits, a tree must not be shared between goroutines.
package syntax

import (
	"fmt"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser"
	"github.com/expr-lang/expr/parser/lexer"
)

// The limits for the source of one expression.
const (
	// MaxNodes limits the nodes in the syntax tree.
	MaxNodes = 2_000
	// maxSource limits the length in bytes.
	maxSource = 1 << 20
	// maxTokens limits the names, literals, operators and brackets. MaxNodes is not enough, because
	// expr's parser recurses for each bracket or sign before it counts any node.
	maxTokens = 10 * MaxNodes
)

// CheckSize rejects an expression that is too large to parse safely. It returns the names that the
// expression declares with let.
func CheckSize(source string) (declared map[string]bool, err error) {
	if len(source) > maxSource {
		return nil, fmt.Errorf("is %d bytes long, but an expression may be at most %d bytes: shorten the expression", len(source), maxSource)
	}
	declared = map[string]bool{}
	l := lexer.New()
	l.Reset(file.NewSource(source))
	var last lexer.Token
	for range maxTokens {
		token, err := l.Next()
		if err != nil || token.Kind == lexer.EOF {
			return declared, nil //nolint:nilerr // the parser reports the error with its position
		}
		if last.Is(lexer.Operator, "let") {
			declared[token.Value] = true
		}
		last = token
	}
	return nil, fmt.Errorf("contains more than %d brackets, operators, names and values: shorten the expression", maxTokens)
}

// Parse returns the syntax tree of an expression as the operator wrote it. It returns nil if the
// source is empty or invalid.
func Parse(source string) ast.Node {
	if _, err := CheckSize(source); err != nil || source == "" {
		return nil
	}
	tree, err := parser.Parse(source)
	if err != nil {
		return nil
	}
	return tree.Node
}
