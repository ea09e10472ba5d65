package datafile

import (
	"context"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks/internal/leftover"
)

// Observer sums up the changes of one batch, for the findings and the notices.
type Observer struct {
	keyed    *Keyed
	findings findings
	// watch is nil if the columns hold the record as it is.
	watch    *typed.Watch
	found    record.Findings
	unstored leftover.Fields
	// lacking counts for each column those of the rows that reset it.
	rows    int
	lacking []int
}

// NewObserver serves the records that k maps.
func (w *Writer) NewObserver(k *Keyed) *Observer {
	o := &Observer{keyed: k, findings: w.findings, lacking: make([]int, len(k.bound.columns))}
	if !k.bound.bare {
		o.watch = typed.NewWatch(k.bound.watched())
	}
	return o
}

// Add follows a call of [Keyed.Changes] that has returned some.
func (o *Observer) Add() {
	k := o.keyed
	for i := range k.rows.List {
		row := &k.rows.List[i]
		if row.Delete || o.watch == nil {
			continue
		}
		for _, kept := range k.changes[i].Kept { // it does not stay empty
			row.Cells[kept].Class = typed.Unchanged
		}
		o.watch.Row(row.Cells)
		for f := range row.Fields {
			o.watch.Unused(row.Fields[f].Name)
		}
		k.bound.leftover.Collect(&o.unstored, row.Fields)
		o.countAbsent(row.Cells)
	}
	if !k.shaper.hasRest() {
		return
	}
	for _, i := range k.shaper.binder.Rest.Misfits {
		o.found.NoteColumn(k.bound.columns[i].field.Name, record.ColumnUse{Misfits: 1})
	}
}

func (o *Observer) countAbsent(cells []typed.Value) {
	o.rows++
	for i := range cells {
		if cells[i].Class == typed.Absent {
			o.lacking[i]++
		}
	}
}

// End follows the last record. It fails if the table is ahead of the producers.
func (o *Observer) End(ctx context.Context) error {
	k := o.keyed
	if o.watch != nil {
		o.watch.Report(ctx)
	}
	o.found.Table = namesOf(k.bound.table.Schema.Fields())
	record.NoteFindings(ctx, &o.found)
	if o.rows > 0 {
		o.raiseNotices()
	}
	return k.bound.checkRequired()
}

func (o *Observer) raiseNotices() {
	f, b := o.findings, o.keyed.bound
	for field := range o.unstored {
		f.set.Raise(f.unstored(b, field))
	}
	if key := o.keyed.eventKey; key != nil && key.differed {
		f.set.Raise(f.otherKey(b.keyBasis()))
	}
	if !b.warnsOfResets() {
		return
	}
	for i, c := range b.columns {
		// Change events lack a column of the source only while the source does.
		isLacking := o.lacking[i] == o.rows || (o.lacking[i] > 0 && !b.changes)
		if isLacking && !c.isExact && !c.key {
			f.set.Raise(f.reset(b, c))
		}
	}
}
