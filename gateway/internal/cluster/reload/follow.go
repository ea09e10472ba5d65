package reload

import (
	"context"
	"fmt"
	"slices"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/internal/api"
	"forebay/internal/base/retry"
)

const (
	// followInterval is the time between two looks at the log and the clock.
	followInterval = 200 * time.Millisecond
	// adoptInterval is the time between two readings of the file by a node that missed a reload.
	adoptInterval = time.Second
)

// Follow keeps this node in step with the log until ctx ends. declines is called while the node
// must not lead.
func (m *Manager) Follow(ctx context.Context, declines func()) {
	var lastAdoption time.Time
	for ok := true; ok; ok = retry.Sleep(ctx, followInterval) == nil {
		a := m.sync()
		m.mirror(ctx, a)
		if !slices.Contains(a.Away, m.Self) || time.Since(lastAdoption) < adoptInterval {
			continue
		}
		m.adopt(ctx, a)
		lastAdoption = time.Now()
		if m.Declines() != "" {
			declines()
		}
	}
}

// sync follows the newest agreement of any lane, and returns it. A lane's leader has all entries
// of that lane, but its copy of lane 0 may lag.
func (m *Manager) sync() agreement {
	stored := m.Log.Stored()
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.seen) != len(stored) {
		m.seen, m.mirrors = make([]string, len(stored)), make([]uint64, len(stored))
	}
	var newest agreement
	for k, text := range stored {
		if text == m.seen[k] {
			continue
		}
		a, err := parse(text)
		m.seen[k], m.mirrors[k] = text, a.Revision
		if err != nil {
			m.mirrors[k] = ^uint64(0) // never write over it
			m.Logger.Warn("cannot read the stored configuration state; ignoring this lane's reloads and rate limits", "lane", k, "error", err)
		}
		if a.Revision > newest.Revision {
			newest = a
		}
	}
	m.observe(newest)
	return m.agreed
}

// mirror copies the agreement into the other lanes that this node leads.
func (m *Manager) mirror(ctx context.Context, a agreement) {
	m.mu.Lock()
	revisions := slices.Clone(m.mirrors)
	m.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, m.peerTimeouts().Ask)
	defer cancel()
	for k, revision := range revisions {
		if k > 0 && revision < a.Revision {
			_ = m.Log.Store(ctx, uint32(k), a.encode()) // only the lane's leader succeeds
		}
	}
}

// Declines says why this node must not lead, or returns "". It also applies the rate limits that
// the log stores. So a term that calls it first begins with those limits. It does not block.
func (m *Manager) Declines() string {
	a := m.sync()
	running := m.Node.InForce()
	if !slices.Contains(a.Away, m.Self) || running.Fingerprint == a.Fingerprint || len(m.Log.Members()) == 1 {
		return ""
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	why := m.unadopted
	if why == "" {
		why = "the configuration file is being read"
	}
	return fmt.Sprintf("this node missed the configuration reload of revision %d, and will not lead any lane until it has applied that reload: %s", a.Reload, why)
}

// adopt reads the file of a node that was away, takes it if it fits, and tells the leader.
func (m *Manager) adopt(ctx context.Context, a agreement) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	m.mu.Lock()
	taken := m.taken >= a.Reload
	m.mu.Unlock()
	if !taken {
		err := m.takeFile(ctx, a)
		m.noteUnadopted(err)
		if err != nil && m.Node.InForce().Fingerprint == a.Fingerprint {
			return // the leader would accept the fingerprint, but this node's own keys may be old
		}
	}
	// The leader also accepts a newer file, if the other nodes have been restarted with it.
	_ = m.Peers.Adopt(ctx, Adoption{Node: m.Self, Reload: a.Reload, Fingerprint: m.Node.InForce().Fingerprint})
}

func (m *Manager) takeFile(ctx context.Context, a agreement) error {
	next, err := m.Node.Read(ctx)
	if err != nil {
		return err
	}
	if next.Fingerprint != a.Fingerprint {
		return fmt.Errorf("its configuration file %s has fingerprint %s, but the other nodes have agreed on %s. "+
			"Apply the changes listed by `forebay config history` to that file; the node rereads the file automatically",
			next.File.Path(), next.Fingerprint, a.Fingerprint)
	}
	staged, err := m.stage(ctx, next)
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.agreed.Reload == a.Reload && m.taken < a.Reload { // else a later reload has overtaken it
		m.take(staged, a.Reload)
	}
	return nil
}

// noteUnadopted keeps the reason for Declines, and logs each new one.
func (m *Manager) noteUnadopted(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err != nil && err.Error() != m.unadopted {
		m.unadopted = err.Error()
		m.Logger.Warn("this node missed a configuration reload and cannot apply it", "revision", m.agreed.Reload, "reason", err)
	}
}

// Adoption is the message of a node that was away. It names the fingerprint that the node runs
// with now.
type Adoption struct {
	Node        string `json:"node"`
	Reload      uint64 `json:"reload"`
	Fingerprint string `json:"fingerprint"`
}

// Adopt takes a node off the list of those that were away, if it runs with the agreed fingerprint
// or with the leader's. It runs on the leader of lane 0.
func (m *Manager) Adopt(ctx context.Context, by Adoption) error {
	a, done, err := m.decide(ctx)
	if err != nil {
		return err
	}
	defer done()
	if by.Reload != a.Reload || !slices.Contains(a.Away, by.Node) {
		return nil
	}
	if by.Fingerprint != a.Fingerprint && by.Fingerprint != m.Node.InForce().Fingerprint {
		return forward.Refuse(api.ErrConflict, "%s is running with a different configuration", by.Node)
	}
	a = a.next(api.ConfigEvent{Kind: api.EventAdopt, At: time.Now().UTC(), Who: by.Node, Fingerprint: by.Fingerprint})
	a.Away = slices.DeleteFunc(slices.Clone(a.Away), func(node string) bool { return node == by.Node })
	return m.record(ctx, a)
}

// Status tells which configuration this node runs with.
func (m *Manager) Status() *api.ConfigStatus {
	a := m.sync()
	return &api.ConfigStatus{
		Revision: a.Reload, Fingerprint: m.Node.InForce().Fingerprint, Away: a.Away, Limits: m.withFileRates(inForce(a.Limits, time.Now())),
	}
}
