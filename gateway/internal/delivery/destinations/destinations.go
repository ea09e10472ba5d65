// Package destinations tracks which destination belongs to which sink.
//
// At the start of a term, [Registry.Claim] matches the configured sinks with the cursors in the
// log. Every time a sink is opened after that, its destination is compared with the log. The
// package makes these guarantees:
//
//   - An exactly-once sink stays bound to the first destination that it opens, and follows that
//     destination if it is moved.
//   - If a destination is missing batches that were already delivered, they are redelivered,
//     provided that the log still contains them.
//   - A change is recorded in the log before it is made in the destination.
//   - An unreachable destination does not delay any other sink.
//
// All durable state is in the lane's log. Package sinkstate declares the stored values, and
// DESIGN.md describes them and the crash points.
package destinations

import (
	"context"
	"iter"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/replicate"
	"forebay/replicate/state"
	"forebay/sinks"
)

// OpenTimeout bounds the first look at each destination. See also Config.QuickOpenTimeout.
const OpenTimeout = 10 * time.Second

// Node is the process that the registry works for. No method blocks.
type Node interface {
	// Clustered tells whether the node runs with [cluster].
	Clustered() bool
	// ClusterVersion is the newest version that all nodes know, or 0 while lane 0 is closed.
	ClusterVersion() state.Version
	// OpenLanes yields the lanes that are open at the moment.
	OpenLanes() iter.Seq2[*replicate.Lane, *LaneState]
}

// Sinks makes the node's sinks. It must be safe for concurrent use.
type Sinks interface {
	// Settings returns a sink's settings in force. The pointer changes only when they do. rejected
	// says why the last change was not taken, if it was not.
	Settings(name string) (settings *config.Sink, rejected error)
	// Build makes a sink, and touches nothing outside the process. The sink may be a stand-in that
	// must not be opened: see sinkbuild.LacksColumns.
	Build(name string, settings config.Sink) (*sinkbuild.Sink, error)
}

// Config holds what a registry needs. All fields are required.
type Config struct {
	// File is the node's configuration.
	File   *config.Config
	Node   Node
	Sinks  Sinks
	Logger *slog.Logger
	// QuickOpenTimeout replaces OpenTimeout for a known sink in a cluster. It is short, because
	// the lane may have just lost its leader, and takes nothing in meanwhile.
	QuickOpenTimeout time.Duration
	// Added names the sinks that reloads have added since the process began. It may be empty.
	Added []string
	// History returns a reader of the Kafka clusters that feed a sink. FetchBudget is the node's.
	History     func(sink string) *backfill.Kafka
	FetchBudget *backfill.Budget
	// CompareHashKeys fails if another node may deliver with a hashKey other than that of the settings.
	CompareHashKeys func(ctx context.Context, sink string, settings *config.Sink) error
}

// Registry knows where the sinks of one process write. Call Prepare first. After that, Locate is
// for one goroutine at a time, and all other methods are safe for concurrent use.
type Registry struct {
	config      *config.Config
	feeders     *config.Feeders
	node        Node
	sinks       Sinks
	logger      *slog.Logger
	quickOpen   time.Duration
	added       []string
	history     func(sink string) *backfill.Kafka
	fetchBudget *backfill.Budget
	fromFiles   []logState // the lanes of a Review, whose node has none open

	compareHashKeys func(ctx context.Context, sink string, settings *config.Sink) error

	locators map[string]*locator // by sink
	places   sync.Map            // by sink: the place that Locate found last, a string
}

// New makes a registry. It calls nothing of the node yet.
func New(c Config) *Registry {
	return &Registry{
		config: c.File, feeders: c.File.Feeders(), node: c.Node, sinks: c.Sinks, logger: c.Logger, quickOpen: c.QuickOpenTimeout, added: c.Added,
		history: c.History, fetchBudget: c.FetchBudget, compareHashKeys: c.CompareHashKeys,
	}
}

// Build makes a sink from any settings, with the columns of its schema. It is not for deliveries.
func (r *Registry) Build(ctx context.Context, name string, settings *config.Sink) (*sinkbuild.Sink, error) {
	build := func(c config.Sink) (*sinkbuild.Sink, error) { return r.sinks.Build(name, c) }
	if !sinkbuild.LacksColumns(*settings) {
		return build(*settings)
	}
	ctx, cancel := context.WithTimeout(ctx, OpenTimeout)
	defer cancel()
	return (&sinkbuild.Completer{Settings: *settings, Build: build}).Complete(ctx)
}

// LaneState is what this process has learned about one lane's destinations. It outlasts terms, and
// is never stored. The zero value is ready, and safe for concurrent use.
type LaneState struct {
	opened     sync.Map // by sink: present once this process has opened it
	moveChecks sync.Map // by sink: the last moveCheck
	shortages  shortages
	losses     shortages // what Kafka cannot give to a backfill
	holes      shortages // what lies between another gateway's end of a topic and this log's start
	tracked    atomic.Pointer[positions.Tracker]
}

// exactlyOnce tells whether a sink keeps its destination for life.
func (r *Registry) exactlyOnce(name string) bool {
	return r.config.Sinks[name].Delivery == sinks.ExactlyOnce.String()
}

// atMostOnce tells whether a sink's cursor moves before the write. Such a cursor says nothing
// about what the destination has.
func (r *Registry) atMostOnce(name string) bool {
	return r.config.Sinks[name].Delivery == sinks.AtMostOnce.String()
}

// shared tells whether all nodes deliver a sink's batches to one destination.
func (r *Registry) shared(name string) bool {
	c := r.config.Sinks[name]
	return !r.node.Clustered() || sharedByAll(&c)
}

func sharedByAll(c *config.Sink) bool {
	return c.Place().Shared
}

const (
	version03 state.Version = 0<<16 | 3
	version04 state.Version = 0<<16 | 4
	version05 state.Version = 0<<16 | 5
	version06 state.Version = 0<<16 | 6
	version07 state.Version = 0<<16 | 7
)

// allRun tells whether every node knows the entries and values of a version.
func (r *Registry) allRun(v state.Version) bool {
	return !r.node.Clustered() || r.node.ClusterVersion() >= v
}
