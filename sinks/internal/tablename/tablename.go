// Package tablename derives the name of each record's table from a pattern such as events_{topic}.
package tablename

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/sourcetable"
	"forebay/sinks/mapping"
)

// MaxBytes bounds a name.
const MaxBytes = 512

// ErrTombstone leaves out a tombstone, which has no source. The delete before it had one.
var ErrTombstone = errors.New("the tombstone has no source from which to derive a table name, so it is skipped")

// Pattern gives the table of each record. One goroutine uses it at a time.
type Pattern struct {
	// Rewrite may be set to check the value of each expression, and to change it in place. Its error
	// refuses the record.
	Rewrite func(value []byte) error

	// texts holds the literal text before, between and after the expressions. The expressions are
	// the columns of the program.
	texts   []string
	program *mapping.Program
	rows    sinks.Rows
	name    []byte
}

// Split returns the expressions of a pattern, and the literal text before, between and after them.
func Split(pattern string) (texts, expressions []string, _ error) {
	for {
		text, rest, found := strings.Cut(pattern, "{")
		texts = append(texts, text)
		if !found {
			return texts, expressions, nil
		}
		end := closingBrace(rest)
		if end < 0 {
			return nil, nil, errors.New("an opening { has no matching }")
		}
		expressions = append(expressions, rest[:end])
		pattern = rest[end+1:]
	}
}

// closingBrace returns the index of the } that ends an expression, or -1.
func closingBrace(s string) int {
	var quote byte
	for i, depth := 0, 0; i < len(s); i++ {
		switch c := s[i]; {
		case quote != 0 && quote != '`' && c == '\\':
			i++
		case c == quote:
			quote = 0
		case quote != 0:
		case c == '"' || c == '\'' || c == '`':
			quote = c
		case c == '{':
			depth++
		case c == '}' && depth == 0:
			return i
		case c == '}':
			depth--
		}
	}
	return -1
}

// Compile takes the mapper of the sink, which may be nil.
func Compile(pattern string, mapper sinks.Mapper) (*Pattern, error) {
	texts, expressions, err := Split(pattern)
	if err != nil {
		return nil, err
	}
	var columns []mapping.Column
	for i, expression := range expressions {
		columns = append(columns, mapping.Column{Name: fmt.Sprint("table ", i+1), Value: expression})
	}
	program, err := mapping.OfSameEvents(mapper, columns)
	if err != nil {
		var reasons []string
		sinks.EachSetting(err, func(_ string, reason error) { reasons = append(reasons, reason.Error()) })
		return nil, fmt.Errorf("an expression in {…} does not compile: %s", strings.Join(reasons, "; "))
	}
	rows := sinks.Rows{ColumnsOnly: true, Key: slices.Repeat([]bool{true}, len(columns)), KeyNames: program.Columns()}
	return &Pattern{texts: texts, program: program, rows: rows}, nil
}

// Example returns the name that results if each expression gives "x".
func (p *Pattern) Example() string { return strings.Join(p.texts, "x") }

// SourceBlock returns the source block of the last record, if the pattern reads it from the event.
func (p *Pattern) SourceBlock() []byte { return sourcetable.BlockOf(p.program) }

// Clone returns a Pattern for another goroutine, or nil for nil.
func (p *Pattern) Clone() *Pattern {
	if p == nil {
		return nil
	}
	c := &Pattern{Rewrite: p.Rewrite, texts: p.texts, program: p.program.Clone(), rows: p.rows}
	c.rows.List = nil
	return c
}

// Fetching is [Pattern.Of] that first fetches the schemas which the expressions need. Its errors are those
// of [sinks.Apply].
func (p *Pattern) Fetching(ctx context.Context, rec *record.Record) (name []byte, refused, err error) {
	for {
		if name, refused = p.Of(rec); refused == nil {
			return name, nil, nil
		}
		missing, ok := errors.AsType[sinks.Missing](refused)
		if !ok {
			return nil, refused, nil
		}
		if err := missing.Fetch(ctx); err != nil {
			return nil, nil, fmt.Errorf("resolving the table name for %s/%d offset %d: %w", rec.Topic, rec.Partition, rec.Offset, err)
		}
	}
}

// Of returns the name of a record's table. It is valid until the next call. An error refuses the
// record, unless it is a [sinks.Missing].
func (p *Pattern) Of(rec *record.Record) ([]byte, error) {
	p.rows.List = p.rows.List[:0]
	// Only a delete needs its key to be read.
	p.rows.DeleteOnNil = rec.Value == nil || p.program.GivesChanges()
	p.rows.Keyed = p.rows.DeleteOnNil
	if err := p.program.MapRows(rec, &p.rows); err != nil {
		return nil, err
	}
	if len(p.rows.List) == 0 {
		return nil, ErrTombstone
	}
	p.name = append(p.name[:0], p.texts[0]...)
	for i, part := range p.rows.List[0].Cells {
		switch part.Class {
		case typed.Text, typed.Bytes, typed.Int:
			if err := p.appendValue(&part); err != nil {
				return nil, err
			}
		default:
			if rec.Value == nil {
				return nil, errors.New("cannot derive a table name for a tombstone, because an expression in the table setting needs the record's value: " +
					"derive the name from the topic, the key or a header")
			}
			return nil, errors.New("an expression in the table setting returned neither text nor an integer")
		}
		p.name = append(p.name, p.texts[i+1]...)
	}
	if len(p.name) > MaxBytes {
		return nil, fmt.Errorf("the table name is longer than %d bytes", MaxBytes)
	}
	return p.name, nil
}

func (p *Pattern) appendValue(v *typed.Value) error {
	start := len(p.name)
	if p.name = v.AppendText(p.name); p.Rewrite == nil {
		return nil
	}
	return p.Rewrite(p.name[start:])
}
