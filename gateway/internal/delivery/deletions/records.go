// Package deletions remembers the records whose rows an operator has deleted on purpose, so that no
// command delivers them to their sink again.
//
// A record is identified by its offset and by a short keyed hash of its content. DESIGN.md explains
// why, and describes the stored format and the crash points.
package deletions

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash"
	"maps"
	"slices"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/api"
	"forebay/internal/record"
)

// MaxRecords bounds the records of one deletion, so that it fits into one request.
const MaxRecords = 100_000

// partRecords bounds the records of one [api.DeletedRecords], so that it fits into a value of the log.
const partRecords = 500

// idBytes is the size of an ID before it is written in hexadecimal.
const idBytes = 6

// NewID returns the ID for a new deletion.
func NewID() string {
	var id [idBytes]byte
	_, _ = rand.Read(id[:]) // never fails
	return hex.EncodeToString(id[:])
}

// Hash distinguishes a record from another one that has the same offset. It is too short to reveal
// anything about the record.
type Hash uint32

const hashBytes = 4

// Hasher computes the hashes of one deletion, for one goroutine.
type Hasher struct{ mac hash.Hash }

// NewHasher takes the ID of the deletion.
func NewHasher(id string) Hasher { return Hasher{hmac.New(sha256.New, []byte(id))} }

// Of ignores the headers, because a dead letter or a redriven record has additional ones.
func (h Hasher) Of(rec *record.Record) Hash {
	head := binary.BigEndian.AppendUint64(nil, uint64(rec.Timestamp))
	head = binary.BigEndian.AppendUint64(head, uint64(len(rec.Key)))
	h.mac.Reset()
	for _, part := range [...][]byte{head, rec.Key, rec.Value} {
		h.mac.Write(part)
	}
	return Hash(binary.BigEndian.Uint32(h.mac.Sum(nil)))
}

// Record identifies a record within its partition.
type Record struct {
	Offset int64
	Hash   Hash
}

func (r Record) compare(other Record) int {
	return cmp.Or(cmp.Compare(r.Offset, other.Offset), cmp.Compare(r.Hash, other.Hash))
}

// Pack returns the stored form of some records. They may be in any order, and may be listed twice.
func Pack(records map[positions.Partition][]Record) (parts []api.DeletedRecords) {
	for _, p := range slices.SortedFunc(maps.Keys(records), positions.Partition.Compare) {
		sorted := slices.Compact(slices.SortedFunc(slices.Values(records[p]), Record.compare))
		for chunk := range slices.Chunk(sorted, partRecords) {
			part := api.DeletedRecords{Topic: p.Topic, Partition: p.Number, Count: len(chunk)}
			var previous int64
			for _, r := range chunk {
				part.Packed = binary.AppendUvarint(part.Packed, uint64(r.Offset-previous))
				part.Packed = binary.BigEndian.AppendUint32(part.Packed, uint32(r.Hash))
				previous = r.Offset
			}
			parts = append(parts, part)
		}
	}
	return parts
}

// PartitionOf returns the partition of some records.
func PartitionOf(part api.DeletedRecords) positions.Partition {
	return positions.Partition{Topic: part.Topic, Number: part.Partition}
}

// Unpack returns at least one record, and sorts the records by their offsets.
func Unpack(part api.DeletedRecords) (records []Record, _ error) {
	var offset int64
	rest := part.Packed
	for len(rest) > 0 {
		step, size := binary.Uvarint(rest)
		if size <= 0 || len(rest) < size+hashBytes || offset+int64(step) < offset {
			break
		}
		offset += int64(step)
		records = append(records, Record{offset, Hash(binary.BigEndian.Uint32(rest[size:]))})
		rest = rest[size+hashBytes:]
	}
	if len(rest) > 0 || len(records) != part.Count || part.Count < 1 || part.Count > partRecords {
		return nil, fmt.Errorf("the list of records for %v is damaged", PartitionOf(part))
	}
	return records, nil
}

// Validate checks a deletion that comes from a request or a file.
func Validate(d api.Deletion) error {
	if id, err := hex.DecodeString(d.ID); err != nil || len(id) != idBytes {
		return fmt.Errorf("%.32q is not the ID of a deletion", d.ID)
	}
	for _, part := range d.Partitions {
		if _, err := Unpack(part); err != nil {
			return fmt.Errorf("deletion %s: %w", d.ID, err)
		}
	}
	return nil
}

// Merge joins the items that have the same ID, such as the parts of several lanes, and sorts the
// result by time. It does not change its argument.
func Merge(all []api.Deletion) (merged []api.Deletion) {
	index := map[string]int{}
	for _, d := range all {
		i, isKnown := index[d.ID]
		if !isKnown {
			i = len(merged)
			index[d.ID] = i
			merged = append(merged, headerOf(d))
		}
		for _, part := range d.Partitions {
			if !hasPart(merged[i], part) {
				merged[i].Partitions = append(merged[i].Partitions, part)
			}
		}
	}
	slices.SortStableFunc(merged, func(a, b api.Deletion) int { return a.At.Compare(b.At) })
	return merged
}

// Only returns a copy of a deletion with the partitions that pass a test.
func Only(d api.Deletion, keep func(positions.Partition) bool) api.Deletion {
	d.Partitions = slices.DeleteFunc(slices.Clone(d.Partitions), func(part api.DeletedRecords) bool { return !keep(PartitionOf(part)) })
	return d
}

func headerOf(d api.Deletion) api.Deletion {
	d.Partitions = nil
	return d
}

func hasPart(d api.Deletion, part api.DeletedRecords) bool {
	return slices.ContainsFunc(d.Partitions, func(other api.DeletedRecords) bool {
		return PartitionOf(other) == PartitionOf(part) && slices.Equal(other.Packed, part.Packed)
	})
}
