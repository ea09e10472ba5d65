package sqlsink

import "forebay/sinks/sqlsink/internal/model"

// CheckExpression refuses text that could escape from its place in a statement, such as a second
// statement after a semicolon. quotes lists the characters that begin a quoted part, and
// parameters those that begin a parameter.
func CheckExpression(e, quotes, parameters string) error {
	return model.CheckExpression(e, quotes, parameters)
}

// CheckServerExpression is CheckExpression for a database in which a backslash can hide a quote.
func CheckServerExpression(e, quotes, parameters string) error {
	return model.CheckServerExpression(e, quotes, parameters)
}

// SplitType returns the name of an SQL type in lower case and without its arguments, and its first
// argument or 0. So "VARCHAR(20)" gives "varchar" and 20.
func SplitType(sql string) (name string, first int) { return model.SplitType(sql) }

// List builds one text per column, and joins the texts with commas. It skips empty texts.
func List(columns []Column, each func(i int, c *Column) string) string {
	return model.List(columns, each)
}

// SameName compares two names, ignoring the case of ASCII letters.
func SameName(a, b string) bool { return model.SameName(a, b) }

// LowerASCII puts the ASCII letters of s in lower case.
func LowerASCII(s string) string { return model.LowerASCII(s) }

// Digest returns a short fingerprint of some names, for locks and marks.
func Digest(parts ...string) string { return model.Digest(parts...) }
