package registry

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"forebay/internal/typed"
	"forebay/sinks/internal/dialect"
)

// maxCheckedTypes bounds the results that a hiddenPaths remembers. Each keeps its schema in memory.
const maxCheckedTypes = 64

// NewHidingCheck returns a function that fails if the type of a payload has a field which the paths would
// hide in a plain union, but do not hide in Kafka Connect's form of that union. within is the field of a
// record at which the paths begin, or "". The function is for package mapping, and for one goroutine.
func NewHidingCheck(paths []string, within string) func(s *Schema, payload string) error {
	return (&hiddenPaths{paths: paths, within: within}).checkPayload
}

type hiddenPaths struct {
	paths   []string
	within  string
	checked map[recordType]error
}

// recordType is the type of a whole key or value. message is "" for Avro.
type recordType struct {
	schema  *Schema
	message protoreflect.FullName
}

func (h *hiddenPaths) checkPayload(s *Schema, payload string) error {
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

func (h *hiddenPaths) check(root level) error {
	if i := slices.IndexFunc(root.parts, func(p part) bool { return p.name == h.within }); h.within != "" && i >= 0 {
		root = root.parts[i].open()
	}
	for _, path := range h.paths {
		if escaped := slices.DeleteFunc(pathWalk{left: strings.Split(path, ".")}.longerPaths(root), h.hides); len(escaped) > 0 {
			return fmt.Errorf(`the path %q in mapping.exclude, mask or hash leads into a union, whose branches have their own names under unions = "connect", `+
				"so the field would not be hidden: also list %s", path, `"`+strings.Join(escaped, `", "`)+`"`)
		}
	}
	return nil
}

func (h *hiddenPaths) hides(path string) bool {
	steps := strings.Split(path, ".")
	return slices.ContainsFunc(h.paths, func(listed string) bool {
		prefix := strings.Split(listed, ".")
		return len(prefix) <= len(steps) && slices.EqualFunc(prefix, steps[:len(prefix)], isSameName)
	})
}

func isSameName(a, b string) bool { return typed.Fold(a) == typed.Fold(b) }

// pathWalk follows a path through a type.
type pathWalk struct {
	// done has the steps to the current value, and left those that remain.
	done, left []string
	// isLonger is true if done has a step of a union, which the path lacks.
	isLonger bool
	// namesBranch is true if the path may already be in Connect's form. It then counts only where it also
	// names declared fields, because any path matches the keys of a map or the members of a document.
	namesBranch bool
}

// longerPaths returns the paths that the walk can complete only by adding the steps of unions.
func (w pathWalk) longerPaths(l level) (found []string) {
	mayBeDocument := l.kind == kindString || l.kind == kindJSON // transforms also apply within JSON text
	switch {
	case len(w.left) > 0 && w.namesBranch && (mayBeDocument || l.kind == typed.KindMap):
		return nil
	case len(w.left) == 0 || mayBeDocument:
		if w.isLonger {
			found = append(found, strings.Join(slices.Concat(w.done, w.left), "."))
		}
		return found
	case l.kind == typed.KindList:
		return w.longerPaths(l.parts[0].open())
	case l.kind == typed.KindMap:
		return w.step().longerPaths(l.parts[1].open())
	}
	namesBranch := w.namesBranch || slices.ContainsFunc(l.parts, func(p part) bool { return p.isOfUnion && w.leadsTo(p) })
	for _, p := range l.parts {
		if w.leadsTo(p) {
			found = append(found, w.step().longerPaths(p.open())...)
		}
		if p.isOfUnion {
			within := pathWalk{done: slices.Concat(w.done, []string{p.name}), left: w.left, isLonger: true, namesBranch: namesBranch}
			found = append(found, within.longerPaths(p.open())...)
		}
	}
	return found
}

func (w pathWalk) step() pathWalk {
	w.done, w.left = slices.Concat(w.done, w.left[:1]), w.left[1:]
	return w
}

func (w pathWalk) leadsTo(p part) bool {
	isNext := func(name string) bool { return isSameName(name, w.left[0]) }
	return isNext(p.name) || slices.ContainsFunc(p.aliases, isNext)
}
