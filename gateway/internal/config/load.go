package config

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"slices"

	"github.com/pelletier/go-toml/v2"

	"forebay/internal/base/shared"
	"forebay/internal/base/systemd"
)

// File is a configuration together with its source.
type File struct {
	Config
	source *source
	// shown is what Render shows: secrets are redacted, and strings keep their references.
	shown  Config
	loaded *loaded
}

// loaded is what a File keeps in order to read files again.
type loaded struct {
	kinds   Kinds
	files   map[string]fileText
	secrets FileSecrets
	// pool has the caches of the schema registries, which outlive a reload.
	pool *shared.Pool
	// pemFiles is the result of [Config.pemFiles], which reads every key of the file.
	pemFiles map[string][]*string
}

// Load reads a file. If the content is invalid, the error is a Problems with all of them. The File
// may then be non-nil but incomplete, and serves only for Check. If the file cannot be read, the
// error is that of the operating system.
//
// The file may use only the given kinds of sink. The File remembers them for [File.Reload].
func Load(path string, kinds Kinds) (*File, error) {
	text, err := readFile(path, maxFile)
	if err != nil {
		return nil, fmt.Errorf("reading the configuration file: %w", systemd.OwnSandbox().ExplainRead(err))
	}
	return Parse(path, text, kinds)
}

// Reload reads the configuration again, to compare it with f. Pipes and the files of secrets are
// not read. They give the same text as for f, so a rotated password does not count as a change.
func (f *File) Reload() (*File, error) {
	text, err := readFile(f.Path(), maxFile)
	if err != nil {
		return nil, fmt.Errorf("reading the configuration file: %w", systemd.OwnSandbox().ExplainRead(err))
	}
	known := maps.Clone(f.loaded.files)
	maps.DeleteFunc(known, func(_ string, file fileText) bool { return file.regular && !file.secret })
	return parse(f.loaded.kinds, f.Path(), text, known, f.loaded.pool)
}

// Parse is Load for a text. The path serves for messages, and to find the files that the text
// names.
func Parse(path string, text []byte, kinds Kinds) (*File, error) {
	return parse(kinds, path, text, map[string]fileText{}, new(shared.Pool))
}

// parse does the work of Parse. It does not read the files that are in known, and adds the others.
func parse(kinds Kinds, path string, text []byte, known map[string]fileText, pool *shared.Pool) (*File, error) {
	var document map[string]any
	src := &source{file: path}
	if len(text) > int(maxFile) {
		return nil, Problems{{File: path, Message: "the file exceeds the size limit of " + maxFile.String()}}
	}
	text = asUTF8(text)
	src.index(text)
	if err := src.err(); err != nil {
		return nil, err
	}
	if err := toml.Unmarshal(text, &document); err != nil {
		var syntax *toml.DecodeError
		if !errors.As(err, &syntax) {
			return nil, fmt.Errorf("%w: %s: %w", ErrInvalid, path, err)
		}
		line, _ := syntax.Position()
		return nil, Problems{{File: path, Line: line, Message: syntaxMessage(kinds.list, path, text, line, syntax.Error()[len("toml: "):])}}
	}
	d := &decoder{source: src, kinds: kinds.list, expand: true, dir: filepath.Dir(path), files: known, secrets: FileSecrets{}}
	f := &File{Config: Default(), source: src, loaded: &loaded{kinds: kinds, files: d.files, secrets: d.secrets, pool: pool}}
	d.decode("", document, reflect.ValueOf(&f.Config).Elem())
	f.fill(f.Node.ID, kinds.list)
	f.findPEMFiles(d.dir)
	f.shareRegistries(pool)
	d.readSchemaFiles(&f.Config)
	rules := &source{file: path, lines: src.lines}
	f.validate(kinds, rules)
	src.addUnlessFollows(rules.problems)
	if err := src.err(); err != nil {
		return f, err
	}
	f.shown = Default()
	asWritten := &decoder{source: &source{}, kinds: kinds.list, dir: d.dir, files: d.files}
	asWritten.decode("", document, reflect.ValueOf(&f.shown).Elem())
	f.shown.fill(f.Node.ID, kinds.list)
	return f, nil
}

// Path returns the path of the file.
func (f *File) Path() string { return f.source.file }

// Check lets a caller add problems that this package cannot see. known is the error of Load or
// Parse, or nil. The result has all problems with their lines, except those that only follow from
// a known one.
func (f *File) Check(known error, check func(Report)) error {
	src := &source{file: f.source.file, lines: f.source.lines}
	check(src.add)
	var problems Problems
	if known != nil && !errors.As(known, &problems) {
		return known
	}
	all := &source{problems: slices.Clone(problems)}
	all.addUnlessFollows(src.problems)
	return all.err()
}
