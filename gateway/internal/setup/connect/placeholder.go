package connect

import (
	"regexp"
	"strings"
)

// These are the forms in which a file leaves a value to a shell, a template or the reader, or hides it.
const (
	templateForm = `\$\{\{.*?\}\}|\$\{[^}]*\}|\{\{.*?\}\}|\$\([^)]+\)`
	hiddenForm   = `<<?[A-Za-z][^<>]*>>?|\*{3,}|•{3,}|(?i:\[(?:hidden|redacted|masked)\])|ENC\[[^\]]*\]`
	shellForm    = `\$[A-Za-z_]\w*`
)

var (
	placeholder = regexp.MustCompile(templateForm + "|" + hiddenForm + "|" + shellForm)
	template    = regexp.MustCompile(`^(?:` + templateForm + `)$`)
	// ownPlaceholder matches what the connectors replace themselves.
	ownPlaceholder = regexp.MustCompile(`^\$\{(?:topic|timestamp|source\.\w+)\}$`)
	// secretPlaceholder is stricter than placeholder, because a real password can contain any symbol.
	secretPlaceholder = regexp.MustCompile(`\$\{[^}]+\}|\{\{.+\}\}|^(?:\w+ )?(?:\$\(.+\)|` + hiddenForm + `|\$[A-Z_][A-Z0-9_]+|%[A-Z_]{3,}%|(?i:x{4,}|redacted|your[-_][a-z_-]+))$`)
	// doubtfulSecret matches what can be a shell's variable as well as a real password.
	doubtfulSecret = regexp.MustCompile(`^` + shellForm + `$`)
	// aboutData matches the settings that have names of fields, patterns or constants, where any symbol can be meant.
	aboutData = regexp.MustCompile(`^(?:transforms|predicates)\.|field|column|regex`)
)

// found is a part of a text.
type found struct{ before, text, after string }

// replacePlaceholders replaces each reference and everything that looks like a placeholder.
func replacePlaceholders(text string, replacement func(found) string) string {
	var result strings.Builder
	end := 0
	for _, at := range placeholder.FindAllStringIndex(text, -1) {
		result.WriteString(text[end:at[0]] + replacement(found{text[:at[0]], text[at[0]:at[1]], text[at[1]:]}))
		end = at[1]
	}
	return result.String() + text[end:]
}

var (
	endsInWord  = regexp.MustCompile(`[A-Za-z0-9]$`)
	nestedClass = regexp.MustCompile(`^\$[A-Z][a-z]`)
)

// isInsideWord is true for a dollar sign as in ORDERS$HISTORY.
func (f found) isInsideWord() bool {
	return doubtfulSecret.MatchString(f.text) && endsInWord.MatchString(f.before[max(0, len(f.before)-1):])
}

// isSyntax is true for a connector's own placeholder, a nested Java class, and the name of a pattern's group.
func (f found) isSyntax() bool {
	isGroupName := f.text[0] == '<' && (strings.HasSuffix(f.before, "(?") || strings.HasSuffix(f.before, "(?P"))
	return ownPlaceholder.MatchString(f.text) || (f.isInsideWord() && nestedClass.MatchString(f.text)) || isGroupName
}

// isPlaceholder decides about a part of a setting that is no secret. If the text can be meant as it is, it adds
// a note instead. That includes what a worker returns, because the connector runs with that text.
func (s settings) isPlaceholder(key string, f found) bool {
	isMask := strings.HasSuffix(key, "replacement") && !template.MatchString(f.text) && f.text[0] != '$'
	switch {
	case f.isSyntax() || isMask:
		return false
	case strings.HasPrefix(f.text, "${"): // Forebay's configuration cannot have this as text
		return true
	case s.of.IsLocal && (template.MatchString(f.text) || (!f.isInsideWord() && !aboutData.MatchString(s.prefix+key))):
		return true
	}
	s.noteLiteral(key)
	return false
}

// noteLiteral does not quote the value, which can be a secret.
func (s settings) noteLiteral(key string) {
	s.notef("%s was imported as it is written, although it may contain a placeholder. If it does, replace that with its value, and import the connector again.", s.prefix+key)
}

var shellDefault = regexp.MustCompile(`^(\$\{\w+:?[-=+?])[^}]+`)

// withoutDefault shortens ${NAME:-DEFAULT} for a message, because the default can be a secret.
func withoutDefault(reference string) string {
	return shellDefault.ReplaceAllString(reference, "${1}…")
}

// replacement returns the text for the matches of a pattern, in which only the pattern's groups are no placeholders.
func (s settings) replacement(key string, pattern *regexp.Regexp) string {
	return replacePlaceholders(s.raw(key), func(f found) string {
		isGroup := strings.HasPrefix(f.text, "${") && pattern.SubexpIndex(f.text[2:len(f.text)-1]) >= 0
		if isEscaped := strings.HasSuffix(f.before, `\`); !isGroup && !isEscaped {
			s.refuse(key, "%s is not a group of the regular expression: replace it with its value", withoutDefault(f.text))
		}
		return f.text
	})
}
