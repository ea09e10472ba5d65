package parquet

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const wantedTypes = "BOOLEAN, INT32, INT64, UINT64, FLOAT, DOUBLE, DECIMAL(digits,places), STRING, BYTES, FIXED(length), UUID, " +
	"JSON, TIMESTAMP, TIMESTAMP_MICROS, TIMESTAMP_LOCAL, DATE, TIME, ARRAY<type>, STRUCT<name: type, …> or MAP<type, type>"

// typeNamed also knows the names of Spark and DuckDB. It returns "" for an unknown one.
func typeNamed(name string) Type {
	for _, names := range [][]Type{
		{Boolean, "BOOL"},
		{Int32, "INT", "INTEGER", "SMALLINT", "TINYINT"},
		{Int64, "BIGINT", "LONG"},
		{Uint64, "UBIGINT"},
		{Float, "REAL"},
		{Double},
		{Decimal, "NUMERIC"},
		{String, "VARCHAR", "TEXT"},
		{Bytes, "BINARY", "BLOB"},
		{Fixed},
		{UUID},
		{JSON},
		{Timestamp},
		{TimestampMicros, "TIMESTAMPTZ", "TIMESTAMP_LTZ"},
		{TimestampLocal, "TIMESTAMP_NTZ", "DATETIME"},
		{Date},
		{Time},
		{Struct},
		{List, "ARRAY"},
		{Map},
	} {
		if slices.Contains(names, Type(strings.ToUpper(name))) {
			return names[0]
		}
	}
	return ""
}

var (
	// A name is a word, or stands in quotes. Within those, a quote is doubled.
	nameToken = regexp.MustCompile("[\\pL\\pN_]+|\"(?:[^\"]|\"\")+\"|`(?:[^`]|``)+`")
	anyToken  = regexp.MustCompile(nameToken.String() + `|\S`)
)

// ParseType reads an entry of the key "types". It takes Spark's spelling and DuckDB's:
//
//	ARRAY<STRUCT<sku: STRING NOT NULL, sizes: MAP<STRING, INT>>>
//	STRUCT(sku VARCHAR, sizes MAP(VARCHAR, INTEGER))[]
//
// An error's text goes after the name of the key.
func ParseType(text string) (Field, error) {
	p := typeParser{tokens: anyToken.FindAllString(text, -1)}
	f := p.field(0)
	if len(p.tokens) > 0 {
		p.fail("the end of the type")
	}
	if p.err == nil {
		p.err = f.check(0)
	}
	if p.err != nil {
		return Field{}, fmt.Errorf("invalid type %q: %w", text, p.err)
	}
	return f, nil
}

// typeParser keeps its first error, and has no tokens after that.
type typeParser struct {
	tokens []string
	err    error
}

func (p *typeParser) fail(want string) {
	switch {
	case p.err != nil:
	case len(p.tokens) == 0:
		p.err = fmt.Errorf("the type is incomplete: expected %s", want)
	default:
		p.err = fmt.Errorf("unexpected %q: expected %s", p.peek(), want)
	}
	p.tokens = nil
}

func (p *typeParser) peek() string {
	if len(p.tokens) == 0 {
		return ""
	}
	return p.tokens[0]
}

// skip passes over some tokens, if they come next.
func (p *typeParser) skip(tokens ...string) bool {
	found := len(p.tokens) >= len(tokens) && slices.EqualFunc(p.tokens[:len(tokens)], tokens, strings.EqualFold)
	if found {
		p.tokens = p.tokens[len(tokens):]
	}
	return found
}

// take passes over the next token, which must fit.
func (p *typeParser) take(fits bool, want string) {
	if !fits || !p.skip(p.peek()) {
		p.fail(want)
	}
}

func (p *typeParser) expect(token string) { p.take(p.peek() == token, strconv.Quote(token)) }

func (p *typeParser) field(depth int) Field {
	if depth > maxDepth && p.err == nil {
		p.tokens, p.err = nil, errTooDeep
	}
	f := Field{Type: typeNamed(p.peek())}
	p.take(f.Type != "", wantedTypes)
	switch f.Type {
	case Timestamp:
		if p.skip("WITH", "TIME", "ZONE") {
			f.Type = TimestampMicros
		}
	case Decimal:
		f.Digits, f.Places = p.numberAfter("(", "DECIMAL(digits,places)"), p.numberAfter(",", "DECIMAL(digits,places)")
		p.expect(")")
	case Fixed:
		f.Length = p.numberAfter("(", "FIXED(length)")
		p.expect(")")
	case Struct, List, Map:
		closing := map[string]string{"<": ">", "(": ")"}[p.peek()]
		p.take(closing != "", `"<" or "("`)
		f = p.parts(f.Type, depth+1)
		p.expect(closing)
	}
	for p.skip("[", "]") {
		f = listOf(f)
	}
	return f
}

func (p *typeParser) numberAfter(token, want string) int {
	p.take(p.peek() == token, want)
	n, err := strconv.Atoi(p.peek())
	p.take(err == nil, want)
	return n
}

// parts reads what stands between the brackets of a nested type.
func (p *typeParser) parts(typ Type, depth int) Field {
	switch typ {
	case List:
		return listOf(p.field(depth))
	case Map:
		key := p.field(depth)
		if key.nested() || slices.Contains([]Type{JSON, Float, Double}, key.Type) {
			p.fail("a key type such as STRING or INT64, not " + key.typeName())
		}
		p.expect(",")
		return mapOf(key, p.field(depth))
	}
	f := Field{Type: Struct}
	for more := true; more; more = p.skip(",") {
		name := p.name()
		p.skip(":")
		member := p.field(depth)
		member.Name, member.Required = name, p.skip("NOT", "NULL")
		f.Fields = append(f.Fields, member)
	}
	return f
}

func (p *typeParser) name() string {
	name := p.peek()
	p.take(nameToken.MatchString(name), "a member name")
	if p.err != nil {
		return ""
	}
	if quote := name[:1]; quote == `"` || quote == "`" {
		return strings.ReplaceAll(name[1:len(name)-1], quote+quote, quote)
	}
	return name
}
