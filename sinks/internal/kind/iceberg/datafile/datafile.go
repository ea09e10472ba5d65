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

// Table is what the data files need to know of a table. Nobody changes one.
type Table struct {
	// UUID is empty until the table exists.
	UUID string
	// Schema is the current schema. In a plan, its id is left to the caller.
	Schema *iceberg.Schema
	// Schemas lists all schemas in the table's metadata. They tell a column's earlier names.
	Schemas []*iceberg.Schema
	// Spec is the default partition spec.
	Spec iceberg.PartitionSpec
	// LastColumnID is the highest field id that the table has ever had.
	LastColumnID int
	Properties   map[string]string
}

// ErrOutgrown says that the table must be made or changed before it takes the batch.
var ErrOutgrown = errors.New("the batch requires columns that the table does not have")

// Unfit marks an error, which may be nil, as one that lasts until the table or the settings are changed, and
// that says nothing about other tables.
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
