// Package avrofile makes the text of an Avro schema file self-contained, and implements Avro's rules
// for names.
package avrofile

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// avroFiles makes an Avro schema self-contained, with the named types of the files around it. Avro has no
// imports, so it looks for each type by its name.
type avroFiles struct {
	read func(path string) ([]byte, error)
	main *avroFile
	// neighbors has the files that were read, by path.
	neighbors map[string]*avroFile
	// written has the definitions that the result contains, by full name.
	written map[string]avroDefinition
	// nearMiss describes a file that was skipped, and that may have been meant to define a missing type.
	nearMiss error
}

// Complete returns the text of the file at path without its comments, and with a definition in place
// of the first reference to each type of another file. compiles reports whether a text is a usable schema.
func Complete(read func(path string) ([]byte, error), path, content string, compiles func(text string) bool) (string, error) {
	text := replaceComments(content, func(string) string { return " " })
	main, err := parseAvroFile(path, content)
	if compiles(text) && !errors.Is(err, errSeveralValues) {
		return text, nil // the nodes compare this text, so it must not change between releases
	}
	if err != nil {
		return "", err
	}
	f := avroFiles{read: read, main: main, neighbors: map[string]*avroFile{}, written: map[string]avroDefinition{}}
	whole, err := f.expand(main.root, main)
	if err != nil {
		return "", err
	}
	completed, err := json.Marshal(whole)
	return string(completed), err
}

// expand is the inverse of [avroFile.flatten] for a type in some file.
func (f *avroFiles) expand(node any, in *avroFile) (_ any, err error) {
	name, isReference := node.(avroReference)
	if !isReference {
		return mapAvroParts(node, func(part any) (any, error) { return f.expand(part, in) })
	}
	found, err := f.resolve(name, in)
	if err != nil {
		return nil, err
	}
	if earlier, isWritten := f.written[found.name]; isWritten {
		return found.name, earlier.checkSame(found)
	}
	f.written[found.name] = found
	return f.expand(found.node, found.file)
}

// resolve prefers the file that has the reference, and then the types that are already in use.
func (f *avroFiles) resolve(r avroReference, in *avroFile) (avroDefinition, error) {
	names := slices.Compact([]string{r.full, r.written})
	for _, known := range []map[string]avroDefinition{in.types, f.main.types, f.written} {
		for _, name := range names {
			if found, ok := known[name]; ok {
				return found, nil
			}
		}
	}
	for _, name := range names {
		if found, err := f.find(name, filepath.Dir(in.path)); found.file != nil || err != nil {
			return found, err
		}
	}
	missing := fmt.Errorf("%s uses the type %q, which is not defined in any .avsc file in %s: correct the name, or add %s.avsc there",
		filepath.Base(in.path), r.full, filepath.Dir(in.path), ShortName(r.full))
	if f.nearMiss != nil {
		missing = fmt.Errorf("%w; %w", missing, f.nearMiss)
	}
	return avroDefinition{}, missing
}

// find looks for a type in a directory, and then in each directory above it. The result has no file if
// the type is missing.
func (f *avroFiles) find(name, dir string) (avroDefinition, error) {
	found, err := f.findByPath(name, dir)
	if found.file == nil && err == nil {
		found, err = f.findInAnyFile(name, dir)
	}
	for found.file == nil && err == nil && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
		found, err = f.findByPath(name, dir)
	}
	return found, err
}

// findByPath looks for the type a.b.C in a.b.C.avsc, a/b/C.avsc, b/C.avsc and C.avsc.
func (f *avroFiles) findByPath(name, dir string) (none avroDefinition, _ error) {
	stems, steps := []string{name}, strings.Split(name, ".")
	for i := range steps {
		stems = append(stems, filepath.Join(steps[i:]...))
	}
	for _, stem := range slices.DeleteFunc(stems, func(stem string) bool { return !filepath.IsLocal(stem) }) {
		switch file, err := f.neighbor(filepath.Join(dir, stem+".avsc")); {
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
			continue
		case err != nil:
			return none, err
		case file.types[name].file != nil:
			return file.types[name], nil
		default:
			f.nearMiss = fmt.Errorf("%s defines only %q", file.path, slices.Sorted(maps.Keys(file.types)))
		}
	}
	return none, nil
}

// findInAnyFile fails if the files of the directory disagree about the type.
func (f *avroFiles) findInAnyFile(name, dir string) (found avroDefinition, _ error) {
	entries, err := os.ReadDir(dir)
	f.nearMiss = cmp.Or(f.nearMiss, err)
	for _, entry := range entries {
		if !strings.EqualFold(filepath.Ext(entry.Name()), ".avsc") {
			continue
		}
		file, err := f.neighbor(filepath.Join(dir, entry.Name()))
		if err != nil {
			f.nearMiss = cmp.Or(f.nearMiss, err)
		} else if other, defines := file.types[name]; defines {
			if err := found.checkSame(other); err != nil {
				return found, err
			}
			found = other
		}
	}
	return found, nil
}

func (f *avroFiles) neighbor(path string) (*avroFile, error) {
	if file := f.neighbors[path]; file != nil {
		return file, nil
	}
	content, err := f.read(path)
	if err != nil {
		return nil, err
	}
	f.neighbors[path], err = parseAvroFile(path, string(content))
	return f.neighbors[path], err
}
