package registry

import (
	"bytes"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks"
)

// maxViews bounds the versions that a Reader remembers. Each keeps its schema in memory.
const maxViews = 16

// Reader compares the schemas of records with the one that gives a sink its columns, once for each
// version. One goroutine uses it at a time.
type Reader struct {
	of    *shape
	codec codec
	// known has the names of the schema's fields. own has those of further columns, in lower case.
	known, own map[string]bool
	// hidden has the folded names and ids of the fields that [Reader.Hide] has named.
	hidden map[string]bool
	views  map[*shape]*view
}

// view is what sets one version apart from that of the columns.
type view struct {
	unused []sinks.Field
	fills  avroFills
}

// NewReader returns a Reader for the schema of a column. own names the columns that the mapping
// adds. A field with such a name counts as used.
func NewReader(c *Column, own []string) *Reader {
	r := &Reader{of: c.of, codec: c.codec, known: map[string]bool{}, own: map[string]bool{}, views: map[*shape]*view{}}
	for _, f := range c.of.fields {
		r.known[f.name] = true
	}
	for _, name := range own {
		r.own[strings.ToLower(name)] = true
	}
	return r
}

// Hide keeps a field of the schema out of [Reader.AppendUnused] under any other name: one that
// differs only in case or underscores, an Avro alias, or one with its Protobuf number. Call it
// before the first record.
func (r *Reader) Hide(name string) {
	if r.hidden == nil {
		r.hidden = map[string]bool{}
	}
	r.hidden[typed.Fold(name)] = true
	// A number may have passed to another field. If it has not, the view counts its field as used.
	if i := r.of.index(name); i >= 0 && !r.of.fields[i].isNumbered() {
		for _, id := range r.of.fields[i].ids {
			r.hidden[typed.Fold(id)] = true
		}
	}
}

func (r *Reader) hides(nameOrID string) bool {
	return len(r.hidden) > 0 && r.hidden[typed.Fold(nameOrID)]
}

func (r *Reader) view(d Decoded) *view {
	if v := r.views[d.shape]; v != nil {
		return v
	}
	v, used := new(view), map[int]bool{}
	for i := range r.of.fields {
		used[d.shape.find(r.of, i)] = true
	}
	for i, f := range d.shape.fields {
		if !used[i] && !slices.ContainsFunc(f.ids, r.hides) {
			v.unused = r.appendName(v.unused, f.name)
		}
	}
	if columns, ok := r.codec.(*avroCodec); ok && d.avro != nil {
		v.fills = d.avro.fillsFrom(columns)
	}
	if len(r.views) == maxViews {
		clear(r.views)
	}
	r.views[d.shape] = v
	return v
}

func (r *Reader) appendName(dst []sinks.Field, name string) []sinks.Field {
	if r.hides(name) || (len(r.own) > 0 && r.own[strings.ToLower(name)]) {
		return dst
	}
	return append(dst, sinks.Field{Name: typed.OfText(name).Bytes})
}

// WithDefaults gives the records nested in d the defaults of the fields that they lack. It decodes
// again if there are any, because expressions see d as it was written. d has the columns' format.
func (r *Reader) WithDefaults(d Decoded, host Host) (Decoded, error) {
	if d.shape == nil {
		return d, nil
	}
	if fills := r.view(d).fills; len(fills) > 0 {
		return d.avro.read(avroReader{data: d.payload, host: host, fills: fills})
	}
	return d, nil
}

// AppendUnused appends the fields of d that the schema of the columns lacks, without their values.
func (r *Reader) AppendUnused(dst []sinks.Field, d Decoded) []sinks.Field {
	if d.shape != nil {
		return append(dst, r.view(d).unused...)
	}
	first := len(dst)
	members, _ := d.Value.(map[string]any)
	for name := range members {
		if !r.known[name] {
			dst = r.appendName(dst, name)
		}
	}
	slices.SortFunc(dst[first:], func(a, b sinks.Field) int { return bytes.Compare(a.Name, b.Name) })
	return dst
}
