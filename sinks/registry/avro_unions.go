package registry

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/twmb/avro"

	"forebay/internal/typed/colkind"
	"forebay/sinks/registry/internal/avrofile"
)

// The members that name the branch of a union. A key has its own, because its fields join those of the
// value in one row.
const valueTag, keyTag = "_avro_type", "_avro_key_type"

// kindTag is a type that takes no bytes, and whose value is its only name.
const kindTag = "tag"

// unions describes the unions of a schema other than its optional types.
type unions struct {
	// amongRecords and within each describe the first two branches that give the same values, or are "".
	// amongRecords is about the records of the top-level union, and within about all other branches.
	amongRecords, within string
}

func (s *Schema) ambiguousUnion(knowsType bool) string {
	switch {
	case s.unions == nil:
		return ""
	case knowsType || s.unions.amongRecords == "":
		return s.unions.within
	}
	return s.unions.amongRecords
}

// findUnions returns nil if there are none within t.
func (t *avroType) findUnions() (u *unions) {
	t.eachUnion(func(union *avroType, place string) {
		u = cmp.Or(u, new(unions))
		for i, a := range union.parts {
			for _, b := range union.parts[i+1:] {
				found, isAlike := &u.within, looksAlike(a, b)
				if union == t && a.isPlainRecord() && b.isPlainRecord() {
					found, isAlike = &u.amongRecords, a.fitsRowOf(b) && b.fitsRowOf(a)
				}
				if isAlike && *found == "" {
					*found = fmt.Sprintf("the branches %s and %s of the Avro union %s", a.name, b.name, place)
				}
			}
		}
	})
	return u
}

// eachUnion visits each union within t other than an optional type, after the types within that union.
// place says where the union is.
func (t *avroType) eachUnion(visit func(union *avroType, place string)) {
	seen := map[*avroType]bool{}
	var walk func(t *avroType, place string)
	walk = func(t *avroType, place string) {
		if seen[t] {
			return
		}
		seen[t] = true
		for i, part := range t.parts {
			if t.kind == "record" {
				place = fmt.Sprintf("in field %q of %s", t.names[i], t.name)
			}
			walk(part, place)
		}
		if _, nullable := t.withoutNull(); t.kind == "union" && (!nullable || len(t.parts) > 2) {
			visit(t, place)
		}
	}
	walk(t, "at the top of the schema")
}

func (t *avroType) isPlainRecord() bool { return t.kind == "record" && !t.isEncoded }

// jsonType returns the type that a value has in JSON.
func (t *avroType) jsonType() string {
	switch {
	case t.isPlainRecord(), t.kind == "map", t.logical == "duration":
		return "object"
	case t.kind == "null", t.kind == "boolean", t.kind == "array":
		return t.kind
	}
	kind := t.columnKind()
	if t.meaning != nil {
		kind = t.meaning.Kind()
	}
	if isNumber(kind) {
		return "number"
	}
	return "string"
}

// isNumber reports whether the values of a kind of column are numbers in JSON.
func isNumber(kind string) bool {
	switch colkind.Of(kind) {
	case colkind.Int32, colkind.Int, colkind.Uint, colkind.Float, colkind.Decimal:
		return true
	case colkind.SizedDecimal:
		_, _, ok := colkind.DigitsOf(kind)
		return ok
	case colkind.Unknown, colkind.Any, colkind.Bool, colkind.String, colkind.UUID, colkind.Bytes,
		colkind.JSON, colkind.Date, colkind.Clock, colkind.Interval, colkind.Local, colkind.Millis,
		colkind.Micros, colkind.RecordTime, colkind.Array:
		return false
	}
	return false
}

// looksAlike tells whether two branches can give the same JSON.
func looksAlike(a, b *avroType) bool {
	switch {
	case a.isPlainRecord() && b.isPlainRecord():
		return len(a.names) == len(b.names) && !slices.ContainsFunc(a.names, func(name string) bool { return !slices.Contains(b.names, name) })
	case a.kind == "enum" && b.kind == "enum":
		return slices.ContainsFunc(a.names, func(symbol string) bool { return slices.Contains(b.names, symbol) })
	}
	return a.jsonType() == b.jsonType()
}

// fitsRowOf tells whether a record can leave all columns NULL that the other record lacks.
func (t *avroType) fitsRowOf(other *avroType) bool {
	for i, name := range t.names {
		if _, nullable := t.parts[i].withoutNull(); !nullable && !slices.Contains(other.names, name) {
			return false
		}
	}
	return true
}

// taggedRecords maps each record that tagBranches has made to the type of its branch.
type taggedRecords map[*avroType]*avroType

// tagBranches replaces each record in a union by one that begins with a tag. It replaces a scalar by a
// record of a tag and the value, if another branch has the same type in JSON. Lists and maps keep their
// form, so that the paths of transforms stay valid. So does a key that is a single value.
func tagBranches(root *avroType, isKey bool) taggedRecords {
	made := taggedRecords{}
	root.eachUnion(func(union *avroType, _ string) {
		if len(union.parts) == 1 {
			return
		}
		tag, branches := valueTag, slices.Clone(union.parts)
		if union == root && isKey {
			tag = keyTag
		}
		for i, branch := range branches {
			sharesType := slices.ContainsFunc(branches, func(b *avroType) bool { return b != branch && b.jsonType() == branch.jsonType() })
			record := &avroType{kind: "record", name: branch.name}
			switch {
			case branch.isPlainRecord():
				record.names, record.parts = branch.names, branch.parts
			case sharesType && branch.kind != "map" && tag != keyTag:
				record.names, record.parts = []string{"value"}, []*avroType{branch}
			default:
				continue
			}
			record.prependTag(tag)
			union.parts[i], made[record] = record, branch
		}
	})
	return made
}

func (t *avroType) prependTag(name string) {
	for slices.Contains(t.names, name) {
		name += "_"
	}
	t.names = slices.Concat([]string{name}, t.names)
	t.parts = slices.Concat([]*avroType{{kind: kindTag, name: "string", names: []string{t.name}}}, t.parts)
}

// describe gives the records their shapes, once their branches have theirs.
func (made taggedRecords) describe() {
	for record, branch := range made {
		tag := record.names[0]
		s := &shape{name: avrofile.ShortName(record.name), fullName: record.name, level: record.describe}
		s.fields = []field{{name: tag, ids: []string{tag}, kind: kindString, optional: true, absent: record.name}}
		if branch.isPlainRecord() {
			s.aliases, s.fields = branch.shape.aliases, append(s.fields, branch.shape.fields...)
		} else {
			s.fields = append(s.fields, avroField(&avro.SchemaField{Name: record.names[1]}, branch))
		}
		record.shape = s
	}
}

// connectUnion is the name of the struct that Confluent's converter creates for a union.
const connectUnion = "io.confluent.connect.avro.Union"

// becomeStruct gives a union the form of Confluent's AvroData. It replaces each branch by a record that has
// a field for every branch. The fields of the other branches have the type null, which takes no bytes.
func (t *avroType) becomeStruct() {
	null := &avroType{kind: "null", name: "null"}
	whole := &avroType{kind: "record", name: connectUnion}
	whole.parts = slices.DeleteFunc(slices.Clone(t.parts), func(branch *avroType) bool { return branch.kind == "null" })
	whole.names = memberNames(whole.parts)
	described := &shape{level: whole.describe}
	for i, branch := range t.parts {
		if at := slices.Index(whole.parts, branch); at >= 0 {
			t.parts[i] = &avroType{kind: "record", name: branch.name, names: whole.names, shape: described, asStruct: whole}
			t.parts[i].parts = slices.Repeat([]*avroType{null}, len(whole.parts))
			t.parts[i].parts[at] = branch
		}
	}
	t.asStruct = whole
}

// memberNames returns the names of the branches without their namespaces. The converter fails if two of
// those are equal, so such branches can keep their full names.
func memberNames(branches []*avroType) (names []string) {
	uses := map[string]int{}
	for _, branch := range branches {
		uses[avrofile.ShortName(branch.name)]++
	}
	for _, branch := range branches {
		name := avrofile.ShortName(branch.name)
		if uses[name] > 1 {
			name = branch.name
		}
		names = append(names, name)
	}
	return names
}

// describedType returns the type that describes the values of t other than null.
func (t *avroType) describedType() *avroType {
	t, _ = t.withoutNull()
	return cmp.Or(t.asStruct, t)
}
