package connect

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// quote returns a string literal for an expression. It escapes what the configuration would take for a reference.
func quote(text string) string {
	if strings.Contains(text, `\`) && !strings.Contains(text, "${") && strconv.CanBackquote(text) {
		return "`" + text + "`"
	}
	return strings.ReplaceAll(strconv.Quote(text), "${", `$\u007b`)
}

var (
	identifier    = regexp.MustCompile(`^[A-Za-z_]\w*$`)
	reservedWords = []string{"in", "not", "and", "or", "let", "if", "else", "nil", "true", "false", "matches", "contains", "startsWith", "endsWith"}
)

// access returns the expression for a field below an object. Objects on the way to it may be nil.
func access(object string, path []string) string {
	for i, name := range path {
		isPlain := identifier.MatchString(name) && !slices.Contains(reservedWords, name)
		switch {
		case i > 0 && isPlain:
			object += "?." + name
		case i > 0:
			object += "?.[" + quote(name) + "]"
		case isPlain:
			object += "." + name
		default:
			object += "[" + quote(name) + "]"
		}
	}
	return object
}

// fieldType returns the expression for the type of a field of the row.
func fieldType(path []string) string {
	names := make([]string, len(path))
	for i, name := range path {
		names[i] = quote(name)
	}
	return "fieldType(" + strings.Join(names, ", ") + ")"
}

// wrongAssumption returns the reason to refuse a record whose field has another type than a transform needs.
func wrongAssumption(transform, field string) string {
	return transform + ": the field " + field + " does not have the type that the import assumed: import the connector again, now that its topic has records"
}

// value is an expression with what is known about its result.
type value struct {
	expression string
	kind       kind
	isNarrow   bool
	// isMillis or isDays is true for a time that is a number. All other times are text.
	isMillis, isDays bool
	// origin is the field that the expression reads, or "". failsOnNil is true unless a nil origin gives nil.
	origin     string
	failsOnNil bool
	// typeInSchema is the expression for the type of an unchanged field that no sampled record has, or "".
	typeInSchema string
}

func (v value) String() string {
	if v.failsOnNil && v.origin != "" {
		return v.origin + " == nil ? nil : " + v.expression
	}
	return v.expression
}

// call applies a function that passes nil on. In the template, X stands for the value, and TYPE for its typeInSchema.
// A name or any other text of the user must be passed as the literal, because it can contain those words.
func (v value) call(template string, result kind, literals ...string) value {
	replacements := []string{"X", v.expression, "TYPE", v.typeInSchema}
	for _, literal := range literals {
		replacements = append(replacements, "LITERAL", quote(literal))
	}
	return value{expression: strings.NewReplacer(replacements...).Replace(template), kind: result, origin: v.origin, failsOnNil: v.failsOnNil}
}

// compute is call for a template that cannot take nil. The template must be in parentheses, or be a function call.
func (v value) compute(template string, result kind, literals ...string) value {
	v.failsOnNil = true
	return v.call(template, result, literals...)
}

// millis returns a time as milliseconds since 1970.
func (v value) millis() value {
	switch {
	case v.isMillis:
		return v.call("X", integerKind)
	case v.isDays:
		return v.compute("(X * 86400000)", integerKind)
	case v.kind == clockKind:
		return v.compute(`parseTime("1970-01-01T" + X)`, integerKind)
	}
	return v.call("parseTime(X)", integerKind)
}

// plain returns the number with which Connect represents a time. It leaves other values as they are.
func (v value) plain() value {
	switch {
	case v.isDays:
		return v.call("X", integerKind)
	case v.kind == dateKind:
		return v.millis().compute("int(X / 86400000)", integerKind)
	case v.kind.isTime():
		return v.millis()
	}
	return v
}
