// Package lanes tracks the state of the lanes on this node: which lanes are open, which lanes the
// node leads, and which components are running for the current term.
//
// Package node updates this state. Operator commands and status reporting read it, and use it to
// reach a lane's leader. Everything in the package is safe for concurrent use. The package never
// holds one of its locks while it acquires another, and no method blocks on the disk.
package lanes

import (
	"cmp"
	"context"
	"iter"
	"sync"
	"sync/atomic"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/internal/api"
	"forebay/internal/base/hint"
	"forebay/replicate"
	"forebay/replicate/peer"
)

// Config holds what a [Set] needs. All fields are required.
type Config struct {
	// File is the configuration that the node started with.
	File *config.File
	// Leader is forward.Router.Leader.
	Leader func(ctx context.Context, lane uint32) (string, error)
	// Fault says why this node could not lead a lane, as far as that can be checked without the
	// lead. It returns "" if there is no such fault, and must not block.
	Fault func(*replicate.Lane, *destinations.LaneState) string
}

// Set is all lanes of this node. It implements destinations.Node.
type Set struct {
	config Config
	hub    atomic.Pointer[peer.Hub]
	worked atomic.Bool

	mu            sync.Mutex
	lanes         []*Lane // by number, once their count is known
	stage         string  // the present step of the node's start; "" afterwards
	formationWait string  // what the formation waits for, or ""
	stopping      bool    // the node was told to stop
}

// NewSet returns a set without lanes. It calls none of the functions in c yet.
func NewSet(c Config) *Set { return &Set{config: c} }

// NewLane returns a closed lane. It becomes visible with Publish.
func (s *Set) NewLane(number uint32) *Lane { return &Lane{Number: number, set: s} }

// Publish replaces all lanes, and ends the node's start.
func (s *Set) Publish(lanes []*Lane) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lanes = lanes
	s.stage = ""
}

// All lists the lanes. It is empty until their number is known.
func (s *Set) All() []*Lane {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lanes
}

// At returns lane k, or an error for the operator.
func (s *Set) At(k uint32) (*Lane, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case len(s.lanes) == 0:
		return nil, forward.Refuse(api.ErrNotLeader, "%s", cmp.Or(s.formationWait, "the log is still being opened"))
	case int(k) >= len(s.lanes):
		return nil, forward.Refuse(api.ErrNotFound, "lane %d does not exist", k)
	}
	return s.lanes[k], nil
}

// OpenLanes yields the lanes that are open at the moment.
func (s *Set) OpenLanes() iter.Seq2[*replicate.Lane, *destinations.LaneState] {
	return func(yield func(*replicate.Lane, *destinations.LaneState) bool) {
		for _, local := range s.All() {
			if l, _ := local.View(); l != nil && !yield(l, &local.Destinations) {
				return
			}
		}
	}
}

// NoteWorking records that the leader of some lane, on any node, is ingesting and delivering.
func (s *Set) NoteWorking() { s.worked.Store(true) }

// HasWorked reports whether NoteWorking has been called since the process started. Before that, the
// leaders may still be opening their sinks, and then accept no records.
func (s *Set) HasWorked() bool { return s.worked.Load() }

// FencedSink names a sink whose destination a newer log holds in any lane, or returns "".
func (s *Set) FencedSink() string {
	for l := range s.OpenLanes() {
		if sink := destinations.FencedSink(l); sink != "" {
			return sink
		}
	}
	return ""
}

// Stage returns the present step of the node's start, or "" afterwards.
func (s *Set) Stage() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stage
}

// SetStage notes the present step of the node's start, for /-/ready.
func (s *Set) SetStage(stage string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stage = stage
}

// SetFormationWait notes what the formation waits for. /-/ready shows it, and so do all commands
// that need a lane.
func (s *Set) SetFormationWait(words string) {
	words = hint.WithConfig(words, s.config.File, 0)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stage = words
	s.formationWait = words
}

// Stopping tells whether the node was told to stop.
func (s *Set) Stopping() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stopping
}

// SetStopping notes that the node was told to stop.
func (s *Set) SetStopping() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopping = true
}
