package avrorows

import (
	"encoding/binary"
	"errors"
)

// Bounds for the nesting and the number of the values in one datum. Some values take no bytes, so the
// size of the data bounds neither.
const maxDepth, maxValues = 256, 1 << 28

var errMalformed = errors.New("the data does not match its Avro schema")

// cursor finds the bounds of values in Avro's binary encoding, without decoding them. After its first
// error it reads nothing.
type cursor struct {
	data   []byte
	values int
	err    error
}

func (c *cursor) fail() { c.data, c.err = nil, errMalformed }

func (c *cursor) long() int64 {
	n, size := binary.Varint(c.data)
	if size <= 0 {
		c.fail()
		return 0
	}
	c.data = c.data[size:]
	return n
}

func (c *cursor) take(size int64) (taken []byte) {
	if size < 0 || size > int64(len(c.data)) {
		c.fail()
		return nil
	}
	taken, c.data = c.data[:size], c.data[size:]
	return taken
}

// branch reads the index of a union.
func (c *cursor) branch(union *node) int {
	i := c.long()
	if i < 0 || i >= int64(len(union.parts)) {
		c.fail()
		return 0
	}
	return int(i)
}

// cut returns the bytes of the next value.
func (c *cursor) cut(n *node) []byte {
	before := c.data
	c.skip(n, 0)
	return before[:len(before)-len(c.data)]
}

func (c *cursor) skip(n *node, depth int) {
	if c.values++; c.values > maxValues || depth > maxDepth || c.err != nil {
		c.fail()
		return
	}
	switch n.Type {
	case "int", "long", "enum":
		c.long()
	case "string", "bytes":
		c.take(c.long())
	case "union":
		if i := c.branch(n); c.err == nil {
			c.skip(n.parts[i], depth)
		}
	case "double":
		c.take(8)
	case "float":
		c.take(4)
	case "boolean":
		c.take(1)
	case "fixed":
		c.take(int64(n.Size))
	case "record", "error":
		for _, field := range n.parts {
			c.skip(field, depth+1)
		}
	case "array", "map":
		c.items(func() {
			if n.Type == "map" {
				c.take(c.long())
			}
			c.skip(n.parts[0], depth+1)
		})
	}
}

// items calls read for each item of an array or a map.
func (c *cursor) items(read func()) {
	for count := c.long(); count != 0; count = c.long() {
		if count < 0 { // the size of the block follows
			count = -count
			c.long()
		}
		for ; count > 0 && c.err == nil; count-- {
			read()
		}
	}
}

func appendSized(dst, content []byte) []byte {
	return append(binary.AppendVarint(dst, int64(len(content))), content...)
}

func appendIndex(dst []byte, i int) []byte { return binary.AppendVarint(dst, int64(i)) }

// Origin returns the first three fields of a datum that stores a Kafka record as it is.
func Origin(datum []byte) (topic string, partition int32, offset int64) {
	c := cursor{data: datum}
	return string(c.take(c.long())), int32(c.long()), c.long()
}
