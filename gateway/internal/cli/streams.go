package cli

import (
	"os"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/config"
	"forebay/internal/base/hint"
	"forebay/internal/base/terminal"
)

// escapeStreams makes stdout and stderr escape control characters. Call flush at the end.
//
// The program prints text from records, servers and configuration files, and a terminal obeys
// control characters. Pipes are escaped too: they often reach a terminal through grep or a pager.
func (p *program) escapeStreams() (flush func()) {
	out, err := terminal.NewEscaper(p.out), terminal.NewEscaper(p.err)
	p.rawOut, p.rawErr, p.out, p.err = p.out, p.err, out, err
	return func() {
		out.Flush()
		err.Flush()
	}
}

// dataCommands print data that programs read.
var dataCommands = []string{
	"forebay run", "forebay wal cat", "forebay parked show", "forebay config show", "forebay mapping test",
	"forebay mapping infer", "forebay sinks ddl", "forebay sinks prepare",
}

// passData leaves the data of a command unescaped, unless it goes to a terminal.
func (p *program) passData(c *cobra.Command) {
	if slices.Contains(dataCommands, c.CommandPath()) && !terminal.IsTerminal(p.rawOut) {
		p.out = p.rawOut
	}
}

// completeHints completes the commands that messages and tables name. Data stays as it is.
func (p *program) completeHints(c *cobra.Command) {
	if c.Name() == "run" || c.Name() == "demo" {
		return
	}
	hints := p.hintContext(c)
	p.err = hint.Writer{To: p.err, Context: hints}
	if output := c.Flags().Lookup("output"); output != nil && output.Value.String() == string(outputTable) && c.Name() != "show" {
		p.out = hint.Writer{To: p.out, Context: hints}
	}
}

// hintContext collects the flags with which a command found its node.
func (p *program) hintContext(c *cobra.Command) hint.Context {
	hints := hint.Context{Flags: map[string]string{}, MayAskOutsider: c.Name() == "status" || c.Name() == "peers"}
	for _, name := range []string{"addr", "ca", "config", "data-dir", "lane"} {
		if f := c.Flags().Lookup(name); f != nil && f.Changed {
			hints.Flags[name] = f.Value.String()
		}
	}
	if f := c.Flags().Lookup("config"); f != nil && f.Value.String() != "" {
		path := f.Value.String()
		apply := c.Flags().Lookup("apply")
		readsOnlyFiles := c.Name() == "audit" && !apply.Changed
		hints.AsksByConfig = c.Flags().Lookup("addr") != nil && !readsOnlyFiles
		hints.Address = func() string {
			file, err := config.Load(path, p.kinds())
			if err != nil {
				return ""
			}
			return file.AddressFlag()
		}
	}
	return hints
}

// screenOf measures the terminal that a command prints to. COLUMNS overrides its width.
func (p *program) screenOf(c *cobra.Command) terminal.Screen {
	width := 0
	if columns, err := strconv.Atoi(os.Getenv("COLUMNS")); err == nil && p.ownsProcess {
		width = columns
	}
	s := terminal.Measure(p.rawOut, width)
	s.Expand = p.hintContext(c).Complete
	return s
}

// reportScreen is the screen that a report must fit. A pipe's lines are never wrapped.
func (p *program) reportScreen(c *cobra.Command) terminal.Screen {
	if on := p.screenOf(c); on.Terminal {
		return on
	}
	return terminal.Screen{}
}
