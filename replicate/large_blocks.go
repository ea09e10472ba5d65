package replicate

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// largeBlock is a block for which its readers reserve memory.
type largeBlock struct {
	// index is that of the block's entry, or of its last part.
	index  uint64
	bytes  int64
	topics []string
}

// asLargeBlock describes the large block that ends with an entry, if there is one.
func asLargeBlock(index uint64, entry []byte) (_ largeBlock, ok bool) {
	sum, err := record.ParseSummary(entry)
	if err != nil || sum.LargeSize() == 0 || sum.Part < sum.Parts-1 {
		return largeBlock{}, false
	}
	block := largeBlock{index: index, bytes: sum.Bytes}
	for i := range sum.Spans {
		block.topics = append(block.topics, sum.Spans[i].Topic)
	}
	block.topics = slices.Compact(block.topics)
	return block, true
}

// largeBlocks tells a reader where the large blocks are before it reads them. It is only in
// memory, so it knows the entries that this process has applied. The earlier batches are scanned
// when a sink first asks for them. It is safe for concurrent use.
type largeBlocks struct {
	mu sync.Mutex
	// applied lists the large blocks after the entry restoredAt, in order.
	applied    []largeBlock
	restoredAt uint64

	// scanning makes the sinks share one scan of a batch. It guards scanned, which has the large
	// blocks of earlier batches, by the batches' last indexes.
	scanning sync.Mutex
	scanned  map[uint64][]largeBlock
}

// maxScanned bounds the batches whose scan is remembered.
const maxScanned = 4096

// note takes an entry that has added a large amount to the open batch.
func (b *largeBlocks) note(index uint64, entry []byte) {
	if block, ok := asLargeBlock(index, entry); ok {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.applied = append(b.applied, block)
	}
}

// restore notes that the state is now that of a snapshot.
func (b *largeBlocks) restore(index uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.applied, b.restoredAt = nil, index
}

// dropBelow forgets the blocks below the log's floor.
func (b *largeBlocks) dropBelow(floor uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.applied = b.applied[b.search(floor):]
}

// search counts the applied blocks before an index. The caller holds mu.
func (b *largeBlocks) search(index uint64) int {
	n, _ := slices.BinarySearchFunc(b.applied, index, func(block largeBlock, index uint64) int {
		return cmp.Compare(block.index, index)
	})
	return n
}

// appliedIn lists the large blocks of a layout, if this process has applied all its entries. The
// caller must not change the list.
func (b *largeBlocks) appliedIn(layout state.Layout) (_ []largeBlock, known bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if layout.FirstIndex <= b.restoredAt {
		return nil, false
	}
	return b.applied[b.search(layout.FirstIndex):b.search(layout.LastIndex+1)], true
}

// inBatch lists the large blocks of a cut batch, up to the first unreadable entry.
func (b *largeBlocks) inBatch(layout state.Layout, fetch state.Fetch) []largeBlock {
	if blocks, known := b.appliedIn(layout); known {
		return blocks
	}
	b.scanning.Lock()
	defer b.scanning.Unlock()
	if blocks, known := b.scanned[layout.LastIndex]; known {
		return blocks
	}
	blocks, err := findLargeBlocks(layout, fetch)
	if err != nil {
		return blocks
	}
	if b.scanned == nil || len(b.scanned) == maxScanned {
		b.scanned = map[uint64][]largeBlock{}
	}
	b.scanned[layout.LastIndex] = blocks
	return blocks
}

// findLargeBlocks reads the summaries of a layout's entries. After an error it returns the blocks
// so far.
func findLargeBlocks(layout state.Layout, fetch state.Fetch) (blocks []largeBlock, _ error) {
	for index := layout.FirstIndex; index <= layout.LastIndex; index++ {
		if _, skipped := slices.BinarySearch(layout.Skip, index); skipped {
			continue
		}
		entry, err := fetch(index)
		if err != nil {
			return blocks, err
		}
		if block, ok := asLargeBlock(index, entry); ok {
			blocks = append(blocks, block)
		}
	}
	return blocks, nil
}

// LargestBlock returns the bytes of the largest block that a sink reads in a cut batch, for its
// topics or for its letters. The result is 0 unless that block is large enough to need a reservation
// of memory. An unreadable entry is no error here, because the read that follows reports it.
func (t *Term) LargestBlock(ctx context.Context, seq uint64, sink string, want func(topic string) bool) (bytes int64) {
	l := t.lane
	info, _ := l.Batch(seq)
	if info.Bytes < record.LargeBytes && len(info.Letters) == 0 {
		return 0
	}
	layout, kept := l.Layout(seq)
	if !kept {
		return 0
	}
	fetch := l.fetcher(ctx, t.ctx)
	for _, block := range l.machine.large.inBatch(layout, fetch) {
		if want == nil || slices.ContainsFunc(block.topics, want) {
			bytes = max(bytes, block.bytes)
		}
	}
	for _, p := range layout.Parcels {
		if p.To == sink {
			bytes = max(bytes, largestOfParcel(p, fetch))
		}
	}
	return bytes
}

// largestOfParcel is LargestBlock for the blocks that hold the records of a parcel.
func largestOfParcel(p state.Parcel, fetch state.Fetch) (bytes int64) {
	letters, _ := p.Letters(fetch)
	letters = slices.CompactFunc(letters, func(a, b state.Letter) bool { return slices.Equal(a.Indexes, b.Indexes) })
	for _, letter := range letters {
		if len(letter.Indexes) == 0 {
			continue
		}
		entry, err := fetch(letter.Indexes[0])
		if err != nil {
			break
		}
		if letter.CopyOf != 0 {
			decoded, _ := state.Decode(entry)
			copied, _ := decoded.(state.Copy)
			entry = copied.Data
		}
		if sum, err := record.ParseSummary(entry); err == nil {
			bytes = max(bytes, sum.LargeSize())
		}
	}
	return bytes
}
