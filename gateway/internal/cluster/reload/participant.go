package reload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"forebay/gateway/internal/config"
	"forebay/internal/api"
)

// The steps of a reload. Their names are part of the protocol.
const (
	stepRead = "read"
	stepTry  = "try"
	stepTake = "take"
)

// These bound the steps. Together they stay below the time that a command waits. A node's own
// limits for its steps are a little shorter: 15 s to read, 10 s to try, and 12 s to take.
const (
	readTimeout   = 17 * time.Second
	tryTimeout    = 12 * time.Second
	recordTimeout = 10 * time.Second
	takeTimeout   = 14 * time.Second
)

// request is one step of a reload, for one node.
type request struct {
	Format  int    `json:"format"`
	Step    string `json:"step"`
	Attempt string `json:"attempt"`
	// Agreed is the leader's agreement. The node's own copy of the log may lag.
	Agreed agreement `json:"agreed"`
}

type answer struct {
	Node string `json:"node"`
	// Refusal says why the node cannot take its file.
	Refusal     string            `json:"refusal,omitempty"`
	File        string            `json:"file,omitempty"`
	Fingerprint string            `json:"fingerprint,omitempty"`
	Shared      map[string]string `json:"shared,omitempty"`
	Changes     []api.KeyChange   `json:"changes,omitempty"`
	Warnings    []string          `json:"warnings,omitempty"`
	// NotInForce lists what is not in force yet after the last step.
	NotInForce []string `json:"notInForce,omitempty"`
}

// Answer runs one step of a reload on this node. A refusal is an answer, not an error.
func (m *Manager) Answer(ctx context.Context, text []byte) ([]byte, error) {
	var q request
	if err := json.Unmarshal(text, &q); err != nil {
		return nil, fmt.Errorf("reading the request: %w", err)
	}
	return json.Marshal(m.answer(ctx, q))
}

func (m *Manager) answer(ctx context.Context, q request) answer {
	a := answer{Node: m.Self}
	staged := m.stagedAs(q.Attempt)
	var err error
	if q.Format == format {
		m.mu.Lock()
		m.observe(q.Agreed)
		m.mu.Unlock()
	}
	switch {
	case q.Format != format:
		err = errors.New("the reload request came from a newer version of Forebay; upgrade this node")
	case q.Step == stepRead:
		err = m.read(ctx, q.Attempt, &a)
	case staged == nil:
		err = errors.New("the node restarted or received another reload request in the meantime; try again")
	case q.Step == stepTry:
		err = staged.Try(ctx)
	case q.Step == stepTake:
		a.NotInForce = staged.Await(ctx)
	default:
		err = fmt.Errorf("unknown reload step %q", q.Step)
	}
	if err != nil {
		a.Refusal = err.Error()
	}
	return a
}

// read reads and checks the node's file, and keeps it for the attempt.
func (m *Manager) read(ctx context.Context, id string, a *answer) error {
	next, err := m.Node.Read(ctx)
	if err != nil {
		return err
	}
	a.File, a.Fingerprint, a.Shared = next.File.Path(), next.Fingerprint, next.shared()
	a.Changes = Compare(m.Node.InForce(), next).Changes
	var warning sync.WaitGroup // both may wait for a server, and share the step's time
	defer warning.Wait()
	warning.Go(func() { a.Warnings = m.Node.Warnings(ctx, next) })
	staged, err := m.stage(ctx, next)
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.staged = append(m.staged[max(0, len(m.staged)-maxStaged+1):], attempt{id, staged})
	m.touched = time.Now()
	return nil
}

func (m *Manager) stage(ctx context.Context, next *Snapshot) (Staged, error) {
	if refusal := Compare(m.Node.InForce(), next).Refusal; refusal != nil {
		return nil, fmt.Errorf("%w; revert the change in %s, or restart the node", refusal, next.File.Path())
	}
	return m.Node.Stage(ctx, next)
}

func (m *Manager) stagedAs(id string) Staged {
	m.mu.Lock()
	defer m.mu.Unlock()
	if at := slices.IndexFunc(m.staged, func(a attempt) bool { return a.id == id }); at >= 0 {
		return m.staged[at].Staged
	}
	return nil
}

// observe follows an agreement that the log has committed, unless a newer one is known. A staged
// configuration comes into force here and nowhere else. The caller holds mu.
func (m *Manager) observe(a agreement) {
	if a.Revision > m.agreed.Revision {
		m.agreed = a.head()
	}
	at := slices.IndexFunc(m.staged, func(s attempt) bool { return s.id == m.agreed.Attempt })
	if at >= 0 && m.taken < m.agreed.Reload {
		m.take(m.staged[at], m.agreed.Reload)
	}
	if limits := inForce(m.agreed.Limits, time.Now()); !slices.EqualFunc(limits, m.limits, sameLimit) {
		m.limits = limits
		m.Node.Limit(limits)
		m.Logger.Info("rate limit overrides changed", "limits", describe(limits))
	}
}

// take puts a reload in force. The caller holds mu.
func (m *Manager) take(s Staged, revision uint64) {
	before := m.Node.InForce()
	s.Take()
	m.taken, m.touched, m.unadopted = revision, time.Now(), ""
	var keys []string
	for _, c := range Compare(before, m.Node.InForce()).Changes {
		keys = append(keys, c.Key)
	}
	m.Logger.Info("configuration reloaded", "revision", revision, "fingerprint", m.Node.InForce().Fingerprint, "keys", keys)
}

func (m *Manager) peerTimeouts() config.PeerTimeouts { return m.Node.InForce().File.PeerTimeouts() }

// Changing tells whether a reload is under way, or ended so recently that the reports of the nodes
// may still be older than it.
func (m *Manager) Changing() bool {
	reportAge := m.peerTimeouts().Report
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Since(m.touched) < reportAge
}
