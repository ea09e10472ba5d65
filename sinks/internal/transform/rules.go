// Package transform removes, masks, hashes, renames and flattens the fields of decoded records. It
// operates on typed fields and on the JSON representation of nested values, so it behaves the same
// for every record format. It performs no I/O, and always produces the same result for the same
// fields.
// sinks/mapping/DESIGN.md explains how a path is matched to fields.
package transform

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/internal/base/setting"
	"forebay/internal/typed"
	"forebay/sinks"
)

// action is what happens to a value. If several rules apply, the greatest action wins.
type action uint8

const (
	keep action = iota
	hashed
	masked
	removed
)

// hideRule is a step in the paths of exclude, mask and hash. Its children go by their folded names.
type hideRule struct {
	children map[string]*hideRule
	action   action
	mask     string
	// listedIn names the key of the configuration that has set the action.
	listedIn string
}

// pickRule is a step in the paths of include and rename. It keeps each spelling apart.
type pickRule struct {
	name     string
	children map[string][]*pickRule
	// included is true if include lists this path, and leadsToIncluded if it lists a longer one.
	included, leadsToIncluded bool
	newName                   string
}

// Rules are the transforms of one mapping. They never change, so goroutines can share them.
type Rules struct {
	hide      hideRule
	pick      pickRule
	hashKey   []byte
	separator string
	// unwraps is true if the records come in the envelopes of Kafka Connect.
	unwraps bool
	// hiding lists the paths of exclude, mask and hash.
	hiding []string
}

// Compile checks the transforms of a mapping. It returns nil if the mapping has none.
func Compile(m *sinks.Mapping, report setting.Report) *Rules {
	switch {
	case len(m.Hash) > 0 && m.HashKey == "":
		report("hashKey", `%v when hash is set: use a long random secret, such as "${env:HASH_KEY}"`, setting.ErrRequired)
	case len(m.Hash) == 0 && m.HashKey != "":
		report("hashKey", "has no effect without hash: list the fields to hash, or remove hashKey")
	}
	if m.Include != nil && len(m.Include) == 0 {
		report("include", "is empty, so no field would be kept: list the fields to keep, or remove include")
	}
	if !m.Transforms() {
		return nil
	}
	r := &Rules{hashKey: []byte(m.HashKey), separator: m.Flatten, unwraps: m.Unwrap != ""}
	for key, path := range Paths(m) {
		steps := strings.Split(path, ".")
		if slices.Contains(steps, "") || slices.Contains(steps, "*") || (strings.Contains(path, "[") && strings.Contains(path, "]")) {
			report(key, `contains the invalid path %q: join field names with dots, as in "items.card", which applies to every element if items is a list`, path)
			continue
		}
		if err := r.add(m, key, path, steps); err != nil {
			report(key, "%v", err)
		}
	}
	return r
}

// Paths yields each path that the transforms of a mapping list, after the key that lists it.
func Paths(m *sinks.Mapping) func(yield func(key, path string) bool) {
	lists := []struct {
		key   string
		paths []string
	}{
		{"include", m.Include},
		{"exclude", m.Exclude},
		{"mask", slices.Sorted(maps.Keys(m.Mask))},
		{"hash", m.Hash},
		{"rename", slices.Sorted(maps.Keys(m.Rename))},
	}
	return func(yield func(key, path string) bool) {
		for _, list := range lists {
			for _, path := range list.paths {
				if !yield(list.key, path) {
					return
				}
			}
		}
	}
}

func (r *Rules) add(m *sinks.Mapping, key, path string, steps []string) error {
	switch key {
	case "include":
		rule := &r.pick
		for _, step := range steps {
			rule.leadsToIncluded = true
			rule = rule.add(step)
		}
		rule.included = true
	case "rename":
		if m.Rename[path] == "" {
			return fmt.Errorf("renames %q to an empty name: to remove the field, list it in exclude", path)
		}
		rule := &r.pick
		for _, step := range steps {
			rule = rule.add(step)
		}
		rule.newName = m.Rename[path]
	default:
		rule := &r.hide
		for _, step := range steps {
			rule = rule.add(step)
		}
		if rule.listedIn != "" && rule.listedIn != key {
			return fmt.Errorf("contains %q, which is also listed in %s (case and underscores are ignored): list the field in only one of them", path, rule.listedIn)
		}
		rule.listedIn, rule.mask = key, m.Mask[path]
		rule.action = map[string]action{"exclude": removed, "mask": masked, "hash": hashed}[key]
		r.hiding = append(r.hiding, path)
	}
	return nil
}

func (r *hideRule) add(name string) *hideRule {
	folded := typed.Fold(name)
	if r.children == nil {
		r.children = map[string]*hideRule{}
	}
	if r.children[folded] == nil {
		r.children[folded] = new(hideRule)
	}
	return r.children[folded]
}

func (r *pickRule) add(name string) *pickRule {
	if known, exact := r.child(name); exact {
		return known
	}
	if r.children == nil {
		r.children = map[string][]*pickRule{}
	}
	added, folded := &pickRule{name: name}, typed.Fold(name)
	r.children[folded] = append(r.children[folded], added)
	return added
}

// child returns the rule of a name, or else that of another spelling, or nil. r may be nil.
func (r *pickRule) child(name string) (_ *pickRule, exact bool) {
	if r == nil {
		return nil, false
	}
	alike := r.children[typed.Fold(name)]
	if i := slices.IndexFunc(alike, func(c *pickRule) bool { return c.name == name }); i >= 0 {
		return alike[i], true
	}
	if len(alike) > 0 {
		return alike[0], false
	}
	return nil, false
}

// KeyCheck returns four hexadecimal digits that differ for almost all different values of hashKey.
// They are too few to confirm a guess of the key, so nodes may show them and compare them.
func KeyCheck(key sinks.Secret) string {
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte("forebay hashKey check"))
	return hex.EncodeToString(mac.Sum(nil)[:2])
}
