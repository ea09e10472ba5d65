// Package node builds a node from its configuration, runs it, and shuts it down. Components start
// in the following order, and stop in the reverse order: the HTTP server, the data directory, the
// connections to the other nodes, the log and Raft group of each lane, and finally a receiver and a
// batcher for each term in which the node is the leader.
//
// [Run] makes these guarantees:
//
//   - The node writes nothing until it has locked the data directory and verified that the
//     directory belongs to this node. It does not start with an incomplete directory or log.
//   - A shutdown stops ingestion and delivery. Blocks that were already appended are acknowledged,
//     and their offsets are committed. In-flight deliveries are allowed to finish, and everything
//     else remains in the log. The shutdown takes at most node.stopTimeout plus a few seconds for
//     closing, even if a sink or the disk hangs.
//   - The node exits and reports the reason if the log fails, if its state cannot be trusted, or if
//     a destination belongs to another owner. A destination that is merely unreachable does not
//     stop the node.
//
// Package control executes operator commands, and package status reports on the node. Neither
// imports this package; they share its state through the packages lanes and inforce. Package
// membership decides which nodes belong to the cluster, and package destinations binds sinks to
// their destinations. Package datadir owns the data directory, and explains why a crash at any
// point leaves it in a safe state.
package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"forebay/gateway/internal/cluster/membership"
	"forebay/gateway/internal/cluster/reload"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/config/resources"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/node/inforce"
	"forebay/gateway/internal/node/lanes"
	"forebay/gateway/internal/node/status"
	"forebay/gateway/internal/recovery/audit/continuous"
	"forebay/gateway/internal/server/httpingest"
	"forebay/gateway/internal/setup/validate"
	"forebay/internal/base/budget"
	"forebay/internal/base/release"
	"forebay/internal/base/system"
	"forebay/internal/base/systemd"
	"forebay/internal/storage/datadir"
	"forebay/internal/storage/repair/mend"
	"forebay/receiver"
	"forebay/replicate/peer"
	"forebay/sinks"
	"forebay/wal"
)

// Options configures a node. All fields but LogLevel and Collectors are required.
type Options struct {
	Config *config.File
	// Logger gets all lines of the node. It must not wait for the log's reader, because rooms log
	// while they hold locks.
	Logger *slog.Logger
	// LogLevel is the level of Logger. A reload sets it.
	LogLevel *slog.LevelVar
	// Stdout is where stdout sinks write.
	Stdout io.Writer
	// Collectors are exported beside the node's own metrics.
	Collectors []prometheus.Collector
	// OwnsProcess lets the node limit the heap of the whole process, and speak for it to systemd.
	// It is false where the node shares its process with other nodes or another program.
	OwnsProcess bool
}

// Node starts, runs and stops the lanes of one process. Its methods are safe for concurrent use.
type Node struct {
	// config is the file that the node started with, and inForce has what reloads have changed.
	config  *config.File
	inForce *inforce.Config
	lanes   *lanes.Set
	logger  *slog.Logger
	// partLogger is the logger of the other rooms. It drops their errors once the node has failed,
	// because those are only consequences. The cause is logged once, at the end.
	partLogger *slog.Logger
	failed     atomic.Bool
	stdout     io.Writer
	metrics    *prometheus.Registry
	machine    machine
	disk       resources.Disk
	// fatal receives the first reason to end the process; see fail. hung receives a reason that
	// leaves no time to close anything; see stalled.
	fatal, hung  chan error
	connections  connections
	patterns     topicPatterns
	services     *services
	recentLog    status.RecentLog
	namedMetrics namedMetrics
	posts        *httpingest.Service
	members      *membership.Manager
	unpacking    *receiver.Unpacking // shared by all lanes
	fetchBudget  *backfill.Budget
	encoding     *budget.Budget // likewise
	caches       *budget.Budget // likewise
	reservations *budget.Queue  // likewise
	skewed       atomic.Bool    // the last answer of clockSkewed
	unreadable   atomic.Value   // string: which certificate for Kafka cannot be read, and why
	reloads      *reload.Manager
	setups       setups
	pools        sinkbuild.Pools
	auditor      *continuous.Auditor
	damagedAt    atomic.Int64 // Unix time of the last damage that closed a lane, or 0
	// alone mirrors datadir.Identity.Alone.
	alone atomic.Bool

	mu      sync.Mutex
	address string       // of HTTP, once it listens
	locals  []*localLane // by number; see localLanes
}

// machine holds the timeouts and system calls that tests replace.
type machine struct {
	// lockWait and serveWait bound the wait for a predecessor that still holds the directory or
	// the port. A killed process keeps both while the kernel waits for its disk.
	lockWait, serveWait time.Duration
	// endGrace is how long the parts may take to end after a failure, or after a graceful stop has
	// timed out.
	endGrace time.Duration
	// retryLead is how long a leader that cannot work waits before it tries again.
	retryLead time.Duration
	// quickOpen is destinations.Config.QuickOpenTimeout.
	quickOpen time.Duration
	// deletionCheck is intake.Intake.DeletionCheck.
	deletionCheck time.Duration
	// limitsHeap is true if the node sets Go's soft memory limit for the whole process.
	limitsHeap bool
	// free gives the disk space that may still be written at a path, in bytes.
	free func(path string) (int64, error)
	// allocate extends an empty file to a size, and takes the disk space for it.
	allocate func(f *os.File, size int64) error
	// files is the log's file layer, nil for the operating system.
	files wal.Files
	// sink makes a sink from its configuration.
	sink func(name string, c config.Sink, out io.Writer, logger *slog.Logger) (sinks.Sink, error)
	// manager is the service manager that started the process, if one did.
	manager systemd.Manager
}

func thisMachine() machine {
	return machine{
		lockWait: 5 * time.Second, serveWait: 5 * time.Second, endGrace: 3 * time.Second, deletionCheck: time.Minute,
		retryLead: 10 * time.Second, quickOpen: time.Second, free: resources.FreeBytes, sink: sinkbuild.NewValue,
		allocate: system.Allocate, manager: systemd.FromEnvironment(),
	}
}

// closeTimeout bounds closing the lane once nothing uses it any more.
const closeTimeout = 10 * time.Second

// Run runs a node. When ctx ends, it stops gracefully and returns nil. If the node fails, Run logs
// and returns the reason. The caller must then end the process, because hung parts may remain.
func Run(ctx context.Context, o Options) error {
	m := thisMachine()
	m.limitsHeap = o.OwnsProcess && os.Getenv("GOMEMLIMIT") == ""
	if !o.OwnsProcess {
		m.manager = systemd.Manager{}
	}
	n := newNode(o, m)
	n.limitHeap(len(o.Config.Sinks))
	return n.run(ctx)
}

func (n *Node) limitHeap(sinks int) {
	if n.machine.limitsHeap {
		debug.SetMemoryLimit(resources.GoLimit(int64(n.config.Node.Memory), sinks, resources.AvailableMemory()))
	}
}

func newNode(o Options, m machine) *Node {
	n := &Node{
		config: o.Config, inForce: &inforce.Config{First: o.Config}, stdout: o.Stdout, machine: m,
		metrics: prometheus.NewRegistry(), fatal: make(chan error, 1), hung: make(chan error, 1),
		unpacking: receiver.NewUnpacking(resources.MaxUnpacked()),
		encoding:  resources.Encoding(int64(o.Config.Node.Memory)),
		caches:    resources.Caches(int64(o.Config.Node.Memory)),
	}
	n.reservations = resources.Reservations(int64(o.Config.Node.Memory))
	n.fetchBudget = backfill.NewBudget(int64(o.Config.Node.Memory), n.diskRoom)
	n.lanes = lanes.NewSet(lanes.Config{
		File: o.Config, Fault: n.localFault,
		Leader: func(ctx context.Context, lane uint32) (string, error) { return n.members.Leader(ctx, lane) },
	})
	n.logger = slog.New(newRepeatHandler(commandHandler{slog.NewMultiHandler(o.Logger.Handler(), n.recentLog.Handler()), n.config, 0}))
	n.partLogger = slog.New(afterFailure{n.logger.Handler(), &n.failed})
	n.disk = resources.Disk{
		Config: n.current, Lanes: func() int { return len(n.localLanes()) },
		Free: m.free, Allocate: m.allocate, Stalled: n.stalled, Logger: n.logger,
	}
	n.patterns.n = n
	n.prepareReloads(o)
	n.members = membership.New(membership.Config{
		File: &o.Config.Config, Sinks: n.sinksInForce, Missed: n.reloads.Declines, Release: release.Version, Node: ports{n}, Storage: ports{n}, Logger: n.logger,
		Peers: func() map[string]string { return n.current().Cluster.Peers },
	})
	n.metrics.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), buildInfo(), &n.pools)
	n.metrics.MustRegister(o.Collectors...)
	n.posts = httpingest.New(httpingest.Config{
		File: o.Config, Current: n.current, Cluster: postPorts{n}, Copies: postPorts{n}, AddressWait: m.serveWait,
		Track: n.connections.addReceiver, Fail: n.fail, Registerer: n.metrics, Logger: n.logger, ReportCSV: postPorts{n}.reportCSV,
	})
	n.auditor = n.newAuditor()
	n.services = newServices(n)
	return n
}

// current returns the configuration in force. Keys that a reload can change are read from it.
func (n *Node) current() *config.File { return n.inForce.File() }

// run logs the node's start and its end, with the reason.
func (n *Node) run(ctx context.Context) error {
	began := time.Now()
	c := &n.config.Node
	n.logger.Info("forebay is starting", "version", release.Version, "gateway", c.Gateway, "node", c.ID,
		"data_dir", c.DataDir, "config", n.config.Path(), "sinks", sinkList(n.config))
	warnUnreadTopics(n.config, n.logger)
	warnLostDeletes(n.config, n.logger)
	resources.WarnFewFiles(&n.config.Config, n.logger)
	err := resources.Advise(n.unlessHung(ctx, n.build), c.DataDir)
	ran := time.Since(began).Round(time.Millisecond)
	if err != nil {
		n.logger.Error("forebay is exiting", "error", err, "ran", ran)
		return err
	}
	n.logger.Info("forebay is exiting", "reason", "stop requested", "cause", context.Cause(ctx), "ran", ran)
	return nil
}

// build sets up what the lanes need, runs them, and takes everything down.
func (n *Node) build(ctx context.Context) error {
	sandbox := systemd.OwnSandbox()
	if err := validate.Lasting(n.config, sandbox); err != nil {
		return err
	}
	n.pools.SetLimits(&n.config.Config)
	defer n.pools.Close() // after the lanes, whose sinks use the connections
	if err := n.currentSetup().Destinations.Prepare(); err != nil {
		return err
	}
	n.currentSetup().Destinations.Locate(ctx)
	n.lanes.SetStage("waiting for the node.http address and the data directory to become available")
	// HTTP starts first and stops last, so that it can always tell what the node is doing.
	stopServing, err := n.serve(ctx)
	if err != nil {
		return unlessStopped(ctx, err)
	}
	defer stopServing()
	// This precedes the join, which an expired certificate prevents.
	defer n.watchCertificates()()
	taken := n.disk.Watch("opening the data directory")
	defer taken()
	dir, err := datadir.Open(ctx, n.config.Node.DataDir, n.config.Node.ID, n.config.Node.Gateway, datadir.Wait{Limit: n.machine.lockWait, Notify: func(holder string) {
		n.logger.Warn("the data directory is in use by another process; waiting for it to be released", "data_dir", n.config.Node.DataDir, "holder", holder, "at_most", n.machine.lockWait)
	}})
	if err != nil {
		err = sandbox.ExplainWrite(err, n.config.Node.DataDir)
		return unlessStopped(ctx, datadir.WithRepair(err, n.config.Flag()))
	}
	if datadir.Adopting(dir.Path()) {
		dir.Close()
		return fmt.Errorf("cannot start with data directory %s: %w", dir.Path(), datadir.ErrAdoptAgain)
	}
	if dir.Identity().Recovering {
		dir.Close()
		return fmt.Errorf("cannot start with data directory %s: %w; alternatively, if the other nodes are back and running without this one, "+
			"start this node with an empty data directory", dir.Path(), datadir.ErrRecoverAgain)
	}
	n.logger.Info("serving HTTP", "address", n.address)
	n.disk.KeepReserve(dir.Path())
	taken()
	stopPosts, err := n.posts.Serve(ctx, postPorts{n}.notReady)
	if err != nil {
		dir.Close()
		return unlessStopped(ctx, err)
	}
	defer stopPosts()
	defer n.supervised(ctx)()
	for {
		n.disk.WarnQuarantine(dir.Path())
		err = n.runLanes(ctx, dir)
		var lost *mend.RebuildError
		if isAbandoned(err) || !errors.As(err, &lost) || ctx.Err() != nil {
			break
		}
		if err = n.quarantineLanes(dir, lost); err != nil {
			break
		}
		n.failed.Store(false)
		n.members.Rejoin()
	}
	if !isAbandoned(err) {
		dir.Close()
	}
	return err
}

// unlessStopped drops an error that only says that a waiting start was told to stop.
func unlessStopped(ctx context.Context, err error) error {
	if ctx.Err() != nil && errors.Is(err, context.Cause(ctx)) {
		return nil
	}
	return err
}

// abandoned is the error of a node whose parts did not stop in time. Nothing more is closed after
// it, because those parts may still use it.
type abandoned struct{ error }

func (a abandoned) Unwrap() error { return a.error }

func isAbandoned(err error) bool {
	var a abandoned
	return errors.As(err, &a)
}

// fail ends the node. The first reason counts. It never blocks.
func (n *Node) fail(err error) {
	n.failed.Store(true)
	select {
	case n.fatal <- err:
	default:
	}
}

// afterFailure keeps errors out of the log once the node has failed.
type afterFailure struct {
	slog.Handler
	failed *atomic.Bool
}

func (h afterFailure) Enabled(ctx context.Context, level slog.Level) bool {
	return h.Handler.Enabled(ctx, level) && (level < slog.LevelError || !h.failed.Load())
}

func (h afterFailure) WithAttrs(attrs []slog.Attr) slog.Handler {
	return afterFailure{h.Handler.WithAttrs(attrs), h.failed}
}

func (h afterFailure) WithGroup(name string) slog.Handler {
	return afterFailure{h.Handler.WithGroup(name), h.failed}
}

// logFailed ends the node because its log failed.
func (n *Node) logFailed(err error) {
	var write *wal.FailedError
	switch {
	case errors.Is(err, wal.ErrStalled):
		n.stalled(err)
		return
	case errors.As(err, &write):
		err = fmt.Errorf("%w; all acknowledged records are on disk. Fix the disk and restart the node, which then repairs the interrupted write", err)
	}
	n.fail(err)
}

// hub connects to the other nodes. It is nil without [cluster].
func (n *Node) hub() *peer.Hub { return n.lanes.Hub() }

func buildInfo() prometheus.Collector {
	info := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "forebay_build_info", Help: "Always 1. The version label contains the Forebay version.",
		ConstLabels: prometheus.Labels{"version": release.Version},
	})
	info.Set(1)
	return info
}
