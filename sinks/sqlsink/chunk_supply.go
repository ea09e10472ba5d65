package sqlsink

import (
	"sync"
	"sync/atomic"

	"forebay/sinks/sqlsink/internal/planning"
)

// fullSizeWriters is the number of passes in a pool that can fill chunks of the dialect's full size
// at the same time. If more passes are running, they divide the same amount of memory.
const fullSizeWriters = 2

// chunkPair is the memory of a pass, which fills one chunk while the database writes the other.
type chunkPair [2]planning.Chunk

// chunkSupply bounds the memory that the sinks of a pool use for rows, however many of them are
// writing. The garbage collector frees the chunks that nobody uses. It is safe for concurrent use.
type chunkSupply struct {
	spare sync.Pool
	// writers counts the running passes.
	writers atomic.Int64
}

func (s *chunkSupply) take() *chunkPair {
	if pair, ok := s.spare.Get().(*chunkPair); ok {
		return pair
	}
	return new(chunkPair)
}

// put makes a pair of chunks available for reuse. pair may be nil. No write of the chunks may be in
// progress.
func (s *chunkSupply) put(pair *chunkPair) {
	if pair != nil {
		pair.reset()
		s.spare.Put(pair)
	}
}

// share returns the size in bytes at which a chunk is full, given the dialect's limit.
func (s *chunkSupply) share(limit int) int {
	sharing := max(int(s.writers.Load()), fullSizeWriters)
	return max(limit*fullSizeWriters/sharing, min(limit, planning.BlockBytes))
}

func (p *chunkPair) reset() {
	p[0].Reset()
	p[1].Reset()
}
