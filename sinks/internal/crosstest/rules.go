package crosstest

import (
	"math/rand/v2"
	"slices"
	"strings"

	"forebay/sinks"
)

const (
	hashKey  = "a key for tests"
	maskText = "***"
)

// rules are the transforms of a story. The oracle knows them by the ids of their fields, so it needs
// none of the logic by which Forebay follows a path.
type rules struct {
	// config has the same rules as a user writes them.
	config sinks.Mapping

	excluded, masked, hashed map[int]bool
	newNames                 map[int]string
}

func (r *rules) hides(id int) bool { return r.excluded[id] || r.masked[id] || r.hashed[id] }

// pathsOf lists the path of each field that any version has. It leaves out what lies within a map,
// where a path would have to name a key.
func pathsOf(versions []*dataType) (paths [][]*field) {
	seen := map[int]bool{sequenceID: true}
	for _, version := range versions {
		version.walk(nil, func(path []*field) {
			id := path[len(path)-1].id
			if !seen[id] && !slices.ContainsFunc(path[:len(path)-1], func(f *field) bool { return f.kind == dictionary }) {
				seen[id], paths = true, append(paths, path)
			}
		})
	}
	return paths
}

// drawRules takes a function that gives the name by which the configuration knows a field.
func drawRules(d *designer, versions []*dataType, nameOf func(id int) string) *rules {
	r := &rules{excluded: map[int]bool{}, masked: map[int]bool{}, hashed: map[int]bool{}, newNames: map[int]string{}}
	r.config.Flatten = pick(d.Rand, "", "", "_", "__")
	if d.IntN(6) == 0 {
		return r
	}
	names := map[int]string{}
	spell := func(path []*field) string {
		var steps []string
		for _, f := range path {
			if names[f.id] == "" {
				names[f.id] = respell(d.Rand, nameOf(f.id))
			}
			steps = append(steps, names[f.id])
		}
		return strings.Join(steps, ".")
	}
	paths := pathsOf(versions)
	r.config.Mask, r.config.Rename = sinks.FieldTexts{}, sinks.FieldTexts{}
	for _, path := range paths {
		f := path[len(path)-1]
		switch n := d.IntN(12); {
		case f.id == keyID && n < 6, n == 0 && f.isScalar():
			r.hashed[f.id], r.config.Hash, r.config.HashKey = true, append(r.config.Hash, spell(path)), hashKey
		case f.id == keyID:
		case n == 1:
			r.masked[f.id], r.config.Mask[spell(path)] = true, maskText
		case n == 2:
			r.excluded[f.id], r.config.Exclude = true, append(r.config.Exclude, spell(path))
		}
		if d.IntN(8) == 0 {
			r.newNames[f.id] = d.newName()
			r.config.Rename[spell(path)] = r.newNames[f.id]
		}
	}
	if d.IntN(4) == 0 {
		r.drawInclude(d.Rand, versions, spell)
	}
	return r
}

// drawInclude lists some fields, and marks as excluded all that neither lead to them nor lie within them.
func (r *rules) drawInclude(random *rand.Rand, versions []*dataType, spell func([]*field) string) {
	r.config.Include = []string{sequenceName}
	listed, leads := map[int]bool{sequenceID: true}, map[int]bool{}
	for _, path := range pathsOf(versions) {
		if id := path[len(path)-1].id; id == keyID || random.IntN(2) == 0 {
			listed[id], r.config.Include = true, append(r.config.Include, spell(path))
			for _, f := range path {
				leads[f.id] = true
			}
		}
	}
	for _, version := range versions {
		version.walk(nil, func(path []*field) {
			if id := path[len(path)-1].id; !leads[id] && !slices.ContainsFunc(path, func(f *field) bool { return listed[f.id] }) {
				r.excluded[id] = true
			}
		})
	}
}

// respell sometimes changes the case or the underscores of a name.
func respell(r *rand.Rand, name string) string {
	return pick(r, name, name, strings.ToUpper(name), strings.ToLower(strings.ReplaceAll(name, "_", "")))
}
