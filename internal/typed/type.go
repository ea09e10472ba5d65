package typed

import (
	"strconv"
	"strings"
	"time"
)

// Type is the type of a column.
type Type struct {
	// SQL is the type as in a definition. Base is the dialect's name for it, without arguments.
	SQL, Base string
	Class     Class
	// Limit is the most characters that a Text column holds, or 0.
	Limit int
	// Bits is the width of an Int or a Float. 0 means 64. For Bytes it is their greatest size, or
	// 0.
	Bits     int
	Unsigned bool
	// Digits and Places are those of a Decimal. With 0 digits it has any size. For a time, Places
	// counts the digits after the second.
	Digits, Places int
	// Exact is true if a value with more places is refused. Otherwise the destination rounds it.
	Exact bool
	// NonFinite is true if the column holds NaN and the infinities.
	NonFinite bool
	// AnyYear is true if times may lie outside the years 1 to 9999, up to 285,000 years from 1970.
	AnyYear bool
	// Element is the type of an array's elements, or nil. The sink converts each of them.
	Element *Type
}

// Arguments returns the numbers of a type such as DECIMAL(12,2). Without any, first is usual.
func Arguments(sql string, usual int) (first, second int) {
	_, arguments, found := strings.Cut(sql, "(")
	if !found {
		return usual, 0
	}
	arguments, _, _ = strings.Cut(arguments, ")")
	a, b, _ := strings.Cut(arguments, ",")
	first, _ = strconv.Atoi(strings.TrimSpace(a))
	second, _ = strconv.Atoi(strings.TrimSpace(b))
	return first, second
}

// Unit says what a number in a column for times counts.
type Unit string

// The units.
const (
	Seconds Unit = "s"
	Millis  Unit = "ms"
	Micros  Unit = "us"
	Nanos   Unit = "ns"
	Days    Unit = "days"
)

// Rules are what a mapping says about the values of one column. The zero value gives the rules of
// version 0.3.
type Rules struct {
	// Unit is "" if the column has none.
	Unit Unit
	// Zone is that of times which name none. Nil is UTC.
	Zone *time.Location
	// Strict is true under fields and unwrap. A number for a time then needs its Unit, and a
	// number keeps its spelling. Otherwise it counts milliseconds, and 1.50 is written as 1.5.
	Strict bool

	text TextRules
}

// TextRules say how columns read text. They are not exported as a part of [Rules], which users can import.
type TextRules struct {
	// JSON applies if Rules.Strict is true. Otherwise, text for a JSON column is always the document.
	JSON JSONText
	// DropsOffsets is true if a column without a time zone stores the date and time of a text as
	// they are written, whatever its offset.
	DropsOffsets bool
}

// TextRulesOf returns the part of some rules that applies to text.
func TextRulesOf(r *Rules) *TextRules { return &r.text }

// JSONText says what text means in a JSON column. The zero value means a string, but lets a [Watch]
// report text that is a document.
type JSONText string

// These are the values of mapping.jsonText.
const (
	TextIsString   JSONText = "string"
	TextIsDocument JSONText = "document"
)
