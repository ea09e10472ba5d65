package connect

import (
	"maps"
	"slices"
	"strings"
)

// field is a field of the record as a connector receives it.
type field struct {
	name string
	// path leads to it in the original row, and shape describes it there. They are nil for an inserted field.
	path  []string
	shape *shape
	// otherPaths lists where else a flattened field may come from, if no sampled record has it.
	otherPaths [][]string
	// naturalName is the name that flattening gives a nested field.
	naturalName string
	value       value
	// isComputed is true if a transform has changed the value. mask is set if that was only to replace it with text.
	isComputed bool
	mask       *string
	// isConverted is true if the last change applies only to the records that have the field.
	isConverted bool
	// members has the expression for each part of an inserted struct.
	members map[string]string
}

// isMoved reports whether a nested field was renamed after flattening.
func (f *field) isMoved() bool { return len(f.path) > 1 && f.name != f.naturalName }

// row follows a record's fields through a chain of transforms. It has the fields of the sample, and those that a
// transform has named.
type row struct {
	// valueAt returns the original value of a field.
	valueAt func(path []string, s *shape) value
	sample  *shape

	fields []*field
	// gone has the names that no longer exist. removed has the original fields that were dropped.
	gone    map[string]bool
	removed []*field
	// included is nil unless a transform has dropped all other fields. It has the original fields that this left.
	included []*field

	// delimiter is set once the row is flattened. groups has the fields that it may have dissolved, until a
	// transform includes only some fields. renamedGroups keeps them after that.
	delimiter             string
	groups, renamedGroups []*field
}

func newRow(sample *shape, valueAt func([]string, *shape) value) *row {
	r := &row{valueAt: valueAt, sample: sample, gone: map[string]bool{}}
	if sample.is(structKind) {
		for _, part := range sample.parts {
			r.addOriginal(part.name, []string{part.name})
		}
	}
	return r
}

func (r *row) addOriginal(name string, path []string) *field {
	s := r.sample.at(path)
	f := &field{name: name, naturalName: name, path: path, shape: s, value: r.valueAt(path, s)}
	r.fields = append(r.fields, f)
	return f
}

// known returns a field that the sample has or that a transform has named, or nil.
func (r *row) known(name string) *field {
	if i := slices.IndexFunc(r.fields, func(f *field) bool { return f.name == name }); i >= 0 {
		return r.fields[i]
	}
	return nil
}

// find returns nil if no record can have the field. It refuses a name whose origin it cannot determine.
func (r *row) find(s settings, key, name string) *field {
	f := r.findAtAnyDepth(s, key, name)
	if f != nil && len(f.otherPaths) > 0 && r.sample == nil {
		s.refuse(key, "without a sampled record, the import cannot determine whether %q was nested before Flatten", name)
	}
	return f
}

// maxDelimiters bounds the paths from which Flatten can produce a name, which double with each delimiter.
const maxDelimiters = 5

// findAtAnyDepth is find for a transform that can apply to all paths from which the field may come.
func (r *row) findAtAnyDepth(s settings, key, name string) *field {
	if f := r.known(name); f != nil || r.gone[name] {
		return f
	}
	if r.delimiter != "" && r.delimiter != "." && strings.Count(name, r.delimiter) > maxDelimiters {
		s.refuse(key, "no sampled record has the field %q, and Flatten can produce its name in too many ways", name)
		return nil
	}
	paths := r.possiblePaths(name)
	if len(paths) == 0 {
		return nil
	}
	f := r.addOriginal(name, paths[0])
	f.otherPaths = paths[1:]
	for _, path := range f.otherPaths {
		if other := r.valueAt(path, nil).typeInSchema; other != "" {
			f.value.typeInSchema = "(" + f.value.typeInSchema + " ?? " + other + ")"
		}
	}
	return f
}

// possiblePaths returns where a field that is not in the sample can be in the original row, the likely place first.
func (r *row) possiblePaths(name string) (paths [][]string) {
	for _, path := range r.splits(name) {
		if r.included == nil && !r.gone[path[0]] && r.known(path[0]) == nil {
			paths = append(paths, path)
		}
	}
	for _, group := range r.groups {
		rest, isBelow := strings.CutPrefix(name, group.naturalName+r.delimiter)
		if !isBelow {
			continue
		}
		var below [][]string
		for _, path := range r.splits(rest) {
			below = append(below, slices.Concat(group.path, path))
		}
		if group.shape.is(structKind) {
			paths = append(below, paths...)
		} else {
			paths = append(paths, below...)
		}
	}
	return paths
}

// splits returns the paths that flattening turns into a name, the shortest first.
func (r *row) splits(name string) [][]string {
	switch r.delimiter {
	case "":
		return [][]string{{name}}
	case ".": // a mapping's path cannot name a field that has a dot
		return [][]string{strings.Split(name, ".")}
	}
	all := [][]string{{name}}
	for at := 1; at+len(r.delimiter) < len(name); at++ {
		if rest, isDelimiter := strings.CutPrefix(name[at:], r.delimiter); isDelimiter {
			for _, below := range r.splits(rest) {
				all = append(all, slices.Concat([]string{name[:at]}, below))
			}
		}
	}
	return all
}

func (r *row) remove(f *field) {
	r.fields = slices.DeleteFunc(r.fields, func(other *field) bool { return other == f })
	r.gone[f.name] = true
	if f.path != nil {
		r.removed = append(r.removed, f)
	}
}

// keepOnly drops all other fields, including those that only later records have.
func (r *row) keepOnly(kept []*field) {
	r.fields = slices.DeleteFunc(r.fields, func(f *field) bool { return !slices.Contains(kept, f) })
	r.included = slices.DeleteFunc(append([]*field{}, r.fields...), func(f *field) bool { return f.path == nil })
	r.groups = nil
}

// insert replaces a field of the same name.
func (r *row) insert(name string, v value) {
	if f := r.known(name); f != nil {
		f.value, f.isComputed, f.mask, f.isConverted = v, true, nil, false
		return
	}
	r.fields = append(r.fields, &field{name: name, value: v, isComputed: true})
}

// rename renames all fields at once, so that two can swap their names.
func (r *row) rename(s settings, key string, names map[*field]string) {
	for f := range maps.Keys(names) {
		r.gone[f.name] = true
	}
	for f, name := range names {
		f.name = name
	}
	for i, f := range r.fields {
		if slices.ContainsFunc(r.fields[:i], func(other *field) bool { return other.name == f.name }) {
			s.refuse(key, "two fields would be named %q", f.name)
		}
	}
}

func (r *row) flatten(s settings, delimiter string) {
	if r.delimiter != "" {
		return // nothing is nested any more
	}
	r.delimiter = delimiter
	for _, f := range slices.Clone(r.fields) {
		if f.path == nil || f.isComputed || (f.value.kind != structKind && f.value.kind != unknownKind) {
			continue
		}
		group := *f
		group.naturalName = f.name
		r.groups = append(r.groups, &group)
		if f.shape.is(structKind) {
			r.renamedGroups = append(r.renamedGroups, &group)
			r.fields = slices.DeleteFunc(r.fields, func(other *field) bool { return other == f })
			r.gone[f.name] = true
			r.dissolve(s, f.name, f.path, f.shape)
		}
	}
}

func (r *row) dissolve(s settings, prefix string, path []string, group *shape) {
	for _, part := range group.parts {
		name, below := prefix+r.delimiter+part.name, slices.Concat(path, []string{part.name})
		switch {
		case part.is(structKind):
			r.dissolve(s, name, below, part)
		case r.known(name) != nil:
			s.refuse("delimiter", "two fields would be named %q", name)
		default:
			r.addOriginal(name, below)
		}
	}
}
