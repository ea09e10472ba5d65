package clickhouse

import (
	"regexp"
	"slices"
	"strings"
)

// These patterns read SQL as the server prints it, which has no comments.
const (
	textPattern = `'(?:\\.|[^'\\])*'`
	namePattern = "(?:`(?:\\\\.|[^`\\\\])*`|\\w+)"
)

// token matches a string literal, a name, or a function name with its opening parenthesis.
var token = regexp.MustCompile(textPattern + `|\w+\(|` + namePattern)

// unquote returns a name without its backticks, if it has any.
func unquote(name string) string {
	if strings.HasPrefix(name, "`") {
		name, _ = cutName(name)
	}
	return name
}

// identifiers lists the words of some SQL that may name columns.
func identifiers(sql string) (names []string) {
	for _, word := range token.FindAllString(sql, -1) {
		switch {
		case word == "SETTINGS":
			return names
		case word[0] != '\'' && !strings.HasSuffix(word, "("):
			names = append(names, unquote(word))
		}
	}
	return names
}

var bracketOrQuoted = regexp.MustCompile(`[()]|` + textPattern + `|` + namePattern)

// firstList returns the comma-separated items between the first parenthesis and its counterpart.
func firstList(sql string) []string {
	var open []int
	for _, at := range bracketOrQuoted.FindAllStringIndex(sql, -1) {
		switch c := sql[at[0]]; {
		case c == '(':
			open = append(open, at[1])
		case c == ')' && len(open) == 1:
			return splitArguments(sql[open[0]:at[0]])
		case c == ')' && len(open) > 1:
			open = open[:len(open)-1]
		}
	}
	return nil
}

// qualifiedName matches a name of several parts, with the surrounding words that show its role. It
// also matches string literals and single names, so that nothing is matched inside them.
var qualifiedName = regexp.MustCompile(textPattern + `|(FROM )?(` + namePattern + `)\.(` + namePattern + `)(\.| AS | FINAL\b)?|` + namePattern)

// namesTable reports whether a query names a table together with its database, which is how the
// server prints every table name.
func namesTable(query string, table tableName) bool {
	return slices.ContainsFunc(qualifiedName.FindAllStringSubmatch(query, -1), func(parts []string) bool {
		return table == tableName{unquote(parts[2]), unquote(parts[3])}
	})
}

// replaceTable replaces a table in a query with a subquery. ok is false unless the query names the
// table exactly once, after a FROM.
func replaceTable(query string, table tableName, subquery string) (replaced string, ok bool) {
	sources, others := 0, 0
	replaced = qualifiedName.ReplaceAllStringFunc(query, func(match string) string {
		parts := qualifiedName.FindStringSubmatch(match)
		before, database, name, after := parts[1], parts[2], parts[3], parts[4]
		switch {
		case table != tableName{unquote(database), unquote(name)}:
			return match
		case after == ".": // a column follows
			return before + name + after
		case before == "":
			others++
			return match
		}
		sources++
		if after == " AS " {
			name = "" // it has an alias
		}
		return "FROM (" + subquery + ") AS " + name
	})
	return replaced, sources == 1 && others == 0
}

// splitArguments splits SQL at the commas outside brackets and quotes. It returns at least one
// argument.
func splitArguments(sql string) (arguments []string) {
	depth, from := 0, 0
	for i := 0; i < len(sql); i++ {
		switch sql[i] {
		case '\'', '`':
			_, rest := cutName(sql[i:])
			i = len(sql) - len(rest) - 1
		case '(', '[':
			depth++
		case ')', ']':
			depth--
		case ',':
			if depth == 0 {
				arguments = append(arguments, strings.TrimSpace(sql[from:i]))
				from = i + 1
			}
		}
	}
	return append(arguments, strings.TrimSpace(sql[from:]))
}

// cutName removes a leading quoted string, or the name that precedes a member's type, and returns
// it unquoted.
func cutName(sql string) (name, rest string) {
	if sql == "" || (sql[0] != '\'' && sql[0] != '`') {
		if at := strings.IndexAny(sql, " ("); at > 0 && sql[at] == ' ' {
			return sql[:at], sql[at:]
		}
		return "", sql
	}
	var plain []byte
	i := 1
	for ; i < len(sql) && sql[i] != sql[0]; i++ {
		c := sql[i]
		if c == '\\' && i+1 < len(sql) {
			i++
			if c = sql[i]; strings.IndexByte("0bfnrt", c) >= 0 {
				c = "\x00\b\f\n\r\t"[strings.IndexByte("0bfnrt", c)]
			}
		}
		plain = append(plain, c)
	}
	return string(plain), sql[min(i+1, len(sql)):]
}
