package planning

import (
	"errors"

	"forebay/internal/typed"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

var errWrappedUnsigned = errors.New("the number is negative, which is how Debezium sends a BIGINT UNSIGNED of 2^63 or more: " +
	"set bigint.unsigned.handling.mode=precise in the connector, and take a new snapshot of the affected rows")

// isWrappedUnsigned reports whether a change event has a negative number for an unsigned 64-bit column.
// Neither a wider type nor the rest column may store that number, because it is not the source's value.
func isWrappedUnsigned(l *sqlmodel.Layout, c *sqlmodel.Column, v *typed.Value) bool {
	if !c.Unsigned || !l.HasChanges {
		return false
	}
	return c.Base == "bigint" && v.Class == typed.Int && v.Int < 0 && sqlmodel.TakesAnyType(c)
}
