package crosstest

import (
	"fmt"
	"slices"

	"forebay/sinks"
)

// roughSalt makes a rough story independent of the ordinary story that has the same seed.
const roughSalt = 1 << 40

// drawRoughStory draws a story without expected results. Its fields change their types and spellings,
// have awkward names, and have values that a column may be unable to store.
func drawRoughStory(seed uint64, f *format, sink *Sink) *story {
	r := f.random(seed + roughSalt)
	s := &story{seed: seed, format: f, rules: &rules{}}
	s.upsert = r.IntN(2) == 0 && sink.upserts(f)
	s.versions, s.changes = newRoughDesigner(newDesigner(r, f, sink.FixedScale)).roughVersions()
	p := &roughProducer{producer: producer{Rand: r, format: f}, story: s, late: map[int]int64{}, lead: pick(r, 0, 0, 1)}
	for _, field := range s.versions[0].fields[sequenceID:] {
		if r.IntN(4) == 0 {
			p.late[field.id] = r.Int64N(16)
		}
	}
	for newest := range versionCount {
		var b batch
		for range 4 + r.IntN(8) {
			b.events = append(b.events, p.nextEvent(newest))
		}
		s.batches = append(s.batches, b)
	}
	return s
}

// roughProducer draws the events of a rough story.
type roughProducer struct {
	producer
	story  *story
	offset int64
	// late has the offsets before which some fields are null, by the id of the field.
	late map[int]int64
	// lead is the number of versions by which a record can be ahead of its batch. With a lead, even
	// the batch that creates the table can have two types for a field.
	lead int
}

// nextEvent mostly uses the newest version.
func (p *roughProducer) nextEvent(newest int) event {
	e := event{offset: p.offset, version: newest, op: pick(p.Rand, "c", "c", "u", "u", "u", "r", "d")}
	p.offset++
	if p.IntN(5) == 0 {
		e.version = p.IntN(min(newest+1+p.lead, versionCount))
	}
	root := p.story.versions[e.version]
	e.key = value{dataType: root.fields[0].dataType, spelled: fmt.Sprint(1 + p.IntN(keyCount))}
	tombstoneOdds := 40
	if p.story.upsert {
		tombstoneOdds = 8
	}
	if p.IntN(tombstoneOdds) == 0 {
		e.row.null = true
		return e
	}
	e.row = p.drawValue(root)
	e.row.parts[0] = e.key
	e.row.parts[1].spelled = fmt.Sprint(e.offset - pick[int64](p.Rand, 0, 0, 0, 20))
	for i, f := range root.fields {
		part := &e.row.parts[i]
		part.null = part.null || (e.offset < p.late[f.id] && p.mayBeNull(f.dataType))
		isReplaceable := p.format.hasEnvelopes && e.op == "u" && f.kind == text
		if isReplaceable && i >= sequenceID && p.IntN(3) == 0 {
			part.spelled = unchangedValue
		}
	}
	if p.isSchemaless() {
		e.row = p.loosen(e.row)
	}
	return e
}

func (p *roughProducer) isSchemaless() bool { return p.format.fields == sinks.FieldsJSON }

func (p *roughProducer) mayBeNull(t *dataType) bool { return t.optional || p.isSchemaless() }

func (p *roughProducer) drawValue(t *dataType) value {
	v := value{dataType: t}
	switch {
	case t.optional && p.IntN(5) == 0:
		v.null = true
	case t.kind == structure:
		for _, f := range t.fields {
			v.parts = append(v.parts, p.drawValue(f.dataType))
		}
	case t.element != nil:
		v.keys = []string{"en", "De", "a-1"}[:p.IntN(4)]
		for range v.keys {
			v.parts = append(v.parts, p.drawValue(t.element))
		}
	default:
		v.spelled = p.roughScalar(t)
	}
	return v
}

// loosen omits some fields, and gives others a value of an unrelated type. It sometimes omits even
// the key, the version or every field.
func (p *roughProducer) loosen(row value) value {
	kept := value{dataType: &dataType{kind: structure}}
	odds := pick(p.Rand, append(slices.Repeat([]int{8}, 28), 2, 1)...)
	for i, f := range row.fields {
		isProtected := i < sequenceID && odds > 2
		if !isProtected && p.IntN(odds) == 0 {
			continue
		}
		part := row.parts[i]
		if !isProtected && p.IntN(30) == 0 {
			part = p.drawValue(&dataType{kind: pick(p.Rand, boolean, int64s, float64s, text, structure)})
		}
		kept.fields = append(kept.fields, f)
		kept.parts = append(kept.parts, part)
	}
	return kept
}
