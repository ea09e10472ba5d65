package datafile

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/tabular"
	"forebay/sinks/parquet"
)

// column is a column of the table that the sink fills.
type column struct {
	field iceberg.NestedField
	from  *source
	// cell is its index in the mapping's cells, or -1. Then origin fills it, or else a field.
	cell   int
	origin string
	rules  typed.Rules
	// checks is true if a value must first pass the mapping's type, which Iceberg lacks.
	checks bool
	// spells is true if a whole number is converted as text.
	spells bool
	// usesRest is true if a value that the column cannot hold goes into the rest column.
	usesRest bool
	// usesExact is true if such a number goes into an exact column. exact is its index, or -1.
	usesExact bool
	exact     int
	// isExact is true for the exact column of another. key and version serve upserts.
	isExact, key, version bool
	// isFlag is true for the column of softDelete.
	isFlag bool
	// members is nil unless the column is nested, and may drift.
	members *part
	// guarded is the result of guardedClass.
	guarded typed.Class
	// hasFixedForm is true if the function of that name is, and if the settings do not choose the type.
	hasFixedForm bool
	// isString spares each value a comparison of types.
	isString bool
	// wide is the type to which the column may grow, and widened converts to it. They may be nil.
	wide    iceberg.Type
	widened *parquet.Schema
	// given is true once a record has had the field of a required column. missed is true if one of
	// this batch has lacked it.
	given, missed atomic.Bool
}

// binding joins a layout and one state of the table. It is safe for concurrent use.
type binding struct {
	*layout
	table *Table
	// columns are those of the files, and schema stores them. It is nil if there are none.
	columns []*column
	schema  *parquet.Schema
	// names are those that fields can match, and owners has the column of each. The names after
	// one for each column are earlier ones.
	names  []string
	owners []int
	// namesakes caches newestByFoldedName, which only a table with unstored fields needs.
	namesakes func() map[string]string
	// lacking lists the mapping's cells that have no column.
	lacking      []int
	marksDeletes bool
	partitions   []partitionField
	// key lists the columns of an upsert's key. version is the column of its version, or -1.
	key     []int
	version int
	// flag is the column of softDelete, or -1.
	flag int
}

func (l *layout) bind(t *Table) (_ *binding, err error) {
	defer func() { err = Unfit(err) }()
	b := &binding{layout: l, table: t}
	b.names, b.owners = t.allNames()
	b.namesakes = sync.OnceValue(b.newestByFoldedName)
	for _, f := range t.Schema.Fields() {
		b.columns = append(b.columns, &column{field: f, cell: -1, from: l.fieldSource(spelling(f))})
	}
	if err := b.bindFlag(); err != nil {
		return nil, err
	}
	b.placeCells()
	if err := b.bindKey(); err != nil {
		return nil, err
	}
	for i, name := range b.names {
		c := b.columns[b.owners[i]]
		b.marksDeletes = b.marksDeletes || originOf(name) == sinks.OpColumn
		if l.fields && c.cell < 0 && c.origin == "" {
			c.origin = originOf(name)
		}
	}
	for i, owner := range b.owners {
		if c := b.columns[owner]; c.cell >= 0 || c.origin != "" {
			b.names[i] = ""
		}
	}
	if len(b.lacking) > 0 && !l.AddColumns {
		return nil, fmt.Errorf("the table has no column named %s; add the column, or set addColumns = true", l.cells[b.lacking[0]].Name)
	}
	if !l.fields {
		if i := slices.IndexFunc(b.columns, func(c *column) bool { return c.cell < 0 && c.field.Required && !c.isFlag }); i >= 0 {
			return nil, fmt.Errorf("table column %q is required, but the mapping does not provide a value for it. "+
				"Delivery is on hold until you make the column optional or add it to mapping.columns", b.columns[i].field.Name)
		}
		b.names = nil
		if !l.Upserts() { // an upsert copies the other columns
			b.columns = slices.DeleteFunc(b.columns, func(c *column) bool { return c.cell < 0 })
		}
	}
	if err := b.bindRest(); err != nil {
		return nil, err
	}
	if err := b.bindTypes(); err != nil {
		return nil, err
	}
	for i, c := range b.columns {
		c.guarded = b.guardedClass(i)
		c.isString = c.field.Type == iceberg.StringType{}
		c.hasFixedForm = hasFixedForm(c.field.Type) && c.origin == "" && !c.from.fixed && !c.from.computed && !l.bare
	}
	if err := b.bindMembers(); err != nil {
		return nil, err
	}
	b.bindExact()
	return b, b.bindPartitions()
}

// placeCells gives each cell of the mapping its column: first by exact names, then as for a field.
// The rest column goes only by its own name.
func (b *binding) placeCells() {
	free := slices.Clone(b.names)
	for cell := range b.cells {
		b.lacking = append(b.lacking, cell)
	}
	exactly := func(names []string, name string) int { return slices.Index(names[:len(b.columns)], name) }
	for _, find := range []func([]string, string) int{exactly, lookUp} {
		b.lacking = slices.DeleteFunc(b.lacking, func(cell int) bool {
			at := find(free, b.cells[cell].Name)
			if at < 0 || (b.isRest(cell) && !strings.EqualFold(free[at], b.rest.Name)) {
				return false
			}
			c := b.columns[b.owners[at]]
			c.cell, c.from = cell, b.cells[cell]
			for i, owner := range b.owners {
				if owner == b.owners[at] {
					free[i] = "\x00"
				}
			}
			return true
		})
	}
}

// describe returns the table as the shared binder needs it.
func (b *binding) describe() tabular.Table {
	t := b.describeMapping()
	for _, c := range b.columns {
		column := tabular.Column{Cell: c.cell}
		if c.origin != timeColumn {
			column.Origin = c.origin
		}
		t.Columns = append(t.Columns, column)
	}
	for i, name := range b.names {
		if i < len(b.columns) {
			t.Columns[i].Field = name
		} else {
			t.FormerNames = append(t.FormerNames, tabular.FormerName{Name: name, Column: b.owners[i]})
		}
	}
	return t
}

func (b *binding) bindTypes() (err error) {
	fields := make([]parquet.Field, len(b.columns))
	for i, c := range b.columns {
		t, kind := c.field.Type, c.from.Kind
		_, spelled := typeOfKind(kind)
		_, decimal := t.(iceberg.DecimalType)
		text := t == iceberg.StringType{}
		lacksStatedType := (spelled && text) || kind == sinks.KindUint
		isDocument := kind == colkind.JSON.Name() && text
		c.checks = (c.from.Stated && lacksStatedType) || isDocument
		c.rules = c.from.Rules
		c.spells = decimal || text
		if c.origin == timeColumn {
			c.rules.Unit = typed.Millis
		}
		if text && strings.HasPrefix(kind, sinks.KindDecimal) { // a number keeps its spelling
			c.rules.Strict = true
		}
		if fields[i], err = storedField(c.field, c.rules); err != nil {
			return err
		}
		if c.wide = b.widerOf(c); c.wide != nil {
			if c.widened, err = storedAlone(c.field.Name, c.wide, c.rules); err != nil {
				return err
			}
		}
	}
	if len(fields) > 0 {
		b.schema, err = parquet.OfFields(fields)
	}
	return err
}

func (b *binding) widerOf(c *column) iceberg.Type {
	switch {
	case b.table.pinsType(c.field, c.key):
		return nil
	case c.from.fixed:
		return wider(c.field.Type, c.from.typ)
	}
	return wider(c.field.Type, nil)
}

// takesFields tells whether a new field gets a column.
func (b *binding) takesFields() bool {
	return b.fields && b.AddColumns && len(b.columns) < byname.MaxColumns
}

// incomplete tells whether the table needs columns for any batch.
func (b *binding) incomplete() bool {
	return b.AddColumns && (len(b.lacking) > 0 || b.lacksFlag() || (b.appendsChanges() && !b.marksDeletes) || len(b.grownNested(new(int))) > 0)
}

// lacksOffset tells whether nothing orders the rows of a history.
func (b *binding) lacksOffset() bool {
	if !b.appendsChanges() || b.mapsOffset {
		return false
	}
	names, _ := b.table.allNames()
	return lookUp(names, sinks.OffsetColumn) < 0
}

func (b *binding) watched() (all []typed.Watched) {
	if b.bare {
		return nil
	}
	for i, c := range b.columns {
		all = append(all, typed.Watched{Name: c.field.Name, Class: b.schema.Class(i), Rules: c.rules, Reads: c.from.Reads, Rest: b.isRest(c.cell)})
	}
	return all
}

// checkRequired ends a batch. It fails if rows were refused for the lack of a field that no record
// has had. The table is then ahead of the producers, and no record is at fault.
func (b *binding) checkRequired() (err error) {
	for _, c := range b.columns {
		if c.missed.Swap(false) && !c.given.Load() {
			err = fmt.Errorf("table column %q is required, but no record in the batch has a matching field. Delivery is on hold until you make the column optional. "+
				"To refuse such records instead, add { name = %[1]q } to mapping.columns", c.field.Name)
		}
	}
	return Unfit(err)
}

// inherit keeps what an earlier binding has learned about required columns.
func (b *binding) inherit(old *binding) {
	for _, c := range b.columns {
		c.given.Store(c.field.Required && slices.ContainsFunc(old.columns, func(o *column) bool {
			return o.field.ID == c.field.ID && o.given.Load()
		}))
	}
}
