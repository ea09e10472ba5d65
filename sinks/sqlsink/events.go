package sqlsink

import (
	"context"
	"errors"

	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/internal/fieldwatch"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
	"forebay/sinks/sqlsink/internal/writer"
)

// eventChecks holds what one pass has learned about the change events of its batch.
type eventChecks struct {
	rowless bykey.RowlessUpdates[sqlmodel.RowKey]
	// fields is created for the first row of a sink that keeps the columns of absent fields.
	fields *fieldwatch.Watch
}

// noteAdded examines the rows of a record after they were added to the chunk that is being filled.
func (p *pass) noteAdded(t *Table, rows []sinks.Row) {
	if p.batch.Superseded != nil {
		p.holdBackSnapshot(rows)
	}
	if p.layout.Target.Absent != Keep || !p.layout.HasChanges {
		return
	}
	if p.events.fields == nil {
		p.events.fields = fieldwatch.New(p.sink.board.Set(), p.session.mapper, p.layout.Mapping)
	}
	if p.events.fields.HasChanged(t.Name, &rows[0]) {
		warn := func(field string) { p.sink.board.WarnOfLeftField(t, field) }
		p.events.fields.Compare(fieldwatch.Table{Name: t.Name, Warn: warn}, &rows[0])
	}
}

// holdBackSnapshot makes a redelivered snapshot event without a version yield to the stored row, if
// later records write its key. The stored version holds most of those records back, so they could
// not restore the values that the snapshot would overwrite.
func (p *pass) holdBackSnapshot(rows []sinks.Row) {
	for i := range rows {
		if rows[i].Op == sinks.OpRead && p.batch.Superseded(i).Columns != 0 {
			p.filling.DropKeptVersions(rows[i].Record)
			return
		}
	}
}

// noteWritten examines a row after the database has accepted or refused it.
func (p *pass) noteWritten(row *Row) {
	info, rowless := sqlmodel.InfoOf(row), &p.events.rowless
	switch {
	case row.Refused != nil && info.IsUpdate:
		rowless.NoteRefusal(sqlmodel.KeyOf(row), info.ID, row.Refused)
	case row.Refused == nil && row.Delete && !rowless.IsEmpty() && info.Table.FlagColumn() < 0:
		rowless.NoteDelete(sqlmodel.KeyOf(row), info.ID)
	}
}

// noteTruncated follows an applied truncate event. All earlier rows must have been written.
func (p *pass) noteTruncated(t *Table, id record.RecordID) {
	if t.FlagColumn() < 0 {
		p.events.rowless.NoteTruncate(func(key sqlmodel.RowKey) bool { return key.IsIn(t) }, id)
	}
}

// resolveRowless applies [bykey.RowlessUpdates.Resolve] to the refusals of the pass.
func (p *pass) resolveRowless(ctx context.Context) error {
	if p.events.rowless.IsEmpty() {
		return nil
	}
	remaining := p.events.rowless.Resolve(ctx, p.refusals.List())
	p.refusals = sinks.Refusals{}
	for _, r := range remaining {
		if err := p.refusals.Add(&record.Record{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset}, errors.New(r.Reason)); err != nil {
			return err
		}
	}
	return nil
}

// warnOfMissingVersions must run before the chunk is written. It disregards a rewind, in which the
// stored rows are newer than the records anyway.
func (p *pass) warnOfMissingVersions(ctx context.Context, tx Tx, c *planning.Chunk) error {
	if p.layout.Target.Version == "" || p.batch.Superseded != nil {
		return nil
	}
	for t, rows := range writer.Unversioned(c) {
		column := t.Columns[sqlmodel.VersionColumn(t)].Name
		if !p.sink.board.Set().Wants(notice.VersionMissing, notice.Subject{Table: t.Name, Column: column}) {
			continue
		}
		isIgnored, err := writer.IgnoresUnversioned(ctx, p.layout, tx, rows)
		if err != nil {
			return err
		}
		if isIgnored {
			p.sink.board.Warn(t.Name, t.Stored, planning.Finding{Code: notice.VersionMissing, Column: column})
		}
	}
	return nil
}
