package transform

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"slices"
	"strings"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks/internal/envelope"
)

// A Transformer keeps buffers up to these sizes from one record to the next.
const keepBytes, keepFields = 1 << 20, 1 << 14

var errTooLarge = fmt.Errorf("the transformed record exceeds %d MiB or %d fields", envelope.MaxGrowth>>20, jsonscan.MaxMembers)

// Transformer applies Rules to record after record, for one goroutine. Its results are valid until
// Reset, and no longer than the fields that it was given. It changes none of those fields.
type Transformer struct {
	rules *Rules
	root  *Place
	// places counts those that root leads to.
	places int
	mac    hash.Hash

	scanner jsonscan.Scanner
	logical envelope.Logical
	// made holds new names and values, and text is the input of a hash.
	made, text []byte
	// members and elements are stacks, with a part for each level of nesting.
	members  []typed.Field
	elements []typed.Value
	// out is the result of Fields. hasNewNames is true if it has a renamed or flattened field.
	out         []typed.Field
	hasNewNames bool
	names       map[string]struct{}
	// layout has the place of the transformed object, and then that of each field of out. These determine
	// the names, so checkNames need not run if the layout equals distinct, which has passed it.
	layout, distinct []*Place
	// digests has the hashes that Hide has made for this record, which must not be hashed again.
	digests map[string]struct{}
	// KeepsKey leaves an Absent field in the place of a removed field of the record's key. A sink can
	// then see that its own key is shorter than the record's.
	KeepsKey bool
}

// New returns a Transformer for the rules.
func (r *Rules) New() *Transformer {
	return &Transformer{rules: r, root: r.root(), mac: hmac.New(sha256.New, r.hashKey)}
}

// Reset begins a record.
func (t *Transformer) Reset() {
	t.scanner.Reset()
	t.logical.Reset()
	t.made, t.digests = t.made[:0], nil
	if cap(t.made)+cap(t.text) > keepBytes || cap(t.members)+cap(t.elements)+cap(t.out) > keepFields {
		t.made, t.text, t.members, t.elements, t.out, t.names = nil, nil, nil, nil, nil, nil
		t.layout, t.distinct = nil, nil
	}
	if t.places == maxPlaces {
		t.root, t.places = t.rules.root(), 0
	}
}

// Root returns the place of the record itself.
func (t *Transformer) Root() *Place { return t.root }

// Fields transforms the fields of the object at a place. The result is valid until the next call. An
// error is the reason to refuse the record.
func (t *Transformer) Fields(at *Place, fields []typed.Field) ([]typed.Field, error) {
	t.out, t.layout, t.hasNewNames = t.out[:0], append(t.layout[:0], at), false
	if err := t.addFields(at, fields, parent{}); err != nil {
		return nil, err
	}
	if t.hasNewNames && !slices.Equal(t.layout, t.distinct) {
		if err := t.checkNames(t.out); err != nil {
			return nil, err
		}
		t.layout, t.distinct = t.distinct, t.layout
	}
	return t.out, nil
}

// parent is the field that flatten has opened. The zero value stands for the row itself.
type parent struct {
	isOpened bool
	name     []byte
	schema   *typed.Schema
}

// addFields appends to t.out.
func (t *Transformer) addFields(at *Place, fields []typed.Field, within parent) error {
	siblings := siblings{fields: fields}
	for i := 0; i < len(fields); {
		if end := at.untouchedEnd(fields, i); end > i { // the usual case
			t.addUntouched(fields[i:end], at.recent[i:end], within)
			i = end
		} else {
			if err := t.addChanged(&fields[i], t.memberAt(at, i, &fields[i]).among(siblings.has), within); err != nil {
				return err
			}
			i++
		}
		if len(t.out) > jsonscan.MaxMembers || len(t.made) > envelope.MaxGrowth {
			return errTooLarge
		}
	}
	return nil
}

// addUntouched appends fields to t.out that at most receive the name of their parent.
func (t *Transformer) addUntouched(fields []typed.Field, places []*Place, within parent) {
	start := len(t.out)
	t.out, t.layout = append(t.out, fields...), append(t.layout, places...)
	if within.isOpened {
		for i, p := range places {
			t.rename(&t.out[start+i], p, within)
		}
	}
}

// addChanged appends to t.out what the rules of a place make of a field.
func (t *Transformer) addChanged(from *typed.Field, p *Place, within parent) (err error) {
	drops := p.action == removed || (p.filters && !mayHaveMembers(&from.Value))
	if drops && (!from.Key || !t.KeepsKey) {
		return nil
	}
	last := len(t.out)
	t.out = append(t.out, *from)
	f := &t.out[last]
	t.rename(f, p, within)
	switch {
	case drops:
		*f = typed.Field{Name: f.Name, Value: typed.Value{Class: typed.Absent}, Key: true}
	case t.flattens(p, f):
		t.out = t.out[:last]
		return t.flatten(p, f)
	case p.action != keep:
		t.replace(p, &f.Value)
		f.Masked, f.Hashed = p.action == masked, p.action == hashed
		if f.Kind != "" {
			f.Kind = colkind.String.Name()
		}
	case p.changesMembers():
		err = t.rewrite(p, &f.Value, true)
	}
	t.layout = append(t.layout, p)
	return err
}

func mayHaveMembers(v *typed.Value) bool {
	return v.Class == typed.JSON || v.IsNil() || v.Class == typed.Unchanged || isDocumentText(v)
}

// rename gives a field the name and the schema under which it is stored.
func (t *Transformer) rename(f *typed.Field, p *Place, within parent) {
	if f.Schema = t.storedSchema(p); p.newName != nil {
		f.Name, t.hasNewNames = p.newName, true
	}
	if !within.isOpened {
		return
	}
	start := len(t.made)
	t.made = append(append(append(t.made, within.name...), t.rules.separator...), f.Name...)
	f.Name, t.hasNewNames = t.madeSince(start), true
	if f.Schema == nil {
		return
	}
	if p.flat == nil || p.flat.Name != string(f.Name) {
		p.flat = f.Schema.Renamed(string(f.Name), t.flatAliases(within, f.Schema))
	}
	f.Schema = p.flat
}

// maxFlatAliases bounds the other names of a flattened field, which multiply with each level.
const maxFlatAliases = 32

func (t *Transformer) flatAliases(within parent, member *typed.Schema) (aliases []string) {
	for _, outer := range append([]string{string(within.name)}, within.schema.OtherNames()...) {
		for _, inner := range append([]string{member.Name}, member.Aliases...) {
			aliases = append(aliases, outer+t.rules.separator+inner)
		}
	}
	return aliases[1:min(len(aliases), 1+maxFlatAliases)]
}

func (t *Transformer) madeSince(start int) []byte { return t.made[start:len(t.made):len(t.made)] }

// flattens tells whether the members of a field take its place. With a schema, only a struct has fixed
// names. A map could bring a column for every key.
func (t *Transformer) flattens(p *Place, f *typed.Field) bool {
	switch {
	case t.rules.separator == "" || p.action != keep:
		return false
	case p.from != nil:
		return p.from.Kind == typed.KindStruct && (isObject(&f.Value) || f.IsNil())
	}
	return isObject(&f.Value) && f.Kind == ""
}

func isObject(v *typed.Value) bool {
	return v.Class == typed.JSON && bytes.HasPrefix(bytes.TrimSpace(v.Bytes), []byte("{"))
}

// flatten adds the members of an object. A struct that is null gives null for each of its members. They may
// overwrite f.
func (t *Transformer) flatten(p *Place, f *typed.Field) (err error) {
	start := len(t.members)
	defer func() { t.members = t.members[:start] }()
	if f.IsNil() {
		for _, member := range p.from.Members() {
			t.members = append(t.members, typed.Field{Name: typed.OfText(member.Name).Bytes})
		}
	} else if t.members, err = t.scanner.Members(t.members, &f.Value); err != nil {
		return err
	}
	members := t.members[start:]
	for i := range members {
		m := &members[i]
		m.Key, m.Connect = f.Key, f.Connect
		if m.Schema = p.from.Member(i, m.Name); m.Schema != nil {
			m.Kind = m.Schema.Column
			t.restore(p, m)
		}
	}
	return t.addFields(p, members, parent{true, f.Name, f.Schema})
}

// restore gives a member of the object at a place the value that it would have at the top level, so
// that it also has the same hash. Only Connect's floats are respelled there: JSON Schema keeps 1.50.
func (t *Transformer) restore(at *Place, m *typed.Field) {
	keepsSpelling := m.Class == typed.Decimal && !t.rules.unwraps
	if !keepsSpelling || t.member(at, m.Name, m.Schema).action != hashed {
		t.logical.Restore(m.Schema, &m.Value)
	}
}

// replace masks or hashes a value. Null stays null. A hash cannot be computed for a value that a
// change event leaves out, so the stored hash stays.
func (t *Transformer) replace(p *Place, v *typed.Value) {
	switch _, isDigest := t.digests[string(v.Bytes)]; {
	case v.IsNil():
		*v = typed.Value{Class: v.Class}
	case p.action == masked:
		*v = p.mask
	case v.Class != typed.Unchanged && !isDigest:
		t.mac.Reset()
		t.text = v.AppendText(t.text[:0])
		t.mac.Write(t.text)
		t.text = t.mac.Sum(t.text[:0])
		*v = typed.Value{Class: typed.Text, Checked: true, Bytes: hex.AppendEncode(make([]byte, 0, 2*sha256.Size), t.text)}
	}
}

// checkNames refuses an object in which a new name has met another field's.
func (t *Transformer) checkNames(fields []typed.Field) error {
	if t.names == nil {
		t.names = map[string]struct{}{}
	}
	defer clear(t.names)
	for i := range fields {
		name := view(fields[i].Name)
		if _, taken := t.names[name]; taken {
			return fmt.Errorf("two fields are named %s after mapping.rename or mapping.flatten, so one would be lost: "+
				"rename or exclude one of them, or change the flatten separator", record.Private(fmt.Sprintf("%.60q", name)))
		}
		t.names[name] = struct{}{}
	}
	return nil
}

// MaskedKey refuses a row whose key has a masked field.
func MaskedKey(column string) error {
	return fmt.Errorf("column %q is part of the key, but mapping.mask sets it to the same value in every row, so distinct rows would be merged: "+
		"list the field in mapping.hash instead", column)
}

// Column transforms a record's key that is a single value, and that fills the named column. It applies
// the rule of the field that is stored in that column.
func (t *Transformer) Column(f *typed.Field) {
	for _, path := range t.rules.hiding {
		p, names := t.root, strings.Split(path, ".")
		for i, step := range names {
			if p = t.member(p, []byte(step), nil); p.newName != nil {
				names[i] = string(p.newName)
			}
		}
		isColumn := len(names) == 1 || t.rules.separator != ""
		if isColumn && p.action != removed && typed.Fold(strings.Join(names, t.rules.separator)) == typed.Fold(string(f.Name)) {
			t.replace(p, &f.Value)
			f.Kind, f.Schema, f.Masked, f.Hashed = "", nil, p.action == masked, p.action == hashed
			return
		}
	}
}

// siblings finds the names of an object. Only a field of an unusual spelling asks for them.
type siblings struct {
	fields []typed.Field
	names  map[string]bool
}

// maxSearched is the number of fields up to which a search is faster than building an index.
const maxSearched = 32

func (s *siblings) has(name string) bool {
	if len(s.fields) <= maxSearched {
		return slices.ContainsFunc(s.fields, func(f typed.Field) bool { return string(f.Name) == name })
	}
	if s.names == nil {
		s.names = make(map[string]bool, len(s.fields))
		for i := range s.fields {
			s.names[view(s.fields[i].Name)] = true
		}
	}
	return s.names[name]
}
