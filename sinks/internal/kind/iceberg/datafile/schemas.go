package datafile

import (
	"errors"
	"fmt"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/internal/transform"
	"forebay/sinks/parquet"
)

// maxFits bounds the comparisons of columns and schemas that a shaper remembers.
const maxFits = 4096

// columnSchema is one version of the schema of a column's field.
type columnSchema struct {
	column int
	schema *typed.Schema
}

// schemaFit describes how well a nested column fits the values of one schema.
type schemaFit struct {
	// outgrows is true if addColumns adds or widens a part of the column for this schema.
	outgrows bool
	// settled is true if the values need no inspection, because the schema describes them
	// completely.
	settled  bool
	recoding *recoding
}

// schemaOf returns the schema of a field. With mapping.unwrap it returns nil, because nested fields
// are then stored as JSON text, as in earlier releases. A list of scalars is the exception: it is
// stored as a list, so its element type must grow with its schema.
func (l *layout) schemaOf(f *typed.Field) *typed.Schema {
	if !l.isCopy {
		return f.Schema
	}
	if _, isArray := colkind.ElementOf(f.Kind); !isArray {
		return nil
	}
	return f.Schema
}

// schemaAt returns the schema of the field that fills a column of the current row, or nil.
func (s *shaper) schemaAt(column int) *typed.Schema {
	if source := s.binder.Sources[column]; source != nil {
		return s.schemaOf(source)
	}
	return nil
}

// checkMaskedKey refuses a row whose key contains a masked field. Unlike the mapping, it also
// detects a field that matches a key column through a former name of the field or the column.
func (s *shaper) checkMaskedKey() (refused error) {
	for _, i := range s.key {
		if source := s.binder.Sources[i]; source != nil && source.Masked {
			return transform.MaskedKey(s.columns[i].field.Name)
		}
	}
	return nil
}

// fitOf compares a column with the schema of its current value, if both are nested.
func (s *shaper) fitOf(column int) schemaFit {
	c, schema := s.columns[column], s.schemaAt(column)
	if schema == nil {
		return schemaFit{}
	}
	if _, nested := c.field.Type.(iceberg.NestedType); !nested {
		return schemaFit{}
	}
	fit, known := s.schemaFits[columnSchema{column, schema}]
	if known {
		return fit
	}
	grown := growth{s.table, new(s.table.LastColumnID)}.typeFor(c.field, schema, c.from.statedType())
	fit = schemaFit{
		outgrows: !grown.Equals(c.field.Type), settled: schema.Closed && describes(schema, c.field),
		recoding: newRecoding(c.field.Type, schema, schema.HoldsBytes),
	}
	if s.schemaFits == nil || len(s.schemaFits) == maxFits {
		s.schemaFits = map[columnSchema]schemaFit{}
	}
	s.schemaFits[columnSchema{column, schema}] = fit
	return fit
}

// describes reports whether a field is nested in the same way as a schema, and none of the parts
// that the schema covers has a guessed type.
func describes(schema *typed.Schema, f iceberg.NestedField) bool {
	parts := partsOf(f.Type)
	if parts == nil {
		return !isGuess(f)
	}
	places, fits := matchParts(f.Type, schema)
	for i, inner := range innerSchemas(schema) {
		fits = fits && (places[i] < 0 || describes(inner, parts[places[i]]))
	}
	return fits
}

func (c *source) statedType() iceberg.Type {
	if c.fixed {
		return c.typ
	}
	return nil
}

// followSchema prepares a value for a column that another version of its schema may have created.
func (s *shaper) followSchema(i int, schema *typed.Schema, v *typed.Value) (refused error) {
	c, start := s.columns[i], len(s.text)
	if v.Class != typed.JSON {
		s.formatDecoded(c, schema, v)
		return nil
	}
	fit := s.fitOf(i)
	if fit.outgrows && s.AddColumns {
		return ErrOutgrown
	}
	if fit.recoding != nil {
		if s.text, refused = s.recoder.recode(s.text, fit.recoding, v); refused != nil {
			return fmt.Errorf("column %q: %w", c.field.Name, refused)
		}
		v.Bytes = s.text[start:]
	}
	if fit.outgrows && !c.usesRest && s.lacksMember(i, v) {
		return fmt.Errorf("column %q is missing a member of the record's schema; set addColumns = true or mapping.rest, or add the member to the table", c.field.Name)
	}
	return nil
}

// formatDecoded converts a scalar for a string column to the text that mapping.schema stores for
// it. A value without a fixed type becomes JSON, so that the text "1" and the number 1 in a union
// remain distinct. Key columns are the exception, because a tombstone may have a key without a
// schema.
func (s *shaper) formatDecoded(c *column, schema *typed.Schema, v *typed.Value) {
	if !s.unwraps || c.from.Stated || !c.isString {
		return
	}
	start := len(s.text)
	if schema.Kind == colkind.JSON.Name() && !c.key {
		s.text = envelope.AppendJSON(s.text, v)
		*v = typed.Value{Class: typed.JSON, Checked: v.Checked, Bytes: s.text[start:]}
	} else if text, ok := byname.AppendTime(s.text, schema, v); ok {
		s.text, *v = text, typed.Value{Class: typed.Text, Checked: true, Bytes: text[start:]}
	}
}

func (s *shaper) lacksMember(i int, v *typed.Value) bool {
	var err error
	s.plain, err = s.schema.AppendCell(s.plain[:0], i, v)
	return errors.Is(err, parquet.ErrUnknownMember)
}

// isStatedFloat reports whether a floating-point column receives a field that its schema declares
// as a float. The column's type is then not a guess.
func (s *shaper) isStatedFloat(i int) bool {
	schema := s.schemaAt(i)
	return schema != nil && schema.Kind == colkind.Float.Name() && s.columns[i].guarded == typed.Float
}

// betterType returns the type for a column that replaces column i, which cannot store v.
func (s *shaper) betterType(i int, v typed.Value) iceberg.Type {
	c, schema := s.columns[i], s.schemaAt(i)
	if schema == nil || c.from.fixed || schema.Kind == sinks.KindDecimal {
		return c.typeFor(v)
	}
	if t := commonType(c.field.Type, typeOfShape(schema.Shape)); !t.Equals(c.field.Type) {
		return t
	}
	return c.typeFor(v)
}
