package connect

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/magiconair/properties"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// maxSource bounds a file or a response.
const maxSource = 32 << 20

// Connector is the configuration of a connector or a worker.
type Connector struct {
	Name     string
	Settings map[string]string
	// IsLocal is true if it comes from a file. Only then are the files read that its settings refer to.
	IsLocal bool
}

// Read reads connectors from JSON files, properties files, directories of such files, and workers' URLs.
func Read(ctx context.Context, sources []string) (all []Connector, _ error) {
	for _, source := range sources {
		found, err := readSource(ctx, source)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	slices.SortStableFunc(all, func(a, b Connector) int { return cmp.Compare(a.Name, b.Name) })
	all = slices.CompactFunc(all, func(a, b Connector) bool { return a.Name == b.Name && maps.Equal(a.Settings, b.Settings) })
	for i := 1; i < len(all); i++ {
		if all[i].Name == all[i-1].Name {
			return nil, fmt.Errorf("two different connectors are named %q: pass only the configuration that Connect is running", all[i].Name)
		}
	}
	if len(all) == 0 {
		return nil, errors.New("found no connectors: pass JSON files, properties files, a directory of such files, or the URL of a worker")
	}
	return all, nil
}

func readSource(ctx context.Context, source string) (all []Connector, _ error) {
	if strings.Contains(source, "://") {
		return fetch(ctx, source)
	}
	entries, err := os.ReadDir(source)
	if err != nil { // reading it as a file reports why
		return readConnectors(source)
	}
	for _, entry := range entries {
		if !slices.Contains([]string{".json", ".properties"}, strings.ToLower(filepath.Ext(entry.Name()))) {
			continue
		}
		found, err := readConnectors(filepath.Join(source, entry.Name()))
		if err != nil && !errors.Is(err, errWorker) {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

// ReadWorker reads a worker's properties.
func ReadWorker(path string) (*Connector, error) {
	text, err := readFile(path)
	if err != nil {
		return nil, err
	}
	settings, err := parseProperties(text, charmap.ISO8859_1)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", path, err)
	case !isWorker(settings):
		return nil, fmt.Errorf("%s is not a worker's properties file, because it has none of bootstrap.servers, key.converter and value.converter, or has connector.class", path)
	}
	return &Connector{Name: "worker", Settings: settings, IsLocal: true}, nil
}

func isWorker(settings map[string]string) bool {
	return settings["connector.class"] == "" && settings["bootstrap.servers"]+settings["key.converter"]+settings["value.converter"] != ""
}

var errWorker = errors.New("this is the configuration of a worker: pass it with --connect-worker")

func readConnectors(path string) ([]Connector, error) {
	text, err := readFile(path)
	if err != nil {
		return nil, err
	}
	all, err := parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	for i := range all {
		all[i].IsLocal = true
	}
	return all, nil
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

func parse(text []byte) ([]Connector, error) {
	decoded := decodeText(text, encoding.Nop)
	if start := bytes.TrimSpace(decoded); len(start) > 0 && (start[0] == '{' || start[0] == '[') {
		if !utf8.Valid(decoded) {
			return nil, errors.New("the JSON is not valid UTF-8: save the file with that encoding")
		}
		return parseJSON(decoded, "")
	}
	settings, err := parseProperties(text, charmap.ISO8859_1)
	switch {
	case err != nil:
		return nil, err
	case isWorker(settings):
		return nil, errWorker
	case settings["connector.class"] == "":
		return nil, errors.New("connector.class is missing: expected a connector's configuration, as JSON or as Java properties")
	}
	if key := ambiguousSetting(text, settings); key != "" {
		return nil, fmt.Errorf(`%s appears to be UTF-8, but Connect reads a properties file as ISO 8859-1: `+
			`write its characters as \uXXXX, or import the connector from the worker's URL`, key)
	}
	return named("", settings)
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

// named requires a name, because that determines the consumer group.
func named(name string, settings map[string]string) ([]Connector, error) {
	if name = strings.TrimSpace(cmp.Or(name, settings["name"])); name == "" {
		return nil, errors.New(`the connector has no name, so its consumer group is unknown: add the setting "name"`)
	}
	return []Connector{{Name: name, Settings: settings}}, nil
}

// parseJSON accepts the bodies of the REST API's requests and responses, and lists of them. name is the key under
// which the text was found, or "".
func parseJSON(text []byte, name string) (all []Connector, _ error) {
	var list []json.RawMessage
	var object map[string]json.RawMessage
	if json.Unmarshal(text, &list) != nil {
		if err := json.Unmarshal(text, &object); err != nil {
			return nil, explainJSON(text, err)
		}
	}
	switch {
	case object["connector.class"] != nil:
		return flatConnector(name, object)
	case object["config"] != nil && bytes.Contains(object["config"], []byte(`"connector.class"`)):
		_ = json.Unmarshal(object["name"], &name) // the settings may have it instead
		return parseJSON(object["config"], name)
	case object["info"] != nil:
		return parseJSON(object["info"], name)
	}
	keys := make([]string, len(list))
	for _, key := range slices.Sorted(maps.Keys(object)) {
		keys, list = append(keys, key), append(list, object[key])
	}
	for i, item := range list {
		found, err := parseJSON(item, keys[i])
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

func explainJSON(text []byte, err error) error {
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return fmt.Errorf("invalid JSON in line %d: %w", 1+bytes.Count(text[:min(int(syntax.Offset), len(text))], []byte("\n")), err)
	}
	return errors.New(`connector.class is missing: expected {"name": …, "config": {"connector.class": …}}, or a list of those`)
}

// flatConnector accepts numbers and booleans, as the REST API does.
func flatConnector(name string, object map[string]json.RawMessage) ([]Connector, error) {
	settings := map[string]string{}
	for key, raw := range object {
		var text string
		switch {
		case string(raw) == "null":
			continue
		case raw[0] == '{' || raw[0] == '[':
			return nil, fmt.Errorf("the setting %s is an object or a list, but Connect accepts only text", key)
		case json.Unmarshal(raw, &text) != nil:
			text = string(raw)
		}
		settings[key] = text
	}
	return named(name, settings)
}
