package replicate

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"forebay/internal/record"
	"forebay/internal/storage/lanefile"
	"forebay/replicate/state"
)

// machine owns the replicated state. It implements raft.FSM and raft.BatchingFSM. Raft calls it
// from one goroutine. All other goroutines only read the state, under mu.
type machine struct {
	store     ProgressTracker
	snapshots *snapshotStore
	metrics   *laneMetrics
	// fatal is called once when this node must stop.
	fatal func(error)
	// wakeHousekeeping never blocks.
	wakeHousekeeping func()
	// A snapshot is due after snapshotBytes or snapshotEntries.
	snapshotBytes   atomic.Int64
	snapshotEntries int64

	mu sync.RWMutex
	st *state.State
	// changed is closed and replaced after entries are applied, but only if watched is set.
	changed     chan struct{}
	watched     bool
	sinkWatches sinkWatches
	broken      error
	// lastCut is the index of the last entry that ended a batch, or 0 if none was applied yet.
	lastCut uint64

	// floorMu keeps moves of the floor in order.
	floorMu sync.Mutex
	// bytes and entries count the applied log since the last snapshot. entries includes Raft's own
	// entries.
	bytes, entries atomic.Int64
	// takenBytes and takenEntries are those two counts at the last call of Snapshot.
	takenBytes, takenEntries int64
	// applied is the last applied index. logFloor is the first entry that the store must keep.
	applied, logFloor atomic.Uint64
	// logReplaced is set when the lane ends with errLogReplaced.
	logReplaced atomic.Bool
	// replayed is the log of a standalone node. It is nil in a cluster.
	replayed *replayedLog
	large    largeBlocks

	checkpoints checkpoints
}

// response is the answer of the state machine to one entry.
type response struct {
	state.Outcome
	// term is the one that the entry was proposed in.
	term uint64
}

func newMachine(store ProgressTracker, snapshots *snapshotStore, m *laneMetrics) *machine {
	return &machine{store: store, snapshots: snapshots, metrics: m, st: state.New(), changed: make(chan struct{}), sinkWatches: sinkWatches{}}
}

// Apply implements raft.FSM.
func (m *machine) Apply(l *raft.Log) any { return m.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch implements raft.BatchingFSM. It pauses at each checkpoint to take a snapshot.
func (m *machine) ApplyBatch(logs []*raft.Log) []any {
	at := slices.IndexFunc(logs, isCheckpoint)
	if at < 0 {
		return m.applyAll(logs)
	}
	out := m.applyAll(logs[:at+1])
	m.snapshotAt(logs[at])
	if rest := logs[at+1:]; len(rest) > 0 {
		out = append(out, m.ApplyBatch(rest)...)
	}
	return out
}

// applyAll applies entries under one lock, and then tells the store how far the state has come.
func (m *machine) applyAll(logs []*raft.Log) []any {
	responses := make([]response, len(logs))
	out := make([]any, len(logs))
	var size int64
	m.mu.Lock()
	first := m.broken == nil
	for i, l := range logs {
		out[i] = &responses[i]
		m.checkpoints.observe(l)
		if l.Type != raft.LogCommand {
			continue
		}
		responses[i] = m.apply(l)
		size += int64(len(l.Data))
	}
	broken := m.broken
	m.notify()
	if slices.ContainsFunc(logs, mayConcernSinks) {
		m.sinkWatches.notify(m.st)
	}
	m.mu.Unlock()

	if broken != nil {
		if first {
			m.fatal(broken)
		}
		return out
	}
	// The count includes Raft's own entries, which the machine never sees. A start replays them
	// too, and each start adds some.
	last := logs[len(logs)-1].Index
	count := int64(last - m.applied.Swap(last))
	m.metrics.applied.Set(float64(last))
	m.store.SetApplied(last)
	m.moveFloor()
	bytes := m.bytes.Add(m.replayed.applied(last, size))
	entries := m.entries.Add(count)
	if bytes >= m.snapshotBytes.Load() || entries >= m.snapshotEntries {
		m.wakeHousekeeping()
	}
	return out
}

// apply gives one entry to the state. After a fatal error it applies nothing more, because the
// state would differ from that of the other nodes.
func (m *machine) apply(l *raft.Log) response {
	if m.broken != nil {
		return response{Outcome: state.Outcome{Err: m.broken}, term: l.Term}
	}
	before := m.st.Open().Bytes
	out := m.st.Apply(l.Index, l.Data)
	if m.st.Open().Bytes-before >= record.LargeBytes {
		m.large.note(l.Index, l.Data)
	}
	if out.Seq > 0 {
		m.lastCut = l.Index
	}
	var fatal *state.FatalError
	switch {
	case errors.As(out.Err, &fatal):
		m.broken = fmt.Errorf("applying entry %d: %w", l.Index, out.Err)
		out.Err = m.broken
	case errors.Is(out.Err, record.ErrRefused):
		m.metrics.refused.Inc()
	}
	return response{Outcome: out, term: l.Term}
}

// moveFloor tells the store which entries no sink will read, and which it may delete. It may
// delete those below the floor's snapshot.
func (m *machine) moveFloor() {
	m.floorMu.Lock()
	defer m.floorMu.Unlock()
	m.mu.Lock()
	floor, undelivered := m.st.Floor(), m.st.Undelivered()
	m.mu.Unlock()
	m.large.dropBelow(floor)
	m.store.SetRead(undelivered)
	keep := m.snapshots.setFloor(m.checkpoints.holdBack(floor))
	m.metrics.floor.Set(float64(floor))
	if keep > m.logFloor.Load() {
		m.logFloor.Store(keep)
		m.store.SetFloor(keep)
		m.wakeHousekeeping()
	}
}

// notify closes the channel that wait has returned. The caller holds mu.
func (m *machine) notify() {
	if m.watched {
		close(m.changed)
		m.changed = make(chan struct{})
		m.watched = false
	}
}

// wait returns a channel that is closed when the next entries are applied.
func (m *machine) wait() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.watched = true
	return m.changed
}

// snapshotTaken restarts the counts at the last Snapshot. Call it when that snapshot is durable.
func (m *machine) snapshotTaken() {
	m.bytes.Add(-m.takenBytes)
	m.entries.Add(-m.takenEntries)
}

// Snapshot implements raft.FSM. It marshals the state under the lock.
func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.broken != nil {
		return nil, m.broken
	}
	data := lanefile.NewPayload(m.st)
	m.takenBytes, m.takenEntries = m.bytes.Load(), m.entries.Load()
	return &machineSnapshot{data: data, installs: m.snapshots.installCount()}, nil
}

// machineSnapshot implements raft.FSMSnapshot. installs is the number of snapshots that had been
// installed when this one was taken.
type machineSnapshot struct {
	data     lanefile.Payload
	installs uint64
}

// Persist implements raft.FSMSnapshot.
func (s *machineSnapshot) Persist(sink raft.SnapshotSink) error {
	own, ok := sink.(*snapshotSink)
	if !ok {
		return fmt.Errorf("persisting a snapshot: unexpected sink %T", sink)
	}
	own.takenAfter(s.installs)
	if err := own.begin(own.store.logged(own.info.Meta.Index)); err != nil {
		return err
	}
	_, err := own.Write(s.data.At(own.info.Meta.Index, own.info.Meta.Term))
	return err
}

// Release implements raft.FSMSnapshot.
func (s *machineSnapshot) Release() {}

// Restore implements raft.FSM. It loads the state from a snapshot's data.
func (m *machine) Restore(r io.ReadCloser) error {
	st, index, _, err := lanefile.DecodePayload(r)
	if err == nil {
		m.restored(st, index)
	}
	return err
}

// restored replaces the state with that of a snapshot.
func (m *machine) restored(st *state.State, index uint64) {
	m.mu.Lock()
	m.st, m.lastCut = st, 0
	m.large.restore(index)
	m.notify()
	m.sinkWatches.notify(st)
	m.mu.Unlock()
	m.checkpoints.configuration, m.checkpoints.configuredAt = m.snapshots.configurationAt(index)
	m.bytes.Store(0)
	m.entries.Store(0)
	m.applied.Store(index)
	m.metrics.applied.Set(float64(index))
	m.store.SetApplied(index)
}
