package crosstest

import (
	"fmt"
	"slices"
	"strings"
)

// roughDesigner draws a schema whose changes no registry would accept.
type roughDesigner struct {
	*designer
	// awkward has the unused names that a destination reserves, rejects or must quote.
	awkward []string
	// onlyWidens is true if a type changes only to one that holds its values. Otherwise a few
	// conflicts can cause the refusal of most records, which hides what the other fields would do.
	onlyWidens bool
}

func newRoughDesigner(d *designer) *roughDesigner {
	awkward := strings.Fields("_offset _Topic _partition _op _rest _timestamp _version _deleted xmin rowid forebay_id select")
	awkward = append(awkward, FlagField, strings.Repeat("long", 18))
	if d.format.schema == nil { // the names in a registry's schema must be identifiers
		awkward = append(awkward, "", "a.b", "two words", "trailing ", "größe", "😀", "q\"uo`te'", "1st", "tab\t")
	}
	d.Shuffle(len(awkward), func(i, j int) { awkward[i], awkward[j] = awkward[j], awkward[i] })
	return &roughDesigner{designer: d, awkward: awkward, onlyWidens: d.IntN(2) == 0}
}

// roughVersions returns the versions, and a description of each but the first.
func (d *roughDesigner) roughVersions() (versions []*dataType, descriptions []string) {
	root := &dataType{kind: structure, name: "Event", fields: []*field{
		{id: keyID, name: keyName, dataType: &dataType{kind: pick(d.Rand, int32s, int64s, text)}},
		{id: sequenceID, name: sequenceName, dataType: &dataType{kind: pick(d.Rand, int32s, int64s)}},
	}}
	for range 7 {
		root.fields = append(root.fields, d.roughField())
	}
	versions = append(versions, root)
	for len(versions) < versionCount {
		root = root.clone()
		d.disturb(root)
		versions = append(versions, root)
		descriptions = append(descriptions, root.String())
	}
	return versions, descriptions
}

// roughField prefers numbers and dates, because they have the most ways to grow.
func (d *roughDesigner) roughField() *field {
	f := d.newField(maxDepth - 1)
	if d.IntN(3) > 0 {
		d.setKind(f.innermost(), pick(d.Rand, int32s, int32s, int64s, int64s, float32s, float32s, float64s, decimal, decimal, date, millis, text))
	}
	if d.IntN(8) == 0 && len(d.awkward) > 0 {
		f.name = d.awkward[0]
		d.awkward = d.awkward[1:]
	}
	return f
}

// disturb changes, respells, drops and adds fields.
func (d *roughDesigner) disturb(root *dataType) {
	if f := root.fields[d.IntN(sequenceID)]; f.kind == int32s && d.IntN(3) == 0 {
		f.kind = int64s
	}
	kept := slices.Clone(root.fields[:sequenceID])
	for _, f := range root.fields[sequenceID:] {
		switch n := d.IntN(24); {
		case n == 0:
			continue
		case n == 1:
			f.name = d.otherSpelling(root, f.name)
		case n == 2 && !d.format.strictCollections: // Protobuf forbids names that are so similar
			twin := d.roughField()
			twin.name = d.otherSpelling(root, f.name)
			if twin.name != f.name {
				kept = append(kept, twin)
			}
		case n == 3 && !d.onlyWidens:
			f.dataType = d.newType(f.id, maxDepth-1, true)
		case n < 11:
			d.change(f.innermost())
		}
		kept = append(kept, f)
	}
	if d.IntN(2) == 0 { // a new field makes a sink survey the batch, which could hide a missed widening
		kept = append(kept, d.roughField())
	}
	root.fields = withDistinctNames(kept)
}

func withDistinctNames(fields []*field) []*field {
	seen := map[string]bool{}
	return slices.DeleteFunc(fields, func(f *field) bool {
		isRepeat := seen[f.name]
		seen[f.name] = true
		return isRepeat
	})
}

// otherSpelling returns the name itself if the spelling that it draws is in use.
func (d *roughDesigner) otherSpelling(root *dataType, name string) string {
	other := pick(d.Rand, strings.ToUpper(name), strings.ToLower(strings.ReplaceAll(name, "_", "")), name+"_")
	if slices.ContainsFunc(root.fields, func(f *field) bool { return f.name == other }) {
		return name
	}
	return other
}

// change gives a scalar a related type. In a struct, it changes a member, and may add one.
func (d *roughDesigner) change(t *dataType) {
	successors := map[kind][]kind{
		boolean:  {int32s, text},
		int32s:   {int64s, int64s, float64s, decimal, decimal, text, date},
		int64s:   {float64s, decimal, decimal, text, int32s, millis},
		float32s: {float64s, float64s, decimal, text},
		float64s: {decimal, int64s, text},
		decimal:  {decimal, decimal, decimal, float64s, text},
		text:     {int64s, decimal, blob, micros, uuid},
		date:     {millis, micros, text},
		millis:   {micros, micros, date, int64s},
	}
	if d.onlyWidens {
		successors = map[kind][]kind{
			int32s: {int64s, int64s, float64s, decimal}, int64s: {decimal, decimal, float64s}, float32s: {float64s},
			decimal: {decimal}, date: {millis, micros}, millis: {micros},
		}
	}
	switch {
	case t.kind == structure:
		d.change(pick(d.Rand, t.fields...).innermost())
		if d.IntN(2) == 0 {
			t.fields = append(t.fields, d.newField(maxDepth))
		}
	case d.onlyWidens && d.fixedScale: // such a destination has only the compatible widenings
		d.widen(t)
	case successors[t.kind] != nil:
		d.setKind(t, pick(d.Rand, successors[t.kind]...))
	case !d.onlyWidens:
		d.setKind(t, text)
	}
}

// setKind leaves a struct as it is. A decimal may exceed every destination's precision.
func (d *roughDesigner) setKind(t *dataType, k kind) {
	if t.kind == structure {
		return
	}
	t.kind = k
	if slices.Contains(d.format.lacks, k) {
		t.kind = text
	}
	t.places = pick(d.Rand, 0, 2, 2, 4, 9)
	t.digits = t.places + pick(d.Rand, 3, 7, 12, 22, 29)
	if d.IntN(12) == 0 {
		t.places = pick(d.Rand, 0, 35)
		t.digits = t.places + 42
	}
}

// roughScalar draws mostly small values, so that a narrow column accepts some records.
func (p *producer) roughScalar(t *dataType) string {
	switch n := p.IntN(12); {
	case n == 0 && len(p.extremes(t)) > 0:
		return pick(p.Rand, p.extremes(t)...)
	case n == 1:
		return pick(p.Rand, edges(t)...)
	case n == 2:
		return p.ordinary(t)
	}
	small := p.IntN(120) - 20
	switch t.kind {
	case int32s, int64s:
		return fmt.Sprint(small)
	case float32s, float64s:
		return fmt.Sprint(small, pick(p.Rand, "", ".0", ".5", ".75", ".1", ".123456789", "e2"))
	case decimal:
		zeros := strings.Repeat("0", p.IntN(t.places+1))
		return scaled(fmt.Sprint(small, zeros), t.places)
	case text:
		return pick(p.Rand, "a", "word", "several words", "42", "-7", "007", "10.75", "1e3", "", "true", "2024-02-29",
			"2024-02-29T12:00:00.123456789Z", "2024-02-29T13:00:00+01:00", "123e4567-e89b-12d3-a456-426614174000")
	case millis, micros:
		return pick(p.Rand, "2024-02-29T00:00:00Z", "2024-02-29T12:00:01Z", "2024-02-29T12:00:01.5Z", p.ordinary(t))
	}
	return p.ordinary(t)
}
