package sqlsink

import (
	"context"
	"sync"
	"time"
)

const (
	// snapshotAge is how long the sinks of a group reuse a snapshot. It adds to the time that they
	// need to detect a dropped table, a restore or a higher term.
	snapshotAge = 2 * time.Second
	// snapshotTimeout bounds the queries of a snapshot, because the whole group waits for them.
	snapshotTimeout = 5 * time.Second
	// noticeSpacing is the average time between two refreshes of notices in a group.
	noticeSpacing = 2 * time.Second
)

// snapshot is the state of all lanes of one log in one schema. It never changes. If the queries
// have failed, it has no lanes.
type snapshot struct {
	began  time.Time
	lanes  map[laneKey]snapshotLane
	exists func(table string) bool
}

type laneKey struct {
	target string
	lane   uint64
}

type snapshotLane struct {
	laneRow
	awaited bool
}

// confirms tells whether the snapshot shows everything that Watch would check. If it does not, the
// reason may just be that the sink has committed since the snapshot began.
func (p *snapshot) confirms(lg *ledger, fixed string, known progress) bool {
	lane, found := p.lanes[laneKey{lg.key, uint64(lg.id.Lane)}]
	isCurrent := found && lane.term == lg.id.Term && lane.firstMissing() >= known.firstNew
	return isCurrent && (fixed == "" || lane.awaited || p.exists(fixed))
}

// readSnapshot needs two queries, however many sinks there are.
func (lg *ledger) readSnapshot(ctx context.Context, tx Tx) (*snapshot, error) {
	p := &snapshot{began: time.Now(), lanes: map[laneKey]snapshotLane{}}
	awaited := lg.Notes().countAwaitedSQL()
	rows, err := tx.Query(ctx, `SELECT lane, term, next, `+lg.layout.Traits.Applied+`, `+awaited+`, target FROM `+lg.own("lanes")+` WHERE log_id = ?`, lg.id.LogID)
	if err != nil {
		return nil, err
	}
	for _, texts := range rows {
		var row laneRow
		var lane, notes uint64
		if err := numbers(texts, &lane, &row.term, &row.next, &row.applied, &notes); err != nil {
			return nil, err
		}
		p.lanes[laneKey{texts[5], lane}] = snapshotLane{row, notes > 0}
	}
	p.exists, err = tx.(PooledTx).ListTables(ctx)
	return p, err
}

// watchKey identifies the sinks of a pool that can share a snapshot. lanes is the qualified name of
// their table forebay_lanes.
type watchKey struct{ variant, lanes, logID string }

// watchGroups holds the groups of a pool. A group exists while it has members.
type watchGroups struct {
	mu     sync.Mutex
	groups map[watchKey]*watchGroup
}

// watchGroup is the state that its members share.
type watchGroup struct {
	key   watchKey
	owner *watchGroups
	// owner.mu guards these counts of members.
	members, withNotices int

	// reading is a lock that guards last. A channel lets the wait for it end with a context.
	reading chan struct{}
	last    *snapshot
}

// snapshotSince returns a snapshot that began after a given time, and calls read if there is none.
// It returns nil if ctx ends.
func (g *watchGroup) snapshotSince(ctx context.Context, after time.Time, read func(context.Context) (*snapshot, error)) *snapshot {
	select {
	case g.reading <- struct{}{}:
		defer func() { <-g.reading }()
	case <-ctx.Done():
		return nil
	}
	if g.last != nil && g.last.began.After(after) {
		return g.last
	}
	taken, err := read(ctx)
	if ctx.Err() != nil {
		return nil
	}
	if err != nil { // each member's own check reports the cause
		taken = &snapshot{began: time.Now()}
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
	if g.members--; g.members == 0 {
		delete(g.owner.groups, g.key)
	}
}

// countNotices records whether the sink has notices, and returns how many members have some.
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

// noticesAreDue tells whether the sink should read the tables that its notices are about. The more
// members have notices, the less often each of them does so.
func (w *sharedWatch) noticesAreDue(hasNotices bool) bool {
	others := w.countNotices(hasNotices) - 1
	if !hasNotices || time.Since(w.refreshed) < time.Duration(others)*noticeSpacing {
		return false
	}
	w.refreshed = time.Now()
	return true
}

// passesSharedCheck tells whether a snapshot that the sink shares with others makes the sink's own
// check unnecessary. It never reports a problem itself.
func (s *Sink) passesSharedCheck(ctx context.Context) bool {
	if s.member.pooler == nil {
		return false
	}
	pool, variant, err := s.member.find()
	if err != nil {
		return false
	}
	w := &s.watch
	w.join(&pool.watches, watchKey{variant, s.store.own("lanes"), s.ledger.id.LogID})
	hasNotices := len(s.notices.Lasting()) > 0 || len(s.rewriter.notices()) > 0
	if w.noticesAreDue(hasNotices) || s.hasFailedRecently() {
		return false
	}
	after := time.Now().Add(-snapshotAge)
	if w.checked.After(after) { // each check must be able to find something new
		after = w.checked
	}
	taken := w.group.snapshotSince(ctx, after, s.takeSnapshot)
	w.checked = time.Now()
	s.showInspection(pool)
	return taken != nil && taken.confirms(s.ledger, s.fixed, s.known())
}

// hasFailedRecently tells whether the sink has sessions to evict, or is blocked on a lock.
func (s *Sink) hasFailedRecently() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.abandoned) > 0 || s.lockWaits.isBlocked()
}

func (s *Sink) takeSnapshot(ctx context.Context) (taken *snapshot, err error) {
	n, err := s.connect(ctx, need{}, func(n *session) error {
		ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
		defer cancel()
		if err := s.inspectIfDue(ctx, n); err != nil {
			return err
		}
		return n.conn.Step(ctx, "", func(ctx context.Context, tx Tx) (err error) {
			taken, err = s.ledger.readSnapshot(ctx, tx)
			return err
		})
	})
	if err != nil {
		return nil, err
	}
	s.release(n)
	return taken, nil
}
