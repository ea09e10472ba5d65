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

// Table is the table to clean up.
type Table struct {
	Name    string
	Catalog Catalog
	Files   *tablefile.Store
	Logger  *slog.Logger
}

// Expirer removes old snapshots within a lane's commits. The zero value removes none.
type Expirer struct {
	Keep time.Duration
	// Due is when the lane looks for old snapshots again.
	Due     time.Time
	trouble atomic.Pointer[notice.Notice]

	// At most one sweep runs. endSweep is nil before the first.
	sweeps   sync.WaitGroup
	sweeping atomic.Bool
	endSweep context.CancelFunc
}

func (e *Expirer) pause() time.Duration { return min(expireEvery, e.Keep/2) }

// Close gives a sweep a moment to finish. What it leaves are orphans.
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

// commitExpiring sends the commit of a snapshot, which has the marks of all lanes. If an expiry is
// due, that goes with it. So no expiry erases the trace of a rollback that is not corrected yet.
func (e *Expirer) Commit(ctx context.Context, t Table, requirements []catalog.Requirement, updates []catalog.Update) (*catalog.Metadata, error) {
	old := e.findExpired(ctx, t)
	if old == nil {
		return t.Catalog.Commit(ctx, requirements, updates)
	}
	requirements = append(requirements, old.before.SameRefs()...)
	for _, name := range old.refs {
		updates = append(updates, catalog.RemoveRef(name))
	}
	for _, s := range old.snapshots { // older catalogs take only one in an update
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
		return nil, fmt.Errorf("%w, or the catalog does not allow snapshots to be expired", catalog.ErrConflict) // the next try has none
	case err != nil:
		e.Report(ctx, t, err)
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

// AllowsCleanup is false if a table shares its files, for example with a copy of itself.
func AllowsCleanup(m *catalog.Metadata) bool {
	return m.Properties["gc.enabled"] == "" || strings.EqualFold(m.Properties["gc.enabled"], "true")
}

// findExpired returns nil if nothing is due. It loads the table just before the commit, because no requirement can rule out a new tag.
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
	switch {
	case err != nil:
		e.Report(ctx, t, err)
	case len(rule.expired(m, now.Add(-e.pause()/2)))+len(rule.expiredRefs(m, now)) == 0: // or another lane has just done it
		e.trouble.Store(nil)
	case !AllowsCleanup(m):
		e.Report(ctx, t, errors.New("the table property gc.enabled disables snapshot expiration"))
	default:
		old := rule.expired(m, now)
		return &expired{m, rule.expiredRefs(m, now), old[:min(len(old), MaxExpired)]}
	}
	return nil
}

// startSweep deletes files while deliveries go on. It takes a copy of the catalog's response.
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
		return // the sink is stopping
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
