package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/draft"
	"forebay/sinks/internal/kind/iceberg/state"
)

// maxPlans bounds how often one attempt changes the columns. It may need several plans, because
// other lanes may change the columns concurrently.
const maxPlans = 10

// maxStranded bounds the copies of a batch that are left in the storage while the catalog fails
// every commit.
const maxStranded = 2

// errFound ends an attempt whose batch is already in the table.
var errFound = errors.New("the table already contains the batch")

// Deliver writes a batch's data files and commits them, unless the table already contains the
// batch.
func (s *Sink) Deliver(ctx context.Context, b record.Batch, settle sinks.Settle) error {
	if s.lane == nil {
		return sinks.ErrNotOpen
	}
	if err := s.lane.id.CheckBatch(&b); err != nil {
		return err
	}
	a := &attempt{Sink: s, batch: &b}
	err := a.run(ctx, settle)
	if errors.Is(err, errFound) {
		err = a.seen.ReportFound(ctx, &b)
	}
	if err != nil {
		return reopenIfDropped(err)
	}
	if !a.isUnmarked {
		s.lane.noteMarked(&b)
	}
	return nil
}

// attempt is one call of Deliver.
type attempt struct {
	*Sink
	batch *record.Batch
	// seen is the lane's mark at the time of the last check.
	seen state.Mark
	// isUnmarked is true if the batch was recorded in the log instead of in the table's mark.
	isUnmarked bool
}

func (a *attempt) run(ctx context.Context, settle sinks.Settle) error {
	v, err := a.table.load(ctx)
	for plans := 0; err == nil; plans++ {
		if err = a.deliver(ctx, v, settle); !errors.Is(err, datafile.ErrOutgrown) || plans == maxPlans {
			break
		}
		v, err = a.grow(ctx, v, a.batch)
	}
	return err
}

// check returns nil if the batch may be committed to the table.
func (a *attempt) check(v *state.View) error {
	if err := cmp.Or(a.lane.verify(v), a.checkAppends(v)); err != nil {
		return a.table.wrap(err)
	}
	a.seen = v.Marks[a.batch.ID.Lane]
	if a.seen.Next > a.batch.ID.Seq {
		return errFound
	}
	return nil
}

// content is what a batch adds to a draft.
type content interface {
	// write writes the rows, using the columns of the draft's base.
	write(ctx context.Context) ([]record.Refusal, error)
	// changesRows reports whether the batch changes any row. It may be called only after write has
	// succeeded.
	changesRows() bool
	// fit adapts the draft to the table's current state. It is called before each commit is sent.
	fit(ctx context.Context, v *state.View) error
	// close releases the memory that was needed until the commit.
	close()
}

// addition is the [content] of a batch that replaces no rows.
type addition struct {
	attempt *attempt
	draft   *draft.Draft
}

func (n addition) write(ctx context.Context) (refusals []record.Refusal, err error) {
	b := n.attempt.batch
	d := n.draft
	d.Data, refusals, err = n.attempt.rows.Write(ctx, d.Base.Shape(), b, d.BatchCreator(ctx, b.ID))
	return refusals, cmp.Or(err, d.Flush())
}

func (n addition) changesRows() bool { return len(n.draft.Data) > 0 }

func (n addition) fit(_ context.Context, v *state.View) error {
	if len(n.draft.Data) > 0 && !v.AcceptsFilesOf(n.draft.Base) {
		return errReshaped
	}
	return nil
}

func (addition) close() {}

func (a *attempt) contentOf(d *draft.Draft) content {
	if a.settings.Upserts() && d.Base.Shape() != nil {
		return &overwrite{attempt: a, draft: d}
	}
	return addition{a, d}
}

// deliver writes the rows, settles the refusals and commits. It can return [datafile.ErrOutgrown]
// only before it has called settle.
func (a *attempt) deliver(ctx context.Context, v *state.View, settle sinks.Settle) error {
	if err := a.check(v); err != nil {
		return err
	}
	if err := a.probe(ctx, v); err != nil {
		return err
	}
	v, err := a.claimKey(ctx, v)
	if err != nil {
		return err
	}
	d := a.table.newDraft(v)
	defer d.Close(ctx)
	rows := a.contentOf(d)
	defer rows.close()
	refusals, err := rows.write(ctx)
	if err != nil {
		return fmt.Errorf("writing batch %v to table %s: %w", record.ShortBatch(a.batch.ID), a.table.name, err)
	}
	if err := settle(ctx, refusals); err != nil {
		return err
	}
	a.isUnmarked = !rows.changesRows() && a.lane.mayOmitMark(a.table, a.batch)
	if a.isUnmarked {
		return a.batch.Unmarked(ctx)
	}
	// Other lanes have probably committed while the files were being written.
	if len(d.Data) > 0 {
		if v, err = a.table.load(ctx); err != nil {
			return err
		}
	}
	if err = a.commit(ctx, v, d, rows); err != nil {
		a.countStranded(d)
	}
	return err
}

func (a *attempt) commit(ctx context.Context, v *state.View, d *draft.Draft, rows content) error {
	b := a.batch
	next := a.lane.markOf(b)
	return a.table.commit(ctx, v, d, func(v *state.View) (state.Change, error) {
		err := a.check(v)
		if err == nil {
			err = a.table.wrap(rows.fit(ctx, v))
		}
		next.Sequence = a.seen.Sequence
		return state.Change{Owner: v.Owner, Lane: b.ID.Lane, Mark: next}, err
	})
}

// countStranded counts a failed commit whose files must remain in the storage, because the commit
// may still be applied.
func (a *attempt) countStranded(d *draft.Draft) {
	if !d.ChangesFiles() || !a.table.offers.Protects(d) {
		return
	}
	a.lane.stranded++
	if a.lane.stranded == 1 {
		a.lane.strandedAt = a.seen.Sequence
	}
}

// probe commits a snapshot without rows if earlier attempts have left their files behind. No more
// data is written until the probe succeeds, so a catalog that fails for hours does not fill the
// storage. At most one probe is committed for each batch.
func (a *attempt) probe(ctx context.Context, v *state.View) error {
	if a.lane.stranded < maxStranded || a.seen.Sequence != a.lane.strandedAt {
		return nil
	}
	return a.table.fence(ctx, v, func(v *state.View) (state.Change, error) {
		err := a.check(v)
		return state.Change{Owner: v.Owner, Lane: a.batch.ID.Lane, Mark: a.seen}, err
	})
}
