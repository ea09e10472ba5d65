package cli

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
)

// noSuchCommand refuses any argument where only a subcommand may follow.
func noSuchCommand(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	meant, see := meantBy(c, args[0]), c
	var names []string
	for _, m := range meant {
		name := m.CommandPath()
		if m.Parent() == c {
			name = m.Name()
		}
		names = append(names, strconv.Quote(name))
	}
	if len(meant) == 1 && meant[0].Parent() != c {
		see = meant[0]
	}
	question := ""
	if len(names) > 0 {
		question = ", did you mean " + alternatives(names) + "?"
	}
	return fmt.Errorf("unknown command %q for %q%s (see %s --help)", args[0], c.CommandPath(), question, see.CommandPath())
}

// meantBy returns the commands that a word after c most likely stands for.
func meantBy(c *cobra.Command, word string) []*cobra.Command {
	var named, similar []*cobra.Command
	for _, other := range commandsBelow(c.Root()) {
		switch {
		case other.Name() == word:
			named = append(named, other)
		case resembles(other, word):
			similar = append(similar, other)
		}
	}
	own := slices.IndexFunc(similar, func(other *cobra.Command) bool { return other.Parent() == c })
	switch {
	// Who has typed a group means one of its commands: "sinks ls" is not "wal ls".
	case own >= 0 && (c.HasParent() || len(named) == 0):
		return similar[own : own+1]
	case len(named) > 0 || c.HasParent():
		return named
	}
	return similar
}

// resembles tells whether a word is the beginning of a command's name, or a typo of it.
func resembles(c *cobra.Command, word string) bool {
	c.Parent().SuggestionsMinimumDistance = 2
	return slices.Contains(c.Parent().SuggestionsFor(word), c.Name())
}

// commandsBelow lists the commands that --help shows, at every depth.
func commandsBelow(c *cobra.Command) []*cobra.Command {
	var all []*cobra.Command
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			all = append(all, sub)
			all = append(all, commandsBelow(sub)...)
		}
	}
	return all
}

// alternatives writes "a, b or c".
func alternatives(names []string) string {
	last := len(names) - 1
	if last == 0 {
		return names[0]
	}
	return strings.Join(names[:last], ", ") + " or " + names[last]
}
