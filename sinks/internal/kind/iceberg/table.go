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

// recountEvery is how often a lane that does not commit recounts the snapshots of a table that has
// too many.
const recountEvery = 5 * time.Minute

// client accesses one table in the catalog. [catalog.Client] implements it.
type client interface {
	LoadTable(ctx context.Context) (*catalog.Metadata, error)
	LoadHeads(ctx context.Context) (*catalog.Metadata, error)
	CreateTable(ctx context.Context, table catalog.NewTable) (*catalog.Metadata, error)
	Commit(ctx context.Context, requirements []catalog.Requirement, updates []catalog.Update) (*catalog.Metadata, error)
	Close()
}

// table loads a table from the catalog and commits to it. It does not deal with batches.
type table struct {
	name    string
	catalog client
	files   *tablefile.Store
	logger  *slog.Logger
	// pool may be shared with other tables of the lane.
	pool *fanout.Pool

	service catalog.Service

	// oversized and uncleaned hold the results of growthNotice and cleanupNotice. oversized was
	// last updated at the time counted, when all snapshots were loaded.
	oversized, uncleaned condition
	counted              atomic.Pointer[time.Time]
	warnSnapshots        int
	// heads counts the snapshots in the last response to LoadHeads. Some catalogs return all
	// snapshots.
	heads atomic.Int64
	// last is the newest view that was read from metadata with all snapshots, or nil.
	last atomic.Pointer[state.View]
	// hasCommitInDoubt is true if one of the lane's commits may still be applied. The lane's next
	// snapshot rules that out.
	hasCommitInDoubt bool
	offers           draft.Offers
	expiry           expiry.Expirer
}

// load returns the table's current state. It fetches the older snapshots only if they are needed.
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
	if err != nil || !v.HasOwner() {
		return v, err
	}
	mainAgrees := v.HasMarks(v.Main()) && len(v.Undone) == 0
	if mainAgrees && !recount {
		return v, nil
	}
	if m, err = t.catalog.LoadTable(ctx); err != nil {
		return nil, err
	}
	return t.viewOfAll(m)
}

func unchanged(a, b *catalog.Metadata) bool {
	sameCommit := a.LastUpdatedMS == b.LastUpdatedMS && a.LastSequenceNumber == b.LastSequenceNumber
	sameTable := a.UUID == b.UUID && a.FormatVersion == b.FormatVersion
	sameShape := a.CurrentSchemaID == b.CurrentSchemaID && a.DefaultSpecID == b.DefaultSpecID
	if !sameTable || !sameCommit || !sameShape {
		return false
	}
	return len(a.Refs) > 0 && maps.Equal(a.Refs, b.Refs) && maps.Equal(a.Properties, b.Properties)
}

// viewOfAll is like viewOf for metadata that has all snapshots. It also caches the view, and
// updates the notice about the size of the metadata.
func (t *table) viewOfAll(m *catalog.Metadata) (*state.View, error) {
	t.counted.Store(new(time.Now()))
	t.oversized.Store(t.growthNotice(m))
	v, err := t.viewOf(m)
	t.last.Store(v)
	return v, err
}

// viewOf interprets the metadata. It then removes all snapshots except main from m, because they
// can use megabytes of memory.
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

// loadOwned is like load, but returns [sinks.ErrAbsent] if the table is missing or has no owner.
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

// wrap adds the table's name to an error, and returns nil for nil. Errors from the catalog already
// include the name.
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
