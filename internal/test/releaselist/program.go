package releaselist

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"forebay/internal/test/subprocess"
	"forebay/internal/test/testcache"
)

// Program builds the release from this repository's history, once for each version of Go.
// FOREBAY_LAST_RELEASE may name the program of the last one instead.
func (r Release) Program(t testing.TB) string {
	t.Helper()
	if program := os.Getenv("FOREBAY_LAST_RELEASE"); program != "" && r == Last() {
		return program
	}
	run := func(name string, args ...string) error {
		return subprocess.Run(exec.CommandContext(t.Context(), name, args...))
	}
	module, err := exec.CommandContext(t.Context(), "go", "env", "GOMOD").Output()
	if err != nil {
		t.Fatal(err)
	}
	root := filepath.Dir(string(module))
	if run("git", "-C", root, "cat-file", "-e", r.Commit+"^{commit}") != nil {
		t.Skipf("SKIPPED, AND NOTHING ELSE UPGRADES %s: git has no commit %s here", r.Minor, r.Commit)
	}
	name := fmt.Sprintf("release-%s-%s-%s-%s", r.Commit, runtime.Version(), runtime.GOOS, runtime.GOARCH)
	dir, err := testcache.Dir(name, func(dir string) error {
		sources := t.TempDir()
		archive := filepath.Join(sources, "sources.tar")
		if err := run("git", "-C", root, "archive", "-o", archive, r.Commit); err != nil {
			return err
		}
		if err := run("tar", "-C", sources, "-xf", archive); err != nil {
			return err
		}
		return run("go", "-C", sources, "build", "-o", dir, "./cmd/forebay")
	})
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "forebay")
}
