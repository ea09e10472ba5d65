package iceberg

import (
	"context"

	"forebay/internal/record"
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
	draft   *draft
	run     *upsert.Run
	// outcome is right for stored.
	outcome *upsert.Outcome
	stored  *storedRows
	// edits has what earlier tries have written for outcome, by the location of the data file.
	edits map[string]edit
}

func (o *overwrite) write(ctx context.Context) (_ []record.Refusal, err error) {
	a, v := o.attempt, o.draft.base
	o.run, err = upsert.New(upsert.Config{
		Batch: a.batch, Writer: a.rows, Table: v.shape(), Create: o.draft.creator(ctx, a.batch.ID), Memory: a.passBytes,
	})
	if err != nil {
		return nil, err
	}
	if o.stored, err = a.table.storedRows(ctx, v, o.run.Keys()); err != nil {
		return nil, err
	}
	if err := o.apply(ctx); err != nil {
		return nil, err
	}
	return o.run.Refusals(), nil
}

func (o *overwrite) apply(ctx context.Context) (err error) {
	o.outcome, err = o.run.Apply(ctx, o.stored.all())
	o.attempt.scans.note(o.run, o.outcome)
	if err != nil {
		return err
	}
	o.edits = map[string]edit{}
	o.draft.data = o.outcome.Data
	return nil
}

func (o *overwrite) close() {
	if o.run != nil {
		o.run.Close()
	}
}

func (o *overwrite) fit(ctx context.Context, v *view) error {
	if !v.takesFilesOf(o.draft.base) {
		return errReshaped
	}
	if err := o.follow(ctx, v); err != nil {
		return err
	}
	return o.removeRows(ctx, v)
}

// follow applies the batch again if another writer has touched the rows of its keys.
func (o *overwrite) follow(ctx context.Context, v *view) error {
	before := o.stored
	if was, is := before.view.Main(), v.Main(); was != nil && is != nil && was.ManifestList == is.ManifestList {
		return nil
	}
	now, err := o.attempt.table.storedRows(ctx, v, o.run.Keys())
	if err != nil {
		return err
	}
	o.stored = now
	if touched, err := o.touchedSince(ctx, before); err != nil || !touched {
		return err
	}
	if v.CurrentSchemaID != o.draft.base.CurrentSchemaID { // the run would drop the values of new columns
		return errReshaped
	}
	return o.apply(ctx)
}

// touchedSince is false only if the keys of the batch have the same rows in the same places.
func (o *overwrite) touchedSince(ctx context.Context, before *storedRows) (touched bool, err error) {
	for location, m := range o.outcome.Matches {
		if o.stored.byLocation[location] == nil && (!m.Replaced.Empty() || !m.Spared.Empty()) {
			return true, nil
		}
	}
	for _, f := range o.stored.files {
		switch old := before.byLocation[f.location]; {
		case old == nil:
			touched, err = o.run.MayMatch(ctx, o.outcome, keyedFile{o.stored, f})
		case o.outcome.Matches[f.location] != nil && !o.stored.holds(old):
			touched, err = o.deletesTouch(ctx, before, f.location)
		}
		if touched || err != nil {
			break
		}
	}
	return touched, err
}

// deletesTouch tells whether a file has lost a matched row, or has got any row back.
func (o *overwrite) deletesTouch(ctx context.Context, before *storedRows, location string) (bool, error) {
	old, err := before.withDeletes(ctx, before.byLocation[location])
	if err != nil {
		return false, err
	}
	f, err := o.stored.withDeletes(ctx, o.stored.byLocation[location])
	if err != nil {
		return false, err
	}
	for position := range old.deletedPositions {
		if !f.isDeleted(position) {
			return true, nil
		}
	}
	m := o.outcome.Matches[location]
	return m.Replaced.Any(f.isDeleted) || m.Spared.Any(f.isDeleted), nil
}

// removeRows gives the draft an edit for each file with replaced rows.
func (o *overwrite) removeRows(ctx context.Context, v *view) (err error) {
	o.draft.edits = nil
	var rewritten int64
	for _, f := range o.stored.files {
		m := o.outcome.Matches[f.location]
		if m == nil || m.Replaced.Empty() {
			continue
		}
		e, written := o.edits[f.location]
		if !written || !e.fits(v, o.stored.inventory) {
			if e, err = o.removeFrom(ctx, v, f, rewritten < maxRewrittenBytes); err != nil {
				return err
			}
		}
		for _, added := range e.added {
			rewritten += added.FileSizeBytes()
		}
		o.edits[f.location] = e
		o.draft.edits = append(o.draft.edits, e)
	}
	return nil
}

func (o *overwrite) removeFrom(ctx context.Context, v *view, listed *liveFile, mayRewrite bool) (e edit, err error) {
	a, f := o.attempt, listed.clone()
	if err := a.table.readDeletes(ctx, f); err != nil {
		return e, err
	}
	for position := range o.outcome.Matches[f.location].Replaced.All {
		f.delete(position)
	}
	if a.settings.Deletes == ByRewrite || f.dead == f.rows || (mayRewrite && f.isSparse()) {
		e, err = o.draft.rewrite(ctx, v, a.rows, a.batch.ID.Lane, f)
	} else {
		e, err = o.draft.writeDeletes(ctx, v, f)
	}
	e.basis = []*liveFile{listed} // this frees the bits of f
	return e, err
}
