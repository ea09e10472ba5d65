package avrorows

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/twmb/avro"

	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/internal/provenance"
	"forebay/sinks/parquet"
)

// Bounds for the plans that an Encoder keeps, and for those of one record type, which it searches.
const maxPlans, maxVariants = 1000, 32

// emptyField is the only field of a row that has none, because some readers fail on an empty record.
const emptyField = "_empty"

// Column describes one value of a row.
type Column struct {
	Name string
	// Position orders the fields of the file.
	Position int
	// Original is set if the value is a field of the Avro record. Type and Declared are then ignored.
	Original *provenance.Field
	Type     *parquet.FieldType
	// Declared is the schema that has given the type, or nil.
	Declared *typed.Schema
}

// Cell is one value of a row.
type Cell struct {
	Column
	Value *typed.Value
}

// Encoder encodes rows whose columns follow the records' schemas. The schema of a row depends on that row
// alone. One goroutine uses an Encoder at a time.
type Encoder struct {
	rules typed.Rules
	plans map[planKey][]*plan
	count int

	scanner   jsonscan.Scanner
	logical   envelope.Logical
	packed    []byte
	originals [][]byte
}

// NewEncoder takes the rules of the mapping.
func NewEncoder(rules typed.Rules) *Encoder {
	return &Encoder{rules: rules, plans: map[planKey][]*plan{}}
}

type planKey struct {
	avro     *provenance.Avro
	typeName string
}

// plan says how to encode the rows that have some columns.
type plan struct {
	columns []Column
	schema  *Schema
	// refused is the reason to refuse these rows, or nil.
	refused error
	// original is the type of the Avro record, or nil. isCopy is true if the row is that record.
	original *node
	isCopy   bool
	fields   []plannedField
}

// plannedField writes the cell of an index, which comes from the original's field at a position, or -1.
type plannedField struct {
	cell, position int
	write          write
}

// Append appends the datum of a row, and returns its schema. An error is the reason to refuse the record.
func (e *Encoder) Append(dst []byte, from *provenance.Record, cells []Cell) (_ []byte, _ *Schema, err error) {
	p := e.planFor(from, cells)
	if p.refused != nil {
		return nil, nil, p.refused
	}
	if p.original != nil {
		c := cursor{data: typed.OfText(from.Payload).Bytes}
		if from.Avro.IsUnion {
			c.long()
		}
		if p.isCopy {
			return append(dst, c.data...), p.schema, c.err
		}
		e.originals, err = split(e.originals[:0], p.original, c.data)
	}
	e.scanner.Reset()
	e.logical.Reset()
	for i := 0; i < len(p.fields) && err == nil; i++ {
		f := &p.fields[i]
		dst, err = f.write(dst, at(e.originals, f.position), cells[f.cell].Value)
	}
	return dst, p.schema, err
}

func (e *Encoder) appendConverted(dst []byte, name string, c *converted, v *typed.Value) (_ []byte, err error) {
	if e.packed, err = c.of.Pack(e.packed[:0], name, v); err != nil {
		return nil, err
	}
	if dst, _, err = c.append(dst, e.packed); err != nil {
		return nil, fmt.Errorf("column %q: %w", name, err)
	}
	return dst, nil
}

func (e *Encoder) planFor(from *provenance.Record, cells []Cell) *plan {
	key := planKey{from.Avro, from.Type}
	variants := e.plans[key]
	for _, p := range slices.Backward(variants) {
		if p.fits(cells) {
			return p
		}
	}
	if e.count++; e.count > maxPlans {
		e.count, variants = 1, nil
		clear(e.plans)
	}
	if len(variants) == maxVariants {
		variants = slices.Delete(variants, 0, 1)
	}
	p := new(plan)
	for i := range cells {
		p.columns = append(p.columns, cells[i].Column)
	}
	p.refused = p.build(e, from)
	e.plans[key] = append(variants, p)
	return p
}

func (p *plan) fits(cells []Cell) bool {
	if len(cells) != len(p.columns) {
		return false
	}
	for i := range cells {
		if cells[i].Column != p.columns[i] {
			return false
		}
	}
	return true
}

func (p *plan) build(e *Encoder, from *provenance.Record) (err error) {
	record := newRecord(cmp.Or(from.Type, defaultName))
	if from.Avro != nil {
		if err = p.readOriginal(from); err != nil || p.isCopy {
			return err
		}
		record = renewed(p.original)
	}
	record.setMembers(p.addFields(&planner{Encoder: e, namespace: namespaceOf(fullName(record.Name, record.Namespace))}))
	p.schema, err = record.schema()
	return err
}

// readOriginal sets p.original. It completes the plan if the row is an unchanged record.
func (p *plan) readOriginal(from *provenance.Record) error {
	parsed, err := avro.Parse(from.Avro.Text, laxNames)
	if err != nil {
		return fmt.Errorf("cannot parse the record's Avro schema: %w", err)
	}
	root, named := resolve(parsed)
	if p.original = named[from.Type]; p.original == nil {
		return fmt.Errorf("the record's Avro schema does not define %s: please report this bug", from.Type)
	}
	p.isCopy = len(p.columns) == len(p.original.Fields) && len(p.columns) > 0
	for i, cell := range p.order() {
		c := &p.columns[cell]
		isUntouched := c.Original != nil && c.Original.Change == provenance.Untouched
		p.isCopy = p.isCopy && isUntouched && c.Name == p.original.Fields[i].Name && slices.Equal(c.Original.Path, []string{c.Name})
	}
	switch {
	case p.isCopy && root == p.original:
		p.schema = newSchema(parsed)
	case p.isCopy:
		p.schema, err = p.original.schema()
	}
	return err
}

// order returns the indexes of the columns in the order of the file.
func (p *plan) order() []int {
	order := make([]int, len(p.columns))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(p.columns[a].Position, p.columns[b].Position) })
	return order
}

func (p *plan) addFields(b *planner) (members []member) {
	for _, i := range p.order() {
		column, f := &p.columns[i], plannedField{cell: i, position: -1}
		var m member
		if column.Original != nil {
			m, f.position, f.write = b.originalField(p.original, column.Name, column.Original)
		} else {
			c := newConverted(b.namespace, column.Name, column.Type, column.Declared)
			m = newMember(column.Name, c.node())
			f.write = func(dst, _ []byte, v *typed.Value) ([]byte, error) { return b.appendConverted(dst, column.Name, c, v) }
		}
		members, p.fields = append(members, m), append(p.fields, f)
	}
	if len(members) == 0 {
		return []member{newMember(emptyField, plain("null"))}
	}
	return members
}
