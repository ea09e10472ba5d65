package record

import (
	"slices"
	"sync"
	"unsafe"
	"weak"
)

const (
	// LargeBytes is the size from which a record or a block is large: its readers reserve memory
	// for it, and keep no buffer of its size afterwards.
	LargeBytes = keepBuffer
	// An HTTP request of the default size limit that holds small records is ordinary traffic,
	// although it is one block.
	ordinaryPostBytes, smallRecordBytes = 8 << 20, 64 << 10
	// deliveryCopies is how often a delivery may hold a large record: twice to read its block, and
	// the rest for the mapping, the encoding and the destination's client.
	deliveryCopies = 6
)

// LargeSize returns the bytes of a large block's records, or 0 for any other block.
func (s *Summary) LargeSize() int64 {
	ordinaryPost := s.Posted != nil && s.Bytes <= ordinaryPostBytes && s.Bytes <= s.Records*smallRecordBytes
	if s.Bytes < LargeBytes || ordinaryPost {
		return 0
	}
	return s.Bytes
}

// DeliveryMemory returns the bytes to reserve for work whose largest block or record has some size.
func DeliveryMemory(size int64) int64 {
	if size < LargeBytes {
		return 0
	}
	return deliveryCopies * size
}

// largeBuffers has the large buffers that no reader uses any more. A sink or its mapping usually
// still points into the last record that it has seen, which keeps the whole buffer alive. Because
// the next reader gets that same buffer, eight idle sinks keep one large record in memory and not
// eight. The pointers are weak, so the collector frees a buffer that nothing else points into.
// Like the heap itself, the pool belongs to the whole process.
var largeBuffers bufferPool

type bufferPool struct {
	mu sync.Mutex
	// idle is sorted by capacity.
	idle []idleBuffer
}

type idleBuffer struct {
	start    weak.Pointer[byte]
	capacity int
}

// NewBuffer returns an empty buffer of at least some capacity. Pass it to [Recycle] after its use.
func NewBuffer(capacity int) []byte {
	if capacity > keepBuffer {
		if buffer := largeBuffers.take(capacity); buffer != nil {
			return buffer
		}
	}
	return make([]byte, 0, capacity)
}

// Recycle lets another reader overwrite a buffer, if it is large. The caller must own all of it.
func Recycle(buffer []byte) {
	if cap(buffer) > keepBuffer {
		largeBuffers.put(buffer)
	}
}

// take returns the smallest buffer that suffices, or nil.
func (p *bufferPool) take(capacity int) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, b := range p.idle {
		if start := b.start.Value(); start != nil && b.capacity >= capacity {
			p.idle = slices.Delete(p.idle, i, i+1)
			return unsafe.Slice(start, b.capacity)[:0]
		}
	}
	return nil
}

func (p *bufferPool) put(buffer []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = slices.DeleteFunc(p.idle, func(b idleBuffer) bool { return b.start.Value() == nil })
	p.idle = append(p.idle, idleBuffer{weak.Make(unsafe.SliceData(buffer)), cap(buffer)})
	slices.SortFunc(p.idle, func(a, b idleBuffer) int { return a.capacity - b.capacity })
}
