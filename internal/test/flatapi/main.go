// Command flatapi prints the Go API of the module in the current directory as a single package
// without imports. The script .ci/api uses it.
//
// apidiff compares a type from another package only by its path and name. It therefore reports a
// breaking change when a type moves behind an alias, and misses a field that is removed from an
// internal type. Within a single package, however, it follows renamed types and compares all their
// fields and methods. The flattened package uses three forms of name:
//
//	Forebay_wal__Open                a name in an importable package
//	forebay_internal_record__Batch   a Forebay type reachable from such a name; it may be renamed
//	Foreign_time__Duration           a type from another module; only its name is compared
package main

import (
	"context"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
)

func main() {
	packages, err := importable()
	if err == nil {
		_, err = os.Stdout.WriteString(flatten(packages))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "flatapi:", err)
		os.Exit(1)
	}
}

// importable compiles and loads the packages that another module can import.
func importable() ([]*types.Package, error) {
	paths, err := goList("-f", `{{if and .GoFiles (ne .Name "main")}}{{.ImportPath}}{{end}}`, "./...")
	if err != nil {
		return nil, err
	}
	paths = slices.DeleteFunc(paths, func(path string) bool { return strings.Contains(path+"/", "/internal/") })
	files, err := goList(append([]string{"-export", "-f", "{{.Export}}"}, paths...)...)
	if err != nil {
		return nil, err
	}
	compiled := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(files[slices.Index(paths, path)])
	})
	packages := make([]*types.Package, len(paths))
	for i, path := range paths {
		if packages[i], err = compiled.Import(path); err != nil {
			return nil, err
		}
	}
	return packages, nil
}

func goList(args ...string) (lines []string, err error) {
	cmd := exec.CommandContext(context.Background(), "go", append([]string{"list"}, args...)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("listing packages: %w", err)
	}
	return strings.Split(strings.TrimSpace(string(out)), "\n"), nil
}
