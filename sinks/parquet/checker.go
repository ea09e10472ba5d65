package parquet

import (
	"errors"
	"slices"

	"forebay/internal/typed"
	"forebay/sinks/internal/envelope"
)

// Checker tells how much of a value its column holds. It changes no value. One goroutine uses it
// at a time.
type Checker struct {
	schema   *Schema
	mayRound []bool
	packer   packer
	packed   []byte
}

// NewChecker returns a Checker for the columns of this schema.
func (s *Schema) NewChecker() *Checker {
	k := &Checker{schema: s, packer: packer{matchers: map[*column]*typed.Matcher{}, notesRounding: true}}
	rounds := func(leaf *column) bool { return leaf.isFloat() || leaf.takes.Class.IsTemporal() }
	for i := range s.columns {
		c := &s.columns[i]
		k.mayRound = append(k.mayRound, slices.ContainsFunc(s.leaves[c.firstLeaf:][:c.leafCount], rounds))
	}
	return k
}

// MayRound tells whether a column has floats or times. Any other refuses what it cannot hold.
func (k *Checker) MayRound(column int) bool { return k.mayRound[column] }

// Rounds tells whether a column drops digits of a value that it takes.
func (k *Checker) Rounds(column int, v *typed.Value) bool {
	switch c := &k.schema.columns[column]; {
	case !k.mayRound[column]:
		return false
	case c.nested():
		return k.pack(c, *v) == nil && k.packer.rounded
	default:
		return typed.Rounds(&c.takes, &c.Rules, v)
	}
}

// Fit returns what a column takes of a value: the value, the value without the members that its
// structs lack, or nil. whole is true if nothing is lost.
func (k *Checker) Fit(column int, v *typed.Value) (held typed.Value, whole bool) {
	c := &k.schema.columns[column]
	err := k.pack(c, *v)
	if err == nil {
		return *v, !k.packer.rounded
	}
	if errors.Is(err, ErrUnknownMember) {
		held = *v
		held.Bytes = k.appendKnown(nil, c, v)
		if k.pack(c, held) == nil {
			return held, false
		}
	}
	return typed.Value{}, false
}

// pack converts a value as a file would, and discards the result.
func (k *Checker) pack(c *column, v typed.Value) error {
	k.packer.begin(&v, 0)
	packed, err := k.packer.appendPart(k.packed[:0], c, &v)
	if err == nil && cap(packed) <= keepBytes {
		k.packed = packed
	}
	return err
}

// appendKnown appends a value as JSON, without the members that the structs of c lack. A part of
// the wrong shape stays as it is.
func (k *Checker) appendKnown(dst []byte, c *column, v *typed.Value) []byte {
	if !c.nested() {
		return envelope.AppendJSON(dst, v)
	}
	if c.Type != List {
		return k.appendKnownMembers(dst, c, v)
	}
	elements, err := k.packer.scanner.List(nil, v.Bytes)
	if err != nil {
		return envelope.AppendJSON(dst, v)
	}
	dst = append(dst, '[')
	for i := range elements {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = k.appendKnown(dst, &c.parts[0], &elements[i])
	}
	return append(dst, ']')
}

func (k *Checker) appendKnownMembers(dst []byte, c *column, v *typed.Value) []byte {
	var places []int
	members, err := k.packer.scanner.Object(nil, v.Bytes)
	if err == nil && c.Type == Struct {
		places, err = k.packer.matcher(c).Match(members)
	}
	if err != nil {
		return envelope.AppendJSON(dst, v)
	}
	dst = append(dst, '{')
	for i := range members {
		part := 1 // the value of a Map
		if c.Type == Struct {
			part = places[i]
		}
		if part >= 0 {
			dst = envelope.AppendName(dst, members[i].Name)
			dst = k.appendKnown(dst, &c.parts[part], &members[i].Value)
		}
	}
	return append(dst, '}')
}
