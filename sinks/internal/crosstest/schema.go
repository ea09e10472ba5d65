package crosstest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// kind is a type without its parameters.
type kind string

const (
	boolean    kind = "bool"
	int32s     kind = "int32"
	int64s     kind = "int64"
	float32s   kind = "float32"
	float64s   kind = "float64"
	decimal    kind = "decimal"
	text       kind = "text"
	enum       kind = "enum"
	blob       kind = "bytes"
	date       kind = "date"
	clock      kind = "time"
	millis     kind = "millis"
	micros     kind = "micros"
	uuid       kind = "uuid"
	list       kind = "list"
	dictionary kind = "map"
	structure  kind = "struct"
)

// The ids of the first two fields, which every version has. The key identifies the row of an upsert,
// and the sequence number is the record's offset, by which the oracle finds its row.
const (
	keyID = 1 + iota
	sequenceID
)

const (
	keyName, sequenceName = "user_id", "seq"
	// maxDepth is the number of levels of a record.
	maxDepth = 3
	// maxDigits is the greatest precision that every destination has.
	maxDigits = 38
)

// dataType is the type of a value in one version of a schema.
type dataType struct {
	kind     kind
	optional bool
	// name is that of a struct or an enum.
	name           string
	digits, places int
	// element is the type of a list's elements, or of a map's values.
	element *dataType
	fields  []*field
}

// field is a member of a struct. Its id is unique in the schema and stays the same in every version.
type field struct {
	id   int
	name string
	// aliases are the earlier names that this version states.
	aliases []string
	*dataType
}

func (t *dataType) isScalar() bool { return t.element == nil && t.kind != structure }

// innermost returns the type within any lists and maps.
func (t *dataType) innermost() *dataType {
	if t.element != nil {
		return t.element.innermost()
	}
	return t
}

func (t *dataType) hasDecimal() bool {
	inner := t.innermost()
	return inner.kind == decimal || slices.ContainsFunc(inner.fields, func(f *field) bool { return f.hasDecimal() })
}

func (t *dataType) clone() *dataType {
	if t == nil {
		return nil
	}
	c := *t
	c.element, c.fields = t.element.clone(), nil
	for _, f := range t.fields {
		c.fields = append(c.fields, &field{f.id, f.name, slices.Clone(f.aliases), f.clone()})
	}
	return &c
}

// walk visits the fields at every depth. The last field of a path is the visited one.
func (t *dataType) walk(path []*field, visit func(path []*field)) {
	for _, f := range t.innermost().fields {
		inner := append(slices.Clip(path), f)
		visit(inner)
		f.walk(inner, visit)
	}
}

func (t *dataType) String() string {
	shown := string(t.kind)
	switch {
	case t.kind == decimal:
		shown = fmt.Sprintf("decimal(%d,%d)", t.digits, t.places)
	case t.element != nil:
		shown += "<" + t.element.String() + ">"
	case t.kind == structure:
		var members []string
		for _, f := range t.fields {
			members = append(members, f.name+" "+f.String())
		}
		shown = "{" + strings.Join(members, ", ") + "}"
	}
	if t.optional {
		return shown + "?"
	}
	return shown
}

// designer draws a schema and its compatible changes.
type designer struct {
	*rand.Rand
	format *format
	// fixedScale keeps the scale of each decimal.
	fixedScale bool
	// unused has the names that no field has had.
	unused []string
	lastID int
}

func newDesigner(r *rand.Rand, f *format, fixedScale bool) *designer {
	d := &designer{Rand: r, format: f, fixedScale: fixedScale, lastID: sequenceID, unused: strings.Fields("order group from Index")}
	for first := range strings.FieldsSeq("bill card home last net old own tax top unit web work") {
		for second := range strings.FieldsSeq("Code Day Fee Item Mark Note Part Rate Sum Tag") {
			d.unused = append(d.unused, pick(r, first+second, first+"_"+strings.ToLower(second)))
		}
	}
	r.Shuffle(len(d.unused), func(i, j int) { d.unused[i], d.unused[j] = d.unused[j], d.unused[i] })
	return d
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func (d *designer) newName() string {
	name := d.unused[0]
	d.unused = d.unused[1:]
	return name
}

func (d *designer) firstVersion() *dataType {
	root := &dataType{kind: structure, name: "Event", fields: []*field{
		{id: keyID, name: keyName, dataType: &dataType{kind: pick(d.Rand, int64s, text)}},
		{id: sequenceID, name: sequenceName, dataType: &dataType{kind: int64s}},
	}}
	for range 9 {
		root.fields = append(root.fields, d.newField(1))
	}
	return root
}

func (d *designer) newField(depth int) *field {
	d.lastID++
	f := &field{id: d.lastID, name: d.newName()}
	f.dataType = d.newType(f.id, depth, true)
	f.optional = d.IntN(2) == 0 && d.format.mayBeNull(f.dataType)
	return f
}

// newType draws the type of the field with an id. Protobuf has no collection of collections.
func (d *designer) newType(id, depth int, mayCollect bool) *dataType {
	t := &dataType{name: fmt.Sprint("Type", id)}
	switch n := d.IntN(12); {
	case n < 2 && depth < maxDepth:
		t.kind = structure
		for range 2 + d.IntN(2) {
			t.fields = append(t.fields, d.newField(depth+1))
		}
	case n >= 2 && n < 5 && mayCollect:
		t.kind, t.element = pick(d.Rand, list, list, dictionary), d.newType(id, depth, false)
		t.element.optional = d.IntN(3) == 0 && !d.format.strictCollections
	default:
		t.kind = pick(d.Rand, boolean, int32s, int32s, int64s, float32s, float64s, decimal, decimal, text, enum, blob, date, clock, millis, micros, uuid)
		if slices.Contains(d.format.lacks, t.kind) {
			t.kind = text
		}
		t.digits = pick(d.Rand, 4, 9, 12, 18, 24)
		t.places = d.IntN(5)
	}
	return t
}

// nextVersion applies some changes to a copy of a schema, and describes them.
func (d *designer) nextVersion(previous *dataType) (next *dataType, changes []string) {
	next = previous.clone()
	renamed := map[int]bool{}
	if d.format.renames && d.IntN(6) == 0 {
		changes = append(changes, d.rename(next.fields[0]))
	}
	for len(changes) < 4 {
		var paths [][]*field
		next.walk(nil, func(path []*field) { paths = append(paths, path) })
		path := pick(d.Rand, paths[sequenceID:]...)
		f, parent := path[len(path)-1], next
		if len(path) > 1 {
			parent = path[len(path)-2].innermost()
		}
		before := f.name + " " + f.String()
		switch n := d.IntN(10); {
		case n == 0:
			added := d.newField(len(path))
			parent.fields = slices.Insert(parent.fields, slices.Index(parent.fields, f), added)
			changes = append(changes, fmt.Sprintf("add %s %v before %s", added.name, added.dataType, f.name))
		case n == 1 && len(parent.fields) > 1 && len(paths) > 8:
			parent.fields = slices.DeleteFunc(parent.fields, func(other *field) bool { return other == f })
			changes = append(changes, "drop "+f.name)
		case n == 2 && !f.optional && d.format.mayBeNull(f.dataType):
			f.optional = true
			changes = append(changes, "make "+f.name+" optional")
		case (n == 3 || n == 4) && d.format.renames && !renamed[f.id]:
			renamed[f.id] = true
			changes = append(changes, d.rename(f))
		case n > 4 && d.widen(f.innermost()):
			changes = append(changes, fmt.Sprintf("widen %s to %v", before, f.dataType))
		}
	}
	return next, changes
}

// rename sometimes forgets the earlier aliases, which then only the registry's history has.
func (d *designer) rename(f *field) (change string) {
	old := f.name
	f.name, f.aliases = d.newName(), append(pick(d.Rand, f.aliases, nil), old)
	return "rename " + old + " to " + f.name
}

func (d *designer) widen(t *dataType) bool {
	switch {
	case t.kind == int32s:
		t.kind = int64s
	case t.kind == float32s && !d.format.fixedFloats:
		t.kind = float64s
	case t.kind == decimal && t.digits+7 <= maxDigits:
		places := d.IntN(4)
		if d.fixedScale {
			places = 0
		}
		t.places += places
		t.digits += max(1, places+d.IntN(5))
	default:
		return false
	}
	return true
}
