package dbengine

import (
	"fmt"
	"strings"
)

// The families of PostgreSQL's types.
const (
	postgresIntegers = "int2 int4 int8 oid"
	postgresNumbers  = postgresIntegers + " numeric money"
	postgresFloats   = "float4 float8"
	postgresTexts    = "text varchar"
	postgresStrings  = postgresTexts + " bpchar name citext xml ltree"
	postgresJSON     = "json jsonb"
	postgresMoments  = "timestamp timestamptz"
	// postgresKeys may be a part of a key if both columns have the same type.
	postgresKeys = "bool bpchar bytea cidr citext date inet ltree macaddr name time timestamp timestamptz uuid"
)

func (p *postgres) Compare(source, copied *Column, inUTC bool) (Comparison, bool) {
	s, c := p.Quote(source.Name), p.Quote(copied.Name)
	if among(source.base, "vector halfvec") && copied.isArray && among(copied.base, postgresFloats) {
		return forms(s+"::float4[]", c+"::float4[]")
	}
	templates, ok := postgresForms(source, copied, inUTC)
	if !ok || source.isArray != copied.isArray {
		return Comparison{}, false
	}
	if source.isArray && templates.Source == "@" && templates.Copy == "@" {
		return forms(s, c)
	}
	if source.isArray {
		const each = "CASE WHEN @ IS NOT NULL THEN concat(array_dims(@), ARRAY(SELECT %s FROM unnest(@) AS u (e))) END"
		array := func(element, column string) string {
			return fill(fmt.Sprintf(each, fill(element, "u.e")), column)
		}
		return forms(array(templates.Source, s), array(templates.Copy, c))
	}
	how := Comparison{Source: fill(templates.Source, s), Copy: fill(templates.Copy, c), Key: postgresKey(source, copied)}
	if how.Key != nil {
		how.Key.Source = KeyColumn{Column: s, Sort: s, Text: "concat(" + how.Source + ")"}
		how.Key.Copy = KeyColumn{Column: c, Sort: c, Text: "concat(" + how.Copy + ")"}
		how.Key.Literal = p.Literal
	}
	return how, true
}

// postgresForms returns templates in which @ stands for the column, or for an element of an array.
func postgresForms(source, copied *Column, inUTC bool) (Comparison, bool) {
	both := func(family string) bool { return among(source.base, family) && among(copied.base, family) }
	isString := func(c *Column) bool { return c.isEnum || among(c.base, postgresStrings) }
	hasFixedScale := source.base == "numeric" && source.Declared == copied.Declared && strings.HasPrefix(source.Declared, "numeric(")
	own := postgresOwnForm(source.base)
	switch {
	case both(postgresIntegers), hasFixedScale:
		return forms("@", "@")
	case both(postgresNumbers):
		return forms("trim_scale(@::numeric)", "trim_scale(@::numeric)")
	case both(postgresFloats):
		return forms("@", "@::"+source.base)
	case source.base == copied.base, both(postgresJSON), both("bit varbit"):
		return forms(own, own)
	case isString(source) && isString(copied) && copied.base == "bpchar":
		return forms("rtrim(@::text)", "@::text")
	case isString(source) && isString(copied):
		return forms("@", "@")
	case both(postgresMoments) && inUTC:
		return forms("@::timestamptz", "@::timestamptz")
	case source.base == "bit" && copied.base == "bool":
		return forms("@::text", "@::int::text")
	case among(copied.base, postgresJSON):
		return postgresFormsInJSON(source)
	case among(copied.base, postgresTexts) && among(source.base, "bit varbit"):
		return forms("@", "@::varbit")
	case among(copied.base, postgresTexts) && source.baseSchema == "pg_catalog" && !among(source.base, "bytea money"):
		return forms(own, fill(own, `@::"`+source.base+`"`))
	}
	return Comparison{}, false
}

// postgresOwnForm removes the differences between equal values of one type.
func postgresOwnForm(base string) string {
	switch base {
	case "numeric":
		return "trim_scale(@)"
	case "json", "jsonb":
		return "@::jsonb"
	case "bpchar":
		return "@::text"
	case "interval":
		return "justify_interval(@)"
	case "timetz": // Debezium converts it to UTC
		return "(@ AT TIME ZONE 'UTC')"
	}
	return "@"
}

// postgresFormsInJSON compares a value with the object that Debezium sends for it.
func postgresFormsInJSON(source *Column) (Comparison, bool) {
	switch source.base {
	case "hstore":
		return forms("@::jsonb", "@::jsonb")
	case "point":
		return forms("@", "point((@->>'x')::float8, (@->>'y')::float8)")
	case "geometry", "geography":
		return forms(source.baseSchema+".st_srid(@) || ':' || lower(@::text)",
			"coalesce(@->>'srid', '0') || ':' || encode(decode(@->>'wkb', 'base64'), 'hex')")
	}
	return Comparison{}, false
}

// postgresKey returns nil unless the comparable form of a value finds that value in both columns.
func postgresKey(source, copied *Column) *KeyPart {
	both := func(family string) bool { return among(source.base, family) && among(copied.base, family) }
	isWritten := source.isEnum || among(source.base, postgresTexts+" bpchar citext name uuid")
	switch {
	case both(postgresIntegers + " numeric"):
		return &KeyPart{SameOrder: true, AsInEvents: among(source.base, postgresIntegers)}
	case both(postgresTexts), source.base == copied.base && among(source.base, postgresKeys):
		return &KeyPart{SameOrder: source.collation == copied.collation, AsInEvents: isWritten}
	case isWritten && among(copied.base, postgresTexts), source.isEnum && copied.isEnum:
		return &KeyPart{AsInEvents: true}
	}
	return nil
}
