package connect

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// account records what a translation has made of a connector's settings.
type account struct {
	// read has the settings that the translation has looked at.
	read        map[string]bool
	ignored     map[string]Ignored
	refusals    []Refusal
	differences []string
}

func newAccount() *account { return &account{read: map[string]bool{}, ignored: map[string]Ignored{}} }

func (a *account) isRefused() bool { return len(a.refusals) > 0 }

// notef records a difference to the connector, or something that the operator must do.
func (a *account) notef(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(a.differences, text) {
		a.differences = append(a.differences, text)
	}
}

// addRefusal keeps only the first reason for each setting, because later ones follow from it. The two settings that
// stand for the whole connector can have several.
func (a *account) addRefusal(r Refusal) {
	isGeneral := r.Setting == "connector.class" || r.Setting == "transforms"
	if !slices.ContainsFunc(a.refusals, func(earlier Refusal) bool { return earlier == r || (earlier.Setting == r.Setting && !isGeneral) }) {
		a.refusals = append(a.refusals, r)
	}
}

func (a *account) merge(other *account) {
	maps.Copy(a.read, other.read)
	maps.Copy(a.ignored, other.ignored)
	for _, r := range other.refusals {
		a.addRefusal(r)
	}
	for _, text := range other.differences {
		a.notef("%s", text)
	}
}

// settings reads the settings below a prefix. After a refusal its methods return defaults, so that one run
// finds all refusals.
type settings struct {
	*account
	of     *Connector
	prefix string
}

func (s settings) under(prefix string) settings {
	s.prefix += prefix
	return s
}

// keys lists the settings without their prefix.
func (s settings) keys() (keys []string) {
	for _, key := range slices.Sorted(maps.Keys(s.of.Settings)) {
		if rest, found := strings.CutPrefix(key, s.prefix); found {
			keys = append(keys, rest)
		}
	}
	return keys
}

func (s settings) refuse(key, format string, args ...any) {
	s.addRefusal(Refusal{Setting: s.prefix + key, Reason: fmt.Sprintf(format, args...)})
}

func (s settings) has(key string) bool {
	_, found := s.of.Settings[s.prefix+key]
	return found
}

// raw returns a value as it is written, apart from the spaces around it.
func (s settings) raw(key string) string {
	s.read[s.prefix+key] = true
	return strings.TrimSpace(s.of.Settings[s.prefix+key])
}

// text returns a value whose references to configuration providers are resolved, or "".
func (s settings) text(key string) string {
	value, unresolved := s.resolve(key)
	if unresolved != "" {
		s.refuse(key, "cannot resolve %s on this machine: replace it with its value", unresolved)
	}
	return value
}

func (s settings) required(key string) string {
	value := s.text(key)
	if value == "" {
		s.refuse(key, "is required")
	}
	return value
}

func (s settings) list(key string) (items []string) {
	for item := range strings.SplitSeq(s.text(key), ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// pairs reads a list such as "a:b,c:d".
func (s settings) pairs(key string) (pairs [][2]string) {
	for _, item := range s.list(key) {
		left, right, _ := strings.Cut(item, ":")
		if left, right = strings.TrimSpace(left), strings.TrimSpace(right); left == "" || right == "" {
			s.refuse(key, "%q is not of the form NAME:VALUE", item)
			continue
		}
		pairs = append(pairs, [2]string{left, right})
	}
	return pairs
}

// choice returns one of some values, in the given spelling. The first is the default.
func (s settings) choice(key string, supported ...string) string {
	value := cmp.Or(s.text(key), supported[0])
	if i := slices.IndexFunc(supported, func(one string) bool { return strings.EqualFold(one, value) }); i >= 0 {
		return supported[i]
	}
	s.refuse(key, "the value %q has no equivalent; the import supports %s", value, strings.Join(supported, ", "))
	return supported[0]
}

func (s settings) flag(key string, otherwise bool) bool {
	return s.choice(key, strconv.FormatBool(otherwise), strconv.FormatBool(!otherwise)) == "true"
}

func (s settings) number(key string, otherwise int64) int64 {
	n, err := strconv.ParseInt(cmp.Or(s.text(key), fmt.Sprint(otherwise)), 10, 64)
	if err != nil {
		s.refuse(key, "is not an integer")
		return otherwise
	}
	return n
}

// classIn returns a class without the first of some packages that it is in. Connect accepts such short names too.
func (s settings) classIn(key string, packages ...string) string {
	class := s.text(key)
	for _, name := range packages {
		if short, found := strings.CutPrefix(class, name+"."); found {
			return short
		}
	}
	return class
}
