package main

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const noticesHead = `Forebay is licensed under the Apache License 2.0; see the file LICENSE.

The program includes the Go modules listed below, unmodified. Each module is followed by its
licenses and notices. To obtain a module's source code, which the Mozilla Public License requires
to be available, run:

    go mod download -json MODULE@VERSION
`

// legalFile matches the names of licences and notices, such as LICENSE-MIT and SQLITE-LICENSE.
var legalFile = regexp.MustCompile(`(?i)^([\w-]*licen[cs]e|copying|copyright|notice|patents)([._-].*)?$`)

// notices returns the licences of all that is linked into the program for a platform.
func (r *release) notices(ctx context.Context, p platform) ([]byte, error) {
	const format = `{{if and .Module (not .Module.Main)}}{{.Module.Path}}@{{.Module.Version}}{{"\t"}}{{.Module.Dir}}{{"\t"}}{{.Dir}}{{end}}`
	listed, err := output(ctx, p.environment(), r.goTool, "list", "-deps", "-f", format, "./cmd/forebay")
	if err != nil {
		return nil, err
	}
	return noticesOf(string(listed))
}

// noticesOf takes a line for each package: its module, the module's directory, and its own. It
// looks in all directories between the two, because a module may hold code of others.
func noticesOf(packages string) ([]byte, error) {
	modules := map[string]map[string][]byte{} // the texts, by module and path within it
	for line := range strings.Lines(packages) {
		fields := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		if len(fields) != 3 {
			return nil, fmt.Errorf("unexpected output from go list: %q", line)
		}
		module, top := fields[0], fields[1]
		if modules[module] == nil {
			modules[module] = map[string][]byte{}
		}
		for dir := fields[2]; top != "" && strings.HasPrefix(dir, top); dir = filepath.Dir(dir) {
			if err := readLegalFiles(top, dir, modules[module]); err != nil {
				return nil, err
			}
		}
	}
	text := bytes.NewBufferString(noticesHead)
	for _, module := range slices.Sorted(maps.Keys(modules)) {
		texts := modules[module]
		if len(texts) == 0 {
			return nil, fmt.Errorf("%s is linked into the program, but has no license file", module)
		}
		fmt.Fprintf(text, "\n%s\n%s\n", strings.Repeat("=", 80), module)
		// Systems keep the licence of Go itself in different places. This module has its text.
		if strings.HasPrefix(module, "golang.org/x/sys@") {
			text.WriteString("These terms also cover Go's runtime and standard library.\n")
		}
		for _, name := range slices.Sorted(maps.Keys(texts)) {
			fmt.Fprintf(text, "\n--- %s\n\n%s\n", name, bytes.TrimRight(texts[name], "\r\n"))
		}
	}
	return text.Bytes(), nil
}

func readLegalFiles(top, dir string, texts map[string][]byte) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.IsDir() || !legalFile.MatchString(e.Name()) || strings.HasSuffix(e.Name(), ".go") {
			continue
		}
		name := filepath.Join(dir, e.Name())
		if texts[name[len(top)+1:]], err = os.ReadFile(name); err != nil {
			return err
		}
	}
	return nil
}
