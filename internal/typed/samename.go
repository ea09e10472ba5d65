package typed

import "encoding/binary"

// SameName is bytes.Equal for the names of fields. Every record compares each of its names with an
// earlier record's, and for the usual lengths, two overlapping words are quicker than a call into the runtime.
func SameName(a, b []byte) bool {
	switch n, order := len(a), binary.LittleEndian; {
	case n != len(b):
		return false
	case n < 4 || n > 16:
		return string(a) == string(b)
	case n <= 8:
		return order.Uint32(a) == order.Uint32(b) && order.Uint32(a[n-4:]) == order.Uint32(b[n-4:])
	default:
		return order.Uint64(a) == order.Uint64(b) && order.Uint64(a[n-8:]) == order.Uint64(b[n-8:])
	}
}
