package iceberg

import (
	"cmp"
	"context"
	"slices"

	"forebay/internal/record"
	"forebay/sinks/internal/kind/iceberg/draft"
	"forebay/sinks/internal/kind/iceberg/fanout"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/kind/iceberg/tablefile"
	"forebay/sinks/internal/kind/iceberg/upsert"
)

const (
	// passBytes is the memory that an upsert has for keys and rows without the node's budget.
	passBytes = 32 << 20
	// maxRewrittenBytes bounds the sparse files that one commit begins to rewrite. Under random
	// keys, all files become sparse together.
	maxRewrittenBytes = 128 << 20
)

// overwrite is the [content] of an upsert: new rows, and the removal of those that they replace.
type overwrite struct {
	attempt *attempt
	draft   *draft.Draft
	run     *upsert.Run
	// outcome is right for stored.
	outcome *upsert.Outcome
	stored  *tablefile.StoredRows
	// edits has what earlier tries have written for outcome, by the location of the data file.
	edits map[string]draft.Edit
}

func (o *overwrite) write(ctx context.Context) (_ []record.Refusal, err error) {
	a, v := o.attempt, o.draft.Base
	o.run, err = upsert.New(upsert.Config{
		Batch: a.batch, Writer: a.rows, Table: v.Shape(), Create: o.draft.BatchCreator(ctx, a.batch.ID), Memory: a.passBytes,
		Filters: a.filters, Pool: a.table.pool,
	})
	if err != nil {
		return nil, err
	}
	if o.stored, err = a.table.files.StoredRows(ctx, v, o.run.Keys()); err != nil {
		return nil, err
	}
	if err := o.apply(ctx); err != nil {
		return nil, err
	}
	return o.run.Refusals(), nil
}

func (o *overwrite) apply(ctx context.Context) (err error) {
	o.outcome, err = o.run.Apply(ctx, o.stored.UpsertFiles())
	o.attempt.noteScan(o.run, o.outcome)
	if err = cmp.Or(err, o.draft.Flush()); err != nil {
		return err
	}
	o.edits = map[string]draft.Edit{}
	o.draft.Data = o.outcome.Data
	return nil
}

func (o *overwrite) changesRows() bool { return len(o.outcome.Data) > 0 || o.outcome.ReplacesRows() }

func (o *overwrite) close() {
	if o.run != nil {
		o.run.Close()
	}
}

func (o *overwrite) fit(ctx context.Context, v *state.View) error {
	if !v.AcceptsFilesOf(o.draft.Base) {
		return errReshaped
	}
	if err := o.follow(ctx, v); err != nil {
		return err
	}
	return o.removeRows(ctx, v)
}

// follow applies the batch again if another writer has touched the rows of its keys.
func (o *overwrite) follow(ctx context.Context, v *state.View) error {
	before := o.stored
	if was, is := before.View.Main(), v.Main(); was != nil && is != nil && was.ManifestList == is.ManifestList {
		return nil
	}
	now, err := o.attempt.table.files.StoredRows(ctx, v, o.run.Keys())
	if err != nil {
		return err
	}
	o.stored = now
	if touched, err := o.touchedSince(ctx, before); err != nil || !touched {
		return err
	}
	if v.CurrentSchemaID != o.draft.Base.CurrentSchemaID { // the run would drop the values of new columns
		return errReshaped
	}
	return o.apply(ctx)
}

// touchedSince is false only if the keys of the batch have the same rows in the same places.
func (o *overwrite) touchedSince(ctx context.Context, before *tablefile.StoredRows) (touched bool, err error) {
	for location, m := range o.outcome.Matches {
		if o.stored.ByLocation[location] == nil && (!m.Replaced.Empty() || !m.Spared.Empty()) {
			return true, nil
		}
	}
	var added []upsert.File
	var changed []*tablefile.DataFile
	for _, f := range o.stored.Files {
		switch old := before.ByLocation[f.Location]; {
		case old == nil:
			added = append(added, o.stored.UpsertFile(f))
		case o.outcome.Matches[f.Location] != nil && !o.stored.HasUnchanged(old):
			changed = append(changed, f)
		}
	}
	touches := make([]bool, len(changed))
	err = fanout.Each(ctx, o.attempt.table.pool, changed, fanout.Small, func(i int, f *tablefile.DataFile) (err error) {
		touches[i], err = o.deletesTouch(ctx, before, f.Location)
		return err
	})
	if touched = slices.Contains(touches, true); touched || err != nil {
		return touched, err
	}
	return o.run.MayMatch(ctx, o.outcome, added)
}

// deletesTouch tells whether a file has lost a matched row, or has got any row back.
func (o *overwrite) deletesTouch(ctx context.Context, before *tablefile.StoredRows, location string) (bool, error) {
	old, err := before.WithDeletes(ctx, before.ByLocation[location])
	if err != nil {
		return false, err
	}
	f, err := o.stored.WithDeletes(ctx, o.stored.ByLocation[location])
	if err != nil {
		return false, err
	}
	for position := range old.DeletedPositions {
		if !f.IsDeleted(position) {
			return true, nil
		}
	}
	m := o.outcome.Matches[location]
	return m.Replaced.Any(f.IsDeleted) || m.Spared.Any(f.IsDeleted), nil
}

// removeRows gives the draft an edit for each file with replaced rows.
func (o *overwrite) removeRows(ctx context.Context, v *state.View) error {
	o.draft.Edits = nil
	var due []*removal
	var rewritten int64
	for _, f := range o.stored.Files {
		m := o.outcome.Matches[f.Location]
		if m == nil || m.Replaced.Empty() {
			continue
		}
		if e, written := o.edits[f.Location]; written && e.IsValidFor(v, o.stored.Inventory) {
			o.draft.Edits = append(o.draft.Edits, e)
			continue
		}
		r := &removal{listed: f, replaced: &m.Replaced, mustRewrite: o.attempt.settings.Deletes == ByRewrite}
		if r.mayRewrite = f.IsSparseAfter(m.Replaced.Count()) && rewritten < maxRewrittenBytes; r.mayRewrite {
			rewritten += f.Size
		}
		due = append(due, r)
	}
	err := fanout.Each(ctx, o.attempt.table.pool, due, (*removal).memoryBytes, func(_ int, r *removal) error { return o.removeFrom(ctx, v, r) })
	if err != nil {
		return err
	}
	for _, r := range due {
		o.edits[r.listed.Location] = r.edit
		o.draft.Edits = append(o.draft.Edits, r.edit)
	}
	return nil
}

// removal takes the replaced rows out of one data file.
type removal struct {
	listed                  *tablefile.DataFile
	replaced                *upsert.Positions
	mayRewrite, mustRewrite bool
	edit                    draft.Edit
}

// compressionRatio estimates how much larger a file's rows are in memory.
const compressionRatio = 8

func (r *removal) memoryBytes() int64 {
	if r.mayRewrite || r.mustRewrite {
		return r.listed.ReadBytes() + compressionRatio*r.listed.Size
	}
	return 0
}

func (o *overwrite) removeFrom(ctx context.Context, v *state.View, r *removal) (err error) {
	a, f := o.attempt, r.listed.Clone()
	if err := a.table.files.ReadDeletes(ctx, f); err != nil {
		return err
	}
	for position := range r.replaced.All {
		f.Delete(position)
	}
	if r.mustRewrite || r.mayRewrite || f.DeletedRows == f.Rows {
		r.edit, err = o.draft.Rewrite(ctx, v, a.rows, a.batch.ID.Lane, f)
	} else {
		r.edit, err = o.draft.WriteDeletes(ctx, v, f)
	}
	r.edit.Basis = []*tablefile.DataFile{r.listed} // this frees the bits of f
	return err
}
