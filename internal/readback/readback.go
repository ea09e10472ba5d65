// Package readback defines the contract that an audit or a rewind uses with a sink that can read
// its destination back. An [Evaluator] reports which rows a record would produce, and a scan
// reports which rows are stored. A sink implements [Reader], and declares everything else that its
// reader can do in one [Abilities] value.
//
// Each row is reduced to its origin and a digest of its values. Digests never leave the process.
// gateway/internal/recovery/audit/DESIGN.md explains how they are compared.
package readback

import (
	"context"
	"encoding/binary"
	"io"

	"github.com/cespare/xxhash/v2"

	"forebay/internal/record"
)

// Source is an optional part of a sink. The sink is not open.
type Source interface {
	// ReadBack returns a Reader, or says why the destination cannot be compared.
	ReadBack(ctx context.Context) (Reader, error)
}

// Reader reads one destination, and changes nothing. One goroutine uses it.
type Reader interface {
	// Traits may be called at any time. Its notes are complete after Scan.
	Traits() Traits
	// Expect says what the sink would write for a record today. It may reuse the memory of into.
	Expect(ctx context.Context, rec *record.Record, into *Expected) error
	// Scan reads the rows of a scope, in any order and in bounded memory. It may give further
	// rows of a table. It is called once, after the last Expect.
	Scan(ctx context.Context, scope Scope, each func(Row) error) error
	Close()
}

// Traits say what a destination's rows tell.
type Traits struct {
	// Files is true if each row has its batch. Anonymous is true if it has no stream and offset.
	Files, Anonymous bool
	// Totals is true if each row combines all records of its key.
	Totals bool
	// KnowsTakeover is true if [Abilities.HasOlderRows] never misses another writer's rows.
	KnowsTakeover bool
	// SetColumns identifies the columns that are compared only because some record sets them.
	SetColumns []string
	// UnsetColumns names the columns that have values in the scanned rows, although neither the
	// mapping nor any record sets them. They were not compared. It is complete after Scan.
	UnsetColumns []string
	// Untraceable says why no statement can select rows by their offsets, or is "".
	Untraceable string
	// Confuses tells whether rows of two topics of the log look alike. It may be nil.
	Confuses func(a, b string) bool
	// Notes are sentences for the operator, such as what is not compared.
	Notes []string
	// Unproved names what keeps equal digests from being a proof, each in a few words such as
	// "fields are not stored". Notes has the details. It is complete after Scan.
	Unproved []string
}

// Stream is a partition as the destination names it. Parts that it does not store are "".
type Stream struct {
	Table, Receiver, Topic string
	Partition              int32
}

// Expected is what a sink would write for one record.
type Expected struct {
	Stream Stream
	// Digests has one item for each row. It is empty if the record is filtered out or refused.
	Digests []uint64
	Refused bool
}

// Span is a range of offsets, both ends included.
type Span struct{ First, Last int64 }

// Scope selects rows. Tables use Spans, and files the two functions.
type Scope struct {
	Spans map[Stream]Span
	// Has tells whether a batch is wanted.
	Has func(record.BatchID) bool
	// Skip takes a batch out of the comparison, because its files have another format.
	Skip func(record.BatchID)
}

// Content is a file that is open for reading.
type Content interface {
	io.ReadCloser
	io.ReaderAt
}

// Folder holds the files of a sink. Names are relative to it, and have slashes.
type Folder interface {
	// Walk passes on the name of each file, in any order. It may miss files that come or go.
	Walk(ctx context.Context, each func(name string) error) error
	// OpenFile gives fs.ErrNotExist for a file that is gone.
	OpenFile(ctx context.Context, name string) (content Content, size int64, err error)
	Close()
}

// Row is a row that was read back.
type Row struct {
	Stream Stream
	Offset int64
	Batch  record.BatchID
	Digest uint64
	// Garbled marks a line or the rest of a file that cannot be decoded. Only Batch is set.
	Garbled bool
}

// Digest hashes a sequence of values. The zero value is ready to use.
type Digest struct{ parts []byte }

// Number adds a number. Values with different tags are never equal.
func (d *Digest) Number(tag byte, n uint64) {
	d.parts = binary.LittleEndian.AppendUint64(append(d.parts, tag), n)
}

// Bytes adds bytes. Nil equals empty.
func (d *Digest) Bytes(tag byte, b []byte) { d.Number(tag, xxhash.Sum64(b)) }

// Take returns the hash, and begins a new sequence.
func (d *Digest) Take() uint64 {
	sum := xxhash.Sum64(d.parts)
	d.parts = d.parts[:0]
	return sum
}
