package connect

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"golang.org/x/text/encoding/unicode"
)

// providerReference matches ${PROVIDER:[PATH:]KEY}.
var providerReference = regexp.MustCompile(`\$\{([\w.-]+):(?:([^}]*?):)?([^}]*)\}`)

// resolve replaces the references to configuration providers. unresolved is the first that it cannot replace.
func (s settings) resolve(key string) (value, unresolved string) {
	value = providerReference.ReplaceAllStringFunc(s.raw(key), func(reference string) string {
		parts := providerReference.FindStringSubmatch(reference)
		resolved, found := "", false
		if s.of.IsLocal {
			resolved, found = lookUp(parts[1], parts[2], parts[3])
		}
		if !found && unresolved == "" {
			unresolved = reference
		}
		return resolved
	})
	return value, unresolved
}

// lookUp assumes the usual names of Kafka's own providers.
func lookUp(provider, path, key string) (value string, found bool) {
	switch provider {
	case "env":
		return os.LookupEnv(key)
	case "file":
		text, _ := readFile(path) // without the file, the key is not found
		settings, _ := parseProperties(text, unicode.UTF8)
		value, found = settings[key]
	case "dir", "directory":
		text, err := readFile(filepath.Join(path, key))
		value, found = strings.TrimRight(string(text), "\r\n"), err == nil
	}
	return value, found
}

func fileReference(name string) string { return "${file:" + name + "}" }

var notInVariable = regexp.MustCompile(`[^A-Z0-9]+`)

// secret returns a reference to the value of a setting, or "" if that is empty. what is the suffix of its file.
func (t *translation) secret(s settings, key, what string) string {
	raw := s.raw(key)
	if parts := providerReference.FindStringSubmatch(raw); parts != nil && parts[0] == raw && parts[1] == "env" {
		s.notef("Set the environment variable %s for Forebay too.", parts[3])
		return "${env:" + parts[3] + "}"
	}
	value, unresolved := s.resolve(key)
	if unresolved == "" {
		return t.store(what, value)
	}
	variable := t.variableFor(raw, what)
	s.notef("Set the environment variable %s to the value of %s, because %s cannot be resolved here.", variable, s.prefix+key, unresolved)
	return "${env:" + variable + "}"
}

// identity returns a value that is no secret, unless it refers to a configuration provider.
func (t *translation) identity(s settings, key, what string) string {
	if providerReference.MatchString(s.raw(key)) {
		return t.secret(s, key, what)
	}
	return s.raw(key)
}

// variableFor gives all connectors with the same reference the same variable.
func (t *translation) variableFor(reference, what string) string {
	if t.variables[reference] == "" {
		t.variables[reference] = "CONNECT_" + notInVariable.ReplaceAllString(strings.ToUpper(t.name+"_"+what), "_")
	}
	return t.variables[reference]
}

// store returns a reference to a file with a secret, or "" if the secret is empty. Equal secrets share a file.
func (t *translation) store(what, secret string) string {
	if secret == "" {
		return ""
	}
	return fileReference(t.storeFile(what, secret))
}

func (t *translation) storeFile(what, content string) string {
	for name, stored := range t.secrets {
		if stored == content && strings.HasSuffix(name, "."+what) {
			return name
		}
	}
	name := t.name + "." + what
	for n := 2; t.secrets[name] != ""; n++ {
		name = fmt.Sprint(t.name, "-", n, ".", what)
	}
	t.secrets[name] = content
	return name
}
