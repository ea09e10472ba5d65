package dbengine

import (
	"fmt"
	"strings"
)

// The families of MySQL's types.
const (
	mysqlIntegers = "tinyint smallint mediumint int bigint year"
	mysqlNumbers  = mysqlIntegers + " decimal bit"
	mysqlTexts    = "char varchar tinytext text mediumtext longtext"
	mysqlStrings  = mysqlTexts + " enum set uuid inet4 inet6"
	mysqlBytes    = "binary varbinary tinyblob blob mediumblob longblob"
	mysqlDates    = "date datetime timestamp"
	mysqlShapes   = "geometry point linestring polygon multipoint multilinestring multipolygon geometrycollection geomcollection"
	// mysqlLarge are hashed one by one, because a function's result cannot exceed max_allowed_packet.
	mysqlLarge = "text mediumtext longtext blob mediumblob longblob json vector " + mysqlShapes
)

func (m mysql) Compare(source, copied *Column, inUTC bool) (Comparison, bool) {
	s, c := m.Quote(source.Name), m.Quote(copied.Name)
	how, ok := mysqlForms(source, copied, inUTC)
	how.Source, how.Copy = fill(how.Source, s), fill(how.Copy, c)
	if among(source.base, mysqlLarge) {
		how.Source, how.Copy = "SHA2("+how.Source+", 256)", "SHA2("+how.Copy+", 256)"
	}
	how.Key = m.keyPart(source, copied)
	return how, ok
}

// mysqlForms returns templates in which @ stands for the column.
func mysqlForms(source, copied *Column, inUTC bool) (Comparison, bool) {
	both := func(family string) bool { return among(source.base, family) && among(copied.base, family) }
	changesZone := (source.base == "timestamp") != (copied.base == "timestamp") && !inUTC
	switch {
	case both(mysqlNumbers):
		return forms(mysqlNumber(source), mysqlNumber(copied))
	case both("float double") && source.base == "float":
		return forms("@ + 0e0", "CAST(@ AS FLOAT) + 0e0")
	case both("float double"):
		return forms("@ + 0e0", "@ + 0e0")
	case both(mysqlStrings), both("json"):
		return forms(mysqlUTF8(source), mysqlUTF8(copied))
	case source.base == "json" && among(copied.base, mysqlTexts):
		return forms(mysqlUTF8(source), fill(mysqlUTF8(source), "CAST(@ AS JSON)"))
	case both(mysqlBytes), both(mysqlShapes), both("vector"):
		return forms("@", "@")
	case both(mysqlDates) && !changesZone:
		return forms(mysqlMoment(source), mysqlMoment(source))
	case both("time"):
		return forms("CAST(@ AS TIME(6))", "CAST(@ AS TIME(6))")
	case source.base == "bit" && among(copied.base, mysqlTexts):
		return forms(fmt.Sprintf("CONCAT('b', LPAD(BIN(@ + 0), %s, '0'))", strings.Trim(source.Declared, "bit()")), mysqlUTF8(copied))
	case among(source.base, mysqlShapes) && copied.base == "json":
		return forms("CONCAT(ST_SRID(@), ':', SUBSTRING(@, 5))",
			"CONCAT(IFNULL(NULLIF(@->>'$.srid', 'null'), 0), ':', FROM_BASE64(@->>'$.wkb'))")
	}
	return Comparison{}, false
}

// mysqlNumber removes the zeros that ZEROFILL and a decimal's scale add.
func mysqlNumber(c *Column) string {
	if c.base == "decimal" && !strings.Contains(c.Declared, ",0)") {
		return "TRIM(TRAILING '.' FROM TRIM(TRAILING '0' FROM @ + 0))"
	}
	return "@ + 0"
}

func mysqlUTF8(c *Column) string {
	if strings.HasPrefix(c.collation, "utf8") {
		return "CAST(@ AS BINARY)"
	}
	return "CAST(CONVERT(@ USING utf8mb4) AS BINARY)"
}

// mysqlMoment treats the zero of a TIMESTAMP as 1970-01-01, as Debezium does. That type cannot store
// this moment otherwise, so nothing is lost.
func mysqlMoment(source *Column) string {
	if source.base == "timestamp" {
		return "IF(@ = 0, 0, TIMESTAMPDIFF(MICROSECOND, '1970-01-01', @))"
	}
	return "CAST(@ AS DATETIME(6))"
}

// keyPart returns nil unless the text of a value finds that value in both columns.
func (m mysql) keyPart(source, copied *Column) *KeyPart {
	both := func(family string) bool { return among(source.base, family) && among(copied.base, family) }
	column := func(c *Column, text string) KeyColumn {
		name := m.Quote(c.Name)
		if among(c.base, "enum set") { // these sort by position, but compare with a literal as text
			return KeyColumn{Column: name, Sort: "CONCAT(" + name + ")", Text: fill(text, name)}
		}
		return KeyColumn{Column: name, Sort: name, Text: fill(text, name)}
	}
	as := func(text string) *KeyPart {
		return &KeyPart{Source: column(source, text), Copy: column(copied, text), Literal: m.Literal, SameOrder: true}
	}
	switch {
	case both(mysqlNumbers):
		return &KeyPart{
			Source: column(source, mysqlNumber(source)), Copy: column(copied, mysqlNumber(copied)),
			Literal: func(digits string) string { return digits }, SameOrder: true, AsInEvents: among(source.base, mysqlIntegers),
		}
	case both(mysqlStrings):
		part := as("CONVERT(@ USING utf8mb4)")
		part.SameOrder, part.AsInEvents = source.collation == copied.collation, true
		return part
	case both(mysqlBytes):
		part := as("HEX(@)")
		part.Literal = func(digits string) string { return "X'" + digits + "'" }
		return part
	case both("date"):
		return as("@")
	case both("datetime timestamp"):
		part := as("CAST(@ AS DATETIME(6))")
		part.NeedsUTC = source.base == "timestamp"
		return part
	}
	return nil
}
