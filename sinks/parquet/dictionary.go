package parquet

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"math"
	"math/bits"
	"math/rand/v2"
	"slices"

	"github.com/cespare/xxhash/v2"
)

const (
	// The bounds of a chunk's dictionary. Readers hold all of it in memory.
	maxDictionaryBytes, maxDictionaryEntries = 2 << 20, 128 << 10
	// A piece is first judged when it has so many different values, or bytes of them.
	sampleEntries, sampleBytes = 1 << 10, 64 << 10
	// A table this sparse has few collisions during the sample, and still fits the first cache.
	leastSlots = 8 * sampleEntries
	// So many values without a repeat make a piece varied. If a source has 50,000 equally frequent values, which
	// a dictionary would take, that happens to one piece in 200.
	unrepeatedValues, markBits = 768, 12

	odd = 0x9E3779B97F4A7C15
)

// dictionary numbers the different values of one leaf. It is a hash table with linear probing, so
// that a value costs no allocation.
type dictionary struct {
	// values are in the plain encoding. Number n lies between offsets[n] and offsets[n+1].
	values  []byte
	offsets []uint32
	hashes  []uint64
	// slots holds numbers plus one. A search begins at hash>>shift.
	slots []uint32
	shift int
	// seed and salt keep a producer from choosing values that collide.
	seed   maphash.Seed
	salt   uint64
	counts []byte
	// marks is the table of beginsWithoutRepeats.
	marks [1 << markBits]uint32
}

func (d *dictionary) reset() {
	d.values, d.offsets, d.hashes = d.values[:0], append(d.offsets[:0], 0), d.hashes[:0]
	d.seed, d.salt = maphash.MakeSeed(), rand.Uint64()
	d.resize(leastSlots)
}

func (d *dictionary) entries() int { return len(d.hashes) }

func (d *dictionary) resize(slots int) {
	d.slots, d.shift = slices.Grow(d.slots[:0], slots)[:slots], bits.LeadingZeros64(uint64(slots-1))
	clear(d.slots)
	for n, hash := range d.hashes {
		at := int(hash >> d.shift)
		for d.slots[at] != 0 {
			at = (at + 1) & (slots - 1)
		}
		d.slots[at] = uint32(n + 1)
	}
}

// appendNumbers appends the number of each value. It stops at a new value that would take the
// dictionary beyond some entries or bytes, and returns the values from there on.
func (d *dictionary) appendNumbers(dst []int32, c *column, values []byte, entries, size int) (numbers []int32, rest []byte) {
	for len(values) > 0 {
		plain, after := c.cutPlain(values)
		var hash uint64
		word := true
		switch {
		case c.width == 4 || c.width == 8:
			hash = uint64(integerOf(plain))
		case c.width == 0 && len(plain) < lengthBytes+8:
			hash = wordOfText(plain)
		default:
			hash, word = maphash.Bytes(d.seed, plain)|notAWord, false
		}
		// Each step can be undone, so words with equal hashes are equal.
		hash = (hash ^ d.salt) * odd
		hash = (hash ^ hash>>32) * odd
		at := int(hash >> (d.shift & 63))
		n := d.slots[at]
		for n != 0 && (d.hashes[n-1] != hash || (!word && !bytes.Equal(d.values[d.offsets[n-1]:d.offsets[n]], plain))) {
			at = (at + 1) & (len(d.slots) - 1)
			n = d.slots[at]
		}
		if n == 0 {
			if d.entries() >= entries || len(d.values)+len(plain) > size {
				break
			}
			d.values, d.hashes = append(d.values, plain...), append(d.hashes, hash)
			d.offsets, n = append(d.offsets, uint32(len(d.values))), uint32(d.entries())
			d.slots[at] = n
			if 4*d.entries() > len(d.slots) {
				d.resize(4 * len(d.slots))
			}
		}
		dst, values = append(dst, int32(n-1)), after
	}
	return dst, values
}

// notAWord is a bit that no result of wordOfText has.
const notAWord = 1 << 7

// wordOfText packs up to seven bytes above their count. plain begins with that count.
func wordOfText(plain []byte) uint64 {
	count := uint64(plain[0])
	if len(plain) < 8 {
		return uint64(binary.LittleEndian.Uint32(plain[len(plain)-4:]))<<8 | count
	}
	return binary.LittleEndian.Uint64(plain[len(plain)-8:])&^0xff | count
}

// numberPiece starts anew with the values of one piece. It gives up if their numbers exceed 16
// bits, or as soon as they seem too varied for a chunk's dictionary.
func (d *dictionary) numberPiece(dst []int32, c *column, values []byte) (numbers []int32, ok bool) {
	if d.beginsWithoutRepeats(c, values) {
		return dst, false
	}
	d.reset()
	for entries, size := sampleEntries, sampleBytes; entries <= math.MaxUint16+1; entries, size = 4*entries, 4*size {
		dst, values = d.appendNumbers(dst, c, values, entries, min(size, PagesBytes))
		if varied := d.seemsVaried(dst); varied || len(values) == 0 {
			return dst, !varied
		}
	}
	return dst, false
}

// beginsWithoutRepeats recognizes ids and measurements at a fraction of the cost of numbering a sample. It
// keeps only the last hash of each slot, so a producer's choice of values cannot slow it down.
func (d *dictionary) beginsWithoutRepeats(c *column, values []byte) bool {
	if len(values) < unrepeatedValues*max(c.width, lengthBytes) {
		return false
	}
	clear(d.marks[:])
	for range unrepeatedValues {
		if len(values) == 0 {
			return false
		}
		var plain []byte
		plain, values = c.cutPlain(values)
		hash := quickHash(plain)
		slot, mark := &d.marks[hash>>(64-markBits)], uint32(hash>>16)|1
		if *slot == mark {
			return false
		}
		*slot = mark
	}
	return true
}

// quickHash has no seed, so the same values always get the same encoding.
func quickHash(plain []byte) uint64 {
	switch len(plain) {
	case 4, 8:
		hash := uint64(integerOf(plain)) * odd
		return (hash ^ hash>>32) * odd
	default:
		return xxhash.Sum64(plain)
	}
}

// seemsVaried estimates how many different values the source of a sample has. It goes by those
// seen once and twice (the estimator Chao1), so one frequent value does not hide many rare ones.
func (d *dictionary) seemsVaried(sample []int32) bool {
	seen := float64(d.entries())
	exceeds := func(once, twice float64) bool {
		all := seen + once*(once-1)/(2*(twice+1))
		return all > maxDictionaryEntries || all*float64(len(d.values)) > seen*maxDictionaryBytes
	}
	if !exceeds(seen, 0) {
		return false
	}
	d.counts = append(d.counts[:0], make([]byte, d.entries())...)
	for _, n := range sample {
		d.counts[n] = min(d.counts[n]+1, 3)
	}
	return exceeds(float64(bytes.Count(d.counts, []byte{1})), float64(bytes.Count(d.counts, []byte{2})))
}
