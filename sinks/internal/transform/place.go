package transform

import (
	"slices"
	"strings"
	"unicode/utf8"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
)

// Bounds for the places that a Transformer remembers, and for the name of each.
const maxPlaces, maxPlaceName = 20_000, 256

// maxRecent bounds the members that a place remembers by position.
const maxRecent = 256

// Place is a position in a record, with the rules that apply there. The elements of a list share the
// list's place.
type Place struct {
	action action
	// mask is the value of a masked field.
	mask typed.Value
	// newName is nil unless the field is renamed.
	newName []byte

	// hiding has the rules for the members. There are several if the field has other names.
	hiding []*hideRule
	pick   *pickRule
	// filters is true if only the members that include lists are kept.
	filters bool

	// listedAs is the spelling that include or rename has, if the field's own differs. A sibling of that
	// spelling takes precedence, and unlisted is then the field's place.
	listedAs string
	unlisted *Place

	// isUntouched is true if no rule applies to the field or within it, and its spelling raises no doubt.
	isUntouched bool

	members map[memberKey]*Place
	// recent has the members of earlier objects by position. Most objects need no lookup.
	recent []*Place
	// name is the field's. With from, it is the place's key in its parent's members.
	name string
	// from is the field's schema, and stored that of its value after the transforms. flat is stored
	// under the name that flatten has last given the field.
	from, stored, flat *typed.Schema
}

type memberKey struct {
	name   string
	schema *typed.Schema
}

func (r *Rules) root() *Place {
	return &Place{hiding: []*hideRule{&r.hide}, pick: &r.pick, filters: r.pick.leadsToIncluded}
}

// hidesMembers tells whether a rule may remove or replace something within the value.
func (p *Place) hidesMembers() bool {
	return p.filters || slices.ContainsFunc(p.hiding, func(r *hideRule) bool { return len(r.children) > 0 })
}

// changesMembers tells whether any rule applies within the value.
func (p *Place) changesMembers() bool {
	return p.hidesMembers() || (p.pick != nil && len(p.pick.children) > 0)
}

// Member returns the place of a member of the object at p. The schema may be nil. hasSibling tells
// whether that object has a member of exactly some name.
func (t *Transformer) Member(p *Place, name []byte, schema *typed.Schema, hasSibling func(name string) bool) *Place {
	return t.member(p, name, schema).among(hasSibling)
}

// among returns the place of a field, which depends on the other names in its object.
func (p *Place) among(hasSibling func(name string) bool) *Place {
	if p.unlisted != nil && hasSibling(p.listedAs) {
		return p.unlisted
	}
	return p
}

// memberAt is member for the field at some position of its object.
func (t *Transformer) memberAt(p *Place, position int, f *typed.Field) *Place {
	if position < len(p.recent) {
		if m := p.recent[position]; m.from == f.Schema && m.name == string(f.Name) {
			return m
		}
	}
	m := t.member(p, f.Name, f.Schema)
	switch {
	case !t.remembers(f.Name):
	case position < len(p.recent):
		p.recent[position] = m
	case position == len(p.recent) && position < maxRecent:
		p.recent = append(p.recent, m)
	}
	return m
}

// untouchedEnd returns the end of the run of fields that begins at a position, and that consists of
// scalars which an earlier object had at the same positions, and to which no rule applies.
func (p *Place) untouchedEnd(fields []typed.Field, position int) int {
	for ; position < len(fields) && position < len(p.recent); position++ {
		m, f := p.recent[position], &fields[position]
		mayBeFlattened := f.Class == typed.JSON || (f.IsNil() && f.Schema != nil)
		if !m.isUntouched || mayBeFlattened || m.from != f.Schema || !typed.SameName(typed.OfText(m.name).Bytes, f.Name) {
			break
		}
	}
	return position
}

func (t *Transformer) remembers(name []byte) bool {
	return t.places < maxPlaces && len(name) <= maxPlaceName
}

func (t *Transformer) member(p *Place, name []byte, schema *typed.Schema) *Place {
	if known := p.members[memberKey{string(name), schema}]; known != nil {
		return known
	}
	m := p.newMember(string(name), schema)
	m.isUntouched = m.action == keep && m.newName == nil && m.unlisted == nil && !m.changesMembers()
	if t.remembers(name) {
		if p.members == nil {
			p.members = map[memberKey]*Place{}
		}
		p.members[memberKey{string(name), schema}] = m
		t.places++
	}
	return m
}

func (p *Place) newMember(name string, schema *typed.Schema) *Place {
	m, names := &Place{name: name, from: schema}, append([]string{name}, schema.OtherNames()...)
	for _, name := range names {
		for _, rule := range p.hiding {
			m.addHiding(rule, name)
		}
	}
	if p.filters { // until a path of include says otherwise
		unlisted := *m
		unlisted.action = removed
		m.unlisted = &unlisted
	} else {
		m.unlisted = new(*m)
	}
	found := p.findPick(names)
	if found.rule == nil && !found.included {
		return m.unlisted
	}
	if m.pick, m.listedAs = found.rule, found.listedAs; m.listedAs == "" {
		m.unlisted = nil
	}
	if found.rule != nil && found.rule.newName != "" {
		m.newName = []byte(found.rule.newName)
	}
	switch {
	case !p.filters || found.included:
	case found.rule.leadsToIncluded:
		m.filters = true
	default:
		m.action = removed
	}
	return m
}

// addHiding follows a field's name from a rule of its parent. A name with dots counts as a path,
// because a producer may have flattened the record.
func (p *Place) addHiding(rule *hideRule, name string) {
	for step := range strings.SplitSeq(name, ".") {
		if rule = rule.children[typed.Fold(step)]; rule == nil {
			return
		}
		if rule.action > p.action {
			p.action, p.mask = rule.action, typed.Value{Class: typed.Text, Checked: utf8.ValidString(rule.mask), Bytes: slices.Clip([]byte(rule.mask))}
		}
	}
	if len(rule.children) > 0 && !slices.Contains(p.hiding, rule) {
		p.hiding = append(p.hiding, rule)
	}
}

// picked is what include and rename say about one name.
type picked struct {
	// rule is nil if no path ends at the name or leads through it.
	rule *pickRule
	// included is true if include lists the name, or a part of it before a dot.
	included bool
	// listedAs is the path's spelling, if that differs from the name.
	listedAs string
}

// findPick prefers the field's own name to its other ones.
func (p *Place) findPick(names []string) picked {
	for i, name := range names {
		found, spelled := picked{rule: p.pick}, []string{}
		for step := range strings.SplitSeq(name, ".") {
			if found.rule, _ = found.rule.child(step); found.rule == nil {
				break
			}
			found.included, spelled = found.included || found.rule.included, append(spelled, found.rule.name)
		}
		if listed := strings.Join(spelled, "."); found.rule != nil && (i > 0 || listed != name) {
			found.listedAs = listed
		}
		if found.rule != nil || found.included {
			return found
		}
	}
	return picked{}
}

// storedSchema describes the field at p after the transforms, or returns nil.
func (t *Transformer) storedSchema(p *Place) *typed.Schema {
	if p.stored != nil || p.from == nil {
		return p.stored
	}
	if p.stored = p.from; p.action != keep || p.newName != nil || p.changesMembers() {
		p.stored = typed.NewSchema(t.storedShape(p, p.from))
	}
	return p.stored
}

func (t *Transformer) storedShape(p *Place, from *typed.Schema) typed.Shape {
	shape := t.innerShape(p, from)
	if p.action != keep {
		shape.Kind = colkind.String.Name()
		shape.Parts = nil
	}
	if p.newName != nil { // the old name must not lead to its column
		shape.Name, shape.Aliases = string(p.newName), nil
	}
	return shape
}

// innerShape applies the rules for the members of a value.
func (t *Transformer) innerShape(p *Place, from *typed.Schema) typed.Shape {
	shape := from.Shape
	switch {
	case !p.changesMembers():
	case from.Kind == typed.KindList:
		shape.Parts = []typed.Shape{t.innerShape(p, from.Element())}
	case from.Kind == typed.KindMap: // the rules may give its values different types
		shape.Kind = colkind.JSON.Name()
		shape.Parts = nil
	case from.Kind == typed.KindStruct:
		shape.Parts = nil
		has := func(name string) bool { return from.Member(0, []byte(name)) != nil }
		for _, member := range from.Members() {
			if inner := t.Member(p, []byte(member.Name), member, has); inner.action != removed {
				shape.Parts = append(shape.Parts, t.storedShape(inner, member))
			}
		}
		if len(shape.Parts) == 0 {
			shape.Kind = colkind.JSON.Name()
		}
	}
	return shape
}
