package clickhouse

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"forebay/internal/typed/infer"
	"forebay/sinks"
)

const (
	// wideDecimal is the type for numbers of no stated size.
	wideDecimal           = "Decimal(76, 30)"
	maxDigits, widePlaces = 76, 30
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
	if strings.Contains(c.name, ".") && strings.HasSuffix(kind, "[]") { // it would join a Nested
		kind = "json"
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

// typeFor returns the type that holds a kind of package sinks without a loss. That is String for
// JSON, since the type JSON takes only objects, and changes them.
func typeFor(kind string, seen infer.Values) string {
	if element, isList := strings.CutSuffix(kind, "[]"); isList {
		return "Array(" + nullable(typeFor(element, seen)) + ")"
	}
	if digits, places, ok := sinks.ParseDecimalKind(kind); ok && digits > 0 && digits <= maxDigits && places >= 0 && places <= digits {
		return fmt.Sprintf("Decimal(%d, %d)", digits, places)
	}
	if kind == sinks.KindDecimal && seen.Whole <= maxDigits-widePlaces && seen.Places <= widePlaces {
		return wideDecimal
	}
	// With Int32, a column could widen in two steps, and a slow lane could undo the second.
	types := map[string]string{
		"bool": "Bool", "int": "Int64", "int32": "Int64", sinks.KindUint: "UInt64", "float": "Float64",
		sinks.KindUUID: "UUID", sinks.KindDate: "Date32",
		"time": momentType, sinks.KindMillis: momentType, sinks.KindMicros: momentType, sinks.KindLocal: momentType,
	}
	return cmp.Or(types[kind], "String")
}
