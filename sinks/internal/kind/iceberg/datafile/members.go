package datafile

import (
	"fmt"
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/internal/typed/infer"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/internal/tabular"
	"forebay/sinks/parquet"
)

// part is a nested column, or a part of one, whose values can drift: they can have new members, or
// values that do not fit a guessed type. It is immutable.
type part struct {
	field iceberg.NestedField
	// inner has the same order as partsOf. An element is nil if nothing in that part can drift.
	inner []*part
	// grows is true for a struct to which the sink may add members.
	grows bool
	// guess converts the values of a member whose numeric type was guessed. It is nil for other
	// parts.
	guess *parquet.Schema
}

// bindMembers finds the parts of nested columns that may drift.
func (b *binding) bindMembers() (err error) {
	for _, c := range b.columns {
		if b.storesRawRecord || partsOf(c.field.Type) == nil {
			continue
		}
		if c.members, err = b.newPart(c, c.field); err != nil {
			return err
		}
	}
	return nil
}

// newPart returns nil if nothing in f can drift.
func (b *binding) newPart(c *column, f iceberg.NestedField) (_ *part, err error) {
	p, parts := &part{field: f}, partsOf(f.Type)
	if parts == nil && isGuess(f) {
		p.guess, err = storedAlone(f.Name, f.Type, c.rules)
		return p, err
	}
	_, isStruct := f.Type.(*iceberg.StructType)
	fromRegistry := partsOf(c.from.typ) != nil && !c.from.fixed
	acceptsMembers := isStruct && len(parts) < byname.MaxColumns
	p.grows = acceptsMembers && b.AddColumns && !fromRegistry
	p.inner = make([]*part, len(parts))
	drifts := p.grows
	for i := range parts {
		if p.inner[i], err = b.newPart(c, parts[i]); err != nil {
			return nil, err
		}
		drifts = drifts || p.inner[i] != nil
	}
	if !drifts {
		return nil, nil
	}
	return p, nil
}

// newMembers collects the members that structs lack, keyed by the field ID of the struct.
type newMembers map[int]*infer.Fields

// withNewMembers returns the type of f, extended by the members that the inspector found. The new
// members are numbered after last.
func (p *planner) withNewMembers(f iceberg.NestedField, last *int) iceberg.Type {
	parts := slices.Clone(partsOf(f.Type))
	for i := range parts {
		parts[i].Type = p.withNewMembers(parts[i], last)
	}
	found := p.members[f.ID]
	if found == nil {
		return withParts(f.Type, parts)
	}
	// The current plan may already have added members that the types setting specifies.
	isOld := func(m iceberg.NestedField) bool { return m.ID <= p.known.table.LastColumnID }
	stated := namesOf(slices.DeleteFunc(slices.Clone(parts), isOld))
	for _, m := range found.Columns() {
		if len(parts) < byname.MaxColumns && byname.LookUp(stated, m.Name) < 0 {
			*last++
			member := guessedField(m.Name, m.Values)
			member.ID = *last
			parts = append(parts, member)
		}
	}
	return withParts(f.Type, parts)
}

// inspector searches nested values for new members, and for values that do not fit a guessed type.
// Package parquet detects all other errors. An inspector is not safe for concurrent use.
type inspector struct {
	// found collects the new members during planning. It is nil at other times.
	found newMembers

	scanner  jsonscan.Scanner
	levels   map[*part]*level
	unknown  []typed.Field
	plain    []byte
	guesses  bool
	outgrown bool
	misfit   *part
}

// level stores the list or object that was last scanned for a part.
type level struct {
	elements []typed.Value
	members  []typed.Field
	// matcher is nil unless the part is a struct. places maps each scanned member to its index in
	// the struct, or to -1.
	matcher *typed.Matcher
	places  []int
}

// partOf returns the part for a member of the object, or nil.
func (l *level) partOf(p *part, member int) *part {
	switch {
	case l.matcher == nil:
		return p.inner[1] // the value of a map
	case l.places[member] < 0:
		return nil
	}
	return p.inner[l.places[member]]
}

// inspect returns the reason to refuse a column's value, or [ErrOutgrown].
func (in *inspector) inspect(p *part, v *typed.Value) (refused error) {
	in.scanner.Reset()
	in.outgrown = false
	in.misfit = nil
	in.guesses = !v.Connect && !v.Base64 // with either flag, text may encode bytes or a decimal
	in.walk(p, v)
	switch {
	case in.outgrown:
		return ErrOutgrown
	case in.misfit != nil:
		return fmt.Errorf("member %q of column %q has type %v, which cannot store this value; replace the member, or set mapping.rest",
			in.misfit.field.Name, p.field.Name, in.misfit.field.Type)
	}
	return nil
}

// open scans a list or an object. It returns nil for a value of the wrong shape.
func (in *inspector) open(p *part, v *typed.Value) *level {
	l := in.levels[p]
	if l == nil {
		l = new(level)
		if t, ok := p.field.Type.(*iceberg.StructType); ok {
			l.matcher = typed.NewMatcher(namesOf(t.FieldList))
		}
		in.levels[p] = l
	}
	var err error
	if _, isList := p.field.Type.(*iceberg.ListType); isList {
		l.elements, err = in.scanner.List(l.elements[:0], v.Bytes)
	} else {
		l.members, err = in.scanner.Object(l.members[:0], v.Bytes)
	}
	if err == nil && l.matcher != nil {
		l.places, err = l.matcher.Match(l.members)
	}
	if err != nil {
		return nil
	}
	return l
}

func (in *inspector) walk(p *part, v *typed.Value) {
	if p == nil || v.IsNil() {
		return
	}
	if p.guess != nil {
		if in.misfits(p, *v) {
			in.misfit = p
		}
		return
	}
	l := in.open(p, v)
	if l == nil {
		return
	}
	for i := range l.elements {
		in.walk(p.inner[0], &l.elements[i])
	}
	for i := range l.members {
		in.walk(l.partOf(p, i), &l.members[i].Value)
	}
	if p.grows && in.guesses {
		in.noteUnknown(p, l)
	}
}

func (in *inspector) noteUnknown(p *part, l *level) {
	in.unknown = in.unknown[:0]
	for i, place := range l.places {
		if place < 0 && tabular.NeedsColumn(&l.members[i]) {
			in.unknown = append(in.unknown, l.members[i])
			in.outgrown = true
		}
	}
	if len(in.unknown) == 0 || in.found == nil {
		return
	}
	if in.found[p.field.ID] == nil {
		in.found[p.field.ID] = new(infer.Fields)
	}
	in.found[p.field.ID].Add(in.unknown)
}

// misfits reports whether a member with a guessed type would alter v, or cannot store the number v.
func (in *inspector) misfits(p *part, v typed.Value) bool {
	text := v.Class == typed.Text
	hasDigits := text || v.Class == typed.Decimal
	double := p.field.Type == iceberg.Float64Type{}
	switch {
	case v.Class == typed.Bool, text && isCode(v.Bytes):
		return true
	case double && hasDigits && rounds(&v):
		return true
	}
	var err error
	in.plain, err = p.guess.Plain(in.plain[:0], 0, &v)
	return err != nil && v.IsNumber()
}

// appendStorable appends a value as JSON, and replaces each misfit with the result of nearest.
func (in *inspector) appendStorable(dst []byte, p *part, v typed.Value) []byte {
	var l *level
	if p != nil && !v.IsNil() {
		if p.guess == nil {
			l = in.open(p, &v)
		} else if in.misfits(p, v) {
			v = nearest(p.guess, 0, p.field.Type, v)
		}
	}
	switch {
	case l != nil && len(l.elements) > 0:
		separator := byte('[')
		for _, element := range l.elements {
			dst = in.appendStorable(append(dst, separator), p.inner[0], element)
			separator = ','
		}
		return append(dst, ']')
	case l != nil && len(l.members) > 0:
		dst = append(dst, '{')
		for i, m := range l.members {
			dst = envelope.AppendName(dst, m.Name)
			dst = in.appendStorable(dst, l.partOf(p, i), m.Value)
		}
		return append(dst, '}')
	}
	return envelope.AppendJSON(dst, &v)
}
