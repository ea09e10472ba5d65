package mysql

import (
	"bytes"
	"cmp"
	"context"
	"database/sql/driver"

	"forebay/internal/typed"
	"forebay/sinks/sqlsink"
)

// The session's sql_mode consists of these two parts.
const (
	strictModes = "STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION,ERROR_FOR_DIVISION_BY_ZERO,NO_AUTO_VALUE_ON_ZERO"
	noZeroDates = "NO_ZERO_DATE,NO_ZERO_IN_DATE"
)

const zeroTimestamp = "0000-00-00 00:00:00"

// restoreZero turns the stand-ins that Debezium sends for the zero of a TIMESTAMP and a YEAR back into
// zeros. Both stand-ins are outside the range of their type, so they have no other meaning. That is not
// so for a DATE or a DATETIME, whose stand-in 1970-01-01 must therefore stay. v has been converted.
func restoreZero(t *typed.Type, v *typed.Value) {
	switch {
	case v.Class == typed.Time && v.Int == 0 && t.Base == "timestamp":
		*v = typed.OfText(zeroTimestamp)
	case v.Class == typed.Int && v.Int == 1900 && t.Base == "year":
		v.Int = 0
	}
}

// isZeroTimestamp also recognizes the server's spelling, which may have a fraction.
func isZeroTimestamp(v *typed.Value) bool {
	return v.Class == typed.Text && bytes.HasPrefix(v.Bytes, []byte(zeroTimestamp))
}

// allowZeroDates runs statements for which the server accepts zero dates, but is strict otherwise.
func allowZeroDates(ctx context.Context, c *conn, run func() error) error {
	if err := c.Exec(ctx, "SET SESSION sql_mode = '"+strictModes+"'"); err != nil {
		return err
	}
	err := run()
	if sqlsink.Lost.Is(err) || ctx.Err() != nil {
		return cmp.Or(err, context.Cause(ctx))
	}
	if failed := c.Exec(ctx, "SET SESSION sql_mode = '"+strictModes+","+noZeroDates+"'"); failed != nil {
		return sqlsink.Lost.Mark(failed) // the connection must not be used again
	}
	return err
}

// execRows runs a statement that carries rows, and classifies its error. If the server rejects a date of
// change events, execRows repeats the statement with zero dates allowed, because the date may come from
// restoreZero or from the stored row. That admits no other zero date, because Fit parses every date.
func execRows(ctx context.Context, c *conn, statement []byte) (result driver.Result, err error) {
	run := func() (err error) {
		result, err = c.raw.ExecContext(ctx, string(statement), nil)
		return classify(ctx, err, true)
	}
	if err = run(); numberOf(err) == errWrongValue && c.hasChanges {
		err = allowZeroDates(ctx, c, run)
	}
	return result, err
}
