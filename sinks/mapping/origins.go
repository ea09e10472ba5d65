package mapping

import (
	"maps"
	"slices"
	"unsafe"

	"forebay/internal/typed"
	"forebay/sinks/internal/transform"
)

// originBytes is the charge for one noted origin.
const originBytes = 64

// origin describes where in the record an object of the interpreter comes from. Expressions pass
// maps on without copying them, so the address of its map identifies an object, even after filter
// or let.
type origin struct {
	// schema is nil if nothing describes the object. place is nil without transforms, and for an object
	// that is not from the record's value.
	schema *typed.Schema
	place  *transform.Place
}

// noteDecoded records the origins within a key, a value or a header after it is first decoded.
func (r *evaluation) noteDecoded(d *decoding, from encoded) error {
	switch {
	case !r.tracksOrigins:
		return nil
	case from.data == view(r.rec.Value):
		return r.noteRecord(d.Value, d.schema.Describe(d.Decoded))
	}
	return r.noteOrigins(d.Value, origin{schema: d.schema.Describe(d.Decoded)})
}

// noteRecord records the origins within the record's whole value. Under "unwrap", paths begin at
// the row inside the envelope.
func (r *evaluation) noteRecord(value any, schema *typed.Schema) error {
	object, _ := value.(map[string]any)
	if _, hasSchema := object["schema"]; r.unwrap != "" && hasSchema && object["payload"] != nil {
		value = object["payload"]
		schema = nil
		object, _ = value.(map[string]any)
	}
	if r.unwrap != unwrapDebezium {
		return r.noteOrigins(value, r.rootOrigin(schema))
	}
	for _, side := range []string{"before", "after"} {
		if err := r.noteOrigins(object[side], r.rootOrigin(schema.Member(0, []byte(side)))); err != nil {
			return err
		}
	}
	return nil
}

func (r *evaluation) rootOrigin(schema *typed.Schema) origin {
	if r.transformer == nil {
		return origin{schema: schema}
	}
	return origin{schema, r.transformer.Root()}
}

// noteOrigins records the origin of each object within a value.
func (r *evaluation) noteOrigins(value any, from origin) error {
	if from == (origin{}) {
		return nil
	}
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			if err := r.noteOrigins(element, origin{from.schema.Element(), from.place}); err != nil {
				return err
			}
		}
	case map[string]any:
		if r.origins == nil {
			r.origins = map[unsafe.Pointer]origin{}
		}
		r.origins[addressOf(value)] = from
		for name, member := range value {
			if err := r.noteMember(value, from, name, member); err != nil {
				return err
			}
		}
		return r.account.PayBytes(originBytes)
	}
	return nil
}

func (r *evaluation) noteMember(object map[string]any, from origin, name string, member any) error {
	_, isList := member.([]any)
	_, isObject := member.(map[string]any)
	if !isList && !isObject {
		return nil
	}
	raw := typed.OfText(name).Bytes
	inner := origin{schema: from.schema.Member(0, raw)}
	if from.place != nil {
		inner.place = r.transformer.Member(from.place, raw, inner.schema, func(sibling string) bool {
			_, has := object[sibling]
			return has
		})
	}
	return r.noteOrigins(member, inner)
}

// memberNames returns the names of an object's members in the order of its schema, followed by any
// other names in sorted order.
func memberNames(object map[string]any, schema *typed.Schema) []string {
	names := make([]string, 0, len(object))
	for _, member := range schema.Members() {
		if _, has := object[member.Name]; has {
			names = append(names, member.Name)
		}
	}
	if len(names) == len(object) {
		return names
	}
	described := len(names)
	for _, name := range slices.Sorted(maps.Keys(object)) {
		if described == 0 || schema.Member(0, []byte(name)) == nil {
			names = append(names, name)
		}
	}
	return names
}
