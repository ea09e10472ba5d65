package clickhouse

import (
	"regexp"
	"slices"
	"strings"
)

// lineage maps each alias of a query to the names that its expression reads. It ignores scopes, so
// it can attribute too many names to a result column.
type lineage map[string][]string

// lineageToken matches a string literal, a function name with its opening parenthesis, a name with
// an optional qualifying dot, or punctuation.
var lineageToken = regexp.MustCompile(textPattern + `|\w+\(|` + namePattern + `\.?|[()\[\],]`)

func lineageOf(query string) lineage {
	aliases := lineage{}
	var names []string
	// starts has, for each open bracket, the index in names at which its current expression begins.
	starts := []int{0}
	previous := ""
	for _, word := range lineageToken.FindAllString(query, -1) {
		innermost := len(starts) - 1
		if isLiteralOrQualifier := word[0] == '\'' || strings.HasSuffix(word, "."); isLiteralOrQualifier {
			previous = word
			continue
		}
		switch {
		case word == "[", strings.HasSuffix(word, "("):
			starts = append(starts, len(names))
		case word == "]", word == ")":
			starts = starts[:max(innermost, 1)]
		case slices.Contains([]string{",", "SELECT", "WITH", "FROM", "JOIN"}, word):
			starts[innermost] = len(names)
		case previous == "AS":
			alias := unquote(word)
			aliases[alias] = append(aliases[alias], names[starts[innermost]:]...)
		case word != "AS":
			names = append(names, unquote(word))
		}
		previous = word
	}
	return aliases
}

// reads lists the names from which a result column is computed, through any number of aliases.
func (l lineage) reads(result string) (names []string) {
	pending, isAlias := l[result]
	if !isAlias { // the server names such a column after its expression
		pending = append(identifiers(result), result)
	}
	for pending = slices.Clone(pending); len(pending) > 0; pending = pending[1:] {
		if name := pending[0]; !slices.Contains(names, name) {
			names = append(names, name)
			pending = append(pending, l[name]...)
		}
	}
	return names
}
