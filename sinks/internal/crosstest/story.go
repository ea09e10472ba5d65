package crosstest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"forebay/sinks"
)

const (
	versionCount = 4
	// keyCount is the number of keys among which upserts choose.
	keyCount = 12
)

// story is one drawn case: the versions of a schema, the transforms, and the batches of records.
type story struct {
	seed   uint64
	format *format
	upsert bool
	// hasPlainKey is true if a record's key is a single value, and not a struct.
	hasPlainKey bool
	// registersLate is true if a version is registered only when it is first used.
	registersLate bool

	versions []*dataType
	// firstVersion is that of the first record.
	firstVersion int
	// changes describes how each version but the first differs from the one before.
	changes []string
	// names has every name of each field, the oldest first.
	names   map[int][]string
	rules   *rules
	batches []batch
	secrets []string
}

type batch struct {
	// restarts is true if a new sink delivers the batch.
	restarts bool
	events   []event
}

// event is a record before it is encoded. A tombstone has a null row.
type event struct {
	offset   int64
	version  int
	key, row value
	// op is the operation of a change event, in a format that has envelopes.
	op string
}

func drawStory(seed uint64, f *format, sink *Sink) *story {
	r := f.random(seed)
	s := &story{seed: seed, format: f, upsert: sink.upserts(f) && seed%2 == 1}
	s.hasPlainKey, s.registersLate = r.IntN(3) == 0, r.IntN(2) == 0
	d := newDesigner(r, f, sink.FixedScale && !f.restTakesMisfits)
	s.drawVersions(d)
	s.firstVersion = r.IntN(2)
	s.rules = drawRules(d, s.versions, func(id int) string {
		switch {
		case id == keyID && s.hasPlainKey: // a tombstone has only the column's name
			return s.versions[s.firstVersion].fields[0].name
		case s.registersLate: // Forebay cannot know a name that is yet to come
			return s.names[id][0]
		}
		return pick(r, s.names[id]...)
	})
	s.drawBatches(&producer{Rand: r, format: f, rules: s.rules})
	return s
}

func (s *story) drawVersions(d *designer) {
	s.versions, s.names = []*dataType{d.firstVersion()}, map[int][]string{}
	for len(s.versions) < versionCount {
		next, changes := d.nextVersion(s.versions[len(s.versions)-1])
		s.versions, s.changes = append(s.versions, next), append(s.changes, strings.Join(changes, "; "))
	}
	for _, version := range s.versions {
		version.walk(nil, func(path []*field) {
			if f := path[len(path)-1]; !slices.Contains(s.names[f.id], f.name) {
				s.names[f.id] = append(s.names[f.id], f.name)
			}
		})
	}
}

// drawBatches lets the newest version advance by up to two in each batch. A third of the records have an
// older one.
func (s *story) drawBatches(p *producer) {
	keyType := s.versions[0].fields[0].dataType
	keys := make([]value, keyCount)
	for i := range keys {
		keys[i] = value{dataType: keyType, spelled: p.ordinary(keyType)}
		if s.rules.hashed[keyID] {
			p.noteSecret(keys[i])
		}
	}
	var offset int64
	for newest := s.firstVersion; newest < versionCount; newest = min(newest+1+p.IntN(2), max(newest+1, versionCount-1)) {
		b := batch{restarts: p.IntN(3) == 0}
		for range 2 + p.IntN(12) {
			e := event{offset: offset, version: pick(p.Rand, newest, newest, p.IntN(newest+1)), key: pick(p.Rand, keys...)}
			if offset == 0 {
				e.version = s.firstVersion
			}
			if e.row.null = s.upsert && p.IntN(5) == 0; !e.row.null {
				e.row = p.draw(s.versions[e.version], false)
				e.row.parts[0] = e.key
				e.row.parts[1].spelled = fmt.Sprint(offset)
			}
			b.events, offset = append(b.events, e), offset+1
		}
		s.batches = append(s.batches, b)
	}
	s.secrets = p.secrets
}

// hasTextKey tells whether a record's key is bare text, because the format has no schema for a single value.
func (s *story) hasTextKey() bool { return s.hasPlainKey && !s.format.hasPlainSchemas }

// keyType returns the schema of the records' keys in a version.
func (s *story) keyType(version int) *dataType {
	key := s.versions[version].fields[0]
	if s.hasPlainKey {
		return key.dataType
	}
	return &dataType{kind: structure, name: "Key", fields: []*field{key}}
}

// keyColumn names the key as the first record does.
func (s *story) keyColumn() string {
	return cmp.Or(s.rules.newNames[keyID], s.versions[s.firstVersion].fields[0].name)
}

func (s *story) table() Table {
	table := Table{Upsert: s.upsert, KeyColumn: s.keyColumn()}
	if s.upsert && (s.hasPlainKey || s.format.fields == sinks.FieldsJSON) {
		table.Key = []string{table.KeyColumn}
	}
	return table
}

// survivors returns the events that must have a row in the end, by their offsets.
func (s *story) survivors() map[int64]event {
	events, last := map[int64]event{}, map[string]int64{}
	for _, b := range s.batches {
		for _, e := range b.events {
			if earlier, has := last[e.key.spelled]; has && s.upsert {
				delete(events, earlier)
			}
			if last[e.key.spelled] = e.offset; !e.row.null {
				events[e.offset] = e
			}
		}
	}
	return events
}

// mapping returns the story's mapping without its registry.
func (s *story) mapping(columns Columns) sinks.Mapping {
	m := s.rules.config
	m.Fields, m.Unwrap, m.Rest = s.format.fields, s.format.unwrap, restColumn
	if columns == StatedColumns {
		m.Columns = s.statedColumns()
	}
	return m
}

// statedColumns are those that a user would write for the first version. Where a misfit would refuse its
// record, they have the types of the last version that has the field.
func (s *story) statedColumns() []sinks.Column {
	columns := []sinks.Column{{Name: sinks.TopicColumn}, {Name: sinks.PartitionColumn}, {Name: sinks.OffsetColumn}}
	positions := map[int]int{}
	for i, version := range s.versions {
		for _, m := range s.expect(placeholder(version)) {
			at, isStated := positions[m.id]
			switch {
			case i == 0:
				positions[m.id], columns = len(columns), append(columns, sinks.Column{Name: m.name, Type: columnType(m.dataType)})
			case isStated && !s.format.restTakesMisfits:
				columns[at].Type = columnType(m.dataType)
			}
		}
	}
	return columns
}

// placeholder returns a value that has all the fields of a type, and no content.
func placeholder(t *dataType) value {
	v := value{dataType: t}
	for _, f := range t.fields {
		v.parts = append(v.parts, placeholder(f.dataType))
	}
	return v
}

func columnType(t *dataType) string {
	if t.kind == decimal {
		return sinks.DecimalKind(t.digits, t.places)
	}
	return map[kind]string{
		boolean: "bool", int32s: "int32", int64s: "int", float32s: "float", float64s: "float", text: "string", enum: "string",
		blob: "bytes", date: "date", clock: "time", millis: "timestamp_millis", micros: "timestamp", uuid: "uuid",
		list: "json", dictionary: "json", structure: "json",
	}[t.kind]
}

func (s *story) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d, %s, upsert %t, plain key %t, late registration %t\n", s.seed, s.format.name, s.upsert, s.hasPlainKey, s.registersLate)
	fmt.Fprintf(&b, "version 0: %v\n", s.versions[0])
	for i, changes := range s.changes {
		fmt.Fprintf(&b, "version %d: %s\n", i+1, changes)
	}
	m := &s.rules.config
	fmt.Fprintf(&b, "include %v, exclude %v, mask %v, hash %v, rename %v, flatten %q\n", m.Include, m.Exclude, m.Mask, m.Hash, m.Rename, m.Flatten)
	b.WriteString("the records' versions, with x for a tombstone:")
	for _, one := range s.batches {
		if one.restarts {
			b.WriteString(" restart")
		}
		b.WriteString(" [" + joined(one.events, func(_ int, e event) string {
			if e.row.null {
				return "x"
			}
			return fmt.Sprint(e.version)
		}) + "]")
	}
	return b.String()
}
