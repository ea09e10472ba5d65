package datafile

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/apache/iceberg-go"
)

// The comment of a column or member stores facts that its name and type cannot express. These texts
// are a stored format, so they must not change.
const (
	guessComment    = "Forebay guessed this type."
	spellingComment = "Forebay folded the name "
	exactComment    = "Forebay keeps here what the column with id %d cannot hold."
)

// isGuess reports whether the sink inferred the numeric type of f from sample values.
func isGuess(f iceberg.NestedField) bool { return strings.HasPrefix(f.Doc, guessComment) }

// isExactOf reports whether f is the exact column of the column with the given ID.
func isExactOf(f iceberg.NestedField, id int) bool {
	return f.Type == iceberg.StringType{} && !f.Required && strings.HasPrefix(f.Doc, fmt.Sprintf(exactComment, id))
}

// foldName converts a field's name to lowercase, and saves the original spelling in its comment.
func foldName(f *iceberg.NestedField) {
	if lower := strings.ToLower(f.Name); lower != f.Name {
		f.Doc = strings.TrimSpace(f.Doc + " " + spellingComment + strconv.Quote(f.Name) + ".")
		f.Name = lower
	}
}

// spelling returns the name against which record fields are matched, which is the name that f had
// before foldName.
func spelling(f iceberg.NestedField) string {
	_, text, _ := strings.Cut(f.Doc, spellingComment)
	quoted, _ := strconv.QuotedPrefix(text) // after an error, Unquote fails too
	name, err := strconv.Unquote(quoted)
	if err != nil || strings.ToLower(name) != f.Name {
		return f.Name
	}
	return name
}
