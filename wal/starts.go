package wal

import (
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"forebay/internal/storage/logfile"
)

// maxStarts bounds the memory that Open keeps for ReadStart, in bytes.
const maxStarts = 32 << 20

// starts keeps the beginnings of the entries after the newest snapshot, which Open has checked. A
// state machine can replay them without reading the log a second time.
type starts struct {
	mu    sync.Mutex
	first uint64
	list  []raft.Log
	size  int
	full  bool
}

// add keeps the next entry, unless maxStarts is reached. keep says how much of a command to keep.
func (s *starts) add(h logfile.Header, body []byte, keep func(data []byte) int) {
	ext, data := body[:h.ExtLen], body[h.ExtLen:]
	if h.Type == raft.LogCommand {
		data = data[:min(keep(data), len(data))]
	}
	s.size += len(ext) + len(data) + 128
	if s.full = s.full || s.size > maxStarts; s.full {
		return
	}
	if len(s.list) == 0 {
		s.first = h.Index
	}
	e := raft.Log{Index: h.Index, Term: h.Term, Type: h.Type}
	if len(data) > 0 {
		e.Data = slices.Clone(data)
	}
	if len(ext) > 0 {
		e.Extensions = slices.Clone(ext)
	}
	s.list = append(s.list, e)
}

func (s *starts) get(index uint64, out *raft.Log) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if index < s.first || index-s.first >= uint64(len(s.list)) {
		return false
	}
	*out = s.list[index-s.first]
	return true
}

func (s *starts) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.list, s.size = nil, 0
}

// ReadStart is GetLog for the replay after a start. A command that Open has checked may come from
// memory, with only as much data as Config.KeepStart asked for. Other entries come from GetLog,
// and so do all after ForgetStarts.
func (l *Log) ReadStart(index uint64, out *raft.Log) error {
	if l.starts.get(index, out) {
		return nil
	}
	return l.GetLog(index, out)
}

// ForgetStarts frees the memory that ReadStart reads from.
func (l *Log) ForgetStarts() { l.starts.forget() }
