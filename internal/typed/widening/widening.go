// Package widening decides which type stores the values of two other types. It has no state.
//
// The destinations answer this question differently. For example, an integer and a float become a
// decimal in SQL, a double in Iceberg, and a double or a string in Parquet. Those results are
// released, because users' tables have these types. All of them are rows of the one table in
// table.go, so that a change for one destination can be compared with the others.
//
// A caller describes its own types as a [Type], and converts the resulting kind back to a type.
package widening

import "forebay/internal/typed/colkind"

// Situation is a place where a wider type is needed. A row of the table can apply to several.
type Situation uint16

// The situations.
const (
	// Values chooses the kind of a new column from the values of a batch, in any destination.
	Values Situation = 1 << iota
	// SQLSchema alters a column of a SQL table, because the schema of its field has changed.
	SQLSchema
	// SQLValue alters a column of a SQL table for a value that has no schema.
	SQLValue
	// IcebergSchemas chooses the type of a new Iceberg column from several versions of a schema.
	IcebergSchemas
	// IcebergColumn promotes an existing Iceberg column, as far as format version 2 allows.
	IcebergColumn
	// ClickHouseAdded alters a ClickHouse column that addColumns has created.
	ClickHouseAdded
	// ClickHouseDeclared alters a ClickHouse column that the user has created.
	ClickHouseDeclared
	// ParquetFile chooses the type of a column in a file whose records have different schemas.
	ParquetFile
)

// Type is what the table needs to know about a type.
type Type struct {
	// Kinds usually has one element. It has several if the Type summarizes several types.
	Kinds colkind.Set
	// Bits is the width of an integer or a float. 0 means 64.
	Bits int
	// Whole and Places count the digits of an exact number before and after its point. For a time,
	// Places counts the digits after the second.
	Whole, Places int
	// HasLengthLimit is true for a string type with a maximum length.
	HasLengthLimit bool
	// ExceedsFloat is true if an integer column has a value that a double may round.
	ExceedsFloat bool
}

// Of returns the Type that has nothing but a kind.
func Of(k colkind.Kind) Type { return Type{Kinds: colkind.SetOf(k)} }

// Common returns the name of the kind that stores the values of both types. In a situation that
// alters a column, held is the column's type, and the result is "" if the column should keep that
// type, either because it is wide enough or because no wider type exists.
func Common(in Situation, held, incoming Type) string {
	p := pair{held, incoming}
	for i := range table {
		if r := &table[i]; r.appliesTo(in, p) {
			return r.result(p)
		}
	}
	return ""
}

// Widest returns the name of the kind to which a column can grow, or "". It serves the situations in
// which the result does not depend on the incoming values.
func Widest(in Situation, held Type) string { return Common(in, held, Type{}) }
