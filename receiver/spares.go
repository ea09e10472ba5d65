package receiver

import (
	"sync"

	"forebay/internal/record"
)

// spareBlocks bounds the buffers of spare runs, in blocks.
const spareBlocks = 24

// spareRuns keeps the runs that the sealer has emptied. A claim has one only while it has unsealed
// records. So a few warm buffers serve any number of partitions. Its lock comes last in the order.
type spareRuns struct {
	limit int // bytes

	mu    sync.Mutex
	runs  []*record.Buffer
	bytes int
}

// get returns a run that must be Reset.
func (s *spareRuns) get() *record.Buffer {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.runs)
	if n == 0 {
		return new(record.Buffer)
	}
	run := s.runs[n-1]
	s.runs[n-1], s.runs, s.bytes = nil, s.runs[:n-1], s.bytes-run.Cap()
	return run
}

// put keeps as many runs as the limit allows. The run of a very large record is dropped.
func (s *spareRuns) put(runs []*record.Buffer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, run := range runs {
		if run.Cap() <= s.limit/4 && s.bytes+run.Cap() <= s.limit {
			s.runs, s.bytes = append(s.runs, run), s.bytes+run.Cap()
		}
	}
}
