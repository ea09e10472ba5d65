package transform

import (
	"bytes"
	"errors"
	"fmt"
	"unsafe"

	"forebay/internal/typed"
	"forebay/sinks/internal/envelope"
)

// view returns a string that shares the memory of b. It must not outlive the current record.
func view(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// Document transforms a JSON object, or each object of a list. An error is the reason to refuse the
// record.
func (t *Transformer) Document(at *Place, doc []byte) (out []byte, err error) {
	v, err := t.scanner.Value(bytes.TrimPrefix(doc, []byte("\ufeff")))
	if err != nil {
		return nil, fmt.Errorf("not valid JSON: %w", err)
	}
	return t.appendDocument(nil, at, &v)
}

func (t *Transformer) appendDocument(dst []byte, at *Place, v *typed.Value) (_ []byte, err error) {
	switch {
	case v.Class != typed.JSON:
		return nil, errors.New("expected a JSON object or a list of objects")
	case isObject(v):
		fields, err := t.scanner.Object(nil, v.Bytes)
		if err == nil {
			fields, err = t.Fields(at, fields)
		}
		return append(envelope.AppendFields(append(dst, '{'), fields), '}'), err
	}
	elements, err := t.scanner.List(nil, v.Bytes)
	dst = append(dst, '[')
	for i := 0; i < len(elements) && err == nil; i++ {
		if i > 0 {
			dst = append(dst, ',')
		}
		if dst, err = t.appendDocument(dst, at, &elements[i]); len(dst) > envelope.MaxGrowth {
			return nil, errTooLarge
		}
	}
	return append(dst, ']'), err
}

// Hide removes, masks and hashes the members of a JSON object that an expression has given. It renames
// nothing, because the expression has chosen the object's form. The schema may be nil.
func (t *Transformer) Hide(at *Place, schema *typed.Schema, object []byte) ([]byte, error) {
	if !at.hidesMembers() {
		return object, nil
	}
	start := len(t.made)
	err := t.appendObject(at, schema, object, false)
	return t.madeSince(start), err
}

// HideWithin is Hide for a top-level field that an expression has taken as it is. It changes v, which
// is a copy of the field's value.
func (t *Transformer) HideWithin(f *typed.Field, v *typed.Value) error {
	p := t.member(t.root, f.Name, f.Schema)
	if !p.hidesMembers() {
		return nil
	}
	return t.rewrite(p, v, false)
}

// rewrite applies the rules for its members to a list, an object, or a text that has one.
func (t *Transformer) rewrite(p *Place, v *typed.Value, renames bool) (err error) {
	if start := len(t.made); v.Class == typed.JSON {
		err = t.appendInner(p, p.from, *v, renames)
		v.Bytes = t.madeSince(start)
	} else if isDocumentText(v) {
		err = t.rewriteText(p, v, renames)
	}
	return err
}

// appendInner appends a value to t.made, after applying the rules for its members. It renames them
// only if renames is true.
func (t *Transformer) appendInner(p *Place, schema *typed.Schema, v typed.Value, renames bool) error {
	switch {
	case len(t.made) > envelope.MaxGrowth:
		return errTooLarge
	case !p.changesMembers():
	case isObject(&v):
		return t.appendObject(p, schema, v.Bytes, renames)
	case v.Class == typed.JSON && bytes.HasPrefix(bytes.TrimSpace(v.Bytes), []byte("[")):
		return t.appendList(p, schema, v.Bytes, renames)
	case isDocumentText(&v):
		if err := t.rewriteText(p, &v, renames); err != nil {
			return err
		}
	case p.filters: // include lists only members of it
		v = typed.Value{}
	}
	t.made = envelope.AppendJSON(t.made, &v)
	return nil
}

func (t *Transformer) appendList(p *Place, schema *typed.Schema, list []byte, renames bool) (err error) {
	start := len(t.elements)
	defer func() { t.elements = t.elements[:start] }()
	if t.elements, err = t.scanner.List(t.elements, list); err != nil {
		return err
	}
	t.made = append(t.made, '[')
	for i, element := range t.elements[start:] {
		if i > 0 {
			t.made = append(t.made, ',')
		}
		if err := t.appendInner(p, schema.Element(), element, renames); err != nil {
			return err
		}
	}
	t.made = append(t.made, ']')
	return nil
}

func (t *Transformer) appendObject(at *Place, schema *typed.Schema, object []byte, renames bool) (err error) {
	start := len(t.members)
	defer func() { t.members = t.members[:start] }()
	if t.members, err = t.scanner.Object(t.members, object); err != nil {
		return err
	}
	members := t.members[start:]
	siblings, hasNewNames := siblings{fields: members}, false
	var written []typed.Field
	t.made = append(t.made, '{')
	for i, f := range members {
		f.Schema = schema.Member(i, f.Name)
		p := t.memberAt(at, i, &f).among(siblings.has)
		if p.action == removed || (p.filters && !mayHaveMembers(&f.Value)) {
			continue
		}
		if p.action == hashed {
			t.restore(at, &f)
		}
		if renames && p.newName != nil {
			f.Name, hasNewNames = p.newName, true
		}
		if renames && at.pick != nil {
			written = append(written, typed.Field{Name: f.Name})
		}
		t.made = envelope.AppendName(t.made, f.Name)
		if err := t.appendMember(p, &f, renames); err != nil {
			return err
		}
	}
	if t.made = append(t.made, '}'); hasNewNames {
		return t.checkNames(written)
	}
	return nil
}

func (t *Transformer) appendMember(p *Place, f *typed.Field, renames bool) error {
	if p.action == keep {
		return t.appendInner(p, f.Schema, f.Value, renames)
	}
	t.replace(p, &f.Value)
	if !renames && p.action == hashed && f.Class == typed.Text {
		if t.digests == nil {
			t.digests = map[string]struct{}{}
		}
		t.digests[string(f.Bytes)] = struct{}{}
	}
	t.made = envelope.AppendJSON(t.made, &f.Value)
	return nil
}

// isDocumentText tells whether a text may be a JSON object or list. Debezium writes a JSON column so,
// and so do producers that encode a part of their record twice.
func isDocumentText(v *typed.Value) bool {
	if v.Class != typed.Text {
		return false
	}
	text := bytes.TrimSpace(v.Bytes)
	return len(text) > 1 && (text[0] == '{' || text[0] == '[')
}

var errBrokenDocument = errors.New("a field path in the mapping points into text that looks like JSON but is invalid, so the fields in it cannot be hidden: hide the entire field instead")

// rewriteText applies the rules for its members to a document in a text.
func (t *Transformer) rewriteText(p *Place, v *typed.Value, renames bool) error {
	doc, err := t.scanner.Value(v.Bytes)
	if err != nil {
		if p.hidesMembers() {
			return errBrokenDocument
		}
		return nil
	}
	start := len(t.made)
	if err := t.appendInner(p, nil, doc, renames); err != nil {
		return err
	}
	v.Bytes, t.made = bytes.Clone(t.made[start:]), t.made[:start]
	return nil
}
