package sqlmodel

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// CheckExpression rejects text that could escape from its position in a statement, such as a second
// statement after a semicolon. quotes lists the characters that begin a quoted part, and parameters
// lists the characters that begin a placeholder.
func CheckExpression(e, quotes, parameters string) error {
	depth := 0
	for i := 0; i < len(e); i++ {
		switch c := e[i]; {
		case strings.IndexByte(quotes, c) >= 0:
			closing := c
			if c == '[' {
				closing = ']'
			}
			end := strings.IndexByte(e[i+1:], closing)
			if end < 0 {
				return fmt.Errorf("unterminated %c", c)
			}
			i += end + 1 // a doubled quote starts the next quoted part
		case c == '(':
			depth++
		case c == ')':
			depth--
			if depth < 0 {
				return errors.New("unmatched closing parenthesis")
			}
		case c == ';' || c == 0:
			return errors.New("expected a single expression")
		case strings.IndexByte(parameters, c) >= 0:
			return fmt.Errorf("parameter placeholders (%c) are not allowed", c)
		case strings.HasPrefix(e[i:], "--") || strings.HasPrefix(e[i:], "/*"):
			return errors.New("SQL comments are not allowed")
		}
	}
	if depth != 0 {
		return errors.New("missing closing parenthesis")
	}
	if strings.TrimSpace(e) == "" {
		return errors.New("the expression is empty")
	}
	return nil
}

// CheckServerExpression is like [CheckExpression], for a database in which a backslash can escape a
// quote. It rejects all backslashes.
func CheckServerExpression(e, quotes, parameters string) error {
	if strings.ContainsAny(e, "\\\x00") {
		return errors.New("backslashes and zero bytes are not allowed")
	}
	return CheckExpression(e, quotes, parameters)
}

var typeArguments = regexp.MustCompile(`\s*\(\s*(\d*)[^)]*\)`)

// SplitType returns the name of an SQL type, in lower case and without its arguments, and the first
// argument or 0. For example, it returns "varchar" and 20 for "VARCHAR(20)".
func SplitType(sql string) (name string, first int) {
	if match := typeArguments.FindStringSubmatch(sql); match != nil {
		first, _ = strconv.Atoi(match[1])
	}
	return strings.Join(strings.Fields(LowerASCII(typeArguments.ReplaceAllString(sql, ""))), " "), first
}

// List calls each for every column, and joins the non-empty results with commas.
func List(columns []Column, each func(i int, c *Column) string) string {
	var parts []string
	for i := range columns {
		if part := each(i, &columns[i]); part != "" {
			parts = append(parts, part)
		}
	}
	return strings.Join(parts, ", ")
}
