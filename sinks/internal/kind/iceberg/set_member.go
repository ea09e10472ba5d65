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

// member is one table of a [TableSet], for one lane. Its Sink is never opened. The lane's mark in the table
// only rises, even across a rewind, so it shows whether the table has a share.
type member struct {
	*Sink
	name state.MemberName
	// usedAt is the time of the last delivery that had records for the table.
	usedAt time.Time
	// hasImported is true once the warnings that version 0.6 saved in the table have been read.
	hasImported bool
	// mismatch says why the table's records were refused.
	mismatch condition
}

// checkOwner fails for a table that belongs to someone else. want is the owner without Since and Format.
func checkOwner(v *state.View, want state.Owner) error {
	const transfer = "; to transfer it, remove its sink, and unset the table property " + state.OwnerKey
	is := v.Owner
	switch {
	case !v.HasOwner():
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
	if err := checkOwner(v, state.Owner{Gateway: id.Gateway, LogID: id.LogID, Sink: id.Sink, Name: string(m.name)}); err != nil {
		return state.Change{}, err
	}
	return m.lane.claim(v)
}

// commit adds a draft to the table, unless the table has the share. batchEnd is the batch after the share's.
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
		c.Mark.Next, c.Mark.Cursor, c.Mark.Rewinds = s.Next, batchEnd, m.lane.id.Rewinds
		return c, m.table.wrap(rows.fit(ctx, v))
	})
	if errors.Is(err, errFound) {
		return nil
	}
	return err
}

// conclude decides for good whether the table has a share. It commits a staged one, and otherwise shuts
// out the commits that may still be on their way.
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

// commitStaged gives fs.ErrNotExist if a job that removes orphans has deleted one of the files.
func (m *member) commitStaged(ctx context.Context, v *state.View, s state.Share, batchEnd uint64) error {
	then := *v.Metadata
	then.CurrentSchemaID, then.DefaultSpecID = s.Staged.SchemaID, s.Staged.SpecID
	if then.Schema() == nil || then.Spec() == nil || v.Properties[state.KeyProperty] != "" {
		return errReshaped
	}
	d := m.table.newDraft(&state.View{Metadata: &then})
	defer d.Close(ctx)
	manifest := iceberg.NewManifestFile(state.TableFormat, s.Staged.Manifest, 0, int32(s.Staged.SpecID), 0).AddedFiles(s.Staged.Files).Build()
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

// memberIdentity is that of a lane towards the members of a ledger.
func memberIdentity(id sinks.Identity, ledger *state.View) sinks.Identity {
	return sinks.Identity{Gateway: id.Gateway, LogID: id.LogID, Sink: ledger.Owner.Name, Lane: id.Lane, Term: id.Term, Rewinds: id.Rewinds}
}
