package registry

import (
	"errors"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"forebay/internal/typed"
	"forebay/sinks/internal/envelope"
)

// maxOccurrences bounds the encoded fields that are held at once, which take about valueBytes each.
const maxOccurrences = envelope.MaxGrowth / valueBytes

// occurrence is one encoded value of a field. A field may occur any number of times, in any order.
type occurrence struct {
	wire   protowire.Type
	number uint64
	bytes  []byte
	// next is the index of the field's next occurrence, or 0.
	next int
}

// chain has the indexes of a field's first and last occurrence, or is zero.
type chain struct{ first, last int }

// protobufWriter reads Protobuf's scalars as typed values, and writes its lists, messages and maps as
// JSON. It gives the values that the library gives to expressions, without building a tree.
type protobufWriter struct {
	out     []byte
	logical *envelope.Logical
	// watcher may be nil.
	watcher UnknownFieldWatcher
	// occurrences and chains are stacks, with a part for each open message. The first occurrence is not
	// used.
	occurrences []occurrence
	chains      []chain
}

// opened is a message whose fields have been found.
type opened struct {
	*messagePlan
	// chains is the index of its first chain, and occurrences that of its first occurrence.
	chains, occurrences int
	depth               int
}

// open finds the occurrences of each field. The caller must close the message.
func (w *protobufWriter) open(plan *messagePlan, data []byte, depth int) (opened, error) {
	m := opened{plan, len(w.chains), len(w.occurrences), depth}
	if depth > maxDepth {
		return m, errTooDeep
	}
	w.chains = slices.Grow(w.chains, len(plan.fields))[:m.chains+len(plan.fields)]
	clear(w.chains[m.chains:])
	for i := -1; len(data) > 0; {
		number, o, size := consumeField(data)
		if size < 0 {
			return m, errMalformed
		}
		data = data[size:]
		if i = plan.indexOf(number, i); i >= 0 {
			if err := w.add(m, i, o); err != nil {
				return m, inField(plan.fields[i].name, err)
			}
		} else if w.watcher != nil {
			w.watcher.UnknownField(plan.fullName, int(number))
		}
	}
	return m, nil
}

func (w *protobufWriter) close(m opened) {
	w.chains, w.occurrences = w.chains[:m.chains], w.occurrences[:m.occurrences]
}

// consumeField reads a tag and its value. The size is negative if they are malformed.
func consumeField(data []byte) (number protowire.Number, o occurrence, size int) {
	number, wire, tag := protowire.ConsumeTag(data)
	if tag < 0 || !number.IsValid() {
		return 0, o, -1
	}
	if wire == protowire.StartGroupType {
		o.wire = wire
		o.bytes, size = protowire.ConsumeGroup(number, data[tag:])
	} else {
		o, size = consumeValue(wire, data[tag:])
	}
	if size < 0 {
		return 0, o, -1
	}
	return number, o, tag + size
}

func consumeValue(wire protowire.Type, data []byte) (o occurrence, size int) {
	switch o.wire = wire; wire {
	case protowire.VarintType:
		o.number, size = protowire.ConsumeVarint(data)
	case protowire.Fixed32Type:
		var n uint32
		n, size = protowire.ConsumeFixed32(data)
		o.number = uint64(n)
	case protowire.Fixed64Type:
		o.number, size = protowire.ConsumeFixed64(data)
	case protowire.BytesType:
		o.bytes, size = protowire.ConsumeBytes(data)
	default:
		size = -1
	}
	return o, size
}

func (f *fieldPlan) isPacked(o *occurrence) bool {
	return f.isList && o.wire == protowire.BytesType && f.wire != o.wire && f.wire != protowire.StartGroupType
}

// add appends an occurrence to its field's chain. It unsets the other fields of a oneof.
func (w *protobufWriter) add(m opened, i int, o occurrence) error {
	f, chains, at := &m.fields[i], w.chains[m.chains:], len(w.occurrences)
	switch {
	case o.wire != f.wire && !f.isPacked(&o):
		return errOtherWireType
	case at > maxOccurrences:
		return envelope.ErrTooLarge
	}
	for _, other := range f.oneof {
		if other != i {
			chains[other] = chain{}
		}
	}
	w.occurrences = append(w.occurrences, o)
	if c := &chains[i]; c.first == 0 {
		*c = chain{at, at}
	} else {
		w.occurrences[c.last].next, c.last = at, at
	}
	return nil
}

var errRequired = errors.New("the field is required, but is missing from the message")

// field reads the value of a message's field. A nested value is the end of out.
func (w *protobufWriter) field(m opened, i int, v *typed.Value) (err error) {
	f, c, start := &m.fields[i], w.chains[m.chains+i], len(w.out)
	switch {
	case f.isMap:
		err = w.writeMap(f, c, m.depth)
	case f.isList:
		err = w.writeList(f, c, m.depth)
	case c.first == 0 && f.isRequired:
		return errRequired
	case c.first == 0 && f.within != nil:
		return w.oneof(m, f.within, v)
	case c.first == 0:
		*v = f.unset
		return nil
	case f.message != nil:
		return w.message(f.message, w.merged(c), v, m.depth+1)
	default:
		return f.scalar(&w.occurrences[c.last], v)
	}
	*v = w.writtenSince(start)
	return err
}

func (w *protobufWriter) writtenSince(start int) typed.Value {
	return typed.Value{Class: typed.JSON, Checked: true, Bytes: w.out[start:len(w.out):len(w.out)]}
}

// merged joins the occurrences of a message, which is how Protobuf merges them.
func (w *protobufWriter) merged(c chain) (data []byte) {
	if c.first == c.last {
		return w.occurrences[c.first].bytes
	}
	for at := c.first; at != 0; at = w.occurrences[at].next {
		data = append(data, w.occurrences[at].bytes...)
	}
	return data
}

// finish appends a value that has just been read, unless it is nested and so has been appended.
func (w *protobufWriter) finish(v *typed.Value, err error) error {
	if err == nil && v.Class != typed.JSON {
		w.out = envelope.AppendJSON(w.out, v)
	}
	if err == nil && len(w.out) > envelope.MaxGrowth {
		return envelope.ErrTooLarge
	}
	return err
}

// message reads a message as one value.
func (w *protobufWriter) message(plan *messagePlan, data []byte, v *typed.Value, depth int) error {
	m, err := w.open(plan, data, depth)
	defer w.close(m)
	if err != nil {
		return err
	}
	if plan.known != knownNot {
		return w.plain(m, v)
	}
	start := len(w.out)
	w.out = append(w.out, '{')
	for i := range m.members {
		w.out = envelope.AppendName(w.out, bytesOf(m.fields[i].name))
		if err := w.finish(v, w.field(m, i, v)); err != nil {
			return inField(m.fields[i].name, err)
		}
	}
	w.out = append(w.out, '}')
	*v = w.writtenSince(start)
	return nil
}

func (w *protobufWriter) writeList(f *fieldPlan, c chain, depth int) (err error) {
	w.out = append(w.out, '[')
	for at := c.first; at != 0 && err == nil; at = w.occurrences[at].next {
		o := w.occurrences[at]
		if !f.isPacked(&o) {
			err = w.writeElement(f, &o, depth)
			continue
		}
		for packed := o.bytes; len(packed) > 0 && err == nil; {
			element, size := consumeValue(f.wire, packed)
			if size < 0 {
				return errMalformed
			}
			packed, err = packed[size:], w.writeElement(f, &element, depth)
		}
	}
	w.out = append(w.out, ']')
	return err
}

func (w *protobufWriter) writeElement(f *fieldPlan, o *occurrence, depth int) error {
	if w.out[len(w.out)-1] != '[' {
		w.out = append(w.out, ',')
	}
	var v typed.Value
	if f.message != nil {
		return w.finish(&v, w.message(f.message, o.bytes, &v, depth+1))
	}
	return w.finish(&v, f.scalar(o, &v))
}

// The indexes of the fields of a map's entry.
const entryKey, entryValue = 0, 1

type mapEntry struct {
	key  string
	data []byte
}

// writeMap sorts the entries by their keys. The last entry of a key counts.
func (w *protobufWriter) writeMap(f *fieldPlan, c chain, depth int) error {
	var entries []mapEntry
	for at := c.first; at != 0; at = w.occurrences[at].next {
		var key typed.Value
		data := w.occurrences[at].bytes
		if err := w.entryField(f.message, data, entryKey, &key, depth+1); err != nil {
			return err
		}
		entries = append(entries, mapEntry{string(key.AppendText(nil)), data})
	}
	slices.SortStableFunc(entries, func(a, b mapEntry) int { return strings.Compare(a.key, b.key) })
	w.out = append(w.out, '{')
	for i, e := range entries {
		if i+1 < len(entries) && entries[i+1].key == e.key {
			continue
		}
		var v typed.Value
		w.out = envelope.AppendName(w.out, bytesOf(e.key))
		if err := w.finish(&v, w.entryField(f.message, e.data, entryValue, &v, depth+1)); err != nil {
			return err
		}
	}
	w.out = append(w.out, '}')
	return nil
}

// entryField reads the key or the value of a map's entry. A missing message counts as an empty one.
func (w *protobufWriter) entryField(entry *messagePlan, data []byte, i int, v *typed.Value, depth int) error {
	m, err := w.open(entry, data, depth)
	defer w.close(m)
	switch f := &entry.fields[i]; {
	case err != nil:
		return err
	case f.message != nil:
		return w.message(f.message, w.merged(w.chains[m.chains+i]), v, depth+1)
	}
	return w.field(m, i, v)
}

func (f *fieldPlan) scalar(o *occurrence, v *typed.Value) error {
	switch n := o.number; f.kind {
	case protoreflect.StringKind:
		if !utf8.Valid(o.bytes) {
			return errNotUTF8
		}
		*v = typed.Value{Class: typed.Text, Checked: true, Bytes: slices.Clip(o.bytes)}
	case protoreflect.BytesKind:
		*v = typed.Value{Class: typed.Bytes, Bytes: slices.Clip(o.bytes)}
	case protoreflect.BoolKind:
		*v = typed.OfBool(n != 0)
	case protoreflect.EnumKind:
		*v = f.symbol(protoreflect.EnumNumber(n))
	case protoreflect.DoubleKind:
		*v = typed.Value{Class: typed.Float, Float: math.Float64frombits(n)}
	case protoreflect.FloatKind:
		*v = typed.Value{Class: typed.Float, Float: widen(math.Float32frombits(uint32(n)))}
	case protoreflect.Int32Kind, protoreflect.Sfixed32Kind:
		*v = ofInt(int64(int32(n)))
	case protoreflect.Sint32Kind:
		*v = ofInt(protowire.DecodeZigZag(n & math.MaxUint32))
	case protoreflect.Sint64Kind:
		*v = ofInt(protowire.DecodeZigZag(n))
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		*v = ofUint(n & math.MaxUint32)
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		*v = ofUint(n)
	default:
		*v = ofInt(int64(n))
	}
	return nil
}
