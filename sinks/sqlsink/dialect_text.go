package sqlsink

import "forebay/sinks/sqlsink/internal/sqlmodel"

// CheckExpression rejects text that could escape from its position in a statement, such as a second
// statement after a semicolon. quotes lists the characters that begin a quoted part, and parameters
// lists the characters that begin a placeholder.
func CheckExpression(e, quotes, parameters string) error {
	return sqlmodel.CheckExpression(e, quotes, parameters)
}

// CheckServerExpression is like [CheckExpression], for a database in which a backslash can escape a
// quote. It rejects all backslashes.
func CheckServerExpression(e, quotes, parameters string) error {
	return sqlmodel.CheckServerExpression(e, quotes, parameters)
}

// SplitType returns the name of an SQL type, in lower case and without its arguments, and the first
// argument or 0. For example, it returns "varchar" and 20 for "VARCHAR(20)".
func SplitType(sql string) (name string, first int) { return sqlmodel.SplitType(sql) }

// List calls each for every column, and joins the non-empty results with commas.
func List(columns []Column, each func(i int, c *Column) string) string {
	return sqlmodel.List(columns, each)
}

// SameName reports whether two names are equal, ignoring the case of ASCII letters.
func SameName(a, b string) bool { return sqlmodel.SameName(a, b) }

// LowerASCII converts the ASCII letters of s to lower case.
func LowerASCII(s string) string { return sqlmodel.LowerASCII(s) }

// Digest returns a short fingerprint of some names, for locks and marks.
func Digest(parts ...string) string { return sqlmodel.Digest(parts...) }
