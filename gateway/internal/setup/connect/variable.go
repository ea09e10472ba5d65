package connect

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// lack is a value that the import does not have, because a reference or a placeholder stands in its place.
type lack struct {
	// key is the setting, and part says which part of its value is meant, or is "".
	key, part string
	// text is what the setting has instead, and what the end of the variable's name.
	text, what string
	// isShared is true if the text stands for further parts too.
	isShared bool
	// position distinguishes equal placeholders in one value.
	position int
}

var (
	envReference = regexp.MustCompile(`^\$\{env:(?:[^}]*:)?([^}:]+)\}$`)
	// shellVariable accepts a name without braces only if no real password is likely to have that form, because
	// the name is published.
	shellVariable = regexp.MustCompile(`^\$(?:\{([A-Za-z_]\w*)(?::?[-=?][^}]*)?\}|` +
		`([A-Z][A-Z0-9_]*_(?:PASSWORD|PASS|PWD|SECRET|TOKEN|KEY|ID|USER|USERNAME|HOST|PORT|URL|URI|NAME|DB|DATABASE)))$`)
	notInVariable = regexp.MustCompile(`[^A-Z0-9]+`)
)

func envReferenceTo(variable string) string { return "${env:" + variable + "}" }

// variable returns the environment variable that provides a value, and adds a note. The note never quotes a
// placeholder, because that could be a real password after all.
func (t *translation) variable(s settings, l lack) string {
	name := t.nameVariable(s, l)
	if t.standIns[name] == "" { // unique, so that two buckets differ, and valid as base64 for Azure's keys
		t.standIns[name] = fmt.Sprintf("unset%07d", len(t.standIns))
	}
	return name
}

func (t *translation) nameVariable(s settings, l lack) string {
	subject := "the value of " + s.prefix + l.key
	if l.part != "" {
		subject = "the " + l.part + " in " + s.prefix + l.key
	}
	// A worker's response must not put a variable of its choice into a URL.
	if m := envReference.FindStringSubmatch(l.text); m != nil && !l.isShared && (s.of.IsLocal || l.part == "") {
		s.notef("Set the environment variable %s for Forebay too.", m[1])
		return m[1]
	}
	if reference := providerReference.FindString(l.text); reference != "" {
		identity := l.text
		if l.isShared {
			identity += l.part
		}
		name := t.variableFor(identity, l.what)
		s.notef("Set the environment variable %s to %s, because %s cannot be resolved here.", name, subject, reference)
		return name
	}
	var name string
	if m := shellVariable.FindStringSubmatch(l.text); m != nil && s.of.IsLocal && !l.isShared {
		name = m[1] + m[2]
	} else { // equal masks can hide different values, but keys and values normally share their registry
		place := strings.Replace(subject, "key.converter.", "value.converter.", 1)
		name = t.variableFor(fmt.Sprintf("%s %s %d %s", s.of.Name, place, l.position, l.text), l.what)
	}
	s.notef("Set the environment variable %s to %s, which looks like a placeholder. If it is the real value, set the variable to that text.", name, subject)
	return name
}

// variableFor gives all connectors the same variable for the same value, and never for another one.
func (t *translation) variableFor(identity, what string) string {
	if t.variables[identity] == "" {
		base := "CONNECT_" + notInVariable.ReplaceAllString(strings.ToUpper(t.name+"_"+what), "_")
		name, taken := base, slices.Collect(maps.Values(t.variables))
		for n := 2; slices.Contains(taken, name); n++ {
			name = fmt.Sprint(base, "_", n)
		}
		t.variables[identity] = name
	}
	return t.variables[identity]
}
