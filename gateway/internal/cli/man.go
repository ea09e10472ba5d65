package cli

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"forebay/internal/base/release"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// manCommand is for those who build packages. Cobra's own generator would read the help texts as
// Markdown, and link a parser for that into the program.
func manCommand() *cobra.Command {
	var date string
	c := &cobra.Command{
		Use:   "man DIR",
		Short: "Generate a man page for each command",
		Long: `Writes a man page for each command to DIR, creating the directory if necessary.
Existing pages are overwritten. This command is intended for building packages.`,
		Example: `  # Generate the pages with a date in the footer
  forebay man man1 --date 2026-12-31`,
		Hidden: true,
		Args:   exactly("DIR"),
		RunE: func(c *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return err
			}
			return writeManPages(c.Root(), args[0], date)
		},
	}
	c.Flags().StringVar(&date, "date", "", "`DATE` to print in the footer of each page, such as 2026-12-31")
	return c
}

func writeManPages(c *cobra.Command, dir, date string) error {
	for _, sub := range c.Commands() {
		if !sub.IsAvailableCommand() {
			continue
		}
		if err := writeManPages(sub, dir, date); err != nil {
			return err
		}
	}
	return os.WriteFile(filepath.Join(dir, manName(c)+".1"), []byte(manPage(c, date)), 0o644)
}

func manName(c *cobra.Command) string { return strings.ReplaceAll(c.CommandPath(), " ", "-") }

func manPage(c *cobra.Command, date string) string {
	var page strings.Builder
	add := func(format string, args ...any) { fmt.Fprintf(&page, format+"\n", args...) }
	c.InitDefaultHelpFlag()
	add(`.TH %q 1 %q "Forebay %s" "Forebay Manual"`, strings.ToUpper(manName(c)), date, release.Version)
	add(".nh\n.ad l\n.SH NAME\n%s \\- %s", manName(c), roff(c.Short))
	add(".SH SYNOPSIS\n\\fB%s\\fR", roff(c.UseLine()))
	add(".SH DESCRIPTION\n%s", roffParagraphs(cmp.Or(c.Long, c.Short+".")))
	if c.HasAvailableSubCommands() {
		add(".SH COMMANDS")
	}
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			add(".TP\n.BR %s (1)\n%s", roff(manName(sub)), roff(sub.Short))
		}
	}
	add(".SH OPTIONS")
	option := func(f *pflag.Flag) {
		if !f.Hidden {
			add("%s", manOption(f))
		}
	}
	c.LocalFlags().VisitAll(option)
	c.InheritedFlags().VisitAll(option)
	if c.Example != "" {
		add(".SH EXAMPLES\n%s", roffParagraphs(c.Example))
	}
	if c.HasParent() {
		add(".SH SEE ALSO\n.BR %s (1)", roff(manName(c.Parent())))
	}
	return page.String()
}

func manOption(f *pflag.Flag) string {
	argument, usage := pflag.UnquoteUsage(f)
	name := `\fB` + roff("--"+f.Name) + `\fR`
	if f.Shorthand != "" {
		name = `\fB` + roff("-"+f.Shorthand) + `\fR, ` + name
	}
	if argument != "" {
		name += ` \fI` + roff(argument) + `\fR`
	}
	if !slices.Contains([]string{"", "false", "0", "0s", "[]"}, f.DefValue) {
		usage += " (default " + f.DefValue + ")"
	}
	return ".TP\n" + name + "\n" + roff(usage)
}

// roffParagraphs lets man fill the paragraphs of a text. One with an indented line keeps its
// shape.
func roffParagraphs(text string) string {
	var paragraphs []string
	for paragraph := range strings.SplitSeq(strings.Trim(text, "\n"), "\n\n") {
		lines := roff(strings.ReplaceAll(paragraph, "\t", "    "))
		if strings.Contains("\n"+lines, "\n ") {
			lines = ".nf\n" + lines + "\n.fi"
		}
		paragraphs = append(paragraphs, lines)
	}
	return strings.Join(paragraphs, "\n.PP\n")
}

// roff escapes text, so that man shows it as it is and a command in it can be copied.
func roff(text string) string {
	var out strings.Builder
	escapes := map[rune]string{'\\': `\e`, '-': `\-`, '\'': `\(aq`, '`': `\(ga`, '~': `\(ti`, '^': `\(ha`}
	for i, r := range text {
		switch {
		case escapes[r] != "":
			out.WriteString(escapes[r])
		case r == '.' && (i == 0 || text[i-1] == '\n'):
			out.WriteString(`\&.`)
		case r > '~':
			fmt.Fprintf(&out, `\[u%04X]`, r)
		default:
			out.WriteRune(r)
		}
	}
	return out.String()
}
