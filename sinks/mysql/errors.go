package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"

	"forebay/internal/record"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/sqlsink"
)

// Numbers of the server's errors.
const (
	errNoFile         = 1017
	errNoAccess       = 1044
	errNoLogin        = 1045
	errNoDatabase     = 1049
	errTableExists    = 1050
	errNameTooLong    = 1059
	errColumnExists   = 1060
	errDuplicate      = 1062
	errWrongTableName = 1103
	errTooLarge       = 1264
	errWrongValue     = 1292
	errNoBaseTable    = 1347
	errOutOfRange     = 1690
	errPathTooLong    = 1860
	errNeedsTLS       = 3159
)

const adviceNoIDs = "the table has run out of IDs, so the batch will be retried: widen its AUTO_INCREMENT column"

// errOtherKey means that a statement has failed so as not to change the row of another key.
var errOtherKey = errors.New("a row with a different key has the same value in a unique index")

// serverError is an error of the server. Its text marks what may quote a record.
type serverError struct {
	number uint16
	text   string
	// said is the server's own message. It may quote a record.
	said string
}

func (e *serverError) Error() string { return e.text }

// numberOf returns the number of a server's error, or 0.
func numberOf(err error) uint16 {
	if e, ok := errors.AsType[*serverError](err); ok {
		return e.number
	}
	return 0
}

// unlessRefused returns nil if the server refused a statement and the connection still works. It
// returns any other error unchanged.
func unlessRefused(err error) error {
	if numberOf(err) != 0 && !sqlsink.Lost.Is(err) {
		return nil
	}
	return err
}

// classify gives an error of the driver its fault and its advice. writing is true for a statement
// that carries rows.
func classify(ctx context.Context, err error, writing bool) error {
	var e *mysql.MySQLError
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("the server did not respond: %w", context.Cause(ctx))
	case !errors.As(err, &e):
		return sqlsink.Lost.Mark(fmt.Errorf("lost the connection to the server: %w", err))
	}
	state := string(e.SQLState[:])
	with := func(advice string, mayQuote bool) error {
		said := e.Message
		if writing && mayQuote {
			said = record.Private(said)
		}
		return &serverError{e.Number, fmt.Sprintf("%s (error %d): %s", advice, e.Number, said), e.Message}
	}
	if advice := adviseLimit(e); advice != "" {
		return with(advice, false)
	}
	switch e.Number {
	case 1053, 1317, 1927, 3169, 4031: // shutdown, KILL or a timeout
		return sqlsink.Lost.Mark(with("the server terminated the connection or the statement", false))
	case 1213:
		return sqlsink.Deadlock.Mark(with("deadlock with another transaction that writes the same rows; the batch will be retried", false))
	case 1205:
		return sqlsink.LockWait.Mark(with("timed out waiting for a lock that another transaction holds; the batch will be retried, and SHOW PROCESSLIST shows the other transaction", false))
	case 1684:
		return sqlsink.LockWait.Mark(with("another connection is altering the table; the batch will be retried", false))
	case 3, 1021, 1114:
		return with("the server's disk is full; the batch will be retried until space is available", false)
	case errNoAccess, 1142, 1143, 1227, 1370:
		return &serverError{e.Number, fmt.Sprintf("%s (error %d): %s", e.Message, e.Number, sqlsink.LacksPrivilege), e.Message}
	case 1290, 1792, 1836:
		return with("the server is read-only, so the batch will be retried: use the address of the primary", false)
	case 167, 1467:
		return with(adviceNoIDs, false)
	case 1526, 1591:
		return sqlsink.NoPartition(with("the table has no partition for the row", true))
	case 1146:
		return sqlsink.NoTable.Mark(with("a table does not exist", false))
	case 1052, 1054, 1064, 1305, 1364, 1582, 1630, 3105: // unknown names, syntax, no default
		if writing {
			return sqlsink.Misfit.Mark(with("the server rejected the sink's statement: check the update setting and the table's columns", e.Number == 1064))
		}
	}
	switch {
	case strings.HasPrefix(state, "08"):
		return sqlsink.Lost.Mark(with("the server terminated the connection", false))
	case writing && e.Number == errOutOfRange && strings.Contains(e.Message, overflow):
		return sqlsink.BadRow.Mark(errOtherKey)
	case writing && e.Number == errDuplicate:
		return sqlsink.BadRow.Mark(with("the row duplicates an existing key in a unique index", true))
	case writing && blamesRow(e.Number, state):
		return sqlsink.BadRow.Mark(with("the table rejected the row", true))
	case writing && state != "HY001": // that is a lack of memory
		return &record.UnexplainedError{Err: with("the server returned an error", true)}
	}
	return with("the server returned an error", true)
}

// nameOverflow adds the column to the report of a numeric overflow. The server's message names the
// column or quotes its expression, but that message is hidden from callers who may not see records.
func nameOverflow(t *sqlsink.Table, err error) error {
	e, fromServer := errors.AsType[*serverError](err)
	if !fromServer || !sqlsink.BadRow.Is(err) {
		return err
	}
	var columns []string
	for _, c := range t.Stored.Columns {
		isTotal := slices.ContainsFunc(t.Columns, func(written sqlsink.Column) bool { return written.Name == c.Name && written.Update != "" })
		named := e.number == errTooLarge && strings.Contains(e.said, "'"+c.Name+"'")
		computed := e.number == errOutOfRange && isTotal && strings.Contains(e.said, "."+quote(c.Name))
		if named || computed {
			columns = append(columns, c.Name)
		}
	}
	return bykey.Overflow(columns, err)
}

// blamesRow tells whether a row is at fault. Each of these errors undoes only its statement.
// In doubt the row is not blamed, because a refusal may drop it.
func blamesRow(number uint16, state string) bool {
	switch number {
	case 1118, 1644, 3819: // too large, SIGNAL, CHECK
		return true
	case 1265, 1267, 1270, 1271, 1300, 1366, 1411, 3854, 3988: // wrong for the type or the charset
		return true
	case 3033, 3034, 3038, 3516, 3548, 3643: // a geometry, or its reference system
		return true
	case 3751, 3905, 3906, 6136: // too large for an index on an expression or a list; not a vector
		return true
	}
	return strings.HasPrefix(state, "22") || strings.HasPrefix(state, "23") || state == "45000"
}
