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
	// momentType shows a time without a zone as it was written.
	momentType = "DateTime64(6, 'UTC')"
)

// newColumn is a column that addColumns adds, or that a proposed table has.
type newColumn struct {
	name string
	// values sums up what it must hold.
	values infer.Values
	// field is set if the column takes only that spelling, and may be widened.
	field string
	// notNull is true for a part of the key, and for what the sink itself fills.
	notNull bool
}

func (c newColumn) sqlType() string {
	kind := c.values.Kind
	if strings.Contains(c.name, ".") && colkind.Of(kind) == colkind.Array { // it would join a Nested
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

// madeFor returns the field in a column's comment, or "". A renamed column has none.
func (c *resultRow) madeFor() string {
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
