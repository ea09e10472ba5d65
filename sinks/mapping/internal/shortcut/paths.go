package shortcut

import (
	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
)

// These constants limit the memory that a Place retains from one record to the next.
const (
	maxKeptMembers   = 4096
	maxKeptNameBytes = 256
)

// Place is a document, or a field within a document that some expression reads. The places of a
// mapping form a tree. Each object is scanned at most once per record, and only if it is needed.
type Place struct {
	children map[string]*Place
	list     []*Place

	// value is nil if the current record has no value at this place.
	value *typed.Value
	// scanned is true once Open has been called for this value, and isObject is its result.
	scanned, isObject bool
	fields            []typed.Field
	// seen remembers which field was at each position in earlier records, so that most records
	// need no lookup by name.
	seen []seenField
}

type seenField struct {
	name  []byte
	child *Place
}

// child returns the place of a field, and adds it to the tree if it is new.
func (p *Place) child(name string) *Place {
	if p.children == nil {
		p.children = map[string]*Place{}
	}
	if p.children[name] == nil {
		p.children[name] = new(Place)
		p.list = append(p.list, p.children[name])
	}
	return p.children[name]
}

// Set assigns the value that the place has in the current record, which may be nil.
func (p *Place) Set(v *typed.Value) {
	p.value = v
	p.scanned = false
}

// Fields returns the members of the object. They are valid only after Open has returned true.
func (p *Place) Fields() []typed.Field { return p.fields }

// Open reports whether the value is a valid object. If it is, the children have their values when
// Open returns.
func (p *Place) Open(scanner *jsonscan.Scanner) bool {
	if !p.scanned {
		p.scan(scanner)
	}
	return p.isObject
}

func (p *Place) scan(scanner *jsonscan.Scanner) {
	p.scanned = true
	p.isObject = false
	if p.value == nil || p.value.Class != typed.JSON {
		return
	}
	var err error
	p.fields, err = scanner.Members(emptied(p.fields), p.value)
	p.isObject = err == nil
	if !p.isObject || len(p.list) == 0 {
		return
	}
	for _, child := range p.list {
		child.Set(nil)
	}
	for i := range p.fields {
		f := &p.fields[i]
		var child *Place
		if i < len(p.seen) && typed.SameName(p.seen[i].name, f.Name) {
			child = p.seen[i].child
		} else {
			child = p.lookUp(i, f.Name)
		}
		if child != nil {
			child.value = &f.Value
		}
	}
}

func (p *Place) lookUp(position int, name []byte) *Place {
	child := p.children[string(name)]
	if position <= len(p.seen) && position < maxKeptMembers && len(name) <= maxKeptNameBytes {
		if position == len(p.seen) {
			p.seen = append(p.seen, seenField{})
		}
		p.seen[position] = seenField{append(p.seen[position].name[:0], name...), child}
	}
	return child
}

// emptied returns an empty list that reuses the memory of list, unless one record has made it very
// large.
func emptied[T any](list []T) []T {
	if cap(list) > maxKeptMembers {
		return nil
	}
	return list[:0]
}

// step is one .name or ?.name of a path.
type step struct {
	from, to *Place
	optional bool
}

// compile returns the equivalent of follow for a path that consists of this step alone, as most
// paths do.
func (s step) compile(scanner *jsonscan.Scanner) Func {
	from, to := s.from, s.to
	return func(v *typed.Value) bool {
		isObject := from.Open(scanner)
		if isObject && to.value != nil {
			*v = *to.value
		} else {
			*v = typed.Value{}
		}
		return isObject
	}
}

// follow reads the value at the end of a path. It returns false if the path leads through anything
// other than objects, unless ?. permits a nil there.
func follow(path []step, scanner *jsonscan.Scanner, v *typed.Value) bool {
	for i := range path {
		if s := &path[i]; !s.from.Open(scanner) {
			*v = typed.Value{}
			isNil := s.from.value == nil || s.from.value.Class == typed.Null
			return s.optional && i > 0 && isNil
		}
	}
	if found := path[len(path)-1].to.value; found != nil {
		*v = *found
	} else {
		*v = typed.Value{}
	}
	return true
}
