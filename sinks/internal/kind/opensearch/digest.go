package opensearch

import (
	"bytes"

	"github.com/cespare/xxhash/v2"

	"forebay/internal/readback"
	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
)

// digester hashes documents. Spaces, escapes and the order of fields play no part, because the
// server changes them when it writes a document anew.
type digester struct {
	// levels has the open list or object of each depth.
	levels []level
	digest readback.Digest
	text   []byte
}

// level sums up the members so far.
type level struct{ sum, count uint64 }

// of goes by the bytes of a document that the scanner does not take.
func (d *digester) of(document []byte) uint64 {
	clear(d.levels)
	if _, err := jsonscan.Walk(document, d); err != nil {
		return xxhash.Sum64(document)
	}
	return d.levels[0].sum
}

// Visit implements [jsonscan.Visitor].
func (d *digester) Visit(name []byte, v typed.Value, depth int) error {
	for len(d.levels) < depth+2 {
		d.levels = append(d.levels, level{})
	}
	outer := &d.levels[depth]
	if name == nil {
		d.digest.Number(0, outer.count)
	} else {
		d.digest.Bytes(0, name)
	}
	switch {
	case v.Class == typed.JSON:
		d.digest.Number(v.Bytes[0], d.levels[depth+1].sum)
		d.levels[depth+1] = level{}
	case v.Class == typed.Decimal && bytes.Contains(v.Bytes, []byte(".")) && !bytes.ContainsAny(v.Bytes, "eE"):
		d.digest.Bytes(byte(v.Class), bytes.TrimRight(v.Bytes, "0"))
	default:
		d.text = v.AppendText(d.text[:0])
		d.digest.Bytes(byte(v.Class), d.text)
	}
	outer.sum += d.digest.Take()
	outer.count++
	return nil
}
