// Package datafile converts a batch into the data files of an Iceberg table. It determines the
// table's columns, assigns each row to its partition, and describes each file for a manifest. It
// performs no I/O itself. DESIGN.md explains the design.
//
// A sink embeds Settings, creates a Writer with New(&settings, env), and then calls:
//
//	want, err := w.Plan(ctx, table, nil)                   // in Open
//	files, refusals, err := w.Write(ctx, table, b, create) // for each batch
//	want, err = w.Plan(ctx, table, b)                      // after ErrOutgrown, then Write again
//
// The argument table is nil as long as the table does not exist. The result want is the *Table to
// create, or the existing table with an extended schema. It is nil if no change is needed, or if the
// columns can be determined only from later records.
//
// Without a table, Write returns no files: it either refuses the records or returns ErrOutgrown.
// Because a catalog may renumber the fields of a new table, the caller must pass Write the table as
// the catalog returned it.
package datafile

import (
	"errors"

	"github.com/apache/iceberg-go"
)

// Table is the part of a table's metadata that determines its data files. It must not be modified.
type Table struct {
	// UUID is empty until the table exists.
	UUID string
	// Schema is the current schema. In the result of [Writer.Plan], the caller must assign its ID.
	Schema *iceberg.Schema
	// Schemas lists all schemas in the table's metadata. They provide the former names of columns.
	Schemas []*iceberg.Schema
	// Spec is the default partition spec.
	Spec iceberg.PartitionSpec
	// LastColumnID is the highest field id that the table has ever had.
	LastColumnID int
	Properties   map[string]string
}

// ErrOutgrown means that the table must be created or altered before it can store the batch.
var ErrOutgrown = errors.New("the batch requires columns that the table does not have")

// Unfit marks an error as one that persists until the table or the settings are changed, and that
// does not affect other tables. It returns nil if err is nil.
func Unfit(err error) error {
	if err == nil {
		return nil
	}
	return unfitError{err}
}

// IsUnfit reports whether [Unfit] has marked an error.
func IsUnfit(err error) bool { return errors.As(err, new(unfitError)) }

type unfitError struct{ error }

func (e unfitError) Unwrap() error { return e.error }
