package mapping

import (
	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
)

// Bounds for what a place keeps from one record to the next.
const (
	keepMembers   = 4096
	keepNameBytes = 256
)

// place is a document, or a field within one that some expression reads. The places of a mapping
// form a tree. Each object is scanned at most once for a record, and only when it is asked for.
type place struct {
	children map[string]*place
	list     []*place

	// value is nil if the record has nothing here.
	value *typed.Value
	// tried is true once open has run for this value, and isObject is its result.
	tried, isObject bool
	fields          []typed.Field
	// seen has the fields of earlier records by position. Most records need no lookup.
	seen []seenField
}

type seenField struct {
	name  []byte
	child *place
}

// child returns the place of a field, and adds it to the tree if it is new.
func (p *place) child(name string) *place {
	if p.children == nil {
		p.children = map[string]*place{}
	}
	if p.children[name] == nil {
		p.children[name] = new(place)
		p.list = append(p.list, p.children[name])
	}
	return p.children[name]
}

func (p *place) set(v *typed.Value) { p.value, p.tried = v, false }

// open tells whether the value is a valid object. The children then have their values.
func (p *place) open(scanner *jsonscan.Scanner) bool {
	if !p.tried {
		p.scan(scanner)
	}
	return p.isObject
}

func (p *place) scan(scanner *jsonscan.Scanner) {
	p.tried, p.isObject = true, false
	if p.value == nil || p.value.Class != typed.JSON {
		return
	}
	var err error
	p.fields, err = scanner.Members(emptied(p.fields), p.value)
	if p.isObject = err == nil; !p.isObject || len(p.list) == 0 {
		return
	}
	for _, child := range p.list {
		child.set(nil)
	}
	for i := range p.fields {
		f := &p.fields[i]
		var child *place
		if i < len(p.seen) && string(p.seen[i].name) == string(f.Name) {
			child = p.seen[i].child
		} else {
			child = p.lookUp(i, f.Name)
		}
		if child != nil {
			child.value = &f.Value
		}
	}
}

func (p *place) lookUp(position int, name []byte) *place {
	child := p.children[string(name)]
	if position <= len(p.seen) && position < keepMembers && len(name) <= keepNameBytes {
		if position == len(p.seen) {
			p.seen = append(p.seen, seenField{})
		}
		p.seen[position] = seenField{append(p.seen[position].name[:0], name...), child}
	}
	return child
}

// emptied returns a list for reuse, unless one record has made it very large.
func emptied[T any](list []T) []T {
	if cap(list) > keepMembers {
		return nil
	}
	return list[:0]
}

// step is one .name or ?.name of a path.
type step struct {
	from, to *place
	optional bool
}

// shortcut is follow for a path of only this step, as most are.
func (s step) shortcut(scanner *jsonscan.Scanner) shortcut {
	from, to := s.from, s.to
	return func(v *typed.Value) bool {
		isObject := from.open(scanner)
		if isObject && to.value != nil {
			*v = *to.value
		} else {
			*v = typed.Value{}
		}
		return isObject
	}
}

// follow reads the value at the end of a path. It returns false if the path leads through anything
// but objects.
func follow(path []step, scanner *jsonscan.Scanner, v *typed.Value) bool {
	for i := range path {
		if s := &path[i]; !s.from.open(scanner) {
			*v = typed.Value{}
			return s.optional && i > 0 && (s.from.value == nil || s.from.value.Class == typed.Null)
		}
	}
	if found := path[len(path)-1].to.value; found != nil {
		*v = *found
	} else {
		*v = typed.Value{}
	}
	return true
}
