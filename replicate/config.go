package replicate

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"forebay/replicate/keep"
	"forebay/replicate/peer"
	"forebay/replicate/state"
)

// Config describes a lane and its limits. NodeID, Gateway, Lanes, Dir and Store are required.
type Config struct {
	// NodeID names this node, and Gateway names the cluster. The lane's directory records both,
	// and refuses to open with other values.
	NodeID, Gateway string
	// Lane is this lane's number, from 0. Lanes is the number of lanes.
	Lane, Lanes uint32
	// Dir is the lane's directory; it must exist.
	Dir string
	// Store is the lane's log. It must be open, and the lane does not close it.
	Store Store
	// Incarnation is the data directory's random id. A wiped directory gets a new one.
	Incarnation [16]byte
	// LogID is the id for the log of a new lane. Zero means a random id.
	LogID state.LogID
	// Voters are the first members of a new lane, including this node. Empty means this node
	// alone.
	Voters []peer.Identity
	// Join keeps Open from forming a new lane. An empty log then waits for a leader.
	Join bool
	// Connect returns the transport to the other voters. Its argument tells the transport whether
	// this node takes part in elections. [Lane.Close] closes the transport. Connect is nil on a
	// standalone node.
	Connect func(peer.Elects) (raft.Transport, error)

	// ElectionTimeout is how long a follower waits for a leader. It is also the leader's lease:
	// how long a leader waits for a majority. Default 500 ms. The default of a standalone node is
	// 50 ms, because its election only has to write term and vote.
	ElectionTimeout time.Duration

	// InFlightBytes bounds the blocks that are proposed and have no outcome yet. A larger entry is
	// proposed alone. Default 8 MiB: it must cover the blocks that arrive during one sync, and a
	// sync is slow when a sink writes to the same disk.
	InFlightBytes int64
	// ReadCacheBytes bounds the decompressed blocks that a leader shares among several sinks. The
	// default, 0, has each sink read for itself.
	ReadCacheBytes int64
	// A snapshot is taken after SnapshotBytes or SnapshotEntries, whichever comes first. So they
	// bound how much a start replays. Defaults 256 MiB and 50,000. SnapshotBytes is capped at 1/32
	// of a lane's share of MaxBytes.
	SnapshotBytes   int64
	SnapshotEntries int64
	// Retention is how long a delivered batch stays in the log, counted from its cut. It also
	// sets the interval of the checkpoints that let the log shrink by age.
	Retention time.Duration
	// MaxBytes limits the logs of all lanes of the node together. Intake is held at this size. 0
	// means no limit.
	MaxBytes int64
	// Intake is held while the disk has fewer bytes free than MinFree or HardFree. Below HardFree,
	// parked records are copied only if all their copies leave 8 MiB free. Both need Free.
	MinFree, HardFree int64
	// MaxBatches is the number of kept batches at which intake is held. Default 200,000.
	MaxBatches uint64
	// Free returns the free bytes of the log's disk, or ErrNoInodes. nil turns the check off.
	Free func() (uint64, error)
	// Others returns the disks of the lane's other voters, by node id. Only the leader calls it.
	// It must not block, and may be nil.
	Others func() map[string]Disk
	// ParkedMaxBytes limits the parked records of all lanes of the node together.
	ParkedMaxBytes int64
	// Beside returns how much of MaxBytes and ParkedMaxBytes the node's other lanes use. It must
	// not call this lane, and may be nil.
	Beside func() (log, parked int64)

	// Logger gets one line per event that an operator acts on. It may be nil.
	Logger *slog.Logger
	// Registerer takes the metrics. It may be nil.
	Registerer prometheus.Registerer
	// Clock is the wall clock. Default time.Now.
	Clock func() time.Time
	// Readable returns an error if some node cannot read the entry yet. The entry is then not
	// proposed. Readable may be nil.
	Readable func(entry []byte) error
	// Astray reports that this node's clock is far from the clocks of the other nodes. No batch is
	// released by time then. Astray may be nil.
	Astray func() bool
	// Lost is called at most once, when the lane cannot go on without diverging from the other
	// nodes. It must not block or call the lane, and may be nil.
	Lost func(err error)
	// AtDisk lets the caller notice a hanging disk. It is called before the term, the vote or a
	// snapshot is written or removed. done is called afterwards, on the same goroutine. Neither
	// may block. AtDisk may be nil.
	AtDisk func() (done func())

	// handOverLimit lets tests replace the constant of the same name.
	handOverLimit time.Duration
}

// Disk is the state of a voter's disk, as that node reports it.
type Disk = keep.Disk

const (
	defaultInFlightBytes   = 8 << 20
	defaultSnapshotBytes   = 256 << 20
	defaultSnapshotEntries = 50_000
	defaultMaxBatches      = 200_000
	minSnapshotBytes       = 256 << 10
)

// withDefaults checks the configuration and fills in the defaults.
func (c Config) withDefaults() (Config, error) {
	var errs []error
	require := func(ok bool, what string) {
		if !ok {
			errs = append(errs, fmt.Errorf("lane %d: %s is missing", c.Lane, what))
		}
	}
	require(c.NodeID != "", "the node ID")
	require(c.Gateway != "", "the gateway name")
	require(c.Dir != "", "the directory")
	require(c.Store != nil, "the log")
	require(c.Lanes > c.Lane, "the number of lanes")
	require((len(c.Voters) < 2 && !c.Join) || c.Connect != nil, "the transport to the other voters")
	if c.AtDisk == nil {
		c.AtDisk = func() func() { return func() {} }
	}
	if len(c.Voters) == 0 {
		c.Voters = []peer.Identity{c.self()}
	}
	if c.ElectionTimeout <= 0 {
		c.ElectionTimeout = electionTimeout
		if c.Connect == nil {
			c.ElectionTimeout = singleVoterTimeout
		}
	}
	c.InFlightBytes = cmp.Or(max(c.InFlightBytes, 0), defaultInFlightBytes)
	c.SnapshotBytes = c.snapshotBytesFor(c.SnapshotBytes, c.MaxBytes)
	c.SnapshotEntries = cmp.Or(max(c.SnapshotEntries, 0), defaultSnapshotEntries)
	c.MaxBatches = cmp.Or(c.MaxBatches, defaultMaxBatches)
	c.handOverLimit = cmp.Or(c.handOverLimit, handOverLimit+2*max(c.ElectionTimeout-electionTimeout, 0))
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	c.Logger = c.Logger.With("lane", c.Lane)
	if c.Clock == nil {
		c.Clock = time.Now
	}
	if c.Beside == nil {
		c.Beside = func() (log, parked int64) { return 0, 0 }
	}
	if c.Lost == nil {
		c.Lost = func(error) {}
	}
	return c, errors.Join(errs...)
}

// self identifies this node and its data directory.
func (c *Config) self() peer.Identity {
	return peer.Identity{Node: c.NodeID, Incarnation: c.Incarnation}
}

// raftConfig turns off Raft's automatic snapshots, because the lane decides when to take one. Raft
// asks to delete every entry below a snapshot, but the store keeps those above its floor.
func (c *Config) raftConfig() *raft.Config {
	rc := raft.DefaultConfig()
	rc.LocalID = raft.ServerID(c.NodeID)
	rc.SnapshotThreshold = noAutomaticSnapshots
	rc.SnapshotInterval = snapshotPollInterval
	rc.TrailingLogs = 0
	rc.ShutdownOnRemove = false
	rc.NoLegacyTelemetry = true
	rc.MaxAppendEntries = maxAppendEntries
	// Without a buffer, Raft's main loop finds at most one waiting block after each sync, and
	// pipelining is lost. The buffer has a place for every slot, so Apply never blocks.
	rc.BatchApplyCh = true
	rc.Logger = newRaftLogger(c.Logger, c.Connect == nil)
	rc.HeartbeatTimeout = c.ElectionTimeout
	rc.ElectionTimeout = c.ElectionTimeout
	if c.Connect == nil {
		rc.HeartbeatTimeout = min(c.ElectionTimeout, singleVoterWait)
	}
	rc.LeaderLeaseTimeout = rc.HeartbeatTimeout
	return rc
}

const (
	noAutomaticSnapshots = ^uint64(0)
	snapshotPollInterval = 24 * time.Hour
	electionTimeout      = 500 * time.Millisecond
	singleVoterTimeout   = 50 * time.Millisecond
	singleVoterWait      = 10 * time.Millisecond // no other leader can exist
	// maxAppendEntries bounds Raft's group commit and the length of its apply channel. Proposals
	// share that length: blocks take blockSlots, and all other entries take controlSlots.
	maxAppendEntries = 64
	controlSlots     = 16
	blockSlots       = maxAppendEntries - controlSlots
)
