package registry

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"forebay/internal/typed"
	"forebay/sinks/internal/dialect"
)

// maxCheckedTypes bounds the results that a HiddenPaths remembers. Each keeps its schema in memory.
const maxCheckedTypes = 64

// HiddenPaths finds the fields that escape a mapping's exclude, mask and hash because Kafka Connect's
// form of a union adds a step to their paths. It is for package mapping, and for one goroutine.
type HiddenPaths struct {
	Paths []string
	// Within is the field of a record at which the paths begin, or "".
	Within string

	checked map[recordType]error
}

// recordType is the type of a whole key or value. message is "" for Avro.
type recordType struct {
	schema  *Schema
	message protoreflect.FullName
}

// Check returns an error if the type of a payload has a field that the paths would hide in a plain
// union, but do not hide in the form that this schema gives.
func (h *HiddenPaths) Check(s *Schema, payload string) error {
	if s.dialect.Unions != dialect.ConnectUnions {
		return nil
	}
	t, root := recordType{schema: s}, func() level { return level{} }
	switch c := s.codec.(type) {
	case *avroCodec:
		root = func() level { return c.root.describe(s.describer()) }
	case *protobufCodec:
		if m, malformed := c.message(&avroReader{data: payload}); malformed == nil { // the decoder reports that
			t.message, root = m.FullName(), func() level { return s.describer().message(m) }
		}
	}
	err, known := h.checked[t]
	if !known {
		if h.checked == nil || len(h.checked) == maxCheckedTypes {
			h.checked = map[recordType]error{}
		}
		err = h.check(root())
		h.checked[t] = err
	}
	return err
}

func (h *HiddenPaths) check(root level) error {
	if i := slices.IndexFunc(root.parts, func(p part) bool { return p.name == h.Within }); h.Within != "" && i >= 0 {
		root = root.parts[i].open()
	}
	for _, path := range h.Paths {
		if escaped := slices.DeleteFunc(root.longerPaths(strings.Split(path, "."), nil, false), h.hides); len(escaped) > 0 {
			return fmt.Errorf(`the path %q in mapping.exclude, mask or hash leads into a union, whose branches have their own names under unions = "connect", `+
				"so the field would not be hidden: also list %s", path, `"`+strings.Join(escaped, `", "`)+`"`)
		}
	}
	return nil
}

func (h *HiddenPaths) hides(path string) bool {
	steps := strings.Split(path, ".")
	return slices.ContainsFunc(h.Paths, func(listed string) bool {
		prefix := strings.Split(listed, ".")
		return len(prefix) <= len(steps) && slices.EqualFunc(prefix, steps[:len(prefix)], isSameName)
	})
}

func isSameName(a, b string) bool { return typed.Fold(a) == typed.Fold(b) }

// longerPaths follows steps from the value at a path, and returns the paths that it can complete only by
// adding the steps of unions. isLonger is true if the path already has such a step.
func (l level) longerPaths(steps, path []string, isLonger bool) (found []string) {
	mayBeDocument := l.kind == kindString || l.kind == kindJSON // transforms also apply within JSON text
	switch {
	case len(steps) == 0 || mayBeDocument:
		if isLonger {
			return []string{strings.Join(slices.Concat(path, steps), ".")}
		}
		return nil
	case l.kind == typed.KindList:
		return l.parts[0].open().longerPaths(steps, path, isLonger)
	case l.kind == typed.KindMap:
		return l.parts[1].open().longerPaths(steps[1:], slices.Concat(path, steps[:1]), isLonger)
	}
	isNext := func(p part) bool {
		return isSameName(p.name, steps[0]) || slices.ContainsFunc(p.aliases, func(alias string) bool { return isSameName(alias, steps[0]) })
	}
	namesPart := slices.ContainsFunc(l.parts, isNext)
	for _, p := range l.parts {
		if isNext(p) {
			found = append(found, p.open().longerPaths(steps[1:], slices.Concat(path, steps[:1]), isLonger)...)
		}
		// A step that names a branch is not meant for the JSON in the text of another branch.
		if p.isOfUnion && (!namesPart || len(p.open().parts) > 0) {
			found = append(found, p.open().longerPaths(steps, slices.Concat(path, []string{p.name}), true)...)
		}
	}
	return found
}
