package config

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"forebay/internal/base/setting"
	"forebay/internal/base/systemd"
)

// maxExpanded bounds the bytes that all references of a configuration give together.
const maxExpanded = 4 * maxFile

var reference = regexp.MustCompile(`\$\{([a-z]*):?([^}]*)\}`)

// expanded replaces ${env:NAME} and ${file:path}. Without d.expand it keeps the text as written.
func (d *decoder) expanded(key, text string) string {
	if !d.expand {
		return text
	}
	return d.expandAlways(key, text)
}

func (d *decoder) expandAlways(key, text string) string {
	return reference.ReplaceAllStringFunc(text, func(match string) string {
		if d.expandedBytes > maxExpanded {
			return ""
		}
		value := d.resolve(key, match)
		d.expandedBytes += Size(len(value))
		if d.expandedBytes > maxExpanded {
			d.add(key, "the values of all ${env:…} and ${file:…} references together exceed the size limit of %s", maxExpanded)
		}
		return value
	})
}

func (d *decoder) resolve(key, match string) string {
	parts := reference.FindStringSubmatch(match)
	switch kind, name := parts[1], parts[2]; kind {
	case "env":
		value, err := d.variable(name)
		if err != nil {
			d.add(key, "%v", err)
		}
		return value
	case "file":
		path := find(name, d.dir, ".")
		file := d.readOnce(path)
		if file.err != nil {
			advice := "create the file, or correct the path"
			if hidden := systemd.OwnSandbox().CheckReadable(path); hidden != nil {
				advice = hidden.Error()
			}
			d.add(key, "cannot read %s: %v; %s", match, file.err, advice)
		}
		return file.text
	default:
		d.add(key, "invalid reference %s: expected ${env:NAME} or ${file:path}", match)
		return match
	}
}

func (d *decoder) readOnce(path string) fileText {
	file, known := d.files[path]
	if !known {
		text, err := readFile(path, maxFile)
		file = fileText{text: referredText(text), err: err, regular: setting.IsRegular(path)}
		d.files[path] = file
	}
	return file
}

// fileText is the content of a ${file:…}. Each file is read once, because a pipe gives its text
// only once.
type fileText struct {
	text string
	err  error
	// regular is true if the file can be read again. secret is true if a secret names it.
	regular, secret bool
}

// referredText is what a ${file:…} gives for a file's content.
func referredText(content []byte) string { return strings.TrimRight(string(asUTF8(content)), "\r\n") }

// asReference returns the value if it is a string that holds a reference.
func asReference(value any) (string, bool) {
	text, ok := value.(string)
	return text, ok && reference.MatchString(text)
}

// decodeReferred expands a text and parses the result as a number or a boolean. Messages do not
// quote the result, because a wrongly named variable may hold a secret.
func decodeReferred[T any](d *decoder, key, text, want string, parse func(string) (T, error)) (T, bool) {
	before := len(d.problems)
	value, err := parse(strings.TrimSpace(d.expandAlways(key, text)))
	if err != nil && len(d.problems) == before {
		d.add(key, "expected %s, but %s expands to something else", want, text)
	}
	return value, err == nil
}

func parseWhole(text string) (int64, error) {
	return strconv.ParseInt(strings.ReplaceAll(text, "_", ""), 10, 64)
}

func parseFloat(text string) (float64, error) { return strconv.ParseFloat(text, 64) }

// referredList expands a text into a list of strings. The result may be a list in TOML or JSON, or
// words that are separated by commas or line breaks.
func (d *decoder) referredList(key, text string) []string {
	if !d.expand {
		return []string{text}
	}
	before := len(d.problems)
	given := strings.TrimSpace(d.expandAlways(key, text))
	words := strings.FieldsFunc(given, func(r rune) bool { return r == ',' || r == '\n' })
	var document struct{ List []string }
	switch {
	case len(d.problems) > before:
		return nil
	case d.expandedValues+len(words) > maxValues:
		d.add(key, "after expanding %s, the lists exceed the limit of %d values", text, maxValues)
		return nil
	case !strings.HasPrefix(given, "["):
	case toml.Unmarshal([]byte("List = "+given), &document) == nil:
		words = document.List
	case strings.HasPrefix(strings.TrimSpace(given[1:]), `"`): // not an address such as [::1]:9092
		d.add(key, `%s does not expand to a list of strings: use the form a,b or ["a", "b"]`, text)
		return nil
	}
	var list []string
	for _, word := range words {
		if word = strings.TrimSpace(word); word != "" {
			list = append(list, word)
		}
	}
	if len(list) == 0 { // for a sink's topics, an empty list would mean all topics
		d.add(key, "%s is empty: provide a value, or remove the reference", text)
	}
	d.expandedValues += len(list)
	return list
}
