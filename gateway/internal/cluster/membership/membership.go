// Package membership decides which nodes belong to the cluster and which node leads each lane.
//
// The roster is the list of intended members, and is stored as a value in the state of lane 0. The
// leader of each lane reconciles its Raft group with the roster, one change at a time. A [Manager]
// makes these guarantees:
//
//   - It never removes a node that a lane needs for its majority.
//   - It durably clears the "alone" flag before any change that could add another node.
//   - It never admits a data directory that it knows has been replaced.
//   - It requests a leadership transfer for only one lane at a time.
//
// The package accesses the disk only through package datadir, and starts no long-running
// goroutines. The node calls [Manager.Join] before it opens its lanes, calls [Manager.Refresh] once
// every [Interval], and runs [Manager.Reconcile] for each term in which it is the leader.
// ../DESIGN.md describes the stored values and the crash points.
package membership

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/config"
	"forebay/internal/api"
	"forebay/replicate"
	"forebay/replicate/peer"
)

const (
	// Interval is how often nodes ask for reports, and how often leaders check their members.
	Interval = 500 * time.Millisecond
	// ChangeTimeout bounds one check of a lane, with the change that it makes.
	ChangeTimeout = 10 * time.Second
	// RestTime is how long a node takes no lead after it was told to step down.
	RestTime = 10 * time.Minute
)

// Node is the process that the manager works for. No method blocks.
type Node interface {
	// Hub connects to the other nodes. It is nil without [cluster].
	Hub() *peer.Hub
	// Lanes lists the lanes by number. It is empty until their number is known.
	Lanes() []Lane
	// Lane returns one lane, or an error for the operator.
	Lane(number uint32) (Lane, error)
	// Stopping tells whether the node was told to stop.
	Stopping() bool
	// SetStage shows a reason for not being ready. "" removes it.
	SetStage(reason string)
}

// Storage is the node's data directory.
type Storage interface {
	// Disk gives the free space and the size of all logs, with their limits.
	Disk() replicate.Disk
	// OutOfInodes tells whether the disk is full for lack of inodes.
	OutOfInodes() bool
	// Alone tells whether the directory is marked as that of the cluster's only member.
	Alone() bool
	// SetAlone sets or clears that mark. The change is durable when it returns nil.
	SetAlone(alone bool) error
}

// Lane is one lane on this node.
type Lane interface {
	Replica
	Lead
}

// Replica is this node's copy of a lane. It may close and reopen at any time. No method blocks.
type Replica interface {
	// View returns the copy, or nil while it is closed. The term is nil unless this node leads the
	// lane and is at work in it.
	View() (*replicate.Lane, *replicate.Term)
	// Opened returns the copy, or an error for the operator.
	Opened() (*replicate.Lane, error)
	// WhyClosed says why the copy is not open.
	WhyClosed() string
}

// Lead is this node's leadership of a lane.
type Lead interface {
	// Leading is View for a leader at work. Any other node gets api.ErrNotLeader.
	Leading() (*replicate.Lane, *replicate.Term, error)
	// Declines says why this node could not work as the lane's leader. "" means that it could.
	Declines() string
	// HandOvers leads to the running term, and has no buffer. The term receives from it while it
	// works or declines. It then ends its work, and passes the request to Manager.Transfer.
	HandOvers() chan<- *HandOver
	// Campaign starts an election at once. The lane must have been opened with a hub.
	Campaign()
}

// Config holds what a manager needs. All fields but Sinks and Missed are required.
type Config struct {
	// File is the node's configuration.
	File *config.Config
	// Sinks names the sinks in force. changing is true around a reload, when the nodes differ
	// briefly. Without this function, the sinks are those of File.
	Sinks func() (names []string, changing bool)
	// Peers returns cluster.peers as it is in force. Without this function, it is that of File.
	Peers func() map[string]string
	// Missed says why the node must not lead after a reload that it has missed, or returns "".
	Missed func() string
	// Release is the version of this program, such as "0.3.0".
	Release string
	Node    Node
	Storage Storage
	Logger  *slog.Logger
}

// Manager is one node's part in the membership. It lasts as long as the process, and is safe for
// concurrent use. Only these methods may be called without a hub: CheckAlone, Describe, Inspect,
// Leader, MissingSink, Reset and StayForLeader.
type Manager struct {
	config  *config.Config
	sinks   func() (names []string, changing bool)
	peers   func() map[string]string
	missed  func() string
	release string
	node    Node
	storage Storage
	logger  *slog.Logger

	// rosterMu is held while the roster is read and changed.
	rosterMu sync.Mutex
	// aloneMu is held for writing while the mark "alone" is set. Every change that may bring in
	// another node holds it for reading.
	aloneMu sync.RWMutex
	disks   disks
	newer   newerRosters
	// leaving is set while the node wants to be taken out of all lanes.
	leaving atomic.Bool
	// handingOver is a semaphore of one: the node hands over one lane at a time.
	handingOver chan struct{}

	mu          sync.Mutex
	self        peer.Description  // the part of Describe that does not come from the lanes
	restsUntil  time.Time         // the node takes no lead before this
	outside     finding           // why this node is outside the cluster; "" for a member
	missingSink string            // see MissingSink
	waits       map[uint32]string // by lane: why a removal has to wait
}

// New makes a manager. It calls nothing of the node yet.
func New(c Config) *Manager {
	return &Manager{
		config: c.File, sinks: c.Sinks, peers: c.Peers, missed: c.Missed, release: c.Release, node: c.Node, storage: c.Storage, logger: c.Logger,
		handingOver: make(chan struct{}, 1), waits: map[uint32]string{},
	}
}

// Serve answers the calls of the other nodes. Call it once for each new hub.
func (m *Manager) Serve() {
	r := router{m}
	getRoster.Serve(r)
	changeRoster.Serve(r)
	laneMembers.Serve(r)
	checkDeparture.Serve(r)
	moveLead.Serve(r)
	m.serveReports()
}

// Refresh updates the hub's addresses, asks all nodes for their reports, and returns those. It
// also finds out whether this node is outside the cluster. Only one goroutine may call it.
func (m *Manager) Refresh(ctx context.Context) Reports {
	m.updatePeers()
	all := m.reports(ctx)
	m.newer.hear(all)
	m.checkSelf(all)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.missingSink = missingSink(m.config.Node.ID, all)
	return all
}

// Leader names the node that must run a lane's operations. "" means this node.
func (m *Manager) Leader(ctx context.Context, number uint32) (string, error) {
	own, err := m.node.Lane(number)
	if err != nil {
		return "", err
	}
	l, term := own.View()
	if term != nil || m.node.Hub() == nil {
		return "", nil
	}
	leader := ""
	if l != nil {
		leader = l.Status().Leader
	}
	if leader == "" { // the own copy is closed, or hears from no leader
		leader = leaderOf(number, m.reports(ctx))
	}
	if leader == "" || leader == m.config.Node.ID {
		return "", forward.Refuse(api.ErrNotLeader, "%w", &forward.LaneError{
			Lane: number, What: "currently has no leader; try again, and check `forebay operator peers` if the problem persists",
		})
	}
	return leader, nil
}

// firstLane returns this node's copy of lane 0, or nil while it is not open.
func (m *Manager) firstLane() *replicate.Lane {
	own, err := m.node.Lane(0)
	if err != nil {
		return nil
	}
	l, _ := own.View()
	return l
}

// ledLane is a lane on which this node acts as the leader.
type ledLane struct {
	*Manager
	own    Lane
	number uint32
}

// router implements forward.Router for the operations of this package.
type router struct{ *Manager }

func (r router) Hub() *peer.Hub { return r.node.Hub() }

func (r router) ElectionWait() time.Duration {
	return forward.ElectionWait + r.config.ExtraElectionTime()
}

func (r router) Leading(number uint32) (ledLane, error) {
	own, err := r.node.Lane(number)
	if err == nil {
		_, _, err = own.Leading()
	}
	return ledLane{r.Manager, own, number}, err
}
