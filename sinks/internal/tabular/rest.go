package tabular

import (
	"forebay/internal/typed"
	"forebay/sinks/internal/rest"
)

// The methods in this file require mapping.rest. The rest column of a row has its members in the order
// of the calls, and each error is a reason to refuse the record.

// KeepMisfit adds to the rest column a value that its column does not store, or stores only in part.
// original is the value as [Binder.Place] has set it, before the sink has converted it. A value that the
// sink has supplied itself, such as the record's timestamp, is not kept, because it is no field.
func (b *Binder) KeepMisfit(column int, original *typed.Value) error {
	if b.Sources[column] == nil && b.table.Columns[column].Cell == NoCell {
		return nil
	}
	return b.Rest.AddMisfit(column, b.nameOfValue(column), original)
}

// nameOfValue returns the name under which the record has the value of a column.
func (b *Binder) nameOfValue(column int) []byte {
	if source := b.Sources[column]; source != nil {
		return source.Name
	}
	cell := b.table.Columns[column].Cell
	name := b.table.Cells[cell].Name
	if b.table.Sink.has(followsRenames) {
		return typed.OfText(name).Bytes
	}
	return rest.NameOf(b.row, cell, name)
}

// Keep adds one member to the rest column.
func (b *Binder) Keep(name []byte, v *typed.Value) error { return b.Rest.Add(name, v) }

// KeepUnstored adds the fields of Unmatched and Displaced to the rest column.
func (b *Binder) KeepUnstored() error {
	if err := b.Rest.AddFields(b.Unmatched); err != nil {
		return err
	}
	return b.Rest.AddFields(b.Displaced)
}

// TakeRest ends a row, and returns the value of its rest column, which is null if nothing was added.
// The value is valid until Rest is reset.
func (b *Binder) TakeRest() typed.Value { return b.Rest.Take() }
