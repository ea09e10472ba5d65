package planning

import (
	"bytes"
	"errors"
	"fmt"

	"forebay/internal/typed"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

var errLeadingZeros = errors.New("the text would lose its leading zeros: change the column's type to text or, if the value is a number, " +
	`set type = "int" or "decimal" for the column in mapping.columns`)

func isNumeric(c *sqlmodel.Column) bool {
	return c.Class == typed.Int || c.Class == typed.Decimal || c.Class == typed.Float
}

// isFieldText reports whether v is text as the producer wrote it, unchanged by any expression.
func isFieldText(l *sqlmodel.Layout, c *sqlmodel.Column, v *typed.Value) bool {
	if v.Class != typed.Text || v.Connect {
		return false
	}
	return l.HasFields && !l.HasChanges && sqlmodel.BindingOf(c).Expression == ""
}

// losesZeros reports whether v is a code such as "01234" that would lose its leading zeros, in a
// column that may be numeric only because the first records had numbers.
func losesZeros(l *sqlmodel.Layout, c *sqlmodel.Column, v *typed.Value) bool {
	if len(v.Bytes) <= 1 || v.Bytes[0] != '0' {
		return false
	}
	if !isNumeric(c) || !sqlmodel.TakesAnyType(c) {
		return false
	}
	return isFieldText(l, c, v) && len(bytes.TrimLeft(v.Bytes, "0123456789")) == 0
}

// advise adds a next step to the reason why a field's text does not fit its column.
func advise(l *sqlmodel.Layout, c *sqlmodel.Column, v *typed.Value, reason error) error {
	if !isFieldText(l, c, v) {
		return reason
	}
	switch {
	case len(v.Bytes) == 0 && !c.NotNull():
		return c.Refuse(errors.New(`the text is empty: to store NULL instead, define the column in mapping.columns with a value such as ` +
			`'json(value).FIELD == "" ? nil : json(value).FIELD'`))
	case isNumeric(c):
		return fmt.Errorf("%w; to store such values, change the column's type in the table", reason)
	}
	return reason
}

// errNoKey is the reason to refuse a row without a value for a column of the key.
func errNoKey(l *sqlmodel.Layout, c *sqlmodel.Column) error {
	err := bykey.NoKey(c.Name)
	if len(l.Target.Key) == 0 && sqlmodel.StoredOf(c) != nil && sqlmodel.StoredOf(c).HasDefault {
		return fmt.Errorf("%w: if the database generates this column, set key to the columns of another unique index", err)
	}
	return err
}
