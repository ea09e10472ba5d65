package avrorows

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"forebay/internal/typed"
)

// maxTextBytes bounds the text of one datum. Some values take no bytes in Avro.
const maxTextBytes = 256 << 20

// Field is a field of a datum, as text for people.
type Field struct {
	Name string
	// Text is "null" for nil. Strings and bytes are quoted.
	Text string
}

// Fields returns the fields of a datum in their order. The text of a value does not show the branch of a
// union or the width of a number, and the entries of a map are sorted.
func (s *Schema) Fields(datum []byte) (fields []Field, err error) {
	root, c := s.root(), speller{cursor: cursor{data: datum}}
	if root.Type == "union" { // Kafka Connect writes an optional struct so
		if i := c.branch(root); c.err == nil {
			root = root.parts[i]
		}
	}
	if !root.isRecord() {
		return nil, errors.New("the datum is not a record")
	}
	for i := range root.Fields {
		fields = append(fields, Field{root.Fields[i].Name, c.text(root.parts[i], 1)})
	}
	return fields, c.err
}

// speller reads values as text.
type speller struct {
	cursor
	size int
}

func (c *speller) text(n *node, depth int) string {
	if depth > maxDepth || c.size > maxTextBytes || c.err != nil {
		c.fail()
		return ""
	}
	var parts []string
	switch n.Type {
	case "union":
		if i := c.branch(n); c.err == nil {
			return c.text(n.parts[i], depth)
		}
	case "record", "error":
		for i := range n.Fields {
			parts = append(parts, n.Fields[i].Name+"="+c.text(n.parts[i], depth+1))
		}
		return c.counted("{" + strings.Join(parts, " ") + "}")
	case "array":
		c.items(func() { parts = append(parts, c.text(n.parts[0], depth+1)) })
		return c.counted("[" + strings.Join(parts, ",") + "]")
	case "map":
		c.items(func() { parts = append(parts, strconv.Quote(string(c.take(c.long())))+":"+c.text(n.parts[0], depth+1)) })
		slices.Sort(parts)
		return c.counted("{" + strings.Join(parts, ",") + "}")
	}
	if raw := c.cut(n); c.err == nil {
		return c.counted(scalarText(n, raw))
	}
	return ""
}

func (c *speller) counted(text string) string {
	const stringBytes = 16
	c.size += stringBytes + len(text)
	return text
}

// scalarText takes the bytes that [cursor.cut] has found for a value.
func scalarText(n *node, raw []byte) string {
	number, size := binary.Varint(raw)
	logical, _ := n.Props["logicalType"].(string)
	switch n.Type {
	case "null":
		return "null"
	case "boolean":
		return strconv.FormatBool(raw[0] == 1)
	case "float":
		return strconv.FormatFloat(float64(math.Float32frombits(binary.LittleEndian.Uint32(raw))), 'g', -1, 32)
	case "double":
		return strconv.FormatFloat(math.Float64frombits(binary.LittleEndian.Uint64(raw)), 'g', -1, 64)
	case "enum":
		if number >= 0 && number < int64(len(n.Symbols)) {
			return strconv.Quote(n.Symbols[number])
		}
		return strconv.FormatInt(number, 10)
	case "int", "long":
		return numberText(logical, number)
	case "string", "bytes":
		raw = raw[size:]
	}
	if scale, _ := n.Props["scale"].(int64); logical == "decimal" && n.Type != "string" && len(raw) > 0 {
		if digits, err := typed.AppendUnscaled(nil, raw, int(scale)); err == nil {
			return string(digits)
		}
	}
	if logical == "uuid" && n.Type == "fixed" && len(raw) == 16 {
		return fmt.Sprintf(`"%x-%x-%x-%x-%x"`, raw[:4], raw[4:6], raw[6:8], raw[8:10], raw[10:])
	}
	return strconv.Quote(string(raw))
}

func numberText(logical string, n int64) string {
	layout := time.RFC3339Nano
	logical, isLocal := strings.CutPrefix(logical, "local-")
	if isLocal {
		layout = strings.TrimSuffix(layout, "Z07:00")
	}
	switch logical {
	case "date":
		return string((&typed.Value{Class: typed.Date, Int: n}).AppendText(nil))
	case "time-millis":
		return string((&typed.Value{Class: typed.Clock, Int: 1000 * n}).AppendText(nil))
	case "time-micros":
		return string((&typed.Value{Class: typed.Clock, Int: n}).AppendText(nil))
	case "timestamp-millis":
		return time.UnixMilli(n).UTC().Format(layout)
	case "timestamp-micros":
		return time.UnixMicro(n).UTC().Format(layout)
	case "timestamp-nanos":
		return time.Unix(0, n).UTC().Format(layout)
	}
	return strconv.FormatInt(n, 10)
}
