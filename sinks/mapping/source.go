package mapping

import (
	"fmt"

	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser/lexer"
)

// Bounds for the source of a mapping. Compile checks them before it parses.
const (
	// MaxColumns bounds the columns of one mapping.
	MaxColumns = 10_000
	// maxSource bounds one expression, in bytes.
	maxSource = 1 << 20
	// maxTokens bounds the names, literals, operators and brackets of one expression. The parser
	// of expr recurses for each bracket or sign before it counts any node.
	maxTokens = 10 * maxNodes
)

// checkSize checks the size of an expression. It returns the names that the expression declares
// with let.
func checkSize(source string) (declared map[string]bool, err error) {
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
			return declared, nil //nolint:nilerr // the parser says what is wrong, and where
		}
		if last.Is(lexer.Operator, "let") {
			declared[token.Value] = true
		}
		last = token
	}
	return nil, fmt.Errorf("contains more than %d brackets, operators, names and values: shorten the expression", maxTokens)
}
