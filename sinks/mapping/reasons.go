package mapping

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/file"

	"forebay/internal/record"
	"forebay/sinks/mapping/internal/budget"
	"forebay/sinks/mapping/internal/syntax"
)

// quoteBrief quotes the beginning of a record's text for a message, and marks it as private.
func quoteBrief(s string) string {
	if len(s) > 40 {
		return record.Private(strconv.Quote(s[:40]) + "…")
	}
	return record.Private(strconv.Quote(s))
}

// private quotes a number that may come from a record.
func private(number any) string { return record.Private(fmt.Sprint(number)) }

// ownError is an error of this package's functions. They mark their own quotes as private.
type ownError struct{ error }

func (e ownError) Unwrap() error { return e.error }

var (
	errRows      = budget.LimitError{Limit: MaxRows, Of: "rows"}
	errDecodings = budget.LimitError{Limit: maxDecodings, Of: "values decoded with a schema"}
)

// reason turns a runtime error into one line for the operator.
func (r *evaluation) reason(err error) error {
	if exceeded, ok := errors.AsType[budget.LimitError](err); ok {
		return exceeded
	}
	var fe *file.Error
	if !errors.As(err, &fe) {
		return err
	}
	msg := fe.Message
	if msg == "memory budget exceeded" {
		return budget.ErrElements
	}
	if !errors.As(err, new(ownError)) {
		msg = r.reword(strings.ReplaceAll(msg, "mapping.exact", "float64"))
	}
	return fmt.Errorf("%s (at character %d)", strings.ToValidUTF8(msg, "\uFFFD"), fe.Column+1)
}

// goType matches the name of any type that an expression can have.
const goType = `(?:\[\]|map\[string\])*(?:<nil>|nil|bool|int|uint8|float64|string|interface \{\}|mapping\.bigInt)`

// These match the messages of expr and Go that have a known form.
var (
	conversion = regexp.MustCompile(`^interface conversion: interface(?: \{\})? is (` + goType + `), not (` + goType + `)$`)
	outOfRange = regexp.MustCompile(`^index out of range: (-?\d+) (\(array length is \d+\))$`)
	cannotGet  = regexp.MustCompile(`(?s)^cannot fetch (.*) from (` + goType + `)$`)
	typesOnly  = regexp.MustCompile(`^(?:runtime error: integer divide by zero` +
		`|invalid operation: ` + goType + ` \S{1,2} ` + goType +
		`|invalid operation: \w+\(` + goType + `\)` +
		`|invalid argument for \w+ \(type ` + goType + `\)` +
		`|cannot \w+(?: \w+)? ` + goType +
		`|reflect: call of reflect\.Value\.\w+ on \w+ Value)$`)
)

// reword marks the quotes in a message of expr as private. A message of unknown form is marked as
// a whole.
func (r *evaluation) reword(msg string) string {
	if m := conversion.FindStringSubmatch(msg); m != nil {
		return fmt.Sprintf("expected %s, but received %s", m[2], m[1])
	}
	if m := outOfRange.FindStringSubmatch(msg); m != nil {
		if !r.findings.Literals[m[1]] {
			m[1] = record.Private(m[1])
		}
		return fmt.Sprintf("index out of range: %s %s", m[1], m[2])
	}
	if m := cannotGet.FindStringSubmatch(msg); m != nil {
		if !r.findings.Literals[m[1]] {
			m[1] = quoteBrief(m[1])
		}
		return fmt.Sprintf("cannot fetch %s from %s", m[1], m[2])
	}
	if msg == nameAsIndex {
		return msg + ": " + decodeAdvice
	}
	if typesOnly.MatchString(msg) {
		return msg
	}
	if rest, ok := strings.CutPrefix(msg, "cannot slice "); ok {
		return "only text and lists can be sliced, not " + quoteBrief(rest)
	}
	quoted := strconv.Quote(msg[:min(len(msg), 120)])
	return "an operation received an invalid value: " + record.Private(quoted[1:len(quoted)-1])
}

// oneLine drops the source excerpt that expr prints below a compile error.
func oneLine(err error) error {
	var fe *file.Error
	if errors.As(err, &fe) {
		if strings.Contains(fe.Message, "exceeds maximum allowed nodes") {
			return fmt.Errorf("contains more than %d operations and values: shorten the expression", syntax.MaxNodes)
		}
		return fmt.Errorf("%s (line %d, character %d)", fe.Message, fe.Line, fe.Column+1)
	}
	first, _, _ := strings.Cut(err.Error(), "\n")
	return errors.New(first)
}

// These constants are expr's message for a field of a text or a list, and the advice that is added
// to it.
const (
	// nameAsIndex is expr's message for a field of a text or a list.
	nameAsIndex  = "invalid operation: int(string)"
	decodeAdvice = "text and lists have no fields; decode text first, as in json(value)"
)
