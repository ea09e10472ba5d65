package iceberg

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
)

const (
	// expireEvery is the longest pause between two expiries.
	expireEvery = 10 * time.Minute
	// maxExpired bounds the snapshots that one commit removes.
	maxExpired = 1000
	// sweepTimeout bounds the deletion of their files.
	sweepTimeout = 30 * time.Minute
	// closeTimeout is how long Close lets a sweep continue.
	closeTimeout = 2 * time.Second
)

// Catalog is the part of a [catalog.Client] that an expiry uses.
type Catalog interface {
	LoadTable(ctx context.Context) (*catalog.Metadata, error)
	Commit(ctx context.Context, requirements []catalog.Requirement, updates []catalog.Update) (*catalog.Metadata, error)
}

// expiryTable is the table to clean up.
type expiryTable struct {
	name    string
	catalog Catalog
	files   *fileStore
	logger  *slog.Logger
}

// expiry removes old snapshots within a lane's commits. The zero value removes none.
type expiry struct {
	keep time.Duration
	// due is when the lane looks for old snapshots again.
	due     time.Time
	trouble atomic.Pointer[notice.Notice]

	// At most one sweep runs. endSweep is nil before the first.
	sweeps   sync.WaitGroup
	sweeping atomic.Bool
	endSweep context.CancelFunc
}

func (e *expiry) pause() time.Duration { return min(expireEvery, e.keep/2) }

// close gives a sweep a moment to finish. What it leaves are orphans.
func (e *expiry) close() {
	if e.sweeping.Load() {
		defer time.AfterFunc(closeTimeout, e.endSweep).Stop()
	}
	e.Wait()
}

// Wait returns once no sweep is running.
func (e *expiry) Wait() { e.sweeps.Wait() }

// Notices returns the standing notice about the last cleanup, if it failed. Any goroutine may call it.
func (e *expiry) Notices() []notice.Notice {
	if n := e.trouble.Load(); n != nil {
		return []notice.Notice{*n}
	}
	return nil
}

// commitExpiring sends the commit of a snapshot, which has the marks of all lanes. If an expiry is
// due, that goes with it. So no expiry erases the trace of a rollback that is not corrected yet.
func (e *expiry) commit(ctx context.Context, t expiryTable, requirements []catalog.Requirement, updates []catalog.Update) (*catalog.Metadata, error) {
	old := e.findExpired(ctx, t)
	if old == nil {
		return t.catalog.Commit(ctx, requirements, updates)
	}
	requirements = append(requirements, old.before.SameRefs()...)
	for _, name := range old.refs {
		updates = append(updates, catalog.RemoveRef(name))
	}
	for _, s := range old.snapshots { // older catalogs take only one in an update
		updates = append(updates, old.before.RemoveStatistics(s.ID)...)
		updates = append(updates, catalog.RemoveSnapshots(s.ID))
	}
	after, err := t.catalog.Commit(ctx, requirements, updates)
	switch {
	case errors.Is(err, catalog.ErrConflict):
		e.due = time.Time{}
	case errors.Is(err, catalog.ErrRefused):
		e.report(ctx, t, err)
		e.due = time.Now().Add(expireEvery)
		return nil, fmt.Errorf("%w, or the catalog does not allow snapshots to be expired", catalog.ErrConflict) // the next try has none
	case err != nil:
		e.report(ctx, t, err)
	case len(old.snapshots) > 0:
		e.startSweep(ctx, t, *after, old)
	}
	return after, err
}

// expired is what one commit removes from a table.
type expired struct {
	before *catalog.Metadata
	refs   []string
	// snapshots has the oldest first.
	snapshots []catalog.Snapshot
}

// allowsCleanup is false if a table shares its files, for example with a copy of itself.
func allowsCleanup(m *catalog.Metadata) bool {
	return m.Properties["gc.enabled"] == "" || strings.EqualFold(m.Properties["gc.enabled"], "true")
}

// findExpired returns nil if nothing is due. It loads the table just before the commit, because no requirement can rule out a new tag.
func (e *expiry) findExpired(ctx context.Context, t expiryTable) *expired {
	now := time.Now()
	if e.keep == 0 || now.Before(e.due) || e.sweeping.Load() {
		return nil
	}
	e.due = now.Add(e.pause())
	m, err := t.catalog.LoadTable(ctx)
	var rule retention
	if err == nil {
		rule, err = retentionOf(m, e.keep)
	}
	switch {
	case err != nil:
		e.report(ctx, t, err)
	case len(rule.expired(m, now.Add(-e.pause()/2)))+len(rule.expiredRefs(m, now)) == 0: // or another lane has just done it
		e.trouble.Store(nil)
	case !allowsCleanup(m):
		e.report(ctx, t, errors.New("the table property gc.enabled disables snapshot expiration"))
	default:
		old := rule.expired(m, now)
		return &expired{m, rule.expiredRefs(m, now), old[:min(len(old), maxExpired)]}
	}
	return nil
}

// startSweep deletes files while deliveries go on. It takes a copy of the catalog's response.
func (e *expiry) startSweep(ctx context.Context, t expiryTable, after catalog.Metadata, old *expired) {
	if len(old.snapshots) == maxExpired {
		e.due = time.Time{}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), sweepTimeout)
	e.endSweep = cancel
	e.sweeping.Store(true)
	e.sweeps.Go(func() {
		defer e.sweeping.Store(false)
		defer cancel()
		if err := sweep(ctx, t, &after, old); err != nil {
			e.report(ctx, t, fmt.Errorf("failed to delete the files of expired snapshots: %w", err))
			return
		}
		e.trouble.Store(nil)
	})
}

// report raises a standing notice about a failed cleanup, and logs it unless it is a repeat.
func (e *expiry) report(ctx context.Context, t expiryTable, err error) {
	if errors.Is(ctx.Err(), context.Canceled) {
		return // the sink is stopping
	}
	n := &notice.Notice{
		Code:    notice.MaintenanceFailing,
		Subject: notice.Subject{Table: t.name},
		Message: fmt.Sprintf("cannot clean up old snapshots of table %s for keepSnapshots: %v", t.name, err),
		Next:    "Fix the cause or remove keepSnapshots. Delivery continues, and the sink will retry",
	}
	if before := e.trouble.Swap(n); before == nil || *before != *n {
		t.logger.WarnContext(ctx, "failed to clean up old snapshots", "table", t.name, "error", err)
	}
}
