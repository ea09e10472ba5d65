package iceberg

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync/atomic"
	"time"

	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/draft"
	"forebay/sinks/internal/kind/iceberg/expiry"
	"forebay/sinks/internal/kind/iceberg/fanout"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/kind/iceberg/tablefile"
)

// recountEvery is how often a lane that commits nothing counts the snapshots of a crowded table.
const recountEvery = 5 * time.Minute

// client is a [catalog.Client].
type client interface {
	LoadTable(ctx context.Context) (*catalog.Metadata, error)
	LoadHeads(ctx context.Context) (*catalog.Metadata, error)
	CreateTable(ctx context.Context, table catalog.NewTable) (*catalog.Metadata, error)
	Commit(ctx context.Context, requirements []catalog.Requirement, updates []catalog.Update) (*catalog.Metadata, error)
	Close()
}

// table reads and changes the table. It knows nothing of batches.
type table struct {
	name    string
	catalog client
	files   *tablefile.Store
	logger  *slog.Logger
	// pool may be shared with other tables of the lane.
	pool *fanout.Pool

	service catalog.Service

	// oversized is as of when all snapshots were counted.
	oversized, uncleaned condition
	counted              atomic.Pointer[time.Time]
	warnSnapshots        int
	// heads counts the snapshots in the last answer to LoadHeads. Some catalogs send them all.
	heads atomic.Int64
	// last is the newest view that was read from all snapshots, or nil.
	last atomic.Pointer[state.View]
	// hasCommitInDoubt is true if a commit of ours may still be applied. The next snapshot rules that out.
	hasCommitInDoubt bool
	offers           draft.Offers
	expiry           expiry.Expirer
}

// load returns the table as it is now. It fetches the older snapshots only if they matter.
func (t *table) load(ctx context.Context) (*state.View, error) {
	m, err := t.catalog.LoadHeads(ctx)
	if err != nil {
		return nil, err
	}
	t.heads.Store(int64(len(m.Snapshots)))
	if last := t.last.Load(); last != nil && unchanged(last.Metadata, m) {
		return last, nil
	}
	recount := t.oversized.Load() != nil && time.Since(*t.counted.Load()) >= recountEvery
	v, err := t.viewOf(m)
	if err != nil || !v.HasOwner() || (v.HasMarks(v.Main()) && len(v.Undone) == 0 && !recount) {
		return v, err
	}
	if m, err = t.catalog.LoadTable(ctx); err != nil {
		return nil, err
	}
	return t.viewOfAll(m)
}

func unchanged(a, b *catalog.Metadata) bool {
	return a.UUID == b.UUID && a.LastUpdatedMS == b.LastUpdatedMS && a.LastSequenceNumber == b.LastSequenceNumber &&
		a.FormatVersion == b.FormatVersion && a.CurrentSchemaID == b.CurrentSchemaID && a.DefaultSpecID == b.DefaultSpecID &&
		len(a.Refs) > 0 && maps.Equal(a.Refs, b.Refs) && maps.Equal(a.Properties, b.Properties)
}

// viewOfAll is read for metadata with all snapshots.
func (t *table) viewOfAll(m *catalog.Metadata) (*state.View, error) {
	t.counted.Store(new(time.Now()))
	t.oversized.Store(t.growthNotice(m))
	v, err := t.viewOf(m)
	t.last.Store(v)
	return v, err
}

// viewOf makes a view. Of the snapshots, which can take megabytes, it keeps only main's.
func (t *table) viewOf(m *catalog.Metadata) (*state.View, error) {
	if m.FormatVersion != state.TableFormat {
		advice := "use a table that was created with 'format-version' = '2'"
		if m.FormatVersion < state.TableFormat {
			advice = fmt.Sprintf("upgrade the table, for example in Spark with ALTER TABLE %s SET TBLPROPERTIES ('format-version' = '2')", t.name)
		}
		return nil, sinks.Permanent(datafile.Unfit(fmt.Errorf("table %s has format version %d, but the sink supports only format version 2; %s", t.name, m.FormatVersion, advice)))
	}
	t.uncleaned.Store(t.cleanupNotice(m))
	v, err := state.Read(m)
	if err != nil {
		return nil, t.wrap(err)
	}
	if main := m.Main(); main != nil {
		m.Snapshots = []catalog.Snapshot{*main}
	}
	return v, nil
}

// loadOwned is load with ErrAbsent for a table that is missing or has no owner.
func (t *table) loadOwned(ctx context.Context) (*state.View, error) {
	v, err := t.load(ctx)
	switch {
	case errors.Is(err, catalog.ErrNoTable):
		return nil, fmt.Errorf("%w: %w", sinks.ErrAbsent, err)
	case err == nil && !v.HasOwner():
		return nil, fmt.Errorf("%w: table %s does not have the property %s", sinks.ErrAbsent, t.name, state.OwnerKey)
	}
	return v, err
}

// wrap names the table in an error, which may be nil. The catalog's errors name it already.
func (t *table) wrap(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("table %s: %w", t.name, err)
}

func (t *table) close() {
	t.expiry.Close()
	t.last.Store(nil)
	t.catalog.Close()
	t.files.Close()
}

func (t *table) newDraft(base *state.View) *draft.Draft {
	return draft.New(draft.Table{Name: t.name, Files: t.files, Logger: t.logger}, base)
}

// expiryTable returns what an expiry needs to clean up the table.
func (t *table) expiryTable() expiry.Table {
	return expiry.Table{Name: t.name, Catalog: t.catalog, Files: t.files, Logger: t.logger}
}

// commitExpiring sends the commit of a snapshot, together with an expiry if one is due.
func (t *table) commitExpiring(
	ctx context.Context, requirements []catalog.Requirement, updates []catalog.Update,
) (*catalog.Metadata, error) {
	return t.expiry.Commit(ctx, t.expiryTable(), requirements, updates)
}
