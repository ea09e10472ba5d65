package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/encoding/charmap"

	"forebay/internal/base/preflight"
)

// Connector is the configuration of a connector or a worker.
type Connector struct {
	Name     string
	Settings map[string]string
	// IsLocal is true if it comes from a file. Only then are the files read that its settings refer to.
	IsLocal bool

	// guessedFrom is the file that does not state the name, or "".
	guessedFrom string
	// cluster is the name of Strimzi's KafkaConnect resource, or "".
	cluster string
	// notes has what the operator must know about the file.
	notes []string
}

// Read reads connectors from files, directories of files, and workers' URLs. NAME=FILE selects one of a file's
// connectors, or names the only one.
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
		return nil, errors.New("found no connectors: pass JSON, YAML or properties files with connector.class or with kind: KafkaConnector, " +
			"a directory of such files, or the URL of a worker")
	}
	return all, nil
}

func readSource(ctx context.Context, source string) ([]Connector, error) {
	if strings.Contains(source, "://") {
		return fetch(ctx, source)
	}
	name, path := cutName(source)
	if entries, err := os.ReadDir(path); err == nil && name == "" {
		return readDirectory(path, entries)
	}
	f, err := openSource(path)
	if err != nil {
		return nil, err
	}
	return f.connectors(name)
}

var mentionsConnector = regexp.MustCompile(`connector\.class|\bKafkaConnector\b`)

// readDirectory skips workers, and the YAML files of other programs.
func readDirectory(dir string, entries []os.DirEntry) (all []Connector, _ error) {
	for _, entry := range entries {
		if entry.IsDir() || !slices.Contains([]string{".json", ".jsonc", ".properties", ".yaml", ".yml"}, extension(entry.Name())) {
			continue
		}
		f, err := openSource(filepath.Join(dir, entry.Name()))
		if err != nil {
			return nil, err
		}
		if hasYAMLExtension(f.path) && !mentionsConnector.Match(f.text) {
			continue
		}
		found, err := f.connectors("")
		if err != nil && !errors.Is(err, errWorker) {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

var (
	errWorker  = errors.New("this is the configuration of a worker: pass it with --connect-worker")
	errNoClass = errors.New(`connector.class is missing: expected a connector's settings, {"name": …, "config": {"connector.class": …}}, ` +
		"Strimzi's KafkaConnector, or a list of those")
	errNoName = errors.New(`a connector has no name, so its consumer group is unknown: add the setting "name", or pass a file with one connector as NAME=FILE`)
)

// connectors returns all of the file's connectors if name is "".
func (f sourceFile) connectors(name string) ([]Connector, error) {
	all, err := f.parse()
	if err == nil {
		all, err = f.named(all, name)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.path, err)
	}
	for i := range all {
		all[i].IsLocal = true
	}
	return all, nil
}

// named gives a file's only connector the file's name as a last resort, because the body of a PUT has none.
func (f sourceFile) named(all []Connector, name string) ([]Connector, error) {
	lacksName := len(all) == 1 && (all[0].Name == "" || all[0].guessedFrom != "" || placeholder.MatchString(all[0].Name))
	switch {
	case lacksName && name != "":
		all[0].Name, all[0].guessedFrom = name, ""
	case lacksName && all[0].Name == "" && extension(f.path) != "":
		all[0].Name, all[0].guessedFrom = strings.TrimSuffix(filepath.Base(f.path), filepath.Ext(f.path)), f.path
	case name != "":
		return selected(all, name, "connector")
	}
	return all, requireNames(all)
}

func requireNames(all []Connector) error {
	if slices.ContainsFunc(all, func(c Connector) bool { return c.Name == "" }) {
		return errNoName
	}
	return nil
}

func selected(all []Connector, name, what string) ([]Connector, error) {
	if found := slices.DeleteFunc(slices.Clone(all), func(c Connector) bool { return c.Name != name }); len(found) > 0 {
		return found, nil
	}
	return nil, fmt.Errorf("it has no %s named %q; it has: %s", what, name, cmp.Or(namesOf(all), "none"))
}

func namesOf(all []Connector) string {
	var names []string
	for _, c := range all {
		names = append(names, c.Name)
	}
	return preflight.List(names)
}

func (f sourceFile) parse() ([]Connector, error) {
	parse := f.parseProperties
	if f.isJSON() || f.isYAML() {
		parse = f.parseDocuments
	}
	all, err := parse()
	if len(all) == 0 && (err == nil || errors.Is(err, errNoClass)) {
		if workers, _ := f.workers(); len(workers) > 0 {
			return nil, errWorker
		}
	}
	return all, err
}

func (f sourceFile) parseProperties() ([]Connector, error) {
	settings, err := parseProperties(f.raw, charmap.ISO8859_1)
	switch {
	case err != nil:
		return nil, err
	case settings["connector.class"] == "":
		return nil, errNoClass
	}
	if key := ambiguousSetting(f.raw, settings); key != "" {
		return nil, fmt.Errorf(`%s appears to be UTF-8, but Connect reads a properties file as ISO 8859-1: `+
			`write its characters as \uXXXX, or import the connector from the worker's URL`, key)
	}
	return []Connector{{Name: strings.TrimSpace(settings["name"]), Settings: settings}}, nil
}

func (f sourceFile) parseDocuments() ([]Connector, error) {
	documents, err := f.documents()
	if err != nil {
		return nil, err
	}
	finder := connectorFinder{origin: f.path, skipsOtherValues: f.isYAML()}
	err = finder.find(&tree{items: documents}, "")
	return finder.found, err
}

// connectorFinder accepts the bodies of the REST API's requests and responses, Strimzi's resources, and lists
// and objects of those.
type connectorFinder struct {
	origin string
	// skipsOtherValues is true for YAML, where connectors are usually part of a larger file.
	skipsOtherValues bool
	found            []Connector
}

// find takes the key under which the value was found, or "".
func (f *connectorFinder) find(t *tree, key string) error {
	switch {
	case t == nil:
		return nil
	case t.at("connector.class") != nil:
		return f.add(t, "", key)
	case t.at("config", "connector.class") != nil:
		return f.add(t.at("config"), t.at("name").text(), key)
	case t.at("info", "config") != nil:
		return f.find(t.at("info"), key)
	case kindOf(t) == "KafkaConnector":
		c, err := strimziConnector(t)
		f.found = append(f.found, c)
		return err
	case kindOf(t) != "":
		return f.find(t.at("items"), "")
	case t.isScalar() && !f.skipsOtherValues, t.at("topics").isScalar(), t.at("topics.regex").isScalar():
		return errNoClass
	}
	for _, item := range t.items {
		if err := f.find(item, ""); err != nil {
			return err
		}
	}
	for _, key := range t.keys() {
		if err := f.find(t.at(key), key); err != nil {
			return err
		}
	}
	return nil
}

// add accepts numbers and booleans, as the REST API does.
func (f *connectorFinder) add(config *tree, name, key string) error {
	settings, err := config.settings((*tree).text)
	c := Connector{Name: strings.TrimSpace(cmp.Or(name, settings["name"])), Settings: settings}
	if c.Name == "" && key != "" {
		c.Name, c.guessedFrom = key, f.origin
	}
	f.found = append(f.found, c)
	return err
}
