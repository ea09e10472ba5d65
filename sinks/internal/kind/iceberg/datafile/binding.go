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
	"forebay/sinks/internal/kind/iceberg/datafile/partition"
	"forebay/sinks/internal/tabular"
	"forebay/sinks/parquet"
)

// column is a column of the table that the sink fills.
type column struct {
	field iceberg.NestedField
	from  *source
	// cell is the column's index among the mapping's cells, or -1. A column without a cell receives
	// the record metadata that origin names, or a field of the record if origin is empty.
	cell   int
	origin string
	rules  typed.Rules
	// checksMappedType is true if a value must first be validated against the mapping's type,
	// because Iceberg has no equivalent of that type.
	checksMappedType bool
	// formatsIntegers is true if an integer is formatted as text before it is converted.
	formatsIntegers bool
	// usesRest is true if a misfit, which is a value that the column cannot store, is stored in the
	// rest column.
	usesRest bool
	// usesExact is true if a number that does not fit is stored in an exact column. exact is the
	// index of that column, or -1.
	usesExact bool
	exact     int
	// isExact is true if this is the exact column of another column. key and version are true if
	// the column is in the key, or is the version, of an upsert.
	isExact, key, version bool
	// isFlag is true for the column of softDelete.
	isFlag bool
	// members is nil unless the column is nested and its values can gain members or contain
	// misfits.
	members *part
	// guarded is the result of guardedClass.
	guarded typed.Class
	// hasFixedForm is true if [hasFixedForm] is true for the type, and the settings did not choose
	// the type.
	hasFixedForm bool
	// isString avoids a comparison of types for each value.
	isString bool
	// wide is the type to which the column can be widened, and widened converts values to that
	// type. Both are nil if the column cannot be widened.
	wide    iceberg.Type
	widened *parquet.Schema
	// wasPresent is true once any record has had the field for this required column. wasMissing is
	// true if a record of the current batch has lacked the field.
	wasPresent, wasMissing atomic.Bool
}

// binding matches a layout to one version of the table. It is safe for concurrent use.
type binding struct {
	*layout
	table *Table
	// columns lists the columns of the data files, and schema is their Parquet schema. schema is
	// nil if there are no columns.
	columns []*column
	schema  *parquet.Schema
	// names lists the names that fields can match: the current name of each column, followed by
	// former names. owners contains the index of the column for each name.
	names  []string
	owners []int
	// namesakes caches newestByFoldedName, which only a table with unstored fields needs.
	namesakes func() map[string]string
	// lacking lists the mapping's cells that have no column.
	lacking      []int
	marksDeletes bool
	partitions   []partition.Field
	// key lists the indexes of an upsert's key columns. version is the index of its version column,
	// or -1.
	key     []int
	version int
	// flag is the index of the softDelete column, or -1.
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
		storesField := c.origin == "" && !c.from.computed && !l.storesRawRecord
		c.hasFixedForm = hasFixedForm(c.field.Type) && storesField && !c.from.fixed
	}
	if err := b.bindMembers(); err != nil {
		return nil, err
	}
	b.bindExact()
	return b, b.bindPartitions()
}

// placeCells assigns a column to each cell of the mapping. It tries exact names first, and then the
// looser matching that applies to fields. The rest column matches only its own name.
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
			c.cell = cell
			c.from = b.cells[cell]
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
		c.checksMappedType = (c.from.Stated && lacksStatedType) || isDocument
		c.rules = c.from.Rules
		c.formatsIntegers = decimal || text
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

// addsFieldColumns reports whether the sink adds a column for a new field.
func (b *binding) addsFieldColumns() bool {
	return b.fields && b.AddColumns && len(b.columns) < byname.MaxColumns
}

// incomplete reports whether the table must be extended regardless of what a batch contains.
func (b *binding) incomplete() bool {
	if !b.AddColumns {
		return false
	}
	lacksOp := b.appendsChanges() && !b.marksDeletes
	lacksColumn := len(b.lacking) > 0 || b.lacksFlag() || lacksOp
	return lacksColumn || len(b.grownNested(new(int))) > 0
}

// lacksOffset reports whether the table is a change history without a column that orders its rows.
func (b *binding) lacksOffset() bool {
	if !b.appendsChanges() || b.mapsOffset {
		return false
	}
	names, _ := b.table.allNames()
	return lookUp(names, sinks.OffsetColumn) < 0
}

func (b *binding) watched() (all []typed.Watched) {
	if b.storesRawRecord {
		return nil
	}
	for i, c := range b.columns {
		all = append(all, typed.Watched{Name: c.field.Name, Class: b.schema.Class(i), Rules: c.rules, Reads: c.from.Reads, Rest: b.isRest(c.cell)})
	}
	return all
}

// checkRequired must be called at the end of a batch. It fails if rows were refused because they
// lack a required field that no record has ever had. In that case the table is ahead of the
// producers, and the records are not at fault.
func (b *binding) checkRequired() (err error) {
	for _, c := range b.columns {
		if c.wasMissing.Swap(false) && !c.wasPresent.Load() {
			err = fmt.Errorf("table column %q is required, but no record in the batch has a matching field. Delivery is on hold until you make the column optional. "+
				"To refuse such records instead, add { name = %[1]q } to mapping.columns", c.field.Name)
		}
	}
	return Unfit(err)
}

// inherit copies what an earlier binding has learned about the required columns.
func (b *binding) inherit(old *binding) {
	for _, c := range b.columns {
		c.wasPresent.Store(c.field.Required && slices.ContainsFunc(old.columns, func(o *column) bool {
			return o.field.ID == c.field.ID && o.wasPresent.Load()
		}))
	}
}
