package e2e_test

import (
	"fmt"
	"go/parser"
	"go/token"
	"os/exec"
	"path/filepath"
	"testing"

	"forebay/internal/base/release"
	"forebay/replicate/state"
)

// nextRelease builds the program as the next minor version, which knows that version's entries.
func nextRelease(t *testing.T) (program string, version state.Version) {
	t.Helper()
	return variant(t, "next", nextSources(t)), state.Newest + 1
}

func nextSources(t *testing.T) map[string]string {
	t.Helper()
	root := filepath.Dir(answer(t, "go", "env", "GOMOD"))
	named := filepath.Join(root, "internal", "base", "release", "release.go")
	known := filepath.Join(root, "replicate", "state", "version.go")
	return map[string]string{
		named: changed(t, named, fmt.Sprintf("Version = %q", release.Version),
			fmt.Sprintf("Version = %q", (state.Newest+1).String()+".0")),
		known: changed(t, known, "\tNewest = ", "\tNewest = 1 + "),
	}
}

// TestClusterOfTwoVersions runs only in `make faults`. This quick test finds out sooner if the
// patched sources for its next release do not parse.
func TestTheNextReleaseFitsTheSources(t *testing.T) {
	for path, text := range nextSources(t) {
		if _, err := parser.ParseFile(token.NewFileSet(), path, text, 0); err != nil {
			t.Error(err)
		}
	}
}

// TestClusterOfTwoVersions upgrades node by node under load, and downgrades one. The cluster's
// version rises only with the last node. Entries of the newer version wait for that
// (TestEntriesWaitForTheirVersion).
func TestClusterOfTwoVersions(t *testing.T) {
	faults(t)
	c := newCluster(t, 181, clusterOptions{})
	c.form(1000)
	next, version := nextRelease(t)
	upgrade := func(node int) { c.restartAs(node, func(cmd *exec.Cmd) { cmd.Path = next }) }
	c.awaitVersion(state.Newest)
	upgrade(0)
	upgrade(1)
	c.awaitVersion(state.Newest)
	c.restartAs(1, nil)
	upgrade(1)
	c.awaitVersion(state.Newest)
	upgrade(2)
	c.awaitVersion(version)
	c.finish()
}
