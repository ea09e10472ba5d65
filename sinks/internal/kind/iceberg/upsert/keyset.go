package upsert

import (
	"slices"

	"forebay/sinks/internal/kind/iceberg/datafile"
)

const (
	// The memory of an entry with its slots, of a state, and of a match, besides keys and values.
	entryBytes, stateBytes, matchBytes = 96, 64, 48
	leastSlots                         = 1 << 10
)

// entry is one key of the batch.
type entry struct {
	key  string
	hash uint64
	// state is nil while the flags tell all of it.
	state *datafile.State
	// changes counts those that are still to apply. longest is the size of their longest row.
	changes, longest uint32
	// keeps is true if a change keeps a column.
	keeps bool
	// stored is true if the table has the key, and repeats if it has it more than once.
	stored, repeats bool
	// changed is true once the stored rows must go.
	changed bool
}

// keySet holds the keys of a share, which it narrows to fit its memory.
type keySet struct {
	share
	memory *allowance
	// weights has the bytes of each bucket, and weight those of the share.
	weights []int
	weight  int

	entries []*entry
	// slots is a table with open addressing, at most half full.
	slots []*entry
	// filter has eight bits for each slot. It stays in the cache, and turns most other keys away.
	filter []byte
}

func newKeySet(s share, memory *allowance) *keySet {
	k := &keySet{share: s, memory: memory, weights: make([]int, buckets)}
	k.index(leastSlots)
	return k
}

func (k *keySet) index(slots int) {
	k.slots = make([]*entry, slots)
	k.filter = make([]byte, slots)
	for _, e := range k.entries {
		k.place(e)
	}
}

// home returns the first slot to try, and the key's bits in that slot's byte of the filter.
func (k *keySet) home(hash uint64) (slot int, bits byte) {
	return int(hash>>6) & (len(k.slots) - 1), 1<<(hash&7) | 1<<(hash>>3&7)
}

func (k *keySet) after(slot int) int { return (slot + 1) & (len(k.slots) - 1) }

func (k *keySet) place(e *entry) {
	slot, bits := k.home(e.hash)
	k.filter[slot] |= bits
	for k.slots[slot] != nil {
		slot = k.after(slot)
	}
	k.slots[slot] = e
}

// find returns nil for a key that the set lacks.
func (k *keySet) find(key []byte, hash uint64) *entry {
	slot, bits := k.home(hash)
	if k.filter[slot]&bits != bits {
		return nil
	}
	for ; k.slots[slot] != nil; slot = k.after(slot) {
		if e := k.slots[slot]; e.hash == hash && e.key == string(key) {
			return e
		}
	}
	return nil
}

// add takes a key of the share that the set lacks. The caller charges its memory.
func (k *keySet) add(key []byte, hash uint64) *entry {
	if 2*len(k.entries) >= len(k.slots) {
		k.index(2 * len(k.slots))
	}
	e := &entry{key: string(key), hash: hash}
	k.entries = append(k.entries, e)
	k.place(e)
	return e
}

func (k *keySet) holds(e *entry) bool { return k.has(bucketOf(e.hash)) }

// charge counts memory for an entry. Afterwards the set may no longer hold it, or others.
func (k *keySet) charge(e *entry, bytes int) {
	k.weights[bucketOf(e.hash)] += bytes
	k.weight += bytes
	if k.width() > 1 && !k.memory.covers(k.weight) {
		k.narrow()
	}
}

// narrow leaves a quarter of the weight to later passes.
func (k *keySet) narrow() {
	for goal := k.memory.size() * 3 / 4; k.weight > goal && k.width() > 1; {
		k.below--
		k.weight -= k.weights[k.below]
	}
	for _, e := range k.entries {
		if !k.holds(e) { // a match may still point to it
			*e = entry{hash: e.hash}
		}
	}
	k.entries = slices.DeleteFunc(k.entries, func(e *entry) bool { return !k.holds(e) })
	k.index(len(k.slots))
}

// nextShare returns the following one, as wide as the memory is likely to allow.
func (k *keySet) nextShare() share {
	width := int(k.width()) * k.memory.size() * 9 / 10 / max(k.weight, 1)
	below := min(int(k.below)+max(width, 1), int(buckets))
	return share{k.below, bucket(below)}
}
