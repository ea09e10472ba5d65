package repair

import (
	"context"
	"slices"
	"strings"

	"forebay/sinks"
	"forebay/sinks/internal/deletion"
	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// RepeatFinder finds the rows that a redelivery would repeat, and describes how to delete them.
type RepeatFinder struct {
	layout *sqlmodel.Layout
	store  ledger.Store
}

// NewRepeatFinder returns the finder of a sink.
func NewRepeatFinder(l *sqlmodel.Layout) RepeatFinder {
	return RepeatFinder{layout: l, store: ledger.NewStore(l)}
}

// Removal returns the instructions with which an operator can delete the rows that a redelivery
// would duplicate. It does not modify the database.
func (f RepeatFinder) Removal(ctx context.Context, tx sqlmodel.Tx, again sinks.Redelivery) (sinks.Removal, error) {
	if f.layout.Pattern != nil {
		return f.RemovalBySettings(again), nil
	}
	stored, gone, err := f.store.FindFixed(ctx, tx)
	switch {
	case err != nil:
		return sinks.Removal{}, err
	case gone:
		return sinks.Removal{Note: "The table no longer exists, so there is nothing to delete."}, nil
	case stored == nil:
		return sinks.Removal{Note: "The table has not been created yet, so there is nothing to delete."}, nil
	}
	if columns, _, ok := storedOrigin(f.layout, stored); ok {
		return f.removal(again, columns), nil
	}
	return f.RemovalBySettings(again), nil
}

// RemovalBySettings is like [RepeatFinder.Removal], but derives the instructions from the settings
// alone. It is used when the table cannot be read.
func (f RepeatFinder) RemovalBySettings(again sinks.Redelivery) sinks.Removal {
	columns := planning.KnownTable(f.layout).Columns
	r := f.removal(again, columns)
	o := f.layout.OriginIn(columns)
	if len(r.Statements) > 0 && deletionOf(f.layout, columns).Untraceable(again) == "" && max(o.Topic, o.Partition, o.Offset) >= len(f.layout.Columns) {
		r.Note = strings.TrimSpace("The statement requires the columns _topic, _partition and _offset, which may be missing if you created the table yourself. " + r.Note)
	}
	return r
}

func (f RepeatFinder) removal(again sinks.Redelivery, columns []sqlmodel.Column) (r sinks.Removal) {
	switch {
	case len(again.Spans) == 0:
		return r
	case f.layout.Target.IgnoreDuplicates:
		r.Note = f.Keeps()
		return r
	case f.layout.Target.Mode == sqlmodel.Upsert:
		r.Note = strings.TrimSpace(deletion.ReplacedByKey + " " + f.Keeps())
		return r
	}
	r = deletionOf(f.layout, columns).Removal(again)
	if f.layout.Pattern != nil && len(r.Statements) > 0 {
		r.Note = strings.TrimSpace(r.Note + " Run the statement for each table that the sink writes to. " +
			"Forebay cannot check those tables when you resume the sink, so you must pass --accept-repeats.")
	}
	return r
}

// Keeps returns a description of the stored values that a rewind does not correct, or "" if there
// are none.
func (f RepeatFinder) Keeps() string {
	if f.layout.Target.IgnoreDuplicates {
		return "Because ignoreDuplicates is set, existing rows are not updated. Delete any rows that you want the sink to write again."
	}
	var notes []string
	if f.layout.Target.Absent == sqlmodel.Keep {
		notes = append(notes, deletion.KeepsAbsent)
	}
	if len(f.layout.Target.Preserve) > 0 {
		notes = append(notes, "Columns listed in preserve are not corrected.")
	}
	return strings.Join(notes, " ")
}

// deletionOf describes the sink's table for package deletion, assuming that the table has the given
// columns.
func deletionOf(l *sqlmodel.Layout, columns []sqlmodel.Column) deletion.Table {
	identifier := func(i int) string {
		if i < 0 {
			return ""
		}
		return l.Dialect.Quote(columns[i].Name)
	}
	o := l.OriginIn(columns)
	return deletion.Table{
		Identifier: l.Dialect.Qualify(l.Target.Table), Combines: l.Target.Mode != sqlmodel.Insert,
		Instead: "If you empty the table, only the records listed here are written to it again.",
		Origin: deletion.Origin{
			Receiver: identifier(o.Receiver), Topic: identifier(o.Topic), Partition: identifier(o.Partition), Offset: identifier(o.Offset),
			Prefixed: o.Prefixed, TextOffsets: o.Offset >= 0 && sqlmodel.ComparesAsText(&columns[o.Offset]),
		},
	}
}

// Find reports whether the table has rows that a redelivery would duplicate. It does not modify the
// database.
func (f RepeatFinder) Find(ctx context.Context, tx sqlmodel.Tx, again sinks.Redelivery) (sinks.Repeats, error) {
	if err := f.store.CheckOwned(ctx, tx); err != nil {
		return "", err
	}
	if err := f.store.AwaitDeletion(ctx, tx); err != nil {
		return "", err
	}
	anyRow := sinks.RepeatsPossible
	if f.layout.Target.Mode == sqlmodel.Upsert {
		anyRow = sinks.RepeatsReplace
	}
	if f.layout.Pattern != nil {
		return anyRow, nil // there is no list of the tables that the pattern has produced
	}
	stored, gone, err := f.store.FindFixed(ctx, tx)
	switch {
	case err != nil:
		return "", err
	case gone:
		return sinks.RepeatsNoTable, nil
	case stored == nil || len(again.Spans) == 0:
		return sinks.RepeatsNone, nil
	}
	columns, unset, ok := storedOrigin(f.layout, stored)
	if !ok || deletionOf(f.layout, columns).Unselectable(again) != "" {
		return ifAnyRow(ctx, f.layout, tx, anyRow, "1 = 1")
	}
	found, err := ifAnyRow(ctx, f.layout, tx, sinks.RepeatsFound, deletionOf(f.layout, columns).Conditions(again.Spans)...)
	if found != sinks.RepeatsNone {
		return found, err
	}
	return ifAnyRow(ctx, f.layout, tx, anyRow, unset)
}

// storedOrigin returns the sink's columns, in which the origin columns (receiver, topic, partition
// and offset) have the names and types that the table stores. unset is the SQL condition for the
// rows that an earlier mapping wrote without an origin. ok is false if the table lacks an origin
// column.
func storedOrigin(l *sqlmodel.Layout, stored *sqlmodel.Stored) (columns []sqlmodel.Column, unset string, ok bool) {
	columns = slices.Clone(l.Columns)
	if l.HasFields {
		columns = planning.FieldTable(l, l.Target.Table, stored).Columns
	}
	o := l.OriginIn(columns)
	var terms []string
	for _, i := range []int{o.Receiver, o.Topic, o.Partition, o.Offset} {
		if i < 0 {
			continue
		}
		is := sqlmodel.FindStored(stored, columns[i].Name)
		if is == nil {
			return nil, "", false
		}
		columns[i].Name = is.Name
		columns[i].Type = is.Type
		terms = append(terms, l.Dialect.Quote(is.Name)+" IS NULL")
	}
	return columns, strings.Join(terms, " OR "), true
}

// ifAnyRow returns verdict if a row meets one of the conditions, and otherwise RepeatsNone.
func ifAnyRow(ctx context.Context, l *sqlmodel.Layout, tx sqlmodel.Querier, verdict sinks.Repeats, conditions ...string) (sinks.Repeats, error) {
	for _, condition := range conditions {
		rows, err := tx.Query(ctx, "SELECT 1 FROM "+l.Dialect.Qualify(l.Target.Table)+" WHERE "+condition+" LIMIT 1")
		if err != nil {
			return "", err
		}
		if len(rows) > 0 {
			return verdict, nil
		}
	}
	return sinks.RepeatsNone, nil
}
