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
	// naturalName is the name that flattening gives a nested field.
	naturalName string
	value       value
	// isComputed is true if a transform has changed the value. mask is set if that was only to replace it with text.
	isComputed bool
	mask       *string
	// members has the expression for each part of an inserted struct.
	members map[string]string
}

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

// find returns nil if no record can have the field. It refuses a name whose origin it cannot tell.
func (r *row) find(s settings, key, name string) *field {
	if f := r.known(name); f != nil || r.gone[name] {
		return f
	}
	for _, group := range r.groups {
		if rest, isBelow := strings.CutPrefix(name, group.naturalName+r.delimiter); isBelow && (r.delimiter == "." || group.shape.is(structKind)) {
			return r.addOriginal(name, slices.Concat(group.path, r.split(rest)))
		}
	}
	isAmbiguous := r.delimiter != "" && r.delimiter != "." && strings.Contains(name, r.delimiter) && r.sample == nil
	switch path := r.split(name); {
	case isAmbiguous:
		s.refuse(key, "without a sampled record, the import cannot tell whether %q was nested before Flatten", name)
	case r.included == nil && !r.gone[path[0]]:
		return r.addOriginal(name, path)
	}
	return nil
}

func (r *row) split(name string) []string {
	if r.delimiter == "." {
		return strings.Split(name, ".")
	}
	return []string{name}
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
		f.value, f.isComputed, f.mask = v, true, nil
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
