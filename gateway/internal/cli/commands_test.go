package cli

import (
	"strconv"
	"strings"
	"testing"
)

func TestEveryCommandIsListedUnderATask(t *testing.T) {
	root := docCommandTree()
	for _, c := range root.Commands() {
		if !root.ContainsGroup(c.GroupID) {
			t.Errorf("%s has no heading in --help: add it to a task in addCommands", c.CommandPath())
		}
	}
}

func TestASubcommandAtTheTopSuggestsItsFullName(t *testing.T) {
	root := docCommandTree()
	for _, c := range commandsBelow(root) {
		if c.Parent() == root {
			continue
		}
		var out, errs strings.Builder
		code := (&program{out: &out, err: &errs}).run(t.Context(), []string{c.Name(), "-c", "forebay.toml"})
		if code != exitUsage || !strings.Contains(errs.String(), strconv.Quote(c.CommandPath())) {
			t.Errorf("forebay %s: exit code %d, %s", c.Name(), code, &errs)
		}
	}
}
