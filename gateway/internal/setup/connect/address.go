package connect

import (
	"cmp"
	"net/url"
	"regexp"
	"strings"
)

// address is a setting with one or more URLs.
type address struct {
	t   *translation
	s   settings
	key string
	// text has the values of the references that could be resolved, and ${NAME} for each environment variable.
	// That form has no colon, so the URL can still be split.
	text string
}

const variableForm = `\$\{(\w+)\}`

var (
	variableInURL = regexp.MustCompile(variableForm)
	// variableAsSecret matches a password or a parameter that is nothing but a variable.
	variableAsSecret = regexp.MustCompile(`//[^/:@]*:` + variableForm + `@|\w+=` + variableForm + `(?:&|$)`)
	mayHaveSecret    = regexp.MustCompile(`(?i)password|pwd|(?:secret|token|api[-_]?key|sig|signature|credential)=|//[^/]*@|//[^/]*:[^?]*@`)
)

func withReferences(text string) string { return variableInURL.ReplaceAllString(text, "$${env:$1}") }

// addressOf replaces each part that is not known with a variable, whose name ends in prefix and the part's name.
// scheme is assumed for a URL that is entirely unknown.
func (t *translation) addressOf(s settings, key, prefix, scheme string) address {
	text := replacePlaceholders(s.raw(key), func(f found) string {
		if value, isResolved := s.provided(f.text); isResolved {
			return value
		}
		part := partOfURL(f)
		if f.isInsideWord() {
			if !strings.Contains(strings.ToLower(part), "password") {
				s.noteLiteral(key)
			}
			return f.text
		}
		name := t.variable(s, lack{key: key, part: part, text: f.text, what: prefix + part, position: len(f.before)})
		t.standIns[name] = standIn(name, part, scheme, f.after)
		return "${" + name + "}"
	})
	return address{t: t, s: s, key: key, text: text}
}

var (
	parameterBefore = regexp.MustCompile(`[?&]([A-Za-z][\w.-]*)=[^&]*$`)
	authorityBefore = regexp.MustCompile(`//([^/?]*)$`)
	userInfoAfter   = regexp.MustCompile(`^[^/?,]*@`)
)

// partOfURL names the part in which a placeholder is.
func partOfURL(f found) string {
	before, after := placeholder.ReplaceAllString(f.before, "x"), placeholder.ReplaceAllString(f.after, "x")
	parameter, authority := parameterBefore.FindStringSubmatch(before), authorityBefore.FindStringSubmatch(before)
	isWholeURL := strings.TrimSpace(before[strings.LastIndex(before, ",")+1:]) == "" && (before == "" || !strings.HasPrefix(before, "jdbc:"))
	switch {
	case isWholeURL && strings.HasPrefix(after, "://"):
		return "scheme"
	case isWholeURL:
		return "URL"
	case parameter != nil:
		return parameter[1]
	case strings.Contains(before, "?"):
		return "parameters"
	case authority == nil:
		return "path"
	case userInfoAfter.MatchString(after) && strings.Contains(authority[1], ":"):
		return "password"
	case userInfoAfter.MatchString(after):
		return "user"
	case strings.HasSuffix(before, ":"):
		return "port"
	}
	return "host"
}

// standIn returns a value with which the configuration can be checked. Different variables get different values,
// so that their sinks do not appear to share a destination, and no host can exist.
func standIn(variable, part, scheme, after string) string {
	host := strings.ReplaceAll(strings.ToLower(variable), "_", "-") + ".invalid"
	if lacksDatabase := strings.HasPrefix(scheme, "jdbc:") && (after == "" || after[0] == '?'); lacksDatabase && (part == "URL" || part == "host") {
		host += "/unset"
	}
	return cmp.Or(map[string]string{"scheme": scheme, "URL": scheme + "://" + host, "port": "1", "parameters": "user=unset"}[part], host)
}

func (a address) startsWithVariable() bool { return strings.HasPrefix(a.text, "${") }

// withoutSecrets returns one of the address's URLs for the configuration. what is the suffix of its file, if it
// needs one.
func (a address) withoutSecrets(text, what string) string {
	raw := a.s.raw(a.key)
	switch literal := variableInURL.ReplaceAllString(variableAsSecret.ReplaceAllString(text, "//"), "x"); {
	case !mayHaveSecret.MatchString(literal):
		return withReferences(text)
	case envReference.MatchString(raw):
		return a.t.secret(a.s, a.key, what)
	}
	return a.storeAround(text, what, func(piece string) string { return piece })
}

// url returns a setting with one HTTP URL for the configuration, or "". prefix begins the names of its variables.
func (t *translation) url(s settings, key, prefix string) string {
	a := t.addressOf(s, key, prefix, "https")
	return a.withoutSecrets(a.text, prefix+"url")
}

func (t *translation) requiredURL(s settings, key, prefix string) string {
	address := t.url(s, key, prefix)
	if address == "" {
		s.refuse(key, "is required")
	}
	return address
}

// serverURL has the scheme, the credentials and the rest. A variable can stand for the beginning.
var serverURL = regexp.MustCompile(`^([\w${}]+://)(?:([^/?#]*)@)?([^/?#@][^@]*)$|^\$\{\w+\}[^@]*$`)

// servers takes the credentials out of a required list of URLs, and returns a reference for the password.
func (t *translation) servers(s settings, key, prefix string) (urls []string, user, password string) {
	a := t.addressOf(s, key, prefix, "https")
	for item := range strings.SplitSeq(a.text, ",") {
		item = strings.TrimSpace(item)
		parts := serverURL.FindStringSubmatch(item)
		switch {
		case item == "":
			continue
		case parts == nil:
			s.refuse(key, "is not a list of URLs; a password in a URL must be percent-encoded")
			continue
		case parts[2] != "":
			name, secret, _ := strings.Cut(parts[2], ":")
			item, user, password = parts[1]+parts[3], a.user(name, prefix+"user"), a.credential(secret, prefix+"password")
		}
		urls = append(urls, a.withoutSecrets(item, prefix+"url"))
	}
	if len(urls) == 0 {
		s.refuse(key, "is required")
	}
	return urls, user, password
}

// user stores a name that the configuration would take for a reference.
func (a address) user(encoded, what string) string {
	if name, err := url.PathUnescape(encoded); err == nil && !strings.Contains(name, "${") {
		return name
	}
	return a.credential(encoded, what)
}

// credential returns references for a user or a password in a URL.
func (a address) credential(encoded, what string) string {
	return a.storeAround(encoded, what, func(piece string) string {
		decoded, err := url.PathUnescape(piece)
		if err != nil {
			a.s.refuse(a.key, "is not a list of URLs; a password in a URL must be percent-encoded")
		}
		return decoded
	})
}

// storeAround stores the pieces between the variables, because a file cannot refer to a variable.
func (a address) storeAround(text, what string, decode func(string) string) (references string) {
	variables := append(variableInURL.FindAllString(text, -1), "")
	for i, piece := range variableInURL.Split(text, -1) {
		references += a.t.store(what, decode(piece)) + withReferences(variables[i])
	}
	return references
}
