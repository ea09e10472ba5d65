// Package hint adds the missing flags to commands that are suggested in messages.
//
// A message suggests a command in backquotes, such as `forebay sinks list`. The code that creates
// the message does not know the node's address or data directory, but the running command has both
// from its own flags. This package adds those flags to the suggested command, so that the user can
// run it exactly as printed.
//
// This is the only package that parses suggested commands. It ignores the text around them.
package hint

import (
	"cmp"
	"io"
	"strings"
)

// Context is what the running command knows about its node.
type Context struct {
	// Flags holds the values of the flags that were typed, by long name. These are used:
	// addr, ca, config, data-dir and lane.
	Flags map[string]string
	// Address returns --addr and --ca as the command's configuration implies them, or "".
	// It is nil if the command has no configuration.
	Address func() string
	// AsksByConfig is true if the command has found its node, and the token, by -c.
	AsksByConfig bool
	// MayAskOutsider is true if the command also answers on a node that is not a member.
	MayAskOutsider bool
}

// Complete adds the missing flags to each command that a text names.
func (c Context) Complete(text string) string { return complete(text, c.missing) }

// missing returns the flags that a named command needs to find the same node.
func (c Context) missing(words []string) string {
	switch {
	case places(words) || words[0] == "run":
		return ""
	case c.MayAskOutsider && len(words) > 1 && words[1] == "add":
		return "" // `operator add` must go to a member
	case !offline(words) && c.AsksByConfig && !showsConfig(words):
		return strings.TrimSpace(c.flag("config", "-c") + " " + c.typedAddress())
	case !offline(words):
		return c.address()
	case words[0] != "wal":
		return c.flag("config", "-c")
	}
	flags, lane := cmp.Or(c.flag("data-dir", "--data-dir"), c.flag("config", "-c")), c.flag("lane", "--lane")
	if lane != "" && flags != "" && !strings.Contains(strings.Join(words, " "), "--lane") {
		flags += " " + lane
	}
	return flags
}

// address returns --addr and --ca as they were typed, or else as the configuration implies them.
func (c Context) address() string {
	typed := c.typedAddress()
	if typed == "" && c.Address != nil {
		return c.Address()
	}
	return typed
}

func (c Context) typedAddress() string {
	return strings.TrimSpace(c.flag("addr", "--addr") + " " + c.flag("ca", "--ca"))
}

// flag writes a typed flag for a shell. It returns "" for a flag that was not typed.
func (c Context) flag(name, spelling string) string {
	value, typed := c.Flags[name]
	if !typed {
		return ""
	}
	return spelling + " " + Word(value)
}

// Writer completes the commands in each Write. A Write must hold whole messages, because a
// command that is split over two calls is not recognized.
type Writer struct {
	To      io.Writer
	Context Context
}

// Write implements io.Writer.
func (w Writer) Write(p []byte) (int, error) {
	if _, err := io.WriteString(w.To, w.Context.Complete(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}
