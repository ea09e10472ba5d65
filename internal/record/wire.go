package record

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// FormatError says where and how an encoding is malformed.
type FormatError struct {
	What string
	// Offset is where reading stopped. It counts bytes from the start of the entry. For a
	// malformed record it counts from the start of the decompressed body.
	Offset int
}

func (e *FormatError) Error() string {
	return fmt.Sprintf("malformed data at byte %d: %s", e.Offset, e.What)
}

// ErrVersion means that the data has a format version that this program cannot read.
var ErrVersion = errors.New("unknown format version")

// wire reads an encoding from front to back. After the first error all reads return zero values,
// so callers check err once.
type wire struct {
	data []byte
	at   int
	err  error
}

func (w *wire) fail(what string) {
	if w.err == nil {
		w.err = &FormatError{What: what, Offset: w.at}
		w.at = len(w.data)
	}
}

func (w *wire) left() int { return len(w.data) - w.at }

func (w *wire) uvarint(what string) uint64 {
	if w.at < len(w.data) && w.data[w.at] < 0x80 { // most numbers have one byte
		w.at++
		return uint64(w.data[w.at-1])
	}
	v, n := binary.Uvarint(w.data[w.at:])
	if n <= 0 {
		w.fail(what)
		return 0
	}
	w.at += n
	return v
}

func (w *wire) varint(what string) int64 {
	v, n := binary.Varint(w.data[w.at:])
	if n <= 0 {
		w.fail(what)
		return 0
	}
	w.at += n
	return v
}

// upTo reads a number of at most limit.
func (w *wire) upTo(limit int64, what string) int64 {
	v := w.uvarint(what)
	if v > uint64(limit) {
		w.fail(what + " is too large")
		return 0
	}
	return int64(v)
}

// count reads a number of items. The remaining bytes must hold that many items of size bytes.
func (w *wire) count(size int, what string) int {
	return int(w.upTo(int64(w.left()/size), what))
}

func (w *wire) bytes(n int, what string) []byte {
	if n > w.left() {
		w.fail(what)
		return nil
	}
	b := w.data[w.at : w.at+n : w.at+n]
	w.at += n
	return b
}

// nullable reads bytes written by appendNullable.
func (w *wire) nullable(what string) []byte {
	n := w.upTo(int64(w.left()), what)
	if n == 0 {
		return nil
	}
	return w.bytes(int(n-1), what)
}

// appendNullable writes the length plus one, then the bytes. So nil (0) differs from empty (1).
func appendNullable(dst, b []byte) []byte {
	if b == nil {
		return append(dst, 0)
	}
	dst = binary.AppendUvarint(dst, uint64(len(b))+1)
	return append(dst, b...)
}
