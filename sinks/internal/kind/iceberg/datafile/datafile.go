// Package datafile turns a batch into the data files of an Iceberg table. It decides the table's
// columns, puts each row into its partition, and describes each file for a manifest. It does no
// I/O of its own. DESIGN.md has the reasons.
//
// A sink embeds Settings, makes a Writer with New(&settings, env), and then calls:
//
//	want, err := w.Plan(ctx, table, nil)                   // in Open
//	files, refusals, err := w.Write(ctx, table, b, create) // for each batch
//	want, err = w.Plan(ctx, table, b)                      // after ErrOutgrown, then Write again
//
// table is nil while there is none. want is the *Table to create, or the table with a grown
// schema. It is nil if there is nothing to do, or if only later records can tell the columns.
// Without a table, Write gives no files: it refuses the records, or gives ErrOutgrown. A catalog
// may renumber a new table's fields, so Write needs the table as the catalog has it.
package datafile

import (
	"errors"
	"io"

	"github.com/apache/iceberg-go"
)

// Table is what the data files need to know of a table. Nobody changes one.
type Table struct {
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

// Create makes one data file, which is whole once it is closed. folder is "" or the escaped path
// of a partition. number counts the files of one Write from 1. After an error of Write some files
// may be open, and the caller discards all of them.
type Create func(folder string, number int) (file io.WriteCloser, location string, err error)

// ErrOutgrown says that the table must be made or changed before it takes the batch.
var ErrOutgrown = errors.New("the batch needs columns that the table lacks")
