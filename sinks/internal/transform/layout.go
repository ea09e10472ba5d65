package transform

import (
	"slices"

	"forebay/internal/typed"
	"forebay/sinks/internal/provenance"
)

// Layout returns the fields that [Transformer.Fields] makes of an object that has every member of a
// struct.
func (t *Transformer) Layout(at *Place, object *typed.Schema) []provenance.Field {
	return t.appendLayout(nil, at, object, nil, parent{})
}

func (t *Transformer) appendLayout(dst []provenance.Field, at *Place, object *typed.Schema, path []string, within parent) []provenance.Field {
	for _, p := range t.keptMembers(at, object) {
		f := typed.Field{Name: []byte(p.name)}
		t.rename(&f, p, within)
		if inner := append(slices.Clip(path), p.name); t.flattens(p, &f) {
			dst = t.appendLayout(dst, p, p.from, inner, parent{true, f.Name, f.Schema})
		} else {
			dst = append(dst, t.describe(p, f.Schema, inner))
		}
	}
	return dst
}

// keptMembers returns the places of the members of a struct that are not removed.
func (t *Transformer) keptMembers(at *Place, object *typed.Schema) (kept []*Place) {
	has := func(name string) bool { return object.Member(0, []byte(name)) != nil }
	for _, member := range object.Members() {
		if p := t.Member(at, []byte(member.Name), member, has); p.action != removed {
			kept = append(kept, p)
		}
	}
	return kept
}

func (t *Transformer) describe(p *Place, stored *typed.Schema, path []string) provenance.Field {
	f := provenance.Field{Schema: stored, Path: path}
	switch {
	case p.action != keep:
		f.Change = provenance.Replaced
	case p.changesMembers():
		f.Change = provenance.Rewritten
		object := p.from
		for object.Kind == typed.KindList {
			object = object.Element()
		}
		for _, inner := range t.keptMembers(p, object) {
			f.Members = append(f.Members, t.describe(inner, t.storedSchema(inner), []string{inner.name}))
		}
	}
	return f
}
