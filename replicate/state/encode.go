package state

import (
	"fmt"
	"slices"

	"forebay/internal/record"
)

// Bounds on what entries may add to the state.
const (
	// maxReason bounds the reason of a refusal, in bytes. A longer one is clipped.
	maxReason = 1024
	// maxKey bounds the name of an administrative value, in bytes.
	maxKey = 256
	// MaxValue bounds an administrative value, in bytes.
	MaxValue = 64 << 10
	// maxVoid bounds the empty batches that one Void makes.
	maxVoid = 100_000
	// maxSkip bounds the batch numbers that one Skip gives up.
	maxSkip = 1_000_000_000
	// maxValues bounds the number of administrative values.
	maxValues = 1024
)

// The second byte of an entry is its version. It is keepsVersion for a Done with Keeps, and
// entryVersion for all others.
const (
	entryVersion byte = 1
	keepsVersion byte = 2
)

// hasVersion reports whether this program knows this version of a kind of entry.
func hasVersion(tag, version byte) bool {
	return version == entryVersion || (tag == tagDone && version == keepsVersion)
}

// kind is what the package knows about one kind of entry. The table is in entries.go.
type kind struct {
	tag   byte
	since Version
	// is reports whether e is an entry of this kind.
	is    func(e any) bool
	write func(c *coder, e any)
	read  func(c *coder) any
	apply func(s *State, e any) error
}

// entryPointer is a pointer to an entry type that codes its own fields.
type entryPointer[E any] interface {
	*E
	fields(*coder)
}

// kindOf makes the row of the table for the entry type E.
func kindOf[E any, P entryPointer[E]](tag byte, since Version, apply func(*State, E) error) kind {
	return kind{
		tag: tag, since: since,
		is: func(e any) bool {
			_, ok := e.(E)
			return ok
		},
		write: func(c *coder, e any) {
			v := e.(E)
			P(&v).fields(c)
		},
		read: func(c *coder) any {
			var v E
			P(&v).fields(c)
			return v
		},
		apply: func(s *State, e any) error { return apply(s, e.(E)) },
	}
}

// kindByTag returns nil for a tag that this version does not know.
func kindByTag(tag byte) *kind {
	for i := range kinds {
		if kinds[i].tag == tag {
			return &kinds[i]
		}
	}
	return nil
}

// Encode returns the bytes of an entry. e must be one of the structs of entries.go, by value.
// Encode panics on anything else. Use [EncodeAll] for the kinds that carry a list.
func Encode(e any) []byte {
	i := slices.IndexFunc(kinds, func(k kind) bool { return k.is(e) })
	if i < 0 {
		panic(fmt.Sprintf("state: %T is not an entry type", e))
	}
	version := entryVersion
	if d, ok := e.(Done); ok && d.Keeps {
		version = keepsVersion
	}
	c := coder{buf: append(make([]byte, 0, 128), kinds[i].tag, version)}
	kinds[i].write(&c, e)
	return c.buf
}

// EncodeAll is Encode for lists that may not fit into one entry. It splits Bases, Epochs, Refuse
// and Discard into entries of at most record.MaxEntry bytes. Append them in order. Each is valid
// without the others.
func EncodeAll(e any) [][]byte {
	b := Encode(e)
	if len(b) <= record.MaxEntry {
		return [][]byte{b}
	}
	var left, right any
	switch e := e.(type) {
	case Bases:
		l, r := e, e
		l.Bases, r.Bases = betweenTopics(e.Bases)
		left, right = l, r
	case Epochs:
		l, r := e, e
		l.Epochs, r.Epochs = halves(e.Epochs)
		left, right = l, r
	case Refuse:
		l, r := e, e
		l.Refusals, r.Refusals = halves(e.Refusals)
		left, right = l, r
	case Discard:
		l, r := e, e
		l.IDs, r.IDs = halves(e.IDs)
		left, right = l, r
	}
	if left == nil {
		return [][]byte{b}
	}
	return append(EncodeAll(left), EncodeAll(right)...)
}

func halves[T any](s []T) (left, right []T) { return s[:len(s)/2], s[len(s)/2:] }

// betweenTopics splits a list at the change of topic that is nearest to its middle. A crash
// between the two entries then leaves no topic with only some of its partitions. A list of one
// topic is split in halves.
func betweenTopics(bases []record.Base) (left, right []record.Base) {
	middle := len(bases) / 2
	for distance := range middle + 1 {
		for _, i := range [...]int{middle - distance, middle + distance} {
			if i > 0 && i < len(bases) && bases[i-1].Topic != bases[i].Topic {
				return bases[:i], bases[i:]
			}
		}
	}
	return halves(bases)
}

// copyPiece leaves room for the fields around the data of a Copy.
const copyPiece = record.MaxEntry - 64

// Copies returns the Copy entries for a parked record, in order. block must hold just that record.
func Copies(id uint64, block []byte) [][]byte {
	parts := max(1, (len(block)+copyPiece-1)/copyPiece)
	out := make([][]byte, 0, parts)
	sum := castagnoli(block)
	for i := range parts {
		data := block[i*copyPiece : min(len(block), (i+1)*copyPiece)]
		out = append(out, Encode(Copy{ID: id, Part: uint32(i), Parts: uint32(parts), Checksum: sum, Data: data}))
	}
	return out
}

// Decode returns one of the structs of entries.go, or a record.Summary for a block or a part. The
// structs do not alias entry. For a summary, see record.ParseSummary.
func Decode(entry []byte) (any, error) {
	if len(entry) < 2 {
		return nil, &FormatError{What: "entry is too short to contain a kind and a version", Offset: len(entry)}
	}
	if isBlock(entry) {
		sum, err := record.ParseSummary(entry)
		if err != nil {
			return nil, err
		}
		return sum, nil
	}
	k := kindByTag(entry[0])
	if k == nil {
		return nil, fmt.Errorf("%w: entry kind 0x%02x", ErrVersion, entry[0])
	}
	if !hasVersion(entry[0], entry[1]) {
		return nil, fmt.Errorf("%w: entry kind 0x%02x, version %d", ErrVersion, entry[0], entry[1])
	}
	c := coder{buf: entry, off: 2, reading: true, version: entry[1]}
	v := k.read(&c)
	if c.err == nil && c.off != len(entry) {
		c.fail("unexpected bytes after the entry")
	}
	if c.err != nil {
		return nil, c.err
	}
	return v, nil
}

func isBlock(entry []byte) bool {
	return entry[0] == record.TagBlock || entry[0] == record.TagPart
}
