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
	"forebay/sinks/internal/kind/iceberg/fanout"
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
	files   *fileStore
	logger  *slog.Logger
	// pool may be shared with other tables of the lane.
	pool *fanout.Pool

	service catalog.Service

	// grown is as of when all snapshots were counted.
	grown, neglected condition
	counted          atomic.Pointer[time.Time]
	warnSnapshots    int
	// heads counts the snapshots in the last answer to LoadHeads. Some catalogs send them all.
	heads atomic.Int64
	// last is the newest view that was read from all snapshots, or nil.
	last atomic.Pointer[view]
	// doubt is true if a commit of ours may still be applied. The next snapshot rules that out.
	doubt  bool
	offers offers
	expiry expiry
}

// load returns the table as it is now. It fetches the older snapshots only if they matter.
func (t *table) load(ctx context.Context) (*view, error) {
	m, err := t.catalog.LoadHeads(ctx)
	if err != nil {
		return nil, err
	}
	t.heads.Store(int64(len(m.Snapshots)))
	if last := t.last.Load(); last != nil && unchanged(last.Metadata, m) {
		return last, nil
	}
	recount := t.grown.Load() != nil && time.Since(*t.counted.Load()) >= recountEvery
	v, err := t.read(m)
	if err != nil || !v.owned() || (v.isMarked(v.Main()) && len(v.undone) == 0 && !recount) {
		return v, err
	}
	if m, err = t.catalog.LoadTable(ctx); err != nil {
		return nil, err
	}
	return t.readWhole(m)
}

func unchanged(a, b *catalog.Metadata) bool {
	return a.UUID == b.UUID && a.LastUpdatedMS == b.LastUpdatedMS && a.LastSequenceNumber == b.LastSequenceNumber &&
		a.FormatVersion == b.FormatVersion && a.CurrentSchemaID == b.CurrentSchemaID && a.DefaultSpecID == b.DefaultSpecID &&
		len(a.Refs) > 0 && maps.Equal(a.Refs, b.Refs) && maps.Equal(a.Properties, b.Properties)
}

// readWhole is read for metadata with all snapshots.
func (t *table) readWhole(m *catalog.Metadata) (*view, error) {
	t.counted.Store(new(time.Now()))
	t.grown.Store(t.growth(m))
	v, err := t.read(m)
	t.last.Store(v)
	return v, err
}

// read makes a view. Of the snapshots, which can take megabytes, it keeps only main's.
func (t *table) read(m *catalog.Metadata) (*view, error) {
	if m.FormatVersion != tableFormat {
		advice := "use a table that was created with 'format-version' = '2'"
		if m.FormatVersion < tableFormat {
			advice = fmt.Sprintf("upgrade the table, for example in Spark with ALTER TABLE %s SET TBLPROPERTIES ('format-version' = '2')", t.name)
		}
		return nil, sinks.Permanent(datafile.Unfit(fmt.Errorf("table %s has format version %d, but the sink supports only format version 2; %s", t.name, m.FormatVersion, advice)))
	}
	t.neglected.Store(t.neglect(m))
	v, err := readView(m)
	if err != nil {
		return nil, t.about(err)
	}
	if main := m.Main(); main != nil {
		m.Snapshots = []catalog.Snapshot{*main}
	}
	return v, nil
}

// loadOwned is load with ErrAbsent for a table that is missing or has no owner.
func (t *table) loadOwned(ctx context.Context) (*view, error) {
	v, err := t.load(ctx)
	switch {
	case errors.Is(err, catalog.ErrNoTable):
		return nil, fmt.Errorf("%w: %w", sinks.ErrAbsent, err)
	case err == nil && !v.owned():
		return nil, fmt.Errorf("%w: table %s does not have the property %s", sinks.ErrAbsent, t.name, ownerKey)
	}
	return v, err
}

// about names the table in an error, which may be nil. The catalog's errors name it already.
func (t *table) about(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("table %s: %w", t.name, err)
}

func (t *table) close() {
	t.expiry.close()
	t.last.Store(nil)
	t.catalog.Close()
	t.files.Close()
}

func (t *table) newDraft(base *view) *draft {
	return newDraft(draftTable{name: t.name, files: t.files, logger: t.logger}, base)
}

// expiryTable returns what an expiry needs to clean up the table.
func (t *table) expiryTable() expiryTable {
	return expiryTable{name: t.name, catalog: t.catalog, files: t.files, logger: t.logger}
}

// commitExpiring sends the commit of a snapshot, together with an expiry if one is due.
func (t *table) commitExpiring(
	ctx context.Context, requirements []catalog.Requirement, updates []catalog.Update,
) (*catalog.Metadata, error) {
	return t.expiry.commit(ctx, t.expiryTable(), requirements, updates)
}
