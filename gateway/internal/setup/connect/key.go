package connect

import "slices"

// keyShape follows a record's key through a chain of transforms.
type keyShape struct {
	// copies has the fields that ValueToKey has taken, as they were then. It is nil if the key is the record's own.
	copies []field
	// extracted is the path that ExtractField has followed.
	extracted []string
	// renames has the old and the new name of each field that ReplaceField has renamed.
	renames [][2]string
	// unsupported is a transform that refuses the connector if that uses the key.
	unsupported *settings
	// overridesRow is true if the mapping itself stores the key, instead of a column for each field.
	overridesRow bool
}

func (k *keyShape) transform(s settings, class string) {
	if class == "ReplaceField" {
		k.rename(s)
		return
	}
	if class != "ExtractField" {
		k.unsupported = &s
		return
	}
	path := extractedPath(s)
	if k.copies != nil {
		k.copies = slices.DeleteFunc(k.copies, func(f field) bool { return f.name != path[0] })
		if len(k.copies) == 0 || len(path)+len(k.extracted) > 1 {
			k.unsupported = &s
		}
	}
	k.extracted = append(k.extracted, k.originalPath(path)...)
}

// rename supports only the first transform of the record's own key, and only if that keeps all fields.
func (k *keyShape) rename(s settings) {
	dropsFields := slices.ContainsFunc([]string{"include", "exclude", "whitelist", "blacklist"}, func(key string) bool { return s.raw(key) != "" })
	if dropsFields || k.copies != nil || len(k.extracted)+len(k.renames) > 0 {
		k.unsupported = &s
		return
	}
	k.renames = s.pairs("renames")
}

// originalPath returns a path in the present key with the names that the record has.
func (k *keyShape) originalPath(path []string) []string {
	for _, pair := range k.renames {
		if len(k.extracted) == 0 && len(path) > 0 && pair[1] == path[0] {
			return slices.Concat(pair[:1], path[1:])
		}
	}
	return path
}

// presentName is the inverse of originalPath.
func (k *keyShape) presentName(name string) string {
	for _, pair := range k.renames {
		if len(k.extracted) == 0 && pair[0] == name {
			return pair[1]
		}
	}
	return name
}

func (p *pipeline) valueToKey(s settings) {
	p.keys = keyShape{copies: []field{}}
	s.required("fields")
	for _, name := range s.list("fields") {
		if f := p.row.find(s, "fields", name); f != nil && p.value.hasFields() {
			p.keys.copies = append(p.keys.copies, *f)
		} else {
			s.refuse("fields", "the value has no field %q at this point of the chain", name)
		}
	}
}

// usesKey raises what could not be translated about the key.
func (p *pipeline) usesKey() {
	if s := p.keys.unsupported; s != nil {
		s.refuse("type", "the connector uses the record's key, and the import can transform a key only with ValueToKey, one ExtractField, and the renames of one ReplaceField")
	}
	if p.keys.copies != nil {
		return
	}
	p.merge(p.key.problems)
	if p.key.usesRegistry() && p.value.usesRegistry() && p.key.registryName() != p.value.registryName() {
		p.refuse("key.converter", "the import does not support different schema registries for keys and values")
	}
}

// hasStructKey reports whether the key has fields. Without a sample, it returns otherwise.
func (p *pipeline) hasStructKey(otherwise bool) bool {
	if p.keys.copies != nil {
		return len(p.keys.extracted) == 0
	}
	if s := p.sample.key.at(p.keys.extracted); s != nil {
		return s.is(structKind)
	}
	return otherwise && p.key.hasFields() && len(p.keys.extracted) == 0
}

// keyValue returns the key, or one of its fields.
func (p *pipeline) keyValue(path ...string) value {
	if p.keys.copies != nil {
		i := slices.IndexFunc(p.keys.copies, func(f field) bool { return len(path) == 0 || f.name == path[0] })
		if i < 0 {
			p.refuse("transforms", "the key has no field %q", path)
			return value{}
		}
		return p.keys.copies[i].value
	}
	path = slices.Concat(p.keys.extracted, p.keys.originalPath(path))
	v := value{expression: access(p.key.decoded(), path)}
	s := p.sample.key.at(path)
	mayBeDate := p.key.usesRegistry() || (s == nil && p.key.hasSchema()) // the sample of a registry's key has no schema
	if p.types == timesAsMillis && mayBeDate {
		p.refuse("key.converter", "the import cannot determine whether the key is a date, which the connector stored in SQLite as milliseconds")
	}
	if s != nil && !s.kind.isTime() && s.kind != decimalKind {
		v.kind, v.isNarrow = s.kind, s.isNarrow
	} else if s != nil {
		p.refuse("key.converter", "the import cannot read a key that is a time or a decimal in this mode")
	}
	if p.key.format == text {
		v.kind = textKind
	}
	return v
}

// keyFieldNames returns nil if they are unknown.
func (p *pipeline) keyFieldNames() (names []string) {
	for _, f := range p.keys.copies {
		names = append(names, f.name)
	}
	if s := p.sample.key.at(p.keys.extracted); s != nil && p.keys.copies == nil {
		for _, part := range s.parts {
			names = append(names, p.keys.presentName(part.name))
		}
	}
	return names
}

// mergesKey reports whether the mapping can decode the record's own key together with its value.
func (p *pipeline) mergesKey() bool {
	return p.keys.copies == nil && len(p.keys.extracted)+len(p.keys.renames)+len(p.extracted) == 0 && p.value.hasSchema() &&
		p.key.hasFields() && (!p.key.usesRegistry() || p.value.usesRegistry())
}

// isOriginal reports whether a field reaches the destination under its own name and with its own value.
func (r *row) isOriginal(name string) bool {
	if f := r.known(name); f != nil {
		return !f.isComputed && slices.Equal(f.path, []string{name})
	}
	return r.included == nil && !r.gone[name]
}

// keyColumn makes a column store the key or a part of it, instead of the value's field of that name.
func (p *pipeline) keyColumn(name string, v value) {
	if f := p.row.known(name); f == nil || f.value != v {
		p.row.insert(name, v)
	}
}
