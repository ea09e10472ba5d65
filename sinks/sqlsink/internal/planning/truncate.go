package planning

import (
	"forebay/internal/typed"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// MarkDeleted sets v to the value that the softDelete column has in a deleted row.
func MarkDeleted(l *sqlmodel.Layout, flag *sqlmodel.Column, v *typed.Value) error {
	return fitFlag(l, flag, v, true)
}
