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
	"forebay/sinks/internal/kind/iceberg/fanout"
)

// member is one table of a [TableSet], for one lane. Its Sink is never opened. The lane's mark in the table
// only rises, even across a rewind, so it shows whether the table has a share.
type member struct {
	*Sink
	name memberName
	// usedAt is the time of the last delivery that had records for the table.
	usedAt time.Time
	// hasImported is true once the warnings that version 0.6 saved in the table have been read.
	hasImported bool
	// mismatch says why the table's records were refused.
	mismatch condition
}

// checkOwner fails for a table that belongs to someone else. want is the owner without Since and Format.
func checkOwner(v *view, want owner) error {
	const transfer = "; to transfer it, remove its sink, and unset the table property " + ownerKey
	is := v.owner
	switch {
	case !v.owned():
	case is.Gateway != want.Gateway || is.LogID != want.LogID:
		return datafile.Unfit(fmt.Errorf("it belongs to gateway %q with log %s"+transfer, is.Gateway, is.LogID))
	case is.Sink != want.Sink || is.Format == ledgerFormat:
		return datafile.Unfit(fmt.Errorf("it belongs to another sink (%s)"+transfer, is.Sink))
	case is.Name != want.Name:
		return datafile.Unfit(fmt.Errorf("it already receives the records for %s, so records for %s would be mixed with them. "+
			"Change the table setting so that the names differ, or unset the table property %s if the table was renamed", memberName(is.Name), memberName(want.Name), ownerKey))
	}
	return nil
}

// take returns the change that claims the table and raises the lane's term.
func (m *member) take(v *view) (change, error) {
	id := &m.lane.id
	if v.UUID != m.lane.uuid {
		return change{}, datafile.Unfit(errors.New("the table was replaced during the delivery"))
	}
	if err := checkOwner(v, owner{Gateway: id.Gateway, LogID: id.LogID, Sink: id.Sink, Name: string(m.name)}); err != nil {
		return change{}, err
	}
	return m.lane.take(v)
}

// commit adds a draft to the table, unless the table has the share. batchEnd is the batch after the share's.
func (m *member) commit(ctx context.Context, d *draft, s share, batchEnd uint64, rows content) error {
	v, err := m.table.load(ctx)
	if err != nil {
		return err
	}
	err = m.table.commit(ctx, v, d, func(v *view) (change, error) {
		c, err := m.take(v)
		switch {
		case err != nil:
			return c, m.table.about(err)
		case c.mark.Next >= s.Next:
			return c, errFound
		}
		c.mark.Next, c.mark.Cursor, c.mark.Rewinds = s.Next, batchEnd, m.lane.id.Rewinds
		return c, m.table.about(rows.fit(ctx, v))
	})
	if errors.Is(err, errFound) {
		return nil
	}
	return err
}

// conclude decides for good whether the table has a share. It commits a staged one, and otherwise shuts
// out the commits that may still be on their way.
func (m *member) conclude(ctx context.Context, s share, batchEnd uint64) (has bool, err error) {
	m.lane.uuid = s.UUID
	v, err := m.table.load(ctx)
	if err == nil && s.Staged != nil && v.marks[m.lane.id.Lane].Next < s.Next {
		switch err = m.commitStaged(ctx, v, s, batchEnd); {
		case err == nil:
			return true, nil
		case datafile.IsUnfit(err), errors.Is(err, errReshaped), errors.Is(err, fs.ErrNotExist), catalog.IsInvalid(err):
			m.table.logger.WarnContext(ctx, "cannot commit the staged files of an interrupted delivery; the table will receive the batch from the log", "table", m.table.name, "error", err)
			v, err = m.table.load(ctx)
		}
	}
	if err == nil {
		err = m.table.fence(ctx, v, func(v *view) (change, error) {
			c, err := m.take(v)
			if err == nil && c.mark.Next >= s.Next {
				return c, errFound
			}
			return c, m.table.about(err)
		})
	}
	has = errors.Is(err, errFound)
	if has || datafile.IsUnfit(err) || errors.Is(err, catalog.ErrNoTable) {
		return has, nil
	}
	return false, err
}

// commitStaged gives fs.ErrNotExist if a job that removes orphans has deleted one of the files.
func (m *member) commitStaged(ctx context.Context, v *view, s share, batchEnd uint64) error {
	then := *v.Metadata
	then.CurrentSchemaID, then.DefaultSpecID = s.Staged.SchemaID, s.Staged.SpecID
	if then.Schema() == nil || then.Spec() == nil || v.Properties[keyKey] != "" {
		return errReshaped
	}
	d := m.table.newDraft(&view{Metadata: &then})
	defer d.close(ctx)
	manifest := iceberg.NewManifestFile(tableFormat, s.Staged.Manifest, 0, int32(s.Staged.SpecID), 0).AddedFiles(s.Staged.Files).Build()
	err := m.table.files.readManifest(ctx, manifest, func(e iceberg.ManifestEntry) error {
		d.data = append(d.data, e.DataFile())
		return nil
	})
	if err != nil {
		return err
	}
	err = fanout.Each(ctx, m.table.pool, d.data, fanout.Small, func(_ int, f iceberg.DataFile) error {
		content, _, err := m.table.files.Open(ctx, f.FilePath())
		if err != nil {
			return readError(f.FilePath(), err)
		}
		return content.Close()
	})
	if err != nil {
		return err
	}
	return m.commit(ctx, d, s, batchEnd, addition{draft: d})
}

// memberIdentity is that of a lane towards the members of a ledger.
func memberIdentity(id sinks.Identity, ledger *view) sinks.Identity {
	return sinks.Identity{Gateway: id.Gateway, LogID: id.LogID, Sink: ledger.owner.Name, Lane: id.Lane, Term: id.Term, Rewinds: id.Rewinds}
}
