package connect

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/magiconair/properties"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// maxSource bounds a file or a response.
const maxSource = 32 << 20

// sourceFile is a local file with connectors or workers.
type sourceFile struct {
	path string
	// raw is the content. text is the same without a byte order mark, and with line feeds as its line breaks.
	raw, text []byte
}

func newSourceFile(path string, raw []byte) sourceFile {
	return sourceFile{path, raw, []byte(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(decodeText(raw, encoding.Nop))))}
}

func openSource(path string) (sourceFile, error) {
	raw, err := readFile(path)
	return newSourceFile(path, raw), err
}

// readFile also accepts a pipe.
func readFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readAll(f, path)
}

// cutName splits NAME=FILE, unless a file has that very name.
func cutName(source string) (name, path string) {
	name, path, found := strings.Cut(source, "=")
	if _, err := os.Stat(source); err == nil || !found || strings.Contains(name, "/") {
		return "", source
	}
	return strings.TrimSpace(name), path
}

func extension(path string) string { return strings.ToLower(filepath.Ext(path)) }

func hasYAMLExtension(path string) bool {
	return extension(path) == ".yaml" || extension(path) == ".yml"
}

// yamlLine matches what neither properties nor environment variables have. A pipe has no extension.
var yamlLine = regexp.MustCompile(`(?m)^(?:---\s*$|(?:apiVersion|kind|services):|[ \t]*(?:config|environment):[ \t]*$|[ \t]*- +["']?\w+[=:]|[ \t]*[A-Z][A-Z_]+: )`)

func (f sourceFile) isJSON() bool {
	start := bytes.TrimSpace(standardJSON(f.text))
	return bytes.HasPrefix(start, []byte("{")) || bytes.HasPrefix(start, []byte("["))
}

func (f sourceFile) isYAML() bool {
	return !f.isJSON() && (hasYAMLExtension(f.path) || (extension(f.path) != ".properties" && yamlLine.Match(f.text)))
}

// documents decodes JSON or YAML.
func (f sourceFile) documents() (documents []*tree, err error) {
	switch {
	case !utf8.Valid(f.text):
		return nil, errors.New("the text is not valid UTF-8: save the file with that encoding")
	case f.isJSON():
		documents, err = decodeJSON(standardJSON(f.text))
	default:
		documents, err = decodeYAML(f.text)
	}
	if err != nil && (bytes.Contains(f.text, []byte("{{")) || bytes.Contains(f.text, []byte("{%"))) {
		err = fmt.Errorf("%w. If the file is a template, render it first, for example with `helm template`", err)
	}
	return documents, err
}

// ambiguousSetting returns a setting that has another value if the file is read as UTF-8, or "". A field that is
// hidden under one reading of its name would be revealed under the other.
func ambiguousSetting(text []byte, settings map[string]string) string {
	asUTF8, _ := parseProperties(text, unicode.UTF8) // the syntax is the same
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		if asUTF8[key] != settings[key] && utf8.Valid(text) {
			return key
		}
	}
	return ""
}

// decodeText follows a byte order mark if the text has one.
func decodeText(text []byte, otherwise encoding.Encoding) []byte {
	decoded, _, _ := transform.Bytes(unicode.BOMOverride(otherwise.NewDecoder()), text) // these decoders replace invalid bytes
	return decoded
}

// parseProperties takes the encoding that Connect assumes: ISO 8859-1 for configurations, and UTF-8 for secrets.
func parseProperties(text []byte, assumed encoding.Encoding) (map[string]string, error) {
	loader := properties.Loader{Encoding: properties.UTF8, DisableExpansion: true}
	p, err := loader.LoadBytes(bytes.ReplaceAll(decodeText(text, assumed), []byte("\r\n"), []byte("\n")))
	if err != nil {
		return nil, fmt.Errorf("reading Java properties: %w", err)
	}
	return p.Map(), nil
}
