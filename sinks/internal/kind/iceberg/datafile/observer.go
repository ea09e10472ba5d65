package datafile

import (
	"context"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/fieldwatch"
	"forebay/sinks/internal/leftover"
	"forebay/sinks/internal/mapped"
)

// Observer summarizes the changes of one batch, in order to report findings and raise notices.
type Observer struct {
	keyed    *Keyed
	findings findings
	// watch is nil if the table stores raw records.
	watch    *typed.Watch
	found    record.Findings
	unstored leftover.Fields
	fields   *fieldwatch.Watch
	// rows counts the observed rows. lacking counts, for each column, the rows that reset it.
	rows    int
	lacking []int
}

// NewObserver returns an Observer for the records that k converts.
func (w *Writer) NewObserver(k *Keyed) *Observer {
	o := &Observer{keyed: k, findings: w.findings, lacking: make([]int, len(k.bound.columns))}
	if !k.bound.storesRawRecord {
		o.watch = typed.NewWatch(k.bound.watched())
	}
	if k.bound.Absent == Keep && k.bound.changes {
		o.fields = fieldwatch.New(w.findings.set, k.bound.mapper, mapped.Describe(k.bound.mapper))
		k.beforeShaping = o.watchFields
	}
	return o
}

func (o *Observer) watchFields(row *sinks.Row) {
	if table := o.findings.table; o.fields.HasChanged(table, row) {
		warn := func(field string) { o.findings.warnOfLeftField(o.keyed.bound, field) }
		o.fields.Compare(fieldwatch.Table{Name: table, Warn: warn}, row)
	}
}

// Add observes the current record. Call it after [Keyed.Changes] has returned at least one change.
func (o *Observer) Add() {
	k := o.keyed
	for i := range k.rows.List {
		row := &k.rows.List[i]
		if row.Delete || o.watch == nil {
			continue
		}
		for _, kept := range k.changes[i].Kept { // a kept column must not be reported as empty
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

// End must be called after the last record of the batch. It fails if the table has a required
// column for which no record has ever had a field.
func (o *Observer) End(ctx context.Context) error {
	k := o.keyed
	k.beforeShaping = nil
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
		// A change event lacks a column only while the source table lacks it, so all rows must
		// agree.
		isLacking := o.lacking[i] == o.rows || (o.lacking[i] > 0 && !b.changes)
		if isLacking && !c.isExact && !c.key {
			f.set.Raise(f.reset(b, c))
		}
	}
}
