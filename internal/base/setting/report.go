// Package setting provides the value types and the common validation rules of the configuration.
// Both gateway/internal/config and the sinks use it, and it imports no other Forebay package.
package setting

import (
	"errors"
	"slices"
	"strings"
)

// Report records one problem of a key, such as "dir", "tls.cert" or "key[0]".
// The key "" means the table itself. The configuration adds the file and the line.
type Report func(key, format string, args ...any)

// Under returns a Report whose keys are relative to a table.
func (r Report) Under(table string) Report {
	return func(key, format string, args ...any) {
		if key != "" {
			key = "." + key
		}
		r(table+key, format, args...)
	}
}

// Failure reports an error. A problem has one line, so an error of several lines becomes several
// problems.
func (r Report) Failure(key string, err error) {
	if errors.Is(err, ErrRequired) { // it has one line, and the report needs the error itself
		r(key, "%v", err)
		return
	}
	for line := range strings.Lines(err.Error()) {
		r(key, "%s", strings.TrimSpace(line))
	}
}

// ErrNoColumns is cited by a problem that the columns of a mapping would solve.
var ErrNoColumns = errors.New("add mapping.columns")

// ErrRequired begins the message about a key that is missing. A [Report] gets it as an argument,
// alone or wrapped. The configuration then knows the kind of the problem.
var ErrRequired = errors.New("is required")

// Required reports an empty value. The example is TOML, with its quotes.
func Required[T ~string](report Report, key string, value T, example string) {
	if value == "" {
		report(key, "%v, such as %s", ErrRequired, example)
	}
}

// OneOf reports a value that is not among the allowed ones.
func OneOf[T ~string](report Report, key string, value T, allowed ...T) {
	if slices.Contains(allowed, value) {
		return
	}
	words := make(Words, len(allowed))
	for i, word := range allowed {
		words[i] = string(word)
	}
	report(key, "invalid value %q: expected one of %s", value, words)
}

// Words lists all values that a key allows. A [Report] gets it as an argument. The configuration
// then keeps the list with the problem.
type Words []string

func (w Words) String() string { return strings.Join(w, ", ") }

// Within reports a value below least or above most. The message shows the bound as leastText or
// mostText.
func Within[T ~int | ~int64](report Report, key string, value, least, most T, leastText, mostText string) {
	switch {
	case value < least:
		report(key, "must be at least %s", leastText)
	case value > most:
		report(key, "must be at most %s", mostText)
	}
}
