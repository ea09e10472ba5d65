package bench

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/tidwall/wal"

	"forebay/internal/test/await"
	forebay "forebay/wal"
)

// bareGroups are plain Raft groups over the plain library. They are the baseline.
type bareGroups struct {
	t       *testing.T
	dir     string
	block   []byte
	leaders []*raft.Raft
	all     []*raft.Raft
	logs    []*bareLog
}

func newBare(t *testing.T, lanes, size int) *bareGroups {
	t.Helper()
	b := &bareGroups{t: t, dir: t.TempDir(), block: noise(size)}
	for lane := range lanes {
		var servers []raft.Server
		var transports []*raft.NetworkTransport
		for i := range 3 {
			tr, err := raft.NewTCPTransport("127.0.0.1:0", nil, 3, 10*time.Second, io.Discard)
			if err != nil {
				t.Fatal(err)
			}
			transports = append(transports, tr)
			servers = append(servers, raft.Server{ID: raft.ServerID(fmt.Sprint(i)), Address: tr.LocalAddr()})
		}
		var group []*raft.Raft
		for i, tr := range transports {
			log := &bareLog{t: t}
			var err error
			log.w, err = wal.Open(filepath.Join(b.dir, fmt.Sprintf("bare-%d-%d", lane, i)), &wal.Options{
				NoSync: true, SegmentSize: forebay.DefaultSegmentSize, NoCopy: true, AllowEmpty: true,
			})
			if err != nil {
				t.Fatal(err)
			}
			b.logs = append(b.logs, log)
			rc := raft.DefaultConfig()
			rc.LocalID, rc.Logger, rc.BatchApplyCh, rc.NoLegacyTelemetry = servers[i].ID, hclog.NewNullLogger(), true, true
			rc.SnapshotThreshold = ^uint64(0)
			stable := raft.NewInmemStore()
			if err := raft.BootstrapCluster(rc, log, stable, raft.NewDiscardSnapshotStore(), tr,
				raft.Configuration{Servers: servers}); err != nil {
				t.Fatal(err)
			}
			r, err := raft.NewRaft(rc, nothing{}, log, stable, raft.NewDiscardSnapshotStore(), tr)
			if err != nil {
				t.Fatal(err)
			}
			group = append(group, r)
		}
		b.all = append(b.all, group...)
		b.leaders = append(b.leaders, leaderOf(t, group))
	}
	return b
}

func leaderOf(t *testing.T, group []*raft.Raft) *raft.Raft {
	t.Helper()
	var at int
	await.That(t, "a leader", func() bool {
		at = slices.IndexFunc(group, func(r *raft.Raft) bool { return r.State() == raft.Leader })
		return at >= 0
	})
	return group[at]
}

func (b *bareGroups) prepare(int) {}

func (b *bareGroups) propose(lane int, done func(error)) error {
	f := b.leaders[lane].Apply(b.block, 0)
	go func() { done(f.Error()) }()
	return nil
}

func (b *bareGroups) close() {
	for _, r := range b.all {
		if err := r.Shutdown().Error(); err != nil {
			b.t.Error(err)
		}
	}
	for _, l := range b.logs {
		if err := l.w.Close(); err != nil {
			b.t.Error(err)
		}
	}
	os.RemoveAll(b.dir)
}

// bareLog is a raft.LogStore over the library, with one sync per group. It stores index, term,
// type and data. It caches the newest entries, as raft.LogCache does.
type bareLog struct {
	t     *testing.T
	w     *wal.Log
	batch wal.Batch
	mu    sync.Mutex
	fresh [512]*raft.Log
}

func (l *bareLog) FirstIndex() (uint64, error) { return l.w.FirstIndex() }
func (l *bareLog) LastIndex() (uint64, error)  { return l.w.LastIndex() }

func (l *bareLog) GetLog(index uint64, out *raft.Log) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := l.fresh[index%uint64(len(l.fresh))]; e != nil && e.Index == index {
		*out = *e
		return nil
	}
	data, err := l.w.Read(index)
	if errors.Is(err, wal.ErrNotFound) {
		return raft.ErrLogNotFound
	}
	if err == nil {
		*out = raft.Log{
			Index: index, Term: binary.LittleEndian.Uint64(data), Type: raft.LogType(data[8]),
			Data: data[9:],
		}
	}
	return err
}

func (l *bareLog) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

func (l *bareLog) StoreLogs(logs []*raft.Log) error {
	for _, e := range logs {
		entry := append(binary.LittleEndian.AppendUint64(make([]byte, 0, 9+len(e.Data)), e.Term), byte(e.Type))
		l.batch.Write(e.Index, append(entry, e.Data...))
	}
	if err := errors.Join(l.w.WriteBatch(&l.batch), l.w.Sync()); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range logs {
		l.fresh[e.Index%uint64(len(l.fresh))] = e
	}
	return nil
}

func (l *bareLog) DeleteRange(first, last uint64) error {
	return fmt.Errorf("the benchmark deletes nothing, and was asked to: %d to %d", first, last)
}

// nothing is a state machine without a state.
type nothing struct{}

func (nothing) Apply(*raft.Log) any                 { return nil }
func (nothing) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.New("no snapshots") }
func (nothing) Restore(io.ReadCloser) error         { return errors.New("no snapshots") }
