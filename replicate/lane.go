package replicate

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"forebay/internal/base/advice"
	"forebay/internal/record"
	"forebay/internal/storage/lanefile"
	"forebay/replicate/peer"
)

// ErrClosed ends operations on a lane that is closed.
var ErrClosed = errors.New("the lane is closed")

// Lane is one Raft group on this node, with its log and its state.
type Lane struct {
	views
	cfg       Config
	limits    atomic.Pointer[laneLimits] // in force; cfg has those of the start
	store     Store
	stable    *lanefile.Stable
	snapshots *snapshotStore
	machine   *machine
	metrics   *laneMetrics
	raft      *raft.Raft
	transport raft.Transport // nil on a standalone node
	// running holds raft once it has started. It is for callers that may come during the start.
	running atomic.Pointer[raft.Raft]
	// decoders keeps each *record.Decoder and its buffers between reads.
	decoders sync.Pool
	// entryBuffers keeps a *[]byte between reads, because a read of the open batch has few entries.
	entryBuffers sync.Pool

	// ctx ends with Close. proposals counts the calls that wait for an outcome.
	ctx       context.Context
	cancel    context.CancelFunc
	proposals drainGroup
	control   slots
	leading   drainGroup
	loops     sync.WaitGroup
	wake      chan struct{}
	space     space
	lost      sync.Once
	// filtering waits for filterRequests, which runs as long as Raft does.
	filtering sync.WaitGroup
	// handingOver is set while watchHandOver runs.
	handingOver atomic.Bool
	// raftStopping is closed when Raft has been told to stop. stopped completes when it has.
	stopOnce     sync.Once
	raftStopping chan struct{}
	stopped      raft.Future
	closing      sync.Once
	closed       chan struct{}
	closeErr     error // valid once closed is closed
}

// Open starts the lane. It checks the directory's owner, checks that snapshots and log fit
// together, and restores the state. If the directory is empty, it forms the lane. It returns
// before a leader is known. After an error, nothing stays open.
func Open(cfg Config) (*Lane, error) {
	snapshotBytes := cfg.SnapshotBytes
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	l := &Lane{
		cfg: cfg, store: cfg.Store,
		wake: make(chan struct{}, 1), closed: make(chan struct{}), raftStopping: make(chan struct{}),
	}
	l.limits.Store(cfg.limitsOf(Limits{cfg.Retention, cfg.MaxBytes, cfg.MinFree, cfg.HardFree, cfg.ParkedMaxBytes, snapshotBytes}))
	l.ctx, l.cancel = context.WithCancel(context.Background())
	l.decoders.New = func() any { return &record.Decoder{} }
	l.entryBuffers.New = func() any { return new([]byte) }
	l.control = newSlots(controlSlots)
	if err := l.open(); err != nil {
		l.cancel()
		return nil, errors.Join(advice.While(err, "opening lane %d", cfg.Lane), l.teardown())
	}
	l.loops.Go(l.housekeep)
	return l, nil
}

func (l *Lane) open() error {
	var err error
	if l.metrics, err = newMetrics(l.cfg.Registerer, l.cfg.Lane, l.store); err != nil {
		return err
	}
	if err := l.checkStableExists(); err != nil {
		return err
	}
	if l.stable, err = lanefile.OpenStable(l.cfg.Dir, lanefile.Owner{Node: l.cfg.NodeID, Gateway: l.cfg.Gateway, Lane: l.cfg.Lane}); err != nil {
		return err
	}
	if l.snapshots, err = openSnapshots(l.cfg.Dir, l.cfg.Logger); err != nil {
		return err
	}
	l.snapshots.atDiskHook = l.cfg.AtDisk
	l.machine = newMachine(l.store, l.snapshots, l.metrics)
	l.machine.fatal, l.machine.wakeHousekeeping = l.fail, l.wakeHousekeeping
	l.machine.snapshotBytes.Store(l.cfg.SnapshotBytes)
	l.machine.snapshotEntries = l.cfg.SnapshotEntries
	l.views = views{l.machine}
	l.space.init(l)
	if err := l.checkLog(); err != nil {
		return err
	}
	if err := l.restoreNewest(); err != nil {
		return err
	}
	if err := l.checkTerm(); err != nil {
		return err
	}
	return l.startRaft()
}

// checkStableExists refuses a log whose stable.db is missing.
func (l *Lane) checkStableExists() error {
	path := filepath.Join(l.cfg.Dir, lanefile.StableName)
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return nil // lanefile.OpenStable reports any other error
	}
	snapshot, err := NewestSnapshot(l.cfg.Dir) // a new lane has none
	if err != nil {
		return err
	}
	newest, err := l.findLogEnd(snapshot.Index, snapshot.Term)
	if err != nil {
		return err
	}
	return newest.CheckMissingFile(path)
}

// checkTerm refuses a stored term that is older than the log or the snapshots.
func (l *Lane) checkTerm() error {
	term, err := l.stable.Term()
	if err != nil {
		return err
	}
	var snapshot raft.SnapshotMeta
	if s, ok := l.snapshots.newest(); ok {
		snapshot = s.Meta
	}
	newest, err := l.findLogEnd(snapshot.Index, snapshot.Term)
	if err != nil {
		return err
	}
	return newest.CheckStoredTerm(filepath.Join(l.cfg.Dir, lanefile.StableName), term)
}

// findLogEnd returns the newer of the log's last entry and the snapshot at index and term.
func (l *Lane) findLogEnd(index, term uint64) (lanefile.LogEnd, error) {
	newest := lanefile.LogEnd{Index: index, Term: term}
	_, last, err := bounds(l.store)
	if err != nil || last == 0 {
		return newest, err
	}
	var e raft.Log
	if err := l.store.ReadStart(last, &e); err != nil {
		return newest, advice.While(err, "reading the log's last entry")
	}
	newest.Observe(last, e.Term)
	return newest, nil
}

// checkLog compares the log with the snapshots. It empties the log if a crash interrupted the
// installation of a snapshot.
func (l *Lane) checkLog() error {
	first, last, err := bounds(l.store)
	if err != nil {
		return err
	}
	after, err := l.snapshots.check(first, last)
	if err != nil || after.Index == 0 {
		l.snapshots.setBase(first)
		return err
	}
	l.cfg.Logger.Info("restarting the log after an installed snapshot", "last", last, "snapshot", after.Index)
	l.store.SetApplied(after.Index)
	l.snapshots.setBase(after.Index + 1)
	return resetLog(l.store, after.Index, after.Term)
}

// restoreNewest loads the newest snapshot into the state machine. This is not left to Raft,
// because Raft silently skips a snapshot that it cannot restore.
func (l *Lane) restoreNewest() error {
	newest, ok := l.snapshots.newest()
	if !ok {
		return nil
	}
	_, data, err := l.snapshots.Open(newest.Meta.ID)
	if err != nil {
		return err
	}
	defer data.Close()
	if err := l.machine.Restore(data); err != nil {
		return fmt.Errorf("snapshot %s: %w", newest.Path, err)
	}
	l.snapshots.setFloor(l.Floor())
	return nil
}

func (l *Lane) startRaft() error {
	transport, logs, err := l.connect()
	if err != nil {
		return err
	}
	rc := l.cfg.raftConfig()
	rc.NoSnapshotRestoreOnStart = true
	if err := l.form(); err != nil {
		return err
	}
	requests := make(chan raft.RPC)
	if l.transport != nil {
		transport = withRequests(transport, requests)
	}
	r, err := raft.NewRaft(rc, installer{l.machine, l.store}, logs, raftStable{l.stable, l.unstable, l.cfg.AtDisk}, l.snapshots, transport)
	if err != nil {
		return advice.While(err, "starting raft")
	}
	l.raft = r
	l.running.Store(r)
	l.snapshots.serve()
	if l.transport != nil {
		l.filtering.Go(func() { l.filterRequests(l.transport.Consumer(), requests) })
	}
	return nil
}

// connect returns the transport and the log for Raft. Both differ between a cluster and a
// standalone node.
func (l *Lane) connect() (raft.Transport, raft.LogStore, error) {
	if l.cfg.Connect != nil {
		transport, err := l.cfg.Connect(l.mayElect)
		l.transport = transport
		return transport, guardedLog{
			Store: l.store, diverged: l.diverged, stopRaft: l.stopRaft,
			started:     func() bool { return l.running.Load() != nil },
			logReplaced: l.machine.logReplaced.Load,
		}, err
	}
	replayed, err := newReplayed(l.store, l.machine.applied.Load())
	if err != nil {
		return nil, nil, err
	}
	l.machine.replayed = replayed
	_, transport := raft.NewInmemTransport(raft.ServerAddress(l.cfg.NodeID))
	return transport, replayed, nil
}

// form writes the first entry of an empty log, which names the voters. Unlike
// raft.BootstrapCluster, it accepts a stored term of 1, which an interrupted attempt leaves
// behind. A later term means that a log was lost.
func (l *Lane) form() error {
	_, last, err := bounds(l.store)
	if err != nil {
		return err
	}
	if _, ok := l.snapshots.newest(); ok || last > 0 || l.cfg.Join {
		return nil
	}
	term, err := l.stable.Term()
	if err != nil {
		return err
	}
	if err := lanefile.CheckEmptyLog(l.cfg.Dir, term); err != nil {
		return err
	}
	conf := peer.ConfigurationOf(l.cfg.Voters)
	if err := l.stable.SetTerm(1); err != nil {
		return fmt.Errorf("forming the lane: %w", err)
	}
	entry := &raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(conf)}
	if err := l.store.StoreLog(entry); err != nil {
		return fmt.Errorf("forming the lane: %w", err)
	}
	l.cfg.Logger.Info("lane formed", "voters", len(conf.Servers))
	return nil
}

// fail reports through Config.Lost that this node's state can no longer be trusted.
func (l *Lane) fail(err error) {
	l.lost.Do(func() {
		l.cfg.Lost(fmt.Errorf("the state machine stopped: %w", err))
	})
}

// diverged reports through Config.Lost that an applied entry differs from the leader's.
func (l *Lane) diverged(index uint64) {
	l.lost.Do(func() {
		l.cfg.Lost(fmt.Errorf("%w: entry %d was applied on this node, but the leader has a different entry at that index", ErrDiverged, index))
	})
}

// wakeHousekeeping makes housekeep run at once. It never blocks.
func (l *Lane) wakeHousekeeping() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// ErrOpenAgain says that the lane must be closed and opened again. Its data is sound, but the
// state that Raft holds in memory is wrong.
var ErrOpenAgain = errors.New("the lane must be reopened")
