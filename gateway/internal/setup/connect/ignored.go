package connect

import (
	"maps"
	"slices"
	"strings"

	"forebay/internal/base/spelling"
)

// Ignored names a setting that the import has left out.
type Ignored struct {
	Setting string `json:"setting"`
	// Similar is the setting that was probably meant, or "".
	Similar string `json:"similar,omitempty"`
	// OnRequest is true for a setting in [Options.IgnoredSettings]. All others are ignored by the connector too.
	OnRequest bool `json:"onRequest,omitempty"`
}

// ignore records a setting that its plugin does not read.
func (s settings) ignore(key string, known keySet) {
	ignored := Ignored{Setting: s.prefix + key}
	names := slices.DeleteFunc(strings.Fields(string(known)), func(name string) bool { return strings.ContainsAny(name, "*!") })
	isLonger := func(name string) bool { return strings.Contains(key, ".") && strings.HasPrefix(name, key+".") }
	if similar := spelling.Mistyped(key, names); similar != "" {
		ignored.Similar = s.prefix + similar
	} else if i := slices.IndexFunc(names, isLonger); i >= 0 {
		ignored.Similar = s.prefix + names[i]
	}
	s.ignored[ignored.Setting] = ignored
}

// without returns a copy of a connector that lacks some settings.
func (c Connector) without(keys []string) *Connector {
	c.Settings = maps.Clone(c.Settings)
	for _, key := range keys {
		delete(c.Settings, key)
	}
	return &c
}

// ignoreOnRequest removes the settings that the operator has named. Without its type, a whole transform is removed.
func (t *translation) ignoreOnRequest() {
	var keys []string
	for _, key := range t.IgnoredSettings {
		keys = append(keys, key)
		rest, isOfTransform := strings.CutPrefix(key, "transforms.")
		if alias, isType := strings.CutSuffix(rest, ".type"); isOfTransform && isType && t.has(key) {
			others := slices.DeleteFunc(t.list("transforms"), func(other string) bool { return other == alias })
			t.of.Settings["transforms"] = strings.Join(others, ",")
			for _, option := range t.under("transforms." + alias + ".").keys() {
				keys = append(keys, "transforms."+alias+"."+option)
			}
		}
	}
	for _, key := range keys {
		t.ignored[key] = Ignored{Setting: key, OnRequest: true}
		delete(t.of.Settings, key)
	}
}

// ignoreUnused finds the settings that Connect passes to no plugin: those of a transform that is not listed, of
// a predicate that no transform names, and of a converter whose class only the worker sets.
func (t *translation) ignoreUnused() {
	var used []string
	for _, alias := range t.list("transforms") {
		used = append(used, "transforms."+alias+".", "predicates."+t.text("transforms."+alias+".predicate")+".")
	}
	for _, converter := range []string{"key.converter", "value.converter"} {
		if t.has(converter) {
			used = append(used, converter+".")
		}
	}
	for _, key := range t.keys() {
		isForPlugin := keySet("transforms.* predicates.* key.converter.* value.converter.*").has(key)
		if isForPlugin && !slices.ContainsFunc(used, func(prefix string) bool { return strings.HasPrefix(key, prefix) }) {
			t.ignore(key, "")
		}
	}
}
