package config

import (
	"fmt"
	"maps"
	"slices"

	"forebay/internal/base/systemd"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/registry"
)

// maxSchemaFile bounds a schema file, and each file that it imports.
const maxSchemaFile Size = 4 << 20

// readSchemaFiles gives each mapping the content of its schema files. A relative path is looked for
// beside the configuration, and then in the working directory.
func (d *decoder) readSchemaFiles(c *Config) {
	reader := registry.FileReader{
		Binary: func(path string) ([]byte, error) { return readFile(path, maxSchemaFile) },
		Text: func(path string) ([]byte, error) {
			text, err := readFile(path, maxSchemaFile)
			return asUTF8(text), err
		},
	}
	for _, name := range slices.Sorted(maps.Keys(c.Sinks)) {
		m := c.Sinks[name].Mapping
		if m == nil || mapping.FileFormat(m) == "" {
			continue // compiling the mapping reports a file that has no use
		}
		read := func(key, path string) []sinks.SchemaText {
			if path == "" {
				return nil
			}
			path = find(path, d.dir, ".")
			texts, err := reader.Read(mapping.FileFormat(m), path)
			if err != nil {
				if hidden := systemd.OwnSandbox().CheckReadable(path); hidden != nil {
					err = fmt.Errorf("%w; %w", err, hidden)
				}
				d.add("sinks."+name+".mapping."+key, "cannot read the schema file: %v", err)
				return nil
			}
			return texts
		}
		m.SchemaTexts, m.KeySchemaTexts = read("schemaFile", m.SchemaFile), read("keySchemaFile", m.KeySchemaFile)
	}
}

// addMappingValues adds a value for each part of a mapping that its keys do not show, and on which the
// nodes must still agree: the content of a schema file, an empty mask, and the secret hashKey.
func (f *File) addMappingValues(values map[string]Value) {
	for name, sink := range f.Sinks {
		add := func(key, text string) {
			values["sinks."+name+".mapping."+key] = Value{Shown: text, actual: Secret(text)}
		}
		m := sink.Mapping
		if m == nil {
			continue
		}
		if m.SchemaTexts != nil {
			add("schemaFile.content", mapping.SchemaDigest(m.SchemaTexts))
		}
		if m.KeySchemaTexts != nil {
			add("keySchemaFile.content", mapping.SchemaDigest(m.KeySchemaTexts))
		}
		for path, mask := range m.Mask {
			if mask == "" { // other empty values count as absent
				add(join("mask", path), `""`)
			}
		}
		if m.HashKey != "" {
			add("hashKey.check", mapping.HashKeyCheck(m))
		}
	}
}

// decodeFieldTexts decodes a table whose keys are dotted paths. TOML reads the unquoted key user.ssn as
// a table within a table, which means the same path.
func (d *decoder) decodeFieldTexts(key string, value any, target *sinks.FieldTexts) {
	table, ok := value.(map[string]any)
	if !ok {
		d.mismatch(key, `a table such as { ssn = "***" }`, value)
		return
	}
	*target = sinks.FieldTexts{}
	d.addFieldTexts(key, "", table, *target)
}

func (d *decoder) addFieldTexts(key, prefix string, table map[string]any, texts sinks.FieldTexts) {
	for _, name := range slices.Sorted(maps.Keys(table)) {
		path := join(prefix, name)
		switch value := table[name].(type) {
		case map[string]any:
			d.addFieldTexts(key, path, value, texts)
		case string:
			if _, repeated := texts[path]; repeated {
				d.add(join(key, path), "is defined twice, once with quotes and once without: remove one of them")
			}
			texts[path] = d.expanded(join(key, path), value)
		default:
			d.mismatch(join(key, path), "a string", value)
		}
	}
}
