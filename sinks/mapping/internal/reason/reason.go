// Package reason words the reasons for which a mapping refuses a record. A reason may quote the
// record, and every such quote is marked with [record.Private], so that it can be hidden from
// people who may not see records.
package reason

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/file"

	"forebay/internal/record"
	"forebay/sinks/mapping/internal/budget"
)

// Quote quotes the beginning of a record's text for a message, and marks it as private.
func Quote(s string) string {
	if len(s) > 40 {
		return record.Private(strconv.Quote(s[:40]) + "…")
	}
	return record.Private(strconv.Quote(s))
}

// Number formats a number that may come from a record, and marks it as private.
func Number(number any) string { return record.Private(fmt.Sprint(number)) }

// Marked wraps an error of the mapping's own functions, which have already marked their quotes.
type Marked struct{ Err error }

func (e Marked) Error() string { return e.Err.Error() }

func (e Marked) Unwrap() error { return e.Err }

// Of converts an error of the interpreter into one line for the operator. literals contains the
// strings and integers of the mapping's source, which are quoted without a mark.
func Of(err error, literals map[string]bool) error {
	if exceeded, ok := errors.AsType[budget.LimitError](err); ok {
		return exceeded
	}
	var exprErr *file.Error
	if !errors.As(err, &exprErr) {
		return err
	}
	msg := exprErr.Message
	if msg == "memory budget exceeded" {
		return budget.ErrElements
	}
	if !errors.As(err, new(Marked)) {
		msg = reword(strings.ReplaceAll(msg, "mapping.exact", "float64"), literals)
	}
	return fmt.Errorf("%s (at character %d)", strings.ToValidUTF8(msg, "\uFFFD"), exprErr.Column+1)
}

const decodeAdvice = "text and lists have no fields; decode text first, as in json(value)"

// goType matches the name of any type that the value of an expression can have.
const goType = `(?:\[\]|map\[string\])*(?:<nil>|nil|bool|int|uint8|float64|string|interface \{\}|mapping\.bigInt)`

// These patterns match the messages of expr and Go that have a known form.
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
func reword(msg string, literals map[string]bool) string {
	if m := conversion.FindStringSubmatch(msg); m != nil {
		return fmt.Sprintf("expected %s, but received %s", m[2], m[1])
	}
	if m := outOfRange.FindStringSubmatch(msg); m != nil {
		if !literals[m[1]] {
			m[1] = record.Private(m[1])
		}
		return fmt.Sprintf("index out of range: %s %s", m[1], m[2])
	}
	if m := cannotGet.FindStringSubmatch(msg); m != nil {
		if !literals[m[1]] {
			m[1] = Quote(m[1])
		}
		msg = fmt.Sprintf("cannot fetch %s from %s", m[1], m[2])
		if isTextOrList := m[2] == "string" || strings.HasPrefix(m[2], "[]"); isTextOrList {
			msg += ": " + decodeAdvice
		}
		return msg
	}
	if typesOnly.MatchString(msg) {
		return msg
	}
	if strings.HasPrefix(msg, "cannot slice ") { // expr quotes the first index, not the value
		return "only text and lists can be sliced; if the value can be nil, write x == nil ? nil : x[1:3]"
	}
	quoted := strconv.Quote(msg[:min(len(msg), 120)])
	return "an operation received an invalid value: " + record.Private(quoted[1:len(quoted)-1])
}
