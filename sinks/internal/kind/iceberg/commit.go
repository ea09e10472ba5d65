package iceberg

import (
	"context"
	"errors"
	"fmt"
	"time"

	"forebay/internal/base/retry"
	"forebay/sinks/internal/kind/iceberg/catalog"
)

// maxTries bounds the commits of one attempt. Each conflict means that another writer got on.
const maxTries = 30

// decision says what a commit makes of the table as it is now. It runs again after each conflict.
type decision func(v *view) (change, error)

// commit applies a decision together with the files of a draft. An error of the decision is
// returned as it is. After any other error, only the table's mark tells what has happened.
func (t *table) commit(ctx context.Context, v *view, d *draft, decide decision) error {
	waits := retry.Schedule{Initial: 20 * time.Millisecond, Max: 2 * time.Second, Jitter: 1}
	for try := 1; ; try++ {
		c, err := decide(v)
		if err != nil {
			return err
		}
		failure := t.try(ctx, v, d, c)
		refused := errors.Is(failure, catalog.ErrRefused)
		if !refused && !errors.Is(failure, catalog.ErrConflict) {
			return failure
		}
		if err := retry.Sleep(ctx, waits.Delay(try)); err != nil {
			return err
		}
		before := v
		if v, err = t.load(ctx); err != nil {
			return err
		}
		t.offers.review(v, c.lane, d)
		switch {
		// A snapshot is also refused if one of another branch has taken its sequence number.
		case refused && (v.LastSequenceNumber == before.LastSequenceNumber || try == maxTries):
			return failure
		case try == maxTries:
			return fmt.Errorf("%w (%d consecutive conflicts); configure the table's writers to commit less often", failure, try)
		}
	}
}

// isInDoubt reports whether an earlier commit may still be applied.
func (t *table) isInDoubt() bool { return t.doubt || t.offers.Pending() }

// try sends one commit. It adds a snapshot only for rows, or to shut out other commits.
func (t *table) try(ctx context.Context, v *view, d *draft, c change) error {
	requirements := []catalog.Requirement{v.SameTable(), v.SameMain()}
	var updates []catalog.Update
	t.offers.review(v, c.lane, d)
	withSnapshot := d.changesFiles() || d.fences || t.isInDoubt()
	if withSnapshot {
		snapshot, err := d.snapshot(ctx, v)
		if err != nil {
			return t.about(err)
		}
		c.mark.Sequence = snapshot.SequenceNumber
		if c.owner.Since == 0 || c.owner.Since > c.mark.Sequence { // or copied from an older table
			c.owner.Since = c.mark.Sequence
		}
		v.addMarks(snapshot.Summary, c)
		requirements = append(requirements, v.SameSchema())
		updates = append(updates, catalog.AddSnapshot(snapshot), v.MoveMain(snapshot.ID))
		t.offers.add(v, c.lane, d)
	}
	updates = append(updates, catalog.SetProperties(v.properties(c, withSnapshot)))
	updates = append(updates, c.further...)
	send := t.catalog.Commit
	if withSnapshot && !d.fences {
		send = t.commitExpiring
	}
	m, err := send(ctx, requirements, updates)
	if err != nil {
		t.doubt = t.doubt || !errors.Is(err, catalog.ErrConflict)
		return err
	}
	t.doubt = false
	if withSnapshot && m.Main() != nil && m.Main().ManifestList == d.ManifestList() {
		t.offers.landed(d)
	}
	after, err := t.readWhole(m)
	if err == nil && after.marks[c.lane].Sequence < c.mark.Sequence {
		err = t.about(errors.New("the catalog accepted a commit, but its response does not contain the sink's delivery mark; " +
			"the catalog must store the table properties and snapshot summary entries named " + ownPrefix + "*"))
	}
	return err
}

// fence applies a decision with a snapshot that has no new rows. Main moves, so every commit that
// was decided before fails.
func (t *table) fence(ctx context.Context, v *view, decide decision) error {
	d := t.newDraft(v)
	defer d.close(ctx)
	d.fences = true
	return t.commit(ctx, v, d, decide)
}
