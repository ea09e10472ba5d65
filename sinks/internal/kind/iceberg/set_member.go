package iceberg

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/apache/iceberg-go"

	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/draft"
	"forebay/sinks/internal/kind/iceberg/fanout"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/kind/iceberg/tablefile"
)

// member is one lane's state for one table of a [TableSet]. Its Sink is never opened. The lane's
// mark in the table never decreases, even after a rewind, so the mark shows whether the table
// contains a share.
type member struct {
	*Sink
	name state.MemberName
	// usedAt is the time of the last delivery that had records for the table.
	usedAt time.Time
	// hasImported is true once the warnings that version 0.6 saved in the table have been read.
	hasImported bool
	// mismatch explains why the table's records were refused.
	mismatch condition
}

// checkOwner returns an error if the table belongs to another owner. It ignores the Since and
// Format of want.
func checkOwner(v *state.View, want state.Owner) error {
	const transfer = "; to transfer it, remove its sink, and unset the table property " + state.OwnerKey
	if !v.HasOwner() {
		return nil
	}
	is := v.Owner
	switch {
	case is.Gateway != want.Gateway || is.LogID != want.LogID:
		return datafile.Unfit(fmt.Errorf("it belongs to gateway %q with log %s"+transfer, is.Gateway, is.LogID))
	case is.Sink != want.Sink || is.Format == state.LedgerFormat:
		return datafile.Unfit(fmt.Errorf("it belongs to another sink (%s)"+transfer, is.Sink))
	case is.Name != want.Name:
		return datafile.Unfit(fmt.Errorf("it already receives the records for %s, so records for %s would be mixed with them. "+
			"Change the table setting so that the names differ, or unset the table property %s if the table was renamed", state.MemberName(is.Name), state.MemberName(want.Name), state.OwnerKey))
	}
	return nil
}

// claim returns the change that claims the table and raises the lane's term.
func (m *member) claim(v *state.View) (state.Change, error) {
	id := &m.lane.id
	if v.UUID != m.lane.uuid {
		return state.Change{}, datafile.Unfit(errors.New("the table was replaced during the delivery"))
	}
	want := state.Owner{Gateway: id.Gateway, LogID: id.LogID, Sink: id.Sink, Name: string(m.name)}
	if err := checkOwner(v, want); err != nil {
		return state.Change{}, err
	}
	return m.lane.claim(v)
}

// commit commits a draft to the table, unless the table already contains the share. batchEnd is the
// number of the batch that follows the share's batch.
func (m *member) commit(ctx context.Context, d *draft.Draft, s state.Share, batchEnd uint64, rows content) error {
	v, err := m.table.load(ctx)
	if err != nil {
		return err
	}
	err = m.table.commit(ctx, v, d, func(v *state.View) (state.Change, error) {
		c, err := m.claim(v)
		switch {
		case err != nil:
			return c, m.table.wrap(err)
		case c.Mark.Next >= s.Next:
			return c, errFound
		}
		c.Mark.Next = s.Next
		c.Mark.Cursor = batchEnd
		c.Mark.Rewinds = m.lane.id.Rewinds
		return c, m.table.wrap(rows.fit(ctx, v))
	})
	if errors.Is(err, errFound) {
		return nil
	}
	return err
}

// conclude determines conclusively whether the table contains a share. It commits a staged share if
// it can, and otherwise fences out the commits that may still be in flight.
func (m *member) conclude(ctx context.Context, s state.Share, batchEnd uint64) (has bool, err error) {
	m.lane.uuid = s.UUID
	v, err := m.table.load(ctx)
	if err == nil && s.Staged != nil && v.Marks[m.lane.id.Lane].Next < s.Next {
		switch err = m.commitStaged(ctx, v, s, batchEnd); {
		case err == nil:
			return true, nil
		case datafile.IsUnfit(err), errors.Is(err, errReshaped), errors.Is(err, fs.ErrNotExist), catalog.IsInvalid(err):
			m.table.logger.WarnContext(ctx, "cannot commit the staged files of an interrupted delivery; the table will receive the batch from the log", "table", m.table.name, "error", err)
			v, err = m.table.load(ctx)
		}
	}
	if err == nil {
		err = m.table.fence(ctx, v, func(v *state.View) (state.Change, error) {
			c, err := m.claim(v)
			if err == nil && c.Mark.Next >= s.Next {
				return c, errFound
			}
			return c, m.table.wrap(err)
		})
	}
	has = errors.Is(err, errFound)
	if has || datafile.IsUnfit(err) || errors.Is(err, catalog.ErrNoTable) {
		return has, nil
	}
	return false, err
}

// commitStaged commits the files that an interrupted delivery has staged. It returns
// [fs.ErrNotExist] if a job that removes orphans has deleted one of them.
func (m *member) commitStaged(ctx context.Context, v *state.View, s state.Share, batchEnd uint64) error {
	then := *v.Metadata
	then.CurrentSchemaID = s.Staged.SchemaID
	then.DefaultSpecID = s.Staged.SpecID
	if then.Schema() == nil || then.Spec() == nil || v.Properties[state.KeyProperty] != "" {
		return errReshaped
	}
	d := m.table.newDraft(&state.View{Metadata: &then})
	defer d.Close(ctx)
	manifest := iceberg.NewManifestFile(state.TableFormat, s.Staged.Manifest, 0, int32(s.Staged.SpecID), 0).
		AddedFiles(s.Staged.Files).Build()
	err := m.table.files.ReadManifest(ctx, manifest, func(e iceberg.ManifestEntry) error {
		d.Data = append(d.Data, e.DataFile())
		return nil
	})
	if err != nil {
		return err
	}
	err = fanout.Each(ctx, m.table.pool, d.Data, fanout.Small, func(_ int, f iceberg.DataFile) error {
		content, _, err := m.table.files.Open(ctx, f.FilePath())
		if err != nil {
			return tablefile.NewReadError(f.FilePath(), err)
		}
		return content.Close()
	})
	if err != nil {
		return err
	}
	return m.commit(ctx, d, s, batchEnd, addition{draft: d})
}

// memberIdentity returns the identity under which a lane writes to the members of a ledger.
func memberIdentity(id sinks.Identity, ledger *state.View) sinks.Identity {
	return sinks.Identity{
		Gateway: id.Gateway,
		LogID:   id.LogID,
		Sink:    ledger.Owner.Name,
		Lane:    id.Lane,
		Term:    id.Term,
		Rewinds: id.Rewinds,
	}
}
