package iceberg

import (
	"context"
	"errors"
	"fmt"
	"time"

	"forebay/internal/base/retry"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/draft"
	"forebay/sinks/internal/kind/iceberg/state"
)

// maxCommits bounds the commits that one attempt sends. The limit is generous, because each
// conflict means that another writer has made progress.
const maxCommits = 30

// decision returns the change to commit, given the table's current state. It is called again after
// each conflict.
type decision func(v *state.View) (state.Change, error)

// commit commits a decision together with the files of a draft, and retries after conflicts. An
// error from the decision is returned unwrapped. After any other error, only the table's mark shows
// whether the commit was applied.
func (t *table) commit(ctx context.Context, v *state.View, d *draft.Draft, decide decision) error {
	waits := retry.Schedule{Initial: 20 * time.Millisecond, Max: 2 * time.Second, Jitter: 1}
	for try := 1; ; try++ {
		c, err := decide(v)
		if err != nil {
			return err
		}
		failure := t.sendCommit(ctx, v, d, c)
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
		t.offers.Review(v, c.Lane, d)
		switch {
		// A catalog also refuses a snapshot if another branch has taken its sequence number. A
		// refusal is therefore final only if the table has no new snapshot.
		case refused && (v.LastSequenceNumber == before.LastSequenceNumber || try == maxCommits):
			return failure
		case try == maxCommits:
			return fmt.Errorf("%w (%d consecutive conflicts); configure the table's writers to commit less often", failure, try)
		}
	}
}

// isInDoubt reports whether an earlier commit may still be applied.
func (t *table) isInDoubt() bool { return t.hasCommitInDoubt || t.offers.Pending() }

// sendCommit sends one commit. It adds a snapshot only if files change, or if earlier commits must
// be fenced out.
func (t *table) sendCommit(ctx context.Context, v *state.View, d *draft.Draft, c state.Change) error {
	requirements := []catalog.Requirement{v.SameTable(), v.SameMain()}
	var updates []catalog.Update
	t.offers.Review(v, c.Lane, d)
	withSnapshot := d.ChangesFiles() || d.IsFence || t.isInDoubt()
	if withSnapshot {
		snapshot, err := d.Snapshot(ctx, v)
		if err != nil {
			return t.wrap(err)
		}
		c.Mark.Sequence = snapshot.SequenceNumber
		// Since is too high if the owner was copied from an older table.
		if c.Owner.Since == 0 || c.Owner.Since > c.Mark.Sequence {
			c.Owner.Since = c.Mark.Sequence
		}
		v.AddMarks(snapshot.Summary, c)
		requirements = append(requirements, v.SameSchema())
		updates = append(updates, catalog.AddSnapshot(snapshot), v.MoveMain(snapshot.ID))
		t.offers.Add(v, c.Lane, d)
	}
	updates = append(updates, catalog.SetProperties(v.PropertiesFor(c, withSnapshot)))
	updates = append(updates, c.Updates...)
	send := t.catalog.Commit
	if withSnapshot && !d.IsFence {
		send = t.commitExpiring
	}
	m, err := send(ctx, requirements, updates)
	if err != nil {
		t.hasCommitInDoubt = t.hasCommitInDoubt || !errors.Is(err, catalog.ErrConflict)
		return err
	}
	t.hasCommitInDoubt = false
	if withSnapshot && m.Main() != nil && m.Main().ManifestList == d.ManifestList() {
		t.offers.Applied(d)
	}
	after, err := t.viewOfAll(m)
	if err == nil && after.Marks[c.Lane].Sequence < c.Mark.Sequence {
		err = t.wrap(errors.New("the catalog accepted a commit, but its response does not contain the sink's delivery mark; " +
			"the catalog must store the table properties and snapshot summary entries named " + state.OwnPrefix + "*"))
	}
	return err
}

// fence commits a decision with a snapshot that adds no rows. Because the snapshot moves main,
// every commit that was prepared earlier will fail.
func (t *table) fence(ctx context.Context, v *state.View, decide decision) error {
	d := t.newDraft(v)
	defer d.Close(ctx)
	d.IsFence = true
	return t.commit(ctx, v, d, decide)
}
