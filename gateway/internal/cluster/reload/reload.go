// Package reload changes the configuration of running nodes.
//
// Each node reads its own configuration file. The leader of lane 0 checks that the files agree on
// their shared keys, and records the fingerprint of those keys in the log. The package makes these
// guarantees:
//
//   - Either all responding nodes apply a change, or none of them does.
//   - If a changed key cannot be changed while the node is running, the entire reload is rejected.
//   - A node that missed a reload either applies it later, or declines to lead and reports the
//     reason.
//   - Every other node uses its own configuration file when it starts.
//   - The log never contains a secret or a digest of a secret.
//
// ../DESIGN.md describes the steps, the stored value and the crash points.
package reload

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"forebay/gateway/internal/config"
	"forebay/internal/api"
	"forebay/internal/base/preflight"
)

// Node is the process whose configuration changes. It must be safe for concurrent use.
type Node interface {
	// InForce returns the configuration that was last taken. It does not block.
	InForce() *Snapshot
	// Read reads the node's file, with all checks of a start that change nothing outside.
	Read(ctx context.Context) (*Snapshot, error)
	// Warnings lists those of `forebay validate`. It may ask servers.
	Warnings(ctx context.Context, next *Snapshot) []string
	// Plan says what the node's file would do differently, and warns about that. It may ask servers.
	Plan(ctx context.Context, changes []api.KeyChange) (*preflight.Plan, []string)
	// Stage checks the destinations of a new configuration, and changes nothing.
	Stage(ctx context.Context, next *Snapshot) (Staged, error)
	// Limit overrides the rates of receivers. Each call replaces all earlier limits. It does not
	// block.
	Limit(limits []api.RateLimit)
}

// Staged is a configuration that has passed its checks, and is not in force yet.
type Staged interface {
	// Try opens the destinations of added sinks, for the lanes that this node leads.
	Try(ctx context.Context) error
	// Take puts the configuration in force. It neither blocks nor fails.
	Take()
	// Await waits until the node's lanes have followed. It lists what is still left when ctx ends,
	// and what has failed.
	Await(ctx context.Context) []string
}

// Log is this node's view of the lanes and their members.
type Log interface {
	// Stored returns the value under Key of each lane, by number. It is "" for a closed lane.
	Stored() []string
	// Store writes the value of a lane. It is durable when it returns nil. The error is
	// api.ErrNotLeader unless this node leads the lane and is at work in it.
	Store(ctx context.Context, lane uint32, text string) error
	// Members names the members of lane 0.
	Members() []string
}

// Peers reaches the other nodes.
type Peers interface {
	// Ask has a node run [Manager.Answer]. It fails soon if the node cannot be reached.
	Ask(ctx context.Context, node string, request []byte) ([]byte, error)
	// Adopt has the leader of lane 0 run [Manager.Adopt].
	Adopt(ctx context.Context, a Adoption) error
}

// Config holds what a manager needs. All fields are required.
type Config struct {
	// Self is this node's id.
	Self   string
	Node   Node
	Log    Log
	Peers  Peers
	Logger *slog.Logger
}

// Manager is one node's part in reloads. It lasts as long as the process, and is safe for
// concurrent use.
type Manager struct {
	Config
	// deciding is a semaphore of one. The leader of lane 0 holds it from reading the agreement
	// until it has written the next.
	deciding chan struct{}

	mu      sync.Mutex
	seen    []string  // the values that agreed was read from, by lane
	mirrors []uint64  // their revisions
	agreed  agreement // the newest that this process has seen, without history
	staged  []attempt // newest last
	taken   uint64    // the last reload that this process has taken or adopted
	limits  []api.RateLimit
	// unadopted says why this node could not adopt the last reload from its file.
	unadopted string
	// touched is the last time that a reload was staged or taken here.
	touched time.Time
}

// attempt is a staged configuration, which waits for the log to name its id.
type attempt struct {
	id string
	Staged
}

// maxStaged bounds the waiting attempts. A deposed leader may still stage one beside its
// successor's.
const maxStaged = 3

// New makes a manager. It calls nothing of the node yet.
func New(c Config) *Manager { return &Manager{Config: c, deciding: make(chan struct{}, 1)} }

// File returns the configuration with the limits applied.
func File(f *config.File, limits []api.RateLimit) *config.File {
	for _, l := range limits {
		f = f.WithMaxRate(l.Receiver, l.MaxRate)
	}
	return f
}
