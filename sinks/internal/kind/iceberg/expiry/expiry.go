// Package expiry removes the old snapshots of an Iceberg table, and deletes the files that only
// those snapshots referenced.
//
// Snapshots are removed as part of a lane's commit. Their files are deleted afterwards by a sweep,
// which runs in the background. Whenever the package cannot verify that a file is unused, it leaves
// the file as an orphan. The section "Expiry" of ../DESIGN.md explains why this is safe.
package expiry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"forebay/internal/notice"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/tablefile"
)

const (
	// expireEvery is the longest pause between two expiries.
	expireEvery = 10 * time.Minute
	// MaxExpired bounds the snapshots that one commit removes.
	MaxExpired = 1000
	// sweepTimeout bounds the time for deleting the files of those snapshots.
	sweepTimeout = 30 * time.Minute
	// closeTimeout is how long Close lets a sweep continue.
	closeTimeout = 2 * time.Second
)

// Catalog is the part of a [catalog.Client] that an expiry uses.
type Catalog interface {
	LoadTable(ctx context.Context) (*catalog.Metadata, error)
	Commit(ctx context.Context, requirements []catalog.Requirement, updates []catalog.Update) (*catalog.Metadata, error)
}

// Table is the table to clean up.
type Table struct {
	Name    string
	Catalog Catalog
	Files   *tablefile.Store
	Logger  *slog.Logger
}

// Expirer removes old snapshots as part of a lane's commits. The zero value removes none. One
// goroutine uses it at a time, unless a method says otherwise.
type Expirer struct {
	// Keep is the setting keepSnapshots. If it is 0, no snapshot expires.
	Keep time.Duration
	// Due is when the lane next looks for old snapshots.
	Due     time.Time
	trouble atomic.Pointer[notice.Notice]

	// At most one sweep runs at a time. endSweep cancels it, and is nil before the first sweep.
	sweeps   sync.WaitGroup
	sweeping atomic.Bool
	endSweep context.CancelFunc
}

func (e *Expirer) pause() time.Duration { return min(expireEvery, e.Keep/2) }

// Close lets a running sweep continue for a moment, and then cancels it. The files that the sweep
// has not deleted remain as orphans.
func (e *Expirer) Close() {
	if e.sweeping.Load() {
		defer time.AfterFunc(closeTimeout, e.endSweep).Stop()
	}
	e.Wait()
}

// Wait returns once no sweep is running.
func (e *Expirer) Wait() { e.sweeps.Wait() }

// Notices returns the standing notice about the last cleanup, if it failed. Any goroutine may call it.
func (e *Expirer) Notices() []notice.Notice {
	if n := e.trouble.Load(); n != nil {
		return []notice.Notice{*n}
	}
	return nil
}

// Commit sends a commit, and adds an expiry to it if one is due. The commit must add a snapshot
// with the marks of all lanes, so that the expiry cannot erase the evidence of a rollback that has
// not been corrected yet.
func (e *Expirer) Commit(
	ctx context.Context, t Table, requirements []catalog.Requirement, updates []catalog.Update,
) (*catalog.Metadata, error) {
	old := e.findExpired(ctx, t)
	if old == nil {
		return t.Catalog.Commit(ctx, requirements, updates)
	}
	requirements = append(requirements, old.before.SameRefs()...)
	for _, name := range old.refs {
		updates = append(updates, catalog.RemoveRef(name))
	}
	// Older catalogs accept only one snapshot per update.
	for _, s := range old.snapshots {
		updates = append(updates, old.before.RemoveStatistics(s.ID)...)
		updates = append(updates, catalog.RemoveSnapshots(s.ID))
	}
	after, err := t.Catalog.Commit(ctx, requirements, updates)
	switch {
	case errors.Is(err, catalog.ErrConflict):
		e.Due = time.Time{}
	case errors.Is(err, catalog.ErrRefused):
		e.Report(ctx, t, err)
		e.Due = time.Now().Add(expireEvery)
		// A conflict makes the caller retry, and the retry does not include an expiry.
		return nil, fmt.Errorf("%w, or the catalog does not allow snapshots to be expired", catalog.ErrConflict)
	case err != nil:
		e.Report(ctx, t, err)
	case len(old.snapshots) > 0:
		e.startSweep(ctx, t, *after, old)
	}
	return after, err
}

// expired lists what one commit removes from a table.
type expired struct {
	before *catalog.Metadata
	refs   []string
	// snapshots is sorted with the oldest first.
	snapshots []catalog.Snapshot
}

// AllowsCleanup reports whether a table's files may be deleted. They may not if the table shares
// them, for example with a copy of itself.
func AllowsCleanup(m *catalog.Metadata) bool {
	return m.Properties["gc.enabled"] == "" || strings.EqualFold(m.Properties["gc.enabled"], "true")
}

// findExpired returns nil if no expiry is due. It loads the table immediately before the commit,
// because no requirement of a commit can rule out a new tag.
func (e *Expirer) findExpired(ctx context.Context, t Table) *expired {
	now := time.Now()
	if e.Keep == 0 || now.Before(e.Due) || e.sweeping.Load() {
		return nil
	}
	e.Due = now.Add(e.pause())
	m, err := t.Catalog.LoadTable(ctx)
	var rule retention
	if err == nil {
		rule, err = retentionOf(m, e.Keep)
	}
	if err != nil {
		e.Report(ctx, t, err)
		return nil
	}
	// If all expired snapshots became due only recently, another lane has just expired the older ones.
	overdue := rule.expired(m, now.Add(-e.pause()/2))
	refs := rule.expiredRefs(m, now)
	if len(overdue)+len(refs) == 0 {
		e.trouble.Store(nil)
		return nil
	}
	if !AllowsCleanup(m) {
		e.Report(ctx, t, errors.New("the table property gc.enabled disables snapshot expiration"))
		return nil
	}
	old := rule.expired(m, now)
	return &expired{before: m, refs: refs, snapshots: old[:min(len(old), MaxExpired)]}
}

// startSweep deletes the files of expired snapshots in the background, while deliveries continue.
// after is a copy of the catalog's response, because the caller modifies the original.
func (e *Expirer) startSweep(ctx context.Context, t Table, after catalog.Metadata, old *expired) {
	if len(old.snapshots) == MaxExpired {
		e.Due = time.Time{}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), sweepTimeout)
	e.endSweep = cancel
	e.sweeping.Store(true)
	e.sweeps.Go(func() {
		defer e.sweeping.Store(false)
		defer cancel()
		if err := sweep(ctx, t, &after, old); err != nil {
			e.Report(ctx, t, fmt.Errorf("failed to delete the files of expired snapshots: %w", err))
			return
		}
		e.trouble.Store(nil)
	})
}

// Report raises a standing notice about a failed cleanup, and logs it unless it is a repeat.
func (e *Expirer) Report(ctx context.Context, t Table, err error) {
	if errors.Is(ctx.Err(), context.Canceled) {
		// The sink is stopping, so the failure is expected.
		return
	}
	n := &notice.Notice{
		Code:    notice.MaintenanceFailing,
		Subject: notice.Subject{Table: t.Name},
		Message: fmt.Sprintf("cannot clean up old snapshots of table %s for keepSnapshots: %v", t.Name, err),
		Next:    "Fix the cause or remove keepSnapshots. Delivery continues, and the sink will retry",
	}
	if before := e.trouble.Swap(n); before == nil || *before != *n {
		t.Logger.WarnContext(ctx, "failed to clean up old snapshots", "table", t.Name, "error", err)
	}
}
