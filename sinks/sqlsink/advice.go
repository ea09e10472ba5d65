package sqlsink

import (
	"bytes"
	"errors"
	"fmt"

	"forebay/sinks/internal/bykey"
)

var errLeadingZeros = errors.New("the text would lose its leading zeros: change the column's type to text or, if the value is a number, " +
	`set type = "int" or "decimal" for the column in mapping.columns`)

func (c *Column) holdsNumbers() bool { return c.Class == Int || c.Class == Decimal || c.Class == Float }

// isFieldText tells whether v is a text as a producer wrote it, and no expression has seen it.
func (l *layout) isFieldText(c *Column, v *Value) bool {
	return v.Class == Text && l.fields && !l.changes && !v.Connect && c.expression == ""
}

// losesZeros tells whether v is a code such as "01234", for a column that may hold numbers only
// because the first records had some.
func (l *layout) losesZeros(c *Column, v *Value) bool {
	return len(v.Bytes) > 1 && v.Bytes[0] == '0' && c.holdsNumbers() && c.takesAnyType() && l.isFieldText(c, v) &&
		len(bytes.TrimLeft(v.Bytes, "0123456789")) == 0
}

// advise adds what helps to the reason why a field's text does not fit its column.
func (l *layout) advise(c *Column, v *Value, reason error) error {
	switch {
	case !l.isFieldText(c, v):
	case len(v.Bytes) == 0 && !c.NotNull():
		return c.Refuse(errors.New(`the text is empty: to store NULL instead, define the column in mapping.columns with a value such as ` +
			`'json(value).FIELD == "" ? nil : json(value).FIELD'`))
	case c.holdsNumbers():
		return fmt.Errorf("%w; to store such values, change the column's type in the table", reason)
	}
	return reason
}

// errNoKey is the reason to refuse a row without a value for a column of the key.
func (l *layout) errNoKey(c *Column) error {
	err := bykey.NoKey(c.Name)
	if len(l.target.Key) == 0 && c.stored != nil && c.stored.HasDefault {
		return fmt.Errorf("%w: if the database generates this column, set key to the columns of another unique index", err)
	}
	return err
}
