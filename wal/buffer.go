package wal

import (
	"reflect"
	"unsafe"

	"github.com/tidwall/wal"
)

// lendAfter is how many bytes a log writes before it allocates the buffer. An idle log needs none.
const lendAfter = 256 << 10

// buffer is the memory in which the library keeps the last segment.
//
// On its own the library starts each segment with an empty slice and grows it by a quarter at a
// time. That allocates five bytes and copies four for each byte written. We never read through the
// library, so one buffer can serve all segments in turn.
//
// The library has no option for this, so buffer finds the fields by reflection. If a new version
// has other fields, the library allocates as usual and TestOneBufferForAllSegments fails. The
// caller of each method holds Log.store.
type buffer struct {
	spare []byte
	size  int
	// written counts the bytes that were given to the library since the log was opened.
	written int64
	// lib is the open library, or nil if its fields are not as expected. lent points to the
	// library's field that holds the buffer.
	lib                 *wal.Log
	segmentsAt, bytesAt uintptr
	lent                *[]byte
}

// libraryFields returns the offsets of the library's segments and of a segment's bytes. known is
// false if either field is not as expected.
func libraryFields() (segmentsAt, bytesAt uintptr, known bool) {
	segments, ok := reflect.TypeFor[wal.Log]().FieldByName("segments")
	if !ok || segments.Type.Kind() != reflect.Slice || segments.Type.Elem().Kind() != reflect.Pointer {
		return 0, 0, false
	}
	segment := segments.Type.Elem().Elem()
	if segment.Kind() != reflect.Struct {
		return 0, 0, false
	}
	bytes, ok := segment.FieldByName("ebuf")
	return segments.Offset, bytes.Offset, ok && bytes.Type == reflect.TypeFor[[]byte]()
}

// opened switches to a newly opened library, whose segments end at size bytes.
func (b *buffer) opened(lib *wal.Log, size int) {
	b.takeBack()
	b.lib, b.size = nil, size+writeBytes
	var known bool
	if b.segmentsAt, b.bytesAt, known = libraryFields(); known {
		b.lib = lib
	}
}

// lend gives the buffer to the library's last segment. It is called before each write of n bytes.
func (b *buffer) lend(n int64) {
	b.written += n
	if b.lib == nil || b.written < lendAfter {
		return
	}
	segments := *(*[]unsafe.Pointer)(unsafe.Add(unsafe.Pointer(b.lib), b.segmentsAt))
	last := (*[]byte)(unsafe.Add(segments[len(segments)-1], b.bytesAt))
	if cap(*last) >= b.size {
		return
	}
	b.takeBack()
	if b.spare == nil {
		b.spare = make([]byte, 0, b.size)
	}
	*last = append(b.spare, *last...)
	b.spare, b.lent = nil, last
}

// takeBack takes the buffer from a segment that has ended. The library may have dropped or
// outgrown it, and then there is nothing to take.
func (b *buffer) takeBack() {
	if b.lent != nil && cap(*b.lent) == b.size {
		b.spare = (*b.lent)[:0]
		*b.lent = nil
	}
	b.lent = nil
}
