package clickhouse

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"forebay/internal/typed/colkind"
	"forebay/internal/typed/infer"
	"forebay/internal/typed/widening"
)

const (
	// wideDecimal is the type for numbers of no stated size.
	wideDecimal           = "Decimal(76, 30)"
	maxDigits, widePlaces = widening.ClickHouseDigits, widening.ClickHousePlaces
	// momentType is the type for timestamps. It uses UTC, so a time without a zone is displayed as
	// it was written.
	momentType = "DateTime64(6, 'UTC')"
)

// newColumn is a column that addColumns adds, or that a proposed table has.
type newColumn struct {
	name string
	// values summarizes the values that the column must store.
	values infer.Values
	// field is set if the column accepts only that spelling of a field, and may be widened.
	field string
	// notNull is true for a key column, and for a column that the sink itself fills.
	notNull bool
}

func (c newColumn) sqlType() string {
	kind := c.values.Kind
	// An array with such a name would become part of a Nested.
	if strings.Contains(c.name, ".") && colkind.Of(kind) == colkind.Array {
		kind = colkind.JSON.Name()
	}
	sql := typeFor(kind, c.values)
	if !c.notNull {
		sql = nullable(sql)
	}
	return sql
}

// String returns the column's definition.
func (c newColumn) String() string {
	sql := c.sqlType()
	if c.field != "" {
		sql += " COMMENT 'forebay: field=" + url.QueryEscape(c.field) + "'"
	}
	return quote(c.name, "`") + " " + sql
}

var fieldComment = regexp.MustCompile(`forebay: field=(\S+)`)

// createdFor returns the field for which addColumns created a column, according to the column's
// comment. It returns "" if there is no such comment, or if the column has been renamed.
func (c *resultRow) createdFor() string {
	parts := fieldComment.FindStringSubmatch(c.Comment)
	if parts == nil {
		return ""
	}
	field, err := url.QueryUnescape(parts[1])
	if err != nil || strings.TrimRight(field, "_") != strings.TrimRight(c.Name, "_") {
		return ""
	}
	return field
}

func nullable(sql string) string {
	if strings.HasPrefix(sql, "Array(") {
		return sql
	}
	return "Nullable(" + sql + ")"
}

// typeFor returns the type that stores a kind without loss. That is String for JSON, because the type
// JSON accepts only objects, and changes them.
func typeFor(kind string, seen infer.Values) string {
	switch colkind.Of(kind) {
	case colkind.Array:
		element, _ := colkind.ElementOf(kind)
		return "Array(" + nullable(typeFor(element, seen)) + ")"
	case colkind.SizedDecimal:
		digits, places, ok := colkind.DigitsOf(kind)
		if ok && isValidDecimal(digits, places) {
			return fmt.Sprintf("Decimal(%d, %d)", digits, places)
		}
	case colkind.Decimal:
		if seen.Whole <= maxDigits-widePlaces && seen.Places <= widePlaces {
			return wideDecimal
		}
	case colkind.Bool:
		return "Bool"
	case colkind.Int, colkind.Int32: // an Int32 could widen in two steps, and a slow lane could undo the second
		return "Int64"
	case colkind.Uint:
		return "UInt64"
	case colkind.Float:
		return "Float64"
	case colkind.UUID:
		return "UUID"
	case colkind.Date:
		return "Date32"
	case colkind.RecordTime, colkind.Millis, colkind.Micros, colkind.Local:
		return momentType
	case colkind.Unknown, colkind.Any, colkind.String, colkind.Bytes, colkind.JSON, colkind.Clock, colkind.Interval:
		return "String"
	}
	return "String" // for a number that no Decimal can store
}

func isValidDecimal(digits, places int) bool {
	isValidPrecision := digits > 0 && digits <= maxDigits
	return isValidPrecision && places >= 0 && places <= digits
}
