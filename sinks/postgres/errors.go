package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"forebay/internal/record"
	"forebay/sinks/sqlsink"
)

const (
	stateNoPrivilege = "42501"
	stateDuplicate   = "23505"
)

// serverError is an error of the server. Its text marks what may quote a record.
type serverError struct{ state, text string }

func (e *serverError) Error() string { return e.text }

// stateOf returns the SQLSTATE of an error, or "".
func stateOf(err error) string {
	var e *serverError
	if errors.As(err, &e) {
		return e.state
	}
	return ""
}

// classify gives an error of the driver its fault and its advice. writing is true for a statement
// that carries rows.
func classify(ctx context.Context, err error, writing bool) error {
	var e *pgconn.PgError
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("the server did not answer: %w", context.Cause(ctx))
	case !errors.As(err, &e):
		return sqlsink.Lost.Mark(fmt.Errorf("the connection broke: %w", err))
	}
	said := e.Message
	if writing && mayQuote(e) {
		said = record.Private(said)
	}
	with := func(advice string) error {
		return &serverError{e.Code, fmt.Sprintf("%s (SQLSTATE %s): %s", advice, e.Code, said)}
	}
	switch {
	case e.SeverityUnlocalized == "FATAL" || e.SeverityUnlocalized == "PANIC":
		return sqlsink.Lost.Mark(with("the server ended the connection"))
	case writing && blamesRow(e) && e.ConstraintName != "":
		return sqlsink.BadRow.Mark(with(fmt.Sprintf("the row breaks constraint %q", e.ConstraintName)))
	case writing && blamesRow(e) && e.ColumnName != "":
		return sqlsink.BadRow.Mark(with(fmt.Sprintf("column %q refuses the row", e.ColumnName)))
	case writing && blamesRow(e):
		return sqlsink.BadRow.Mark(with("the table refuses the row"))
	case e.Code == "40P01":
		return sqlsink.Deadlock.Mark(with("another transaction writes the same rows, and the batch is tried again"))
	case e.Code == "55P03":
		return sqlsink.LockWait.Mark(with("another transaction holds a lock, and the batch is tried again: pg_stat_activity shows which"))
	case e.Code == "53100":
		return with("the server's disk is full, and the batch is tried again until there is room")
	case e.Code == "2200H":
		return with("a sequence is at its end, and the batch is tried again: widen it and its column")
	case e.Code == stateNoPrivilege:
		return with("the user lacks a privilege, and the sink goes on once it is granted")
	case e.Code == "42P01" && !writing:
		return sqlsink.NoTable.Mark(with("a table is missing"))
	case writing && (strings.HasPrefix(e.Code, "42") || e.Code == "0A000"):
		return sqlsink.Misfit.Mark(with("the server does not take the sink's statement: check update and types"))
	}
	return with("the server failed")
}

// mayQuote tells whether the error of a statement with rows may hold a value. An error with a
// position is about the statement's text, which has no values.
func mayQuote(e *pgconn.PgError) bool {
	if blamesRow(e) || strings.Contains(e.Where, "function") {
		return true
	}
	switch e.Code[:min(2, len(e.Code))] {
	case "08", "25", "28", "40", "53", "55", "57", "58":
		return false
	}
	return e.Position == 0 && e.Code != stateNoPrivilege
}

// valueParsers are the server's source files that report a bad value as a bad statement, or as an
// internal error.
var valueParsers = []string{"tsquery.c", "tsvector_parser.c", "jsonpath_scan.l", "jsonpath_gram.y", "ltree_io.c", "ltxtquery_io.c", "hstore_io.c"}

// blamesRow tells whether a row is at fault, and not the server, the table or the sink. In doubt
// the row is not blamed, because a refusal may drop it.
func blamesRow(e *pgconn.PgError) bool {
	switch e.Code {
	case "22P03", "22P04", "2200H": // the format of COPY; the end of a sequence
		return false
	case "42601", "42622", "0A000", "XX000":
		return slices.Contains(valueParsers, e.File)
	case stateNoPrivilege: // a policy of row security
		return e.Routine == "ExecWithCheckOptions"
	case "54000": // a row or a key is too large, unless the server is out of ids or of blocks
		return !strings.HasPrefix(e.Routine, "GetNew") && !strings.HasPrefix(e.Routine, "md")
	case "54001", "21000": // a document is too deep; the table treats two keys as equal
		return true
	}
	switch e.Code[:min(2, len(e.Code))] {
	case "22", "23", "27", "44", "P0":
		return true
	case "08", "25", "28", "40", "42", "53", "55", "57", "58", "XX":
		return false
	}
	return e.Routine == "exec_stmt_raise" // a trigger with a code of its own
}
