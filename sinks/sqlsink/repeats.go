package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/sinks"
	"forebay/sinks/internal/deletion"
	"forebay/sinks/sqlsink/internal/model"
	"forebay/sinks/sqlsink/internal/planning"
)

// Removal implements a part of [sinks.RepeatFinder].
func (s ServerSink) Removal(ctx context.Context, again sinks.Redelivery) (r sinks.Removal) {
	err := s.ask(ctx, func(ctx context.Context, tx Tx) (err error) {
		r, err = s.RemovalIn(ctx, tx, again)
		return err
	})
	if err != nil {
		return s.RemovalBySettings(again)
	}
	return r
}

// RemovalIn is Removal on a given connection. It only reads.
func (s *Sink) RemovalIn(ctx context.Context, tx Tx, again sinks.Redelivery) (sinks.Removal, error) {
	if s.layout.Pattern != nil {
		return s.RemovalBySettings(again), nil
	}
	stored, gone, err := s.store.findFixed(ctx, tx)
	switch {
	case err != nil:
		return sinks.Removal{}, err
	case gone:
		return sinks.Removal{Note: "The table no longer exists, so there is nothing to delete."}, nil
	case stored == nil:
		return sinks.Removal{Note: "The table has not been created yet, so there is nothing to delete."}, nil
	}
	if columns, _, ok := storedOrigin(s.layout, stored); ok {
		return s.removal(again, columns), nil
	}
	return s.RemovalBySettings(again), nil
}

// RemovalBySettings is Removal for a table that cannot be read.
func (s *Sink) RemovalBySettings(again sinks.Redelivery) sinks.Removal {
	columns := s.Table().Columns
	r, o := s.removal(again, columns), s.layout.OriginIn(columns)
	if len(r.Statements) > 0 && deletionOf(s.layout, columns).Untraceable(again) == "" && max(o.Topic, o.Partition, o.Offset) >= len(s.layout.Columns) {
		r.Note = strings.TrimSpace("The statement requires the columns _topic, _partition and _offset, which may be missing if you created the table yourself. " + r.Note)
	}
	return r
}

func (s *Sink) removal(again sinks.Redelivery, columns []Column) (r sinks.Removal) {
	switch {
	case len(again.Spans) == 0:
		return r
	case s.layout.Target.IgnoreDuplicates:
		r.Note = s.Keeps()
		return r
	case s.layout.Target.Mode == Upsert:
		r.Note = strings.TrimSpace(deletion.ReplacedByKey + " " + s.Keeps())
		return r
	}
	r = deletionOf(s.layout, columns).Removal(again)
	if s.layout.Pattern != nil && len(r.Statements) > 0 {
		r.Note = strings.TrimSpace(r.Note + " Run the statement for each table that the sink writes to. " +
			"Forebay cannot check those tables when you resume the sink, so you must pass --accept-repeats.")
	}
	return r
}

// Keeps says which stored values a rewind does not correct, or returns "".
func (s *Sink) Keeps() string {
	if s.layout.Target.IgnoreDuplicates {
		return "Because ignoreDuplicates is set, existing rows are not updated. Delete any rows that you want the sink to write again."
	}
	var notes []string
	if s.layout.Target.Absent == Keep {
		notes = append(notes, deletion.KeepsAbsent)
	}
	if len(s.layout.Target.Preserve) > 0 {
		notes = append(notes, "Columns listed in preserve are not corrected.")
	}
	return strings.Join(notes, " ")
}

// deletionOf describes the sink's table with some columns.
func deletionOf(l *model.Layout, columns []Column) deletion.Table {
	identifier := func(i int) string {
		if i < 0 {
			return ""
		}
		return l.Dialect.Quote(columns[i].Name)
	}
	o := l.OriginIn(columns)
	return deletion.Table{
		Identifier: l.Dialect.Qualify(l.Target.Table), Combines: l.Target.Mode != Insert,
		Instead: "If you empty the table, only the records listed here are written to it again.",
		Origin: deletion.Origin{
			Receiver: identifier(o.Receiver), Topic: identifier(o.Topic), Partition: identifier(o.Partition), Offset: identifier(o.Offset),
			Prefixed: o.Prefixed, TextOffsets: o.Offset >= 0 && comparesAsText(&columns[o.Offset]),
		},
	}
}

func comparesAsText(c *Column) bool {
	name := LowerASCII(c.SQL)
	return strings.Contains(name, "char") || strings.Contains(name, "text")
}

// FindRepeats implements a part of [sinks.RepeatFinder].
func (s ServerSink) FindRepeats(ctx context.Context, again sinks.Redelivery) (sinks.Repeats, error) {
	var found sinks.Repeats
	err := s.ask(ctx, func(ctx context.Context, tx Tx) (err error) {
		found, err = s.RepeatsIn(ctx, tx, again)
		return err
	})
	if err != nil {
		return "", fmt.Errorf("reading table %q in %s: %w", s.layout.Target.Table, s.layout.Traits.Where, s.layout.Explain(err))
	}
	return found, nil
}

// RepeatsIn is FindRepeats on a given connection. It only reads.
func (s *Sink) RepeatsIn(ctx context.Context, tx Tx, again sinks.Redelivery) (sinks.Repeats, error) {
	// Owner would not tell a dropped table from a database that is not there.
	switch _, err := s.store.readOwner(ctx, tx, "0"); {
	case errors.Is(err, errNoRow) || NoTable.Is(err):
		return "", sinks.ErrAbsent
	case err != nil:
		return "", err
	}
	if s.layout.Traits.Server { // this waits for a DeleteRows that is under way
		if _, err := tx.Query(ctx, `SELECT 1 FROM `+s.store.own("lanes")+` WHERE target = ? AND lane = 0 FOR UPDATE`, s.layout.Target.Table); err != nil {
			return "", err
		}
	}
	anyRow := sinks.RepeatsPossible
	if s.layout.Target.Mode == Upsert {
		anyRow = sinks.RepeatsReplace
	}
	if s.layout.Pattern != nil {
		return anyRow, nil // nothing lists the tables that an expression has named
	}
	stored, gone, err := s.store.findFixed(ctx, tx)
	switch {
	case err != nil:
		return "", err
	case gone:
		return sinks.RepeatsNoTable, nil
	case stored == nil || len(again.Spans) == 0:
		return sinks.RepeatsNone, nil
	}
	columns, unset, ok := storedOrigin(s.layout, stored)
	if !ok || deletionOf(s.layout, columns).Unselectable(again) != "" {
		return ifAnyRow(ctx, s.layout, tx, anyRow, "1 = 1")
	}
	found, err := ifAnyRow(ctx, s.layout, tx, sinks.RepeatsFound, deletionOf(s.layout, columns).Conditions(again.Spans)...)
	if found != sinks.RepeatsNone {
		return found, err
	}
	return ifAnyRow(ctx, s.layout, tx, anyRow, unset)
}

// storedOrigin returns the columns, with the table's own names and types for those of the origin.
// unset selects the rows of a mapping that did not fill them. ok is false if the table lacks one.
func storedOrigin(l *model.Layout, stored *Stored) (columns []Column, unset string, ok bool) {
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
		is := model.FindStored(stored, columns[i].Name)
		if is == nil {
			return nil, "", false
		}
		columns[i].Name, columns[i].Type = is.Name, is.Type
		terms = append(terms, l.Dialect.Quote(is.Name)+" IS NULL")
	}
	return columns, strings.Join(terms, " OR "), true
}

// ifAnyRow returns verdict if a row meets one of the conditions, and otherwise RepeatsNone.
func ifAnyRow(ctx context.Context, l *model.Layout, tx Querier, verdict sinks.Repeats, conditions ...string) (sinks.Repeats, error) {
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
