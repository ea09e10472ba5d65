package state

import (
	"encoding/binary"
	"errors"
	"fmt"

	"forebay/internal/record"
)

// ErrVersion says that an entry or a snapshot was written by a version of
// Forebay that this one does not know.
var ErrVersion = errors.New("unknown format version")

// FormatError says why bytes are not a valid entry or snapshot.
type FormatError struct {
	What   string
	Offset int
}

func (e *FormatError) Error() string {
	return fmt.Sprintf("state: %s at byte %d", e.What, e.Offset)
}

// coder writes or reads a sequence of fields. Each structure lists its fields in one function,
// which serves both directions. Integers are varints, zigzag if signed. Strings and lists begin
// with their length. A reader keeps its first error, and reads every later field as zero.
type coder struct {
	buf     []byte // written so far, or the whole input
	off     int    // the read position
	reading bool
	err     error
	version byte              // the version of the entry being read
	names   map[string]string // lets equal short strings share memory when reading
}

func (c *coder) fail(what string) {
	if c.err == nil {
		c.err = &FormatError{What: what, Offset: c.off}
	}
}

func (c *coder) u64(v *uint64) {
	if !c.reading {
		c.buf = binary.AppendUvarint(c.buf, *v)
		return
	}
	*v = 0
	if c.err != nil {
		return
	}
	x, n := binary.Uvarint(c.buf[c.off:])
	if n <= 0 {
		c.fail("invalid number")
		return
	}
	c.off += n
	*v = x
}

func (c *coder) i64(v *int64) {
	u := uint64(*v)<<1 ^ uint64(*v>>63)
	c.u64(&u)
	if c.reading {
		*v = int64(u>>1) ^ -int64(u&1)
	}
}

func (c *coder) u32(v *uint32) {
	u := uint64(*v)
	c.u64(&u)
	if !c.reading {
		return
	}
	if u > 1<<32-1 {
		c.fail("number too large")
	}
	*v = uint32(u)
}

func (c *coder) i32(v *int32) {
	i := int64(*v)
	c.i64(&i)
	if !c.reading {
		return
	}
	if int64(int32(i)) != i {
		c.fail("number too large")
	}
	*v = int32(i)
}

func (c *coder) bool(v *bool) {
	var u uint64
	if *v {
		u = 1
	}
	c.u64(&u)
	if !c.reading {
		return
	}
	if u > 1 {
		c.fail("invalid boolean")
	}
	*v = u == 1
}

// next reads n bytes. They alias the input.
func (c *coder) next(n uint64) []byte {
	if c.err != nil {
		return nil
	}
	if n > uint64(len(c.buf)-c.off) {
		c.fail("length exceeds the remaining data")
		return nil
	}
	b := c.buf[c.off : c.off+int(n)]
	c.off += int(n)
	return b
}

func (c *coder) id(v *[16]byte) {
	if !c.reading {
		c.buf = append(c.buf, v[:]...)
		return
	}
	*v = [16]byte{}
	copy(v[:], c.next(16))
}

func (c *coder) str(v *string) {
	n := uint64(len(*v))
	c.u64(&n)
	if !c.reading {
		c.buf = append(c.buf, *v...)
		return
	}
	b := c.next(n)
	if s, ok := c.names[string(b)]; ok {
		*v = s
		return
	}
	*v = string(b)
	if c.names != nil && len(b) <= 256 && len(c.names) < 4096 {
		c.names[*v] = *v
	}
}

// reason codes a string, and clips it to maxReason bytes when it writes.
func (c *coder) reason(v *string) {
	if c.reading {
		c.str(v)
		return
	}
	s := clip(*v)
	c.str(&s)
}

func clip(s string) string { return record.Clip(s, maxReason) }

func (c *coder) bytes(v *[]byte) {
	n := uint64(len(*v))
	c.u64(&n)
	if !c.reading {
		c.buf = append(c.buf, *v...)
		return
	}
	*v = nil
	if b := c.next(n); len(b) > 0 {
		*v = append([]byte(nil), b...)
	}
}

// count codes the length of a list whose items take at least one byte each.
func (c *coder) count(n int) int {
	u := uint64(n)
	c.u64(&u)
	if !c.reading {
		return n
	}
	if u > uint64(len(c.buf)-c.off) {
		c.fail("list length exceeds the remaining data")
		return 0
	}
	return int(u)
}

// list codes a slice item by item. A reader grows the slice as the items come, so a false length
// cannot make it allocate much.
func list[T any](c *coder, s *[]T, item func(*coder, *T)) {
	n := c.count(len(*s))
	if !c.reading {
		for i := range *s {
			item(c, &(*s)[i])
		}
		return
	}
	*s = nil
	if n == 0 || c.err != nil {
		return
	}
	out := make([]T, 0, min(n, 64))
	for range n {
		var v T
		item(c, &v)
		if c.err != nil {
			return
		}
		out = append(out, v)
	}
	*s = out
}

func codeU64(c *coder, v *uint64) { c.u64(v) }

// ascending codes a list of ascending numbers by their differences.
func (c *coder) ascending(s *[]uint64) {
	last := uint64(0)
	list(c, s, func(c *coder, v *uint64) {
		d := *v - last
		c.u64(&d)
		if c.reading {
			*v = last + d
		}
		last = *v
	})
}
