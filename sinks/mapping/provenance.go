package mapping

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks/internal/dialect"
	"forebay/sinks/internal/provenance"
	"forebay/sinks/internal/transform"
	"forebay/sinks/registry"
)

// maxLayouts bounds the layouts that a describer keeps.
const maxLayouts = 1000

// provenanceHolder gives the embedded field an unexported name.
type provenanceHolder = provenance.Holder[provenance.Record]

// describer serves a sink that has called [provenance.Ask].
type describer struct {
	// avro and payload belong to the value that was decoded last. avro is nil for any other format.
	avro    *provenance.Avro
	payload string

	// copiesUnions is true if the sink stores each union of the value with its branch.
	copiesUnions bool

	layouts map[layoutKey][]provenance.Field
	// completed and positions are the buffers of complete.
	completed []typed.Field
	positions map[string]int
}

type layoutKey struct {
	object *typed.Schema
	// place is nil without transforms.
	place *transform.Place
}

func (d *describer) noteDecoding(schema *registry.Schema, payload string, isKey bool) {
	if !isKey {
		d.avro, d.payload = provenance.Of(schema), payload
	}
}

// objectOf returns the struct whose members some fields are before the transforms, or nil. A field of the
// key may have the key's schema, so any other field takes precedence.
func objectOf(fields []typed.Field) (object *typed.Schema) {
	for i := range fields {
		around := typed.StructAround(fields[i].Schema)
		if around != nil && !fields[i].Key {
			return around
		}
		object = cmp.Or(object, around)
	}
	return object
}

// describe describes the current row, whose transformed fields come from an object. It returns those
// fields together with the absent ones. object may be nil.
func (p *Program) describe(into *provenance.Record, object *typed.Schema, fields []typed.Field) []typed.Field {
	d := &p.run.describer
	*into = provenance.Record{Type: p.event.typeName, Fields: p.layoutOf(object)}
	if table, isChange := strings.CutSuffix(into.Type, ".Envelope"); isChange && p.GivesChanges() {
		into.Type = table + ".Value"
	}
	if p.item.exists {
		into.Type = ""
	} else if p.config.DecodesFields() {
		into.Avro, into.Payload = d.avro, d.payload
	}
	if object == nil || p.config.Unwrap == unwrapFlat { // a flattened event has lost its metadata on purpose
		return fields
	}
	return d.complete(fields, into.Fields)
}

func (p *Program) layoutOf(object *typed.Schema) []provenance.Field {
	d, key := &p.run.describer, layoutKey{object: object}
	if p.transforms != nil {
		key.place = p.rowPlace()
	}
	layout, known := d.layouts[key]
	if known {
		return layout
	}
	if p.transforms != nil {
		layout = p.run.transformer.Layout(key.place, object)
	} else {
		for _, member := range object.Members() {
			layout = append(layout, provenance.Field{Schema: member, Path: []string{member.Name}})
		}
	}
	for _, c := range p.conversions {
		if i := slices.IndexFunc(layout, func(f provenance.Field) bool { return f.Schema.Name == c.name }); i >= 0 {
			layout[i] = provenance.Field{Schema: c.schema, Path: layout[i].Path, Change: provenance.Rewritten}
		}
	}
	for i, f := range layout {
		if p.config.LogicalTypes == dialect.Millis && f.Change == provenance.Untouched && countsDays(f.Schema) {
			layout[i] = provenance.Field{Schema: p.filler.asMillis(f.Schema), Path: f.Path, Change: provenance.Rewritten}
		}
	}
	if d.layouts == nil || len(d.layouts) == maxLayouts {
		d.layouts = map[layoutKey][]provenance.Field{}
	}
	d.layouts[key] = layout
	return layout
}

// complete returns a field for each one of a layout, and then the other fields by name. Without it,
// JSON documents of one schema would differ in their fields and in the order of those.
func (d *describer) complete(fields []typed.Field, layout []provenance.Field) []typed.Field {
	isSame := len(fields) == len(layout)
	for i := 0; i < len(fields) && isSame; i++ {
		isSame = string(fields[i].Name) == layout[i].Schema.Name
	}
	if isSame {
		return fields
	}
	if d.positions == nil {
		d.positions = map[string]int{}
	}
	clear(d.positions)
	all := d.completed[:0]
	for i := range layout {
		s := layout[i].Schema
		all = append(all, typed.Field{Name: typed.OfText(s.Name).Bytes, Value: typed.Value{Class: typed.Absent}, Kind: s.Column, Schema: s})
		d.positions[s.Name] = i
	}
	for i := range fields {
		if at, declared := d.positions[string(fields[i].Name)]; declared && all[at].Class == typed.Absent {
			all[at] = fields[i]
		} else {
			all = append(all, fields[i])
		}
	}
	slices.SortStableFunc(all[len(layout):], func(a, b typed.Field) int { return bytes.Compare(a.Name, b.Name) })
	d.completed = all
	return all
}
