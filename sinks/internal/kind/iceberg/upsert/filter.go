package upsert

import (
	"cmp"
	"context"
	"hash/maphash"
	"math/bits"
	"slices"
	"sync"

	"forebay/internal/base/budget"
)

const (
	// A filter must reject all keys of a batch to save a request, so it has far more bits than is usual.
	// With these values, it admits about one absent key in a million.
	bitsPerKey, probesPerKey = 32, 12
	// filterOverhead is the memory of a filter's place in the cache, besides its location.
	filterOverhead = 96
	// ownFilterBytes bounds the filters of a table if the node provides no budget.
	ownFilterBytes = 32 << 20
)

// filter is a Bloom filter of the keys in one data file, including those of its deleted rows. It therefore
// stays correct when rows are deleted, and when a rollback restores them.
type filter []uint64

func filterWords(rows int64) int64 { return rows*bitsPerKey/64 + 2 }

// probe returns the next bit for a hash, and the state for the following probe.
func (f filter) probe(state uint64) (word *uint64, mask, next uint64) {
	const multiplier = 0xd1342543de82ef95
	bit, _ := bits.Mul64(state, uint64(len(f))*64)
	return &f[bit/64], 1 << (bit % 64), state*multiplier + 1
}

func (f filter) add(hash uint64) {
	for range probesPerKey {
		word, mask, next := f.probe(hash)
		*word |= mask
		hash = next
	}
}

func (f filter) admits(hash uint64) bool {
	for range probesPerKey {
		word, mask, next := f.probe(hash)
		if *word&mask == 0 {
			return false
		}
		hash = next
	}
	return true
}

// Filters keeps the filters of one table's data files between batches. A file never changes, so its filter
// cannot become stale. Files that find no memory are read by every batch. It is safe for concurrent use.
type Filters struct {
	seed maphash.Seed

	mu sync.Mutex
	// form describes the bytes of the keys from which the filters were built.
	form       string
	byLocation map[string]filter
	// lender has provided the memory of all filters. It is nil before the first batch.
	lender *budget.Budget
}

// NewFilters returns an empty cache.
func NewFilters() *Filters {
	return &Filters{seed: maphash.MakeSeed(), byLocation: map[string]filter{}}
}

func filterBytes(location string, words int64) int64 {
	return filterOverhead + int64(len(location)) + 8*words
}

// keepOnly releases the filters of all other files, and those of another form.
func (c *Filters) keepOnly(ctx context.Context, form string, files []File) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lender == nil {
		c.lender = cmp.Or(budget.CacheOf(ctx), budget.New(ownFilterBytes))
	}
	kept := make(map[string]filter, len(c.byLocation))
	for _, f := range files {
		if found := c.byLocation[f.Location()]; found != nil && form == c.form {
			kept[f.Location()] = found
			delete(c.byLocation, f.Location())
		}
	}
	c.replace(kept)
	c.form = form
}

// Release returns all memory to the budget. The cache may be used again.
func (c *Filters) Release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.replace(map[string]filter{})
}

func (c *Filters) replace(with map[string]filter) {
	for location, f := range c.byLocation {
		c.lender.Give(filterBytes(location, int64(len(f))))
	}
	c.byLocation = with
}

func (c *Filters) of(location string) filter {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.byLocation[location]
}

// excludes reports whether a file is known to have none of the hashes.
func (c *Filters) excludes(location string, hashes []uint64) bool {
	f := c.of(location)
	return f != nil && !slices.ContainsFunc(hashes, f.admits)
}

// build runs fill, which must add the hash of each row unless it fails. The hashes are ignored if the
// file has a filter, or if there is no memory for one.
func (c *Filters) build(location string, rows int64, fill func(add func(hash uint64)) error) error {
	words := filterWords(rows)
	if c.of(location) != nil || rows < 0 || !c.lender.Take(filterBytes(location, words)) {
		return fill(func(uint64) {})
	}
	f := make(filter, words)
	if err := fill(f.add); err != nil {
		c.lender.Give(filterBytes(location, words))
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byLocation[location] = f
	return nil
}

// writtenKeys builds the filters of new data files, so that the next batch need not read them. The
// rows of a file arrive in one sequence.
type writtenKeys struct {
	filters  *Filters
	location string
	hashes   []uint64
}

func (w *writtenKeys) add(location string, hash uint64) {
	if location != w.location {
		w.endFile()
		w.location = location
	}
	if len(w.hashes) <= maxHashes {
		w.hashes = append(w.hashes, hash)
	}
}

func (w *writtenKeys) endFile() {
	if len(w.hashes) > 0 && len(w.hashes) <= maxHashes {
		_ = w.filters.build(w.location, int64(len(w.hashes)), func(add func(uint64)) error { // cannot fail
			for _, hash := range w.hashes {
				add(hash)
			}
			return nil
		})
	}
	w.hashes = w.hashes[:0]
}
