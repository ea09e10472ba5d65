package datafile

import (
	"context"
	"errors"
	"slices"

	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/internal/audited"
	"forebay/sinks/parquet"
)

// KeyedComparer is the equivalent of [Comparer] for upserts. It is not safe for concurrent use.
type KeyedComparer struct {
	values     *Comparer
	identifier *identifier
	// keyed converts records as the sink does. fixed has addColumns disabled, and converts the
	// records for which keyed returns ErrOutgrown.
	keyed, fixed *Keyed
	// cells lists the columns that are compared as a whole. merged is the index of the rest column
	// if records update its members individually, and otherwise -1.
	cells  []int
	merged int
	// locates is true if each write must include a locator.
	locates bool

	members audited.Members
	digest  readback.Digest
}

// NewKeyedComparer returns a KeyedComparer, or an error that explains why the table's rows cannot
// be compared.
func (w *Writer) NewKeyedComparer(table *Table) (*KeyedComparer, error) {
	values, err := w.newComparer(table)
	if err != nil {
		return nil, err
	}
	b := values.shaper.binding
	c := &KeyedComparer{values: values, identifier: b.newIdentifier(), keyed: b.newKeyed(), fixed: values.fixed.newKeyed(), merged: -1}
	for i, column := range b.columns {
		isWritten := b.fields || column.cell >= 0 || column.isFlag
		switch {
		case b.mergesRest() && b.isRest(column.cell):
			c.merged = i
		case !column.key && isWritten:
			c.cells = append(c.cells, i)
		}
	}
	return c, nil
}

// Traits implements the method of [readback.Reader].
func (c *KeyedComparer) Traits() readback.Traits {
	traits := c.values.notes.Traits()
	traits.SetColumns, traits.UnsetColumns = c.values.unset.Set(), c.values.unset.WithValues()
	return traits
}

// AssumeSet implements [readback.Abilities.AssumeSet].
func (c *KeyedComparer) AssumeSet(isSet func(column string) bool) { c.values.AssumeSet(isSet) }

// Try implements [readback.Evaluator].
func (c *KeyedComparer) Try(ctx context.Context, rec *sinks.Record, into *readback.Outcome) error {
	k := c.keyed
	err := c.identifier.evaluate(ctx, k, rec, into, c.addCells)
	if errors.Is(err, ErrOutgrown) { // for example, because a column was dropped
		k = c.fixed
		err = c.identifier.evaluate(ctx, k, rec, into, c.addCells)
	}
	for i := range into.Rows {
		row := &k.rows.List[i]
		c.values.noteUnstored(row)
		if !row.Delete {
			c.values.noteSetColumns(row)
		}
	}
	return err
}

func (c *KeyedComparer) addCells(w *readback.Write, from *Change) {
	if c.locates {
		w.Locator.Key = locatorPrefix + string(c.keyed.Part(from.Key, 0))
	}
	if w.Is(readback.Deletes) {
		return
	}
	digests := c.values.digester.PackedColumns(from.Row)
	// A kept column counts as set, because its comparison already allows for values that another
	// application wrote.
	c.values.unset.NoteRecord(func(i int) bool {
		return digests[i] != 0 || slices.Contains(from.Kept, i) || !slices.Contains(c.cells, i)
	})
	for _, i := range c.cells {
		cell := readback.Cell{Digest: digests[i], Keeps: slices.Contains(from.Kept, i)}
		isKeptVersion := from.KeepsVersion && i == c.keyed.bound.version
		cell.Open = isKeptVersion || (cell.Keeps && from.Needs >= 0) // with Needs, this change cannot have inserted the row
		cell.Unset = cell.Keeps && !cell.Open
		w.Cells = append(w.Cells, cell)
	}
	w.Members = c.members.Of(from.restPatch, c.digestJSON)
}

func (c *KeyedComparer) digestJSON(text []byte) uint64 {
	c.digest.Bytes(0, text)
	return c.digest.Take()
}

// Describe returns the result of [rowkey.Identifier.Describe], with the digests of the row's cells.
func (c *KeyedComparer) Describe(stored *parquet.StoredRow) readback.KeyedRow {
	row := c.identifier.Describe(stored)
	digests := c.values.digester.PackedColumns(stored.Packed)
	c.values.unset.ClearRow(func(i int) bool {
		hadValue := digests[i] != 0
		digests[i] = 0
		return hadValue
	})
	for _, i := range c.cells {
		row.Cells = append(row.Cells, digests[i])
	}
	if c.merged >= 0 {
		object, _ := stored.Plain(c.merged)
		row.Members = c.members.Of(object, c.digestJSON)
	}
	return row
}
