package sqlmodel

import (
	"math"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks/internal/audited"
	"forebay/sinks/internal/byname"
)

// Table is a destination table, with the columns that the sink fills. If the table exists on a
// server, the names and types of the columns come from its stored definition.
type Table struct {
	Name    string
	Mode    Mode
	Columns []Column
	// Deletes is true if a row may have [Row.Delete] set.
	Deletes bool
	// IgnoreDuplicates is [Target.IgnoreDuplicates].
	IgnoreDuplicates bool
	// Stored is the definition in the database. It is nil if the table has not been created yet.
	Stored *Stored
	// Prepared is reserved for the dialect, which may store the result of [Tx.Prepare] in it.
	Prepared any

	// findOrigin is nil unless a new table gets an index for the continuous audit.
	findOrigin func([]Column) audited.Origin

	// bits is nil until ColumnBits is called.
	bits []uint64
	// mergedRest is the position of the rest column, starting at 1, if rows are merged into its
	// stored value. Otherwise it is 0.
	mergedRest int
}

// Stored is the definition of a table in the database.
type Stored struct {
	// Name is the database's own spelling of the name.
	Name    string
	Columns []StoredColumn
	// Unique lists the indexes that can reject a row.
	Unique []Index
	// Unfit explains why rows in this table would not commit atomically with the ledger, or is "".
	Unfit string
	// Triggers is true if the table has triggers, or is at either end of a foreign key.
	Triggers bool
	// OnlyRefers is true if the table is known to have no triggers, and no foreign key refers to
	// it.
	OnlyRefers bool
	// Detail is reserved for the dialect. The sink does not interpret it.
	Detail any
}

// StoredColumn is one column of a stored table.
type StoredColumn struct {
	Name string
	typed.Type
	Nullable bool
	// HasDefault is true if the table supplies a value when a row omits the column, either from a
	// default or as a generated ID.
	HasDefault bool
	// Computed is true if the table computes the column from other columns, so it cannot be
	// written.
	Computed bool
	// Comment is the column's comment in the database.
	Comment string
	// FullType is the type with its length or precision, if Type.SQL leaves those out.
	FullType string
}

// Index is a unique index or an exclusion constraint.
type Index struct {
	Name string
	// Columns names the indexed columns. An expression or a generated column appears as "".
	Columns []string
	// Whole is true if the index covers all rows, compares whole values for equality, and is not
	// deferred.
	Whole bool
	// Primary is true for the primary key.
	Primary bool
	// Bytewise is true if the index is known to treat two texts as equal only if their bytes are
	// equal. It saves a query when rows change parts of the rest column.
	Bytewise bool
}

// Covers reports whether the index is [Index.Whole] and includes all columns of the table's key.
func (x *Index) Covers(t *Table) bool {
	return x.Whole && !slices.ContainsFunc(t.Columns, func(c Column) bool {
		return c.Key && !slices.Contains(x.Columns, c.Name)
	})
}

// IsKeyOf reports whether the index is on exactly the columns of the table's key.
func (x *Index) IsKeyOf(t *Table) bool { return x.Covers(t) && len(x.Columns) == len(KeyNames(t)) }

// Concerns reports whether the values that the sink writes can cause a conflict in this index. For
// example, it is false for an index on a serial id.
func (x *Index) Concerns(t *Table) bool {
	return slices.Contains(x.Columns, "") ||
		slices.ContainsFunc(t.Columns, func(c Column) bool { return slices.Contains(x.Columns, c.Name) })
}

// Entangled reports whether the result of writing a row can depend on other rows, because of a
// trigger, a foreign key or a unique index.
func (t *Table) Entangled() bool {
	return t.Stored.Triggers || slices.ContainsFunc(t.Stored.Unique, func(x Index) bool { return x.Concerns(t) })
}

// NewTable returns a table with the columns of the settings, and without a stored definition.
func (l *Layout) NewTable(name string) *Table {
	t := &Table{
		Name: name, Mode: l.Target.Mode, Columns: slices.Concat(l.Columns, l.Flag), IgnoreDuplicates: l.Target.IgnoreDuplicates,
		Deletes: l.Target.DeleteOnNil || (l.HasChanges && l.Target.Mode == Upsert),
	}
	if l.isAudited && t.Mode == Insert {
		t.findOrigin = l.OriginIn
	}
	return t
}

// SameDefinition reports whether two definitions have the same columns, types and unique indexes. Either may
// be nil.
func SameDefinition(s *Stored, other *Stored) bool {
	if s == nil || other == nil {
		return s == other
	}
	return s.Unfit == other.Unfit && slices.EqualFunc(s.Columns, other.Columns, func(a, b StoredColumn) bool {
		return a.Name == b.Name && a.SQL == b.SQL && IsRequired(&a) == IsRequired(&b)
	}) &&
		slices.EqualFunc(s.Unique, other.Unique, func(a, b Index) bool { return slices.Equal(a.Columns, b.Columns) })
}

// FindStored finds a column by its exact name, or else ignoring case.
func FindStored(s *Stored, name string) *StoredColumn {
	i := slices.IndexFunc(s.Columns, func(c StoredColumn) bool { return c.Name == name })
	if i < 0 {
		i = slices.IndexFunc(s.Columns, func(c StoredColumn) bool { return SameName(c.Name, name) })
	}
	if i < 0 {
		return nil
	}
	return &s.Columns[i]
}

// MergedColumn returns the index of the rest column if each row changes only the members of the
// stored JSON object that the row contains. Otherwise it returns -1.
func MergedColumn(t *Table) int { return t.mergedRest - 1 }

// SetMergedColumn sets the result of [MergedColumn].
func SetMergedColumn(t *Table, column int) { t.mergedRest = column + 1 }

// AuditIndex returns the index that a new table gets for the continuous audit. ok is false if the
// table needs none, or if its rows do not have numeric offsets.
func (t *Table) AuditIndex() (_ Index, ok bool) {
	if t.findOrigin == nil {
		return Index{}, false
	}
	at := t.findOrigin(t.Columns)
	if !at.HasOffsets() || t.Columns[at.Partition].StoredType().Class != typed.Int || t.Columns[at.Offset].StoredType().Class != typed.Int {
		return Index{}, false
	}
	// In most databases, the name must be unique among all tables.
	name := "forebay_audit_" + Digest(t.Name)[:16]
	return Index{Name: name, Columns: []string{t.Columns[at.Partition].Name, t.Columns[at.Offset].Name}}, true
}

// List joins the identifiers of the index's columns with commas.
func (x *Index) List(quote func(name string) string) string {
	identifiers := make([]string, len(x.Columns))
	for i, name := range x.Columns {
		identifiers[i] = quote(name)
	}
	return strings.Join(identifiers, ", ")
}

// LookUp returns the index of the column that a setting names, or -1. It matches names by the rules
// for a mapping that uses fields.
func LookUp(t *Table, name string) int {
	if i := slices.IndexFunc(t.Columns, func(c Column) bool { return FieldName(&c) == name }); i >= 0 {
		return i
	}
	names := NamesOf(t.Columns)
	for i := range t.Columns {
		if GoesByOwnName(&t.Columns[i]) && !SameName(names[i], name) {
			names[i] = ""
		}
	}
	return byname.LookUp(names, name)
}

// TimeUnit returns the resolution, in microseconds, of a column of class Time. digits is the number
// of fractional digits to assume if the type does not specify it.
func (t *StoredColumn) TimeUnit(digits int) int64 {
	if t.Base == "date" {
		return 86_400_000_000
	}
	if strings.Contains(t.SQL, "(") {
		_, digits = SplitType(t.SQL)
	}
	return int64(math.Pow10(6 - min(digits, 6)))
}

// StoredNames returns the names of a stored table's columns, in their order.
func StoredNames(s *Stored) []string {
	names := make([]string, len(s.Columns))
	for i := range s.Columns {
		names[i] = s.Columns[i].Name
	}
	return names
}

// ColumnNamed returns the column with exactly this name, which must exist in the table.
func ColumnNamed(t *Table, name string) *Column {
	return &t.Columns[slices.IndexFunc(t.Columns, func(c Column) bool { return c.Name == name })]
}

// KeyNames returns the names of the columns of a table's key, in the table's order.
func KeyNames(t *Table) []string {
	return NamesOf(slices.DeleteFunc(slices.Clone(t.Columns), func(c Column) bool { return !c.Key }))
}

// IsRequired reports whether each row needs a value for the column. A trigger may still supply that
// value.
func IsRequired(c *StoredColumn) bool { return !c.Nullable && !c.HasDefault && !c.Computed }

// RestColumn returns the index of the rest column, or -1.
func RestColumn(t *Table) int {
	return slices.IndexFunc(t.Columns, func(c Column) bool { return c.binding.IsRest })
}

// HasDependents reports whether changing a row may affect other tables.
func HasDependents(s *Stored) bool { return s.Triggers && !s.OnlyRefers }

// ColumnBits returns each column's bit in record.Superseded.Columns. The bit is 0 for a column that
// must never be omitted from a row.
func ColumnBits(t *Table) []uint64 {
	if t.bits != nil {
		return t.bits
	}
	t.bits = make([]uint64, len(t.Columns))
	for i, c := range t.Columns {
		decidesConflicts := c.Key || c.Version
		isEssential := decidesConflicts || c.binding.IsRest || c.MarksDeleted
		if c.binding.Stored != nil && !isEssential {
			t.bits[i] = 1 << slices.Index(StoredNames(t.Stored), c.binding.Stored.Name)
		}
	}
	return t.bits
}

// ColumnsLike counts the columns whose names differ from a field's only in case and underscores.
func ColumnsLike(s *Stored, field string) (n int) {
	folded := typed.Fold(field)
	for i := range s.Columns {
		if typed.Fold(s.Columns[i].Name) == folded {
			n++
		}
	}
	return n
}
