package connect

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"golang.org/x/text/encoding/unicode"
)

// providerReference matches ${PROVIDER:[PATH:]KEY}, but not a shell's ${NAME:-DEFAULT}.
var providerReference = regexp.MustCompile(`\$\{([\w.-]+):(?:([^-=+?}][^}]*?|):)?([^-=+?}][^}]*)\}`)

// resolve replaces the references to configuration providers in a setting that is no secret. unresolved is the
// first reference that it cannot replace, or the first placeholder.
func (s settings) resolve(key string) (value, unresolved string) {
	value = replacePlaceholders(s.raw(key), func(f found) string {
		if resolved, isResolved := s.provided(f.text); isResolved {
			return resolved
		}
		if !s.isPlaceholder(key, f) {
			return f.text
		}
		unresolved = cmp.Or(unresolved, withoutDefault(f.text))
		return ""
	})
	return value, unresolved
}

// provided returns the value of a reference to a configuration provider.
func (s settings) provided(reference string) (value string, found bool) {
	parts := providerReference.FindStringSubmatch(reference)
	if parts == nil || parts[0] != reference || !s.of.IsLocal {
		return "", false
	}
	return lookUp(parts[1], parts[2], parts[3])
}

// resolveSecret replaces the references that it can, and reports whether those were all.
func (s settings) resolveSecret(text string) (value string, isResolved bool) {
	isResolved = true
	value = providerReference.ReplaceAllStringFunc(text, func(reference string) string {
		resolved, found := s.provided(reference)
		isResolved = isResolved && found
		return resolved
	})
	return value, isResolved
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

// secret returns a reference to the value of a setting, or "" if that is empty. what is the suffix of its file.
func (t *translation) secret(s settings, key, what string) string {
	return t.secretOf(s, lack{key: key, text: s.raw(key), what: what})
}

// secretOf stores the text, unless that only stands for the secret.
func (t *translation) secretOf(s settings, l lack) string {
	value, isResolved := s.resolveSecret(l.text)
	if !isResolved || envReference.MatchString(l.text) || isSecretPlaceholder(l.text) {
		return envReferenceTo(t.variable(s, l))
	}
	if doubtfulSecret.MatchString(l.text) {
		s.noteLiteral(l.key)
	}
	return t.store(l.what, value)
}

func isSecretPlaceholder(text string) bool {
	return secretPlaceholder.MatchString(providerReference.ReplaceAllString(text, "-"))
}

// identity returns a value that is no secret, unless it is a placeholder or refers to a configuration provider.
func (t *translation) identity(s settings, key, what string) string {
	raw := s.raw(key)
	if raw == eventHubsUser {
		return raw
	}
	switch _, unresolved := s.resolve(key); {
	case unresolved != "":
		return envReferenceTo(t.variable(s, lack{key: key, text: raw, what: what}))
	case strings.Contains(raw, "${") || isSecretPlaceholder(raw):
		return t.secret(s, key, what)
	}
	return raw
}

// eventHubsUser is the user that Azure Event Hubs requires, including the dollar sign.
const eventHubsUser = "$ConnectionString"

// login reads a setting of the form USER:PASSWORD, and returns a reference for the password.
func (t *translation) login(s settings, key, what string) (user, password string) {
	raw := s.raw(key)
	user, password = raw, raw
	parts := userAndPassword.FindStringSubmatch(raw)
	if parts != nil {
		user, password = parts[1], parts[2]
	}
	value, isResolved := s.resolveSecret(raw)
	if isResolved && !isSecretPlaceholder(user) && !isSecretPlaceholder(password) {
		if doubtfulSecret.MatchString(password) {
			s.noteLiteral(key)
		}
		user, password, _ = strings.Cut(value, ":")
		return user, t.store(what+"-password", password)
	}
	ofUser := lack{key: key, part: "user", text: user, what: what + "-user", isShared: parts == nil}
	ofPassword := lack{key: key, part: "password", text: password, what: what + "-password", isShared: parts == nil}
	if parts == nil {
		return envReferenceTo(t.variable(s, ofUser)), envReferenceTo(t.variable(s, ofPassword))
	}
	if placeholder.MatchString(user) || isSecretPlaceholder(user) {
		user = t.secretOf(s, ofUser)
	}
	return user, t.secretOf(s, ofPassword)
}

// userAndPassword splits at the first colon outside a reference.
var userAndPassword = regexp.MustCompile(`(?s)^((?:\$\{[^}]*\}|[^:{]|\{\{[^}]*\}\})*):(.*)$`)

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
