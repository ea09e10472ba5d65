package notice

import (
	"slices"
	"strings"
)

// Code identifies a type of problem. Codes are released: never rename or reuse one.
type Code string

// Severity says how urgent a problem is.
type Severity string

const (
	// Error means that something is blocked, or that data is in danger.
	Error Severity = "error"
	// Warning means that work continues, but that it is late, or that data is or may become wrong.
	Warning Severity = "warning"
)

// definition is one entry in the list of codes.
type definition struct {
	code     Code
	severity Severity
	// kind is the coarser class that the status has reported since 0.3.
	kind  string
	title string
}

// definitions is filled while the variables in codes.go are initialized, and never changes afterwards.
var definitions []definition

// define adds a code that is its own kind. Its name starts with "sink" if it concerns a sink.
func define(code Code, severity Severity, title string) Code {
	definitions = append(definitions, definition{code, severity, string(code), title})
	return code
}

// ofDestination adds a warning that a sink or its mapping reports.
func ofDestination(code Code, title string) Code {
	definitions = append(definitions, definition{code, Warning, destinationKind, title})
	return code
}

const destinationKind = "sinkDestination"

// Codes returns all codes, most severe first.
func Codes() (codes []Code) {
	for _, d := range definitions {
		codes = append(codes, d.code)
	}
	return codes
}

// Rank is the code's position in [Codes]. A code of a later release comes after all known codes.
func Rank(c Code) int {
	if i := slices.IndexFunc(definitions, func(d definition) bool { return d.code == c }); i >= 0 {
		return i
	}
	return len(definitions)
}

// definition treats a code of a later release like a warning that a sink has reported.
func (c Code) definition() definition {
	if i := Rank(c); i < len(definitions) {
		return definitions[i]
	}
	return definition{c, Warning, destinationKind, string(c)}
}

// Severity returns the severity of all notices that have this code.
func (c Code) Severity() Severity { return c.definition().severity }

// Kind returns the value of the field "kind" in the status. Several codes can have the same kind.
func (c Code) Kind() string { return c.definition().kind }

// Title returns a heading for a group of notices that have this code.
func (c Code) Title() string { return c.definition().title }

// IsKnown reports whether this release has the code.
func IsKnown(c Code) bool { return Rank(c) < len(definitions) }

// CanBeAcknowledged reports whether the code is a known warning about a sink.
func CanBeAcknowledged(c Code) bool {
	return IsKnown(c) && c.Severity() == Warning && strings.HasPrefix(c.Kind(), "sink")
}
