package sqlsink

import (
	"context"
	"sync"
	"time"

	"forebay/sinks/sqlsink/internal/ledger"
)

const (
	// snapshotAge is how long the sinks of a group reuse a snapshot. It adds to the time that they
	// need to detect a dropped table, a restored backup or a higher term.
	snapshotAge = 2 * time.Second
	// snapshotTimeout bounds the queries of a snapshot, because the whole group waits for them.
	snapshotTimeout = 5 * time.Second
	// noticeSpacing is the average time between two refreshes of notices in a group.
	noticeSpacing = 2 * time.Second
)

// watchKey identifies the sinks of a pool that can share a snapshot. lanes is the qualified name of
// their table forebay_lanes.
type watchKey struct{ variant, lanes, logID string }

// watchGroups holds the groups of a pool. A group exists while it has members.
type watchGroups struct {
	mu     sync.Mutex
	groups map[watchKey]*watchGroup
}

// watchGroup holds the state of the sinks that share a snapshot, which are its members.
type watchGroup struct {
	key   watchKey
	owner *watchGroups
	// owner.mu guards these counts of members.
	members, withNotices int

	// reading is a lock that guards last. It is a channel so that a context can cancel the wait.
	reading chan struct{}
	last    *ledger.Snapshot
}

// snapshotSince returns a snapshot that began after a given time, and calls read if there is none.
// It returns nil if ctx ends.
func (g *watchGroup) snapshotSince(ctx context.Context, after time.Time, read func(context.Context) (*ledger.Snapshot, error)) *ledger.Snapshot {
	select {
	case g.reading <- struct{}{}:
		defer func() { <-g.reading }()
	case <-ctx.Done():
		return nil
	}
	if g.last != nil && g.last.Began.After(after) {
		return g.last
	}
	taken, err := read(ctx)
	if ctx.Err() != nil {
		return nil
	}
	if err != nil { // each member's own check reports the cause
		taken = &ledger.Snapshot{Began: time.Now()}
	}
	g.last = taken
	return taken
}

// sharedWatch is a sink's membership in a group. Only Watch and Close use it.
type sharedWatch struct {
	// group is nil until the first Watch after Open.
	group      *watchGroup
	hasNotices bool
	// checked is when the sink last looked at a snapshot, and refreshed is when it was last due to
	// refresh its notices.
	checked, refreshed time.Time
}

func (w *sharedWatch) join(all *watchGroups, key watchKey) {
	if w.group != nil && w.group.key == key {
		return
	}
	w.leave()
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.groups == nil {
		all.groups = map[watchKey]*watchGroup{}
	}
	if all.groups[key] == nil {
		all.groups[key] = &watchGroup{key: key, owner: all, reading: make(chan struct{}, 1)}
	}
	w.group = all.groups[key]
	w.group.members++
}

func (w *sharedWatch) leave() {
	g := w.group
	if g == nil {
		return
	}
	w.countNotices(false)
	w.group = nil
	g.owner.mu.Lock()
	defer g.owner.mu.Unlock()
	g.members--
	if g.members == 0 {
		delete(g.owner.groups, g.key)
	}
}

// countNotices records whether the sink has notices, and returns the number of members that have
// notices.
func (w *sharedWatch) countNotices(has bool) int {
	g := w.group
	g.owner.mu.Lock()
	defer g.owner.mu.Unlock()
	if has && !w.hasNotices {
		g.withNotices++
	} else if !has && w.hasNotices {
		g.withNotices--
	}
	w.hasNotices = has
	return g.withNotices
}

// noticesAreDue reports whether the sink should read the tables that its notices are about. The more
// members have notices, the less often each of them does so.
func (w *sharedWatch) noticesAreDue(hasNotices bool) bool {
	others := w.countNotices(hasNotices) - 1
	if !hasNotices || time.Since(w.refreshed) < time.Duration(others)*noticeSpacing {
		return false
	}
	w.refreshed = time.Now()
	return true
}

// passesSharedCheck reports whether a snapshot that the sink shares with other sinks makes its own
// check unnecessary. It returns false on any problem, and leaves the reporting to that check.
func (s *Sink) passesSharedCheck(ctx context.Context) bool {
	if s.conns.member.pooler == nil {
		return false
	}
	pool, variant, err := s.conns.member.find()
	if err != nil {
		return false
	}
	w := &s.watch
	w.join(&pool.watches, watchKey{variant, s.store.LanesTable(), s.ledger.Identity().LogID})
	hasNotices := len(s.board.Set().Lasting()) > 0 || len(s.changer.RewriteNotices()) > 0 || s.hazards.IsDue()
	if w.noticesAreDue(hasNotices) || s.conns.hasFailedRecently() {
		return false
	}
	after := time.Now().Add(-snapshotAge)
	if w.checked.After(after) { // a sink never checks the same snapshot twice
		after = w.checked
	}
	taken := w.group.snapshotSince(ctx, after, func(ctx context.Context) (*ledger.Snapshot, error) {
		return s.conns.takeSnapshot(ctx, s.ledger)
	})
	w.checked = time.Now()
	s.conns.showInspection(pool)
	return taken != nil && taken.Confirms(s.ledger, s.fixed, s.progress.known())
}

func (c *connector) takeSnapshot(ctx context.Context, lg *ledger.Lane) (taken *ledger.Snapshot, err error) {
	n, err := c.connect(ctx, connectionNeeds{}, func(n *session) error {
		ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
		defer cancel()
		if err := c.inspectIfDue(ctx, n); err != nil {
			return err
		}
		return n.conn.Step(ctx, "", func(ctx context.Context, tx Tx) (err error) {
			taken, err = lg.ReadSnapshot(ctx, tx, tx.(PooledTx))
			return err
		})
	})
	if err != nil {
		return nil, err
	}
	c.release(n)
	return taken, nil
}
