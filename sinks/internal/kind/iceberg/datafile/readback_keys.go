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

// KeyedComparer is the [Comparer] of an upsert. One goroutine uses it.
type KeyedComparer struct {
	values     *Comparer
	identifier *identifier
	// keyed is the sink's. fixed serves the records for which that would change the table.
	keyed, fixed *Keyed
	// cells lists the columns that are compared whole. merged is the rest column if records change
	// its members, or else -1.
	cells  []int
	merged int
	// locates is true if writes get locators.
	locates bool

	members audited.Members
	digest  readback.Digest
}

// NewKeyedComparer says why, if the table's rows cannot be compared.
func (w *Writer) NewKeyedComparer(table *Table) (*KeyedComparer, error) {
	values, err := w.newComparer(table)
	if err != nil {
		return nil, err
	}
	b := values.shaper.binding
	c := &KeyedComparer{values: values, identifier: b.newIdentifier(), keyed: b.newKeyed(), fixed: values.fixed.newKeyed(), merged: -1}
	for i, column := range b.columns {
		switch {
		case b.mergesRest() && b.isRest(column.cell):
			c.merged = i
		case !column.key && (b.fields || column.cell >= 0 || column.isFlag):
			c.cells = append(c.cells, i)
		}
	}
	return c, nil
}

// Traits is that of [readback.Reader].
func (c *KeyedComparer) Traits() readback.Traits {
	traits := c.values.notes.Traits()
	traits.SetColumns, traits.UnsetColumns = c.values.unset.Set(), c.values.unset.WithValues()
	return traits
}

// AssumeSet is that of [readback.Abilities.AssumeSet].
func (c *KeyedComparer) AssumeSet(isSet func(column string) bool) { c.values.AssumeSet(isSet) }

// Try implements [readback.Evaluator].
func (c *KeyedComparer) Try(ctx context.Context, rec *sinks.Record, into *readback.Outcome) error {
	k := c.keyed
	err := c.identifier.evaluate(ctx, k, rec, into, c.addCells)
	if errors.Is(err, ErrOutgrown) { // as after a column was dropped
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
	// The comparison of a kept column already allows for an application's values.
	c.values.unset.NoteRecord(func(i int) bool {
		return digests[i] != 0 || slices.Contains(from.Kept, i) || !slices.Contains(c.cells, i)
	})
	for _, i := range c.cells {
		cell := readback.Cell{Digest: digests[i], Keeps: slices.Contains(from.Kept, i)}
		cell.Open = cell.Keeps && from.Needs >= 0 // it cannot have made the row
		cell.Unset = cell.Keeps && !cell.Open
		w.Cells = append(w.Cells, cell)
	}
	w.Members = c.members.Of(from.restPatch, c.digestJSON)
}

func (c *KeyedComparer) digestJSON(text []byte) uint64 {
	c.digest.Bytes(0, text)
	return c.digest.Take()
}

// Describe is [rowkey.Identifier.Describe] with the cells.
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
