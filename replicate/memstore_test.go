package replicate

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

var errDisk = errors.New("disk failure")

// memStore is a log in memory that survives its lane. It obeys the floor as the
// real one does.
type memStore struct {
	mu        sync.Mutex
	first     uint64
	entries   []raft.Log
	floor     uint64
	applied   uint64
	installed uint64
	bytes     int64
	// fail makes the next StoreLogs fail. blocked, if not nil, makes StoreLogs wait until it is
	// closed. If blockedKinds is not empty, only calls with an entry of those kinds wait.
	fail         error
	blocked      chan struct{}
	blockedKinds []byte
	stall        chan struct{} // receives once per held StoreLogs
	// stored counts calls of StoreLogs; biggest is the most entries of one.
	stored, biggest int
	mostBytes       int   // of one call of StoreLogs
	leaving         int64 // bytes that are deleted, but still on disk
}

func newMemStore() *memStore { return &memStore{first: 1, stall: make(chan struct{}, 1024)} }

func (s *memStore) last() uint64 { return s.first + uint64(len(s.entries)) - 1 }

func (s *memStore) FirstIndex() (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.entries) == 0 {
		return 0, nil
	}
	return s.first, nil
}

func (s *memStore) LastIndex() (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.entries) == 0 {
		return 0, nil
	}
	return s.last(), nil
}

func (s *memStore) GetLog(index uint64, out *raft.Log) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if index < s.first || index > s.last() {
		return raft.ErrLogNotFound
	}
	*out = s.entries[index-s.first]
	return nil
}

// ReadLog always reads into *buf. So a caller that keeps an entry too long sees it overwritten.
func (s *memStore) ReadLog(index uint64, out *raft.Log, buf *[]byte) error {
	if err := s.GetLog(index, out); err != nil {
		return err
	}
	*buf = append((*buf)[:0], out.Data...)
	out.Data = *buf
	return nil
}

// ReadStart always shortens a command to the length that KeepStart asks for.
func (s *memStore) ReadStart(index uint64, out *raft.Log) error {
	err := s.GetLog(index, out)
	if err == nil && out.Type == raft.LogCommand {
		out.Data = out.Data[:KeepStart(out.Data)]
	}
	return err
}

func (s *memStore) ForgetStarts() {}

func (s *memStore) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

func (s *memStore) StoreLogs(logs []*raft.Log) error {
	s.mu.Lock()
	blocked, blockedKinds := s.blocked, s.blockedKinds
	s.mu.Unlock()
	if blocked != nil && (len(blockedKinds) == 0 || slices.ContainsFunc(logs, func(l *raft.Log) bool { return len(l.Data) > 0 && bytes.IndexByte(blockedKinds, l.Data[0]) >= 0 })) {
		s.stall <- struct{}{}
		<-blocked
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stored++
	s.biggest = max(s.biggest, len(logs))
	size := 0
	for _, entry := range logs {
		size += len(entry.Data)
	}
	s.mostBytes = max(s.mostBytes, size)
	if s.fail != nil {
		err := s.fail
		s.fail = nil
		return err
	}
	s.installed = 0
	for _, l := range logs {
		if len(s.entries) == 0 {
			s.first = l.Index
		}
		if l.Index != s.last()+1 && len(s.entries) > 0 {
			return fmt.Errorf("entry %d after %d", l.Index, s.last())
		}
		c := *l
		c.Data = bytes.Clone(l.Data)
		s.entries = append(s.entries, c)
		s.bytes += int64(len(c.Data))
	}
	return nil
}

func (s *memStore) DeleteRange(lo, hi uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.entries) == 0 {
		return nil
	}
	if lo <= s.first && hi >= s.last() && s.installed > 0 {
		s.entries, s.bytes, s.first, s.installed = nil, 0, s.installed+1, 0
		return nil
	}
	if lo > s.first {
		for i := lo; i <= s.last(); i++ {
			s.bytes -= int64(len(s.entries[i-s.first].Data))
		}
		s.entries = s.entries[:lo-s.first]
		return nil
	}
	for len(s.entries) > 0 && s.first <= hi && s.first < s.floor {
		s.bytes -= int64(len(s.entries[0].Data))
		s.entries = s.entries[1:]
		s.first++
	}
	return nil
}

func (s *memStore) IsMonotonic() bool { return true }

func (s *memStore) SetFloor(index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.floor = max(s.floor, index)
}

func (s *memStore) SetRead(uint64) {}

func (s *memStore) SetApplied(index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.applied = max(s.applied, index)
}

func (s *memStore) Installed(index, _ uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.installed = index
}

func (s *memStore) Bytes() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.bytes + s.leaving
}

func (s *memStore) BytesBefore(index uint64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	sum := s.leaving
	for i := range s.entries {
		if s.entries[i].Index < index {
			sum += int64(len(s.entries[i].Data))
		}
	}
	return sum
}

func (s *memStore) BytesFreed(index uint64) int64 { return s.BytesBefore(index) }

// hold blocks StoreLogs for entries that begin with one of these bytes, or for all entries. The
// returned function unblocks it.
func (s *memStore) hold(kinds ...byte) (release func()) {
	blocked := make(chan struct{})
	s.mu.Lock()
	s.blocked, s.blockedKinds = blocked, kinds
	s.mu.Unlock()
	return sync.OnceFunc(func() {
		s.mu.Lock()
		s.blocked = nil
		s.mu.Unlock()
		close(blocked)
	})
}

func (s *memStore) failNext() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fail = errDisk
}
