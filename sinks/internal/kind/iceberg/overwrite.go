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
	// passBytes is the memory that an upsert may use for keys and rows without borrowing from the
	// node's budget.
	passBytes = 32 << 20
	// maxRewrittenBytes is the size after which a commit does not start to rewrite another sparse
	// file. The limit is needed because, with random keys, all files become sparse at the same
	// time.
	maxRewrittenBytes = 128 << 20
)

// overwrite is the [content] of an upsert. It adds new rows, and removes the rows that they
// replace.
type overwrite struct {
	attempt *attempt
	draft   *draft.Draft
	run     *upsert.Run
	// outcome is the result of applying the batch to stored.
	outcome *upsert.Outcome
	stored  *tablefile.StoredRows
	// edits caches the edits that were written for outcome before a conflict, by the location of
	// the data file.
	edits map[string]draft.Edit
}

func (o *overwrite) write(ctx context.Context) (_ []record.Refusal, err error) {
	a := o.attempt
	v := o.draft.Base
	o.run, err = upsert.New(upsert.Config{
		Batch:   a.batch,
		Writer:  a.rows,
		Table:   v.Shape(),
		Create:  o.draft.BatchCreator(ctx, a.batch.ID),
		Memory:  a.passBytes,
		Filters: a.filters,
		Pool:    a.table.pool,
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
	return o.run.Refusals(ctx), nil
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

// follow applies the batch again if another writer has changed the rows of its keys.
func (o *overwrite) follow(ctx context.Context, v *state.View) error {
	before := o.stored
	oldMain := before.View.Main()
	newMain := v.Main()
	if oldMain != nil && newMain != nil && oldMain.ManifestList == newMain.ManifestList {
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
	// The run uses the old columns, so it would drop the values of new columns.
	if v.CurrentSchemaID != o.draft.Base.CurrentSchemaID {
		return errReshaped
	}
	return o.apply(ctx)
}

// touchedSince returns false only if the keys of the batch still have the same rows, at the same
// positions of the same files.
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
	touched = slices.Contains(touches, true)
	if touched || err != nil {
		return touched, err
	}
	return o.run.MayMatch(ctx, o.outcome, added)
}

// deletesTouch reports whether a matched row of a file has been deleted, or any of its deleted rows
// has been restored.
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

// removeRows adds an edit to the draft for each file that contains replaced rows.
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
		r.mayRewrite = f.IsSparseAfter(m.Replaced.Count()) && rewritten < maxRewrittenBytes
		if r.mayRewrite {
			rewritten += f.Size
		}
		due = append(due, r)
	}
	err := fanout.Each(ctx, o.attempt.table.pool, due, (*removal).memoryBytes, func(_ int, r *removal) error {
		return o.removeFrom(ctx, v, r)
	})
	if err != nil {
		return err
	}
	for _, r := range due {
		o.edits[r.listed.Location] = r.edit
		o.draft.Edits = append(o.draft.Edits, r.edit)
	}
	return nil
}

// removal removes the replaced rows from one data file.
type removal struct {
	listed                  *tablefile.DataFile
	replaced                *upsert.Positions
	mayRewrite, mustRewrite bool
	edit                    draft.Edit
}

// compressionRatio estimates how many times larger a file's rows are in memory.
const compressionRatio = 8

func (r *removal) memoryBytes() int64 {
	if r.mayRewrite || r.mustRewrite {
		return r.listed.ReadBytes() + compressionRatio*r.listed.Size
	}
	return 0
}

func (o *overwrite) removeFrom(ctx context.Context, v *state.View, r *removal) (err error) {
	a := o.attempt
	f := r.listed.Clone()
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
	// Referring to the original instead of the clone frees the clone's bitmap.
	r.edit.Basis = []*tablefile.DataFile{r.listed}
	return err
}
