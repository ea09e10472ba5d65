// Package upserts tracks each key of a table through the batches that a rewind redelivers. A
// [Check] finds the keys that would end up in the wrong state, and a [Plan] identifies for the sink
// which rows are superseded by later ones.
//
// Both sort their data in temporary files, so their memory use is bounded. Values in this package
// are not safe for concurrent use unless their documentation states otherwise.
// recovery/rewind/DESIGN.md describes the rules.
package upserts

import (
	"cmp"
	"encoding/binary"

	"forebay/gateway/internal/delivery/aging"
	"forebay/internal/base/extsort"
	"forebay/internal/readback"
)

// Place names a row of a record in the log. [Partitions] has those in Kafka.
type Place struct {
	Lane uint32
	Seq  uint64
	// Index is that of record.Slot. Row counts the rows of the record.
	Index int64
	Row   uint32
	// Offset and Timestamp are the record's.
	Offset, Timestamp int64
}

func (p Place) compare(o Place) int {
	return cmp.Or(cmp.Compare(p.Lane, o.Lane), cmp.Compare(p.Seq, o.Seq), cmp.Compare(p.Index, o.Index), cmp.Compare(p.Row, o.Row))
}

// Role says what a rewind does with a record.
type Role uint8

// The roles.
const (
	// Earlier and Later lie outside the range.
	Earlier Role = iota
	Later
	// Repeated was delivered before, and passes the trial.
	Repeated
	// Untried passes the trial, but the database has never accepted it.
	Untried
	// Failing was delivered before, and fails the trial.
	Failing
	// These are rows of the table. The second names a record of the range as its origin.
	stored
	storedByRange
)

// item is a write or a stored row.
type item struct {
	readback.Write
	Place
	role Role
	// age and rows describe the record. They are set only for the expiry of a plan.
	age  aging.Age
	rows uint32
	// note is the reason of a Failing write, or the name of a stored row.
	note string
}

func (it item) isStored() bool { return it.role >= stored }

// runItems bounds the items that a sorter has in memory, to 9 MiB.
const runItems = 1 << 16

func newSorter(dir string, order func(a, b item) int) *extsort.Sorter[item] {
	return extsort.New(extsort.Config[item]{
		Dir: dir, Advice: "free up space in the data directory, or rewind to a later position", RunItems: runItems, Order: order,
		TextBytes: func(it item) int { return len(it.Version) + len(it.note) },
		Append:    func(b []byte, it, _ item) []byte { return appendItem(b, it) },
		Parse:     func(b []byte, _ item) item { return parseItem(b) },
	})
}

func appendItem(b []byte, it item) []byte {
	for _, digest := range [...]uint64{it.Key.Digest, it.Key.Spelling, it.Exact, uint64(*readback.TableOf(&it.Write))} {
		b = binary.LittleEndian.AppendUint64(b, digest)
	}
	b = append(b, byte(it.Flags), byte(it.role), byte(it.age))
	b = binary.AppendVarint(b, int64(it.rows))
	numbers := [...]int64{int64(it.Columns), int64(it.Lane), int64(it.Seq), it.Index, int64(it.Row), it.Offset, it.Timestamp, int64(len(it.Version)), int64(len(it.Unique))}
	for _, n := range numbers {
		b = binary.AppendVarint(b, n)
	}
	for _, value := range it.Unique {
		b = binary.AppendVarint(b, int64(value))
	}
	b = append(b, it.Version...)
	return append(b, it.note...)
}

func parseItem(b []byte) (it item) {
	it.Key.Digest = binary.LittleEndian.Uint64(b)
	it.Key.Spelling = binary.LittleEndian.Uint64(b[8:])
	it.Exact = binary.LittleEndian.Uint64(b[16:])
	*readback.TableOf(&it.Write) = readback.TableID(binary.LittleEndian.Uint64(b[24:]))
	it.Flags = readback.WriteFlags(b[32])
	it.role = Role(b[33])
	it.age = aging.Age(b[34])
	b = b[35:]
	number := func() int64 {
		n, size := binary.Varint(b)
		b = b[size:]
		return n
	}
	it.rows = uint32(number())
	it.Columns = uint64(number())
	it.Place = Place{Lane: uint32(number()), Seq: uint64(number()), Index: number(), Row: uint32(number()), Offset: number(), Timestamp: number()}
	versionBytes := number()
	for range number() {
		it.Unique = append(it.Unique, readback.UniqueValue(number()))
	}
	it.Version = readback.Version(b[:versionBytes])
	it.note = string(b[versionBytes:])
	return it
}
