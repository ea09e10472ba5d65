package mapping

import (
	"errors"
	"fmt"
	"strings"

	"github.com/expr-lang/expr/file"

	"forebay/sinks/mapping/internal/budget"
	"forebay/sinks/mapping/internal/reason"
	"forebay/sinks/mapping/internal/syntax"
)

var (
	errRows      = budget.LimitError{Limit: MaxRows, Of: "rows"}
	errDecodings = budget.LimitError{Limit: maxDecodings, Of: "values decoded with a schema"}
)

// reason converts an error of the interpreter into one line for the operator.
func (r *evaluation) reason(err error) error { return reason.Of(err, r.findings.Literals) }

// oneLine drops the source excerpt that expr prints below a compile error.
func oneLine(err error) error {
	if fe, ok := errors.AsType[*file.Error](err); ok {
		if strings.Contains(fe.Message, "exceeds maximum allowed nodes") {
			return fmt.Errorf("contains more than %d operations and values: shorten the expression", syntax.MaxNodes)
		}
		return fmt.Errorf("%s (line %d, character %d)", fe.Message, fe.Line, fe.Column+1)
	}
	first, _, _ := strings.Cut(err.Error(), "\n")
	return errors.New(first)
}
