package cli

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/pelletier/go-toml/v2"
	"github.com/spf13/cobra"
)

// The tests of this file check the links and examples of every markdown file.

// projectRoot is the top of the module, seen from this package. `make last-manual` replaces it with
// the sources of the last release.
var projectRoot = cmp.Or(os.Getenv("FOREBAY_MANUAL"), "../../..")

// docCommandTree returns the program's commands, with the two that cobra adds when it runs.
func docCommandTree() *cobra.Command {
	root := (&program{}).root()
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	return root
}

// markdownPage is one markdown file, split into prose and code.
type markdownPage struct {
	path   string // from the project's root, with slashes
	prose  string // everything outside fenced blocks
	blocks []fencedBlock
}

type fencedBlock struct{ language, text string }

// projectFiles lists the files with a suffix. It leaves out hidden folders and test data.
func projectFiles(t *testing.T, suffix string) []string {
	t.Helper()
	var names []string
	err := fs.WalkDir(os.DirFS(projectRoot), ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir() && name != "." && (e.Name()[0] == '.' || e.Name() == "testdata"):
			return fs.SkipDir
		case !e.IsDir() && strings.HasSuffix(name, suffix):
			names = append(names, name)
		}
		return nil
	})
	if err != nil || len(names) == 0 {
		t.Fatalf("found %d files *%s: %v", len(names), suffix, err)
	}
	return names
}

func projectFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(projectRoot, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func markdownPages(t *testing.T) []markdownPage {
	t.Helper()
	fence := regexp.MustCompile("(?ms)^ *```(\\w*)\n(.*?)^ *```$")
	var pages []markdownPage
	for _, name := range projectFiles(t, ".md") {
		text := projectFile(t, name)
		page := markdownPage{path: name, prose: fence.ReplaceAllString(text, "")}
		for _, match := range fence.FindAllStringSubmatch(text, -1) {
			page.blocks = append(page.blocks, fencedBlock{match[1], match[2]})
		}
		pages = append(pages, page)
	}
	return pages
}

var markdownCodeSpan = regexp.MustCompile("`([^`]+)`")

// anchors returns the names that GitHub gives to the page's headings.
func (p markdownPage) anchors() []string {
	dropped := regexp.MustCompile(`[^\pL\pN _-]`)
	var names []string
	seen := map[string]int{}
	for _, heading := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(p.prose, -1) {
		name := strings.ReplaceAll(dropped.ReplaceAllString(strings.ToLower(heading[1]), ""), " ", "-")
		seen[name]++
		if seen[name] > 1 {
			name = fmt.Sprintf("%s-%d", name, seen[name]-1)
		}
		names = append(names, name)
	}
	return names
}

func TestDocsLinksResolve(t *testing.T) {
	pages := markdownPages(t)
	anchors := map[string][]string{}
	for _, page := range pages {
		anchors[page.path] = page.anchors()
	}
	link, found := regexp.MustCompile(`\]\(([^)\s]+)\)`), 0
	for _, page := range pages {
		prose := markdownCodeSpan.ReplaceAllString(page.prose, "")
		for _, match := range link.FindAllStringSubmatch(prose, -1) {
			if strings.Contains(match[1], "://") {
				continue
			}
			found++
			file, anchor, _ := strings.Cut(match[1], "#")
			target := page.path
			if file != "" {
				target = path.Join(path.Dir(page.path), file)
			}
			if _, err := fs.Stat(os.DirFS(projectRoot), target); err != nil {
				t.Errorf("%s links to %s: %v", page.path, match[1], err)
			} else if anchor != "" && !slices.Contains(anchors[target], anchor) {
				t.Errorf("%s links to %s: there is no such heading", page.path, match[1])
			}
		}
	}
	if found == 0 {
		t.Error("no link was found")
	}
}

// shellCommands splits a line of shell into its commands, and those into words. It drops a
// prompt, a comment, redirections and leading variables.
func shellCommands(line string) [][]string {
	word := regexp.MustCompile(`(?:[^\s'"]|'[^']*'|"[^"]*")+`)
	variable, redirection := regexp.MustCompile(`^\w+=`), regexp.MustCompile(`^\d?[<>]`)
	unquote := strings.NewReplacer(`'`, "", `"`, "")
	var commands [][]string
	var words []string
	redirected := false
	for _, w := range word.FindAllString(line, -1) {
		if w[0] == '#' {
			break
		}
		switch {
		case w == "|" || w == "&&" || w == "||" || w == "&":
			commands, words, redirected = append(commands, words), nil, false
		case redirected || redirection.MatchString(w):
			redirected = true
		case len(words) > 0 || (w != "$" && !variable.MatchString(w)):
			words = append(words, unquote.Replace(w))
		}
	}
	return append(commands, words)
}

// typedCommands returns the commands in the page's code blocks. Blocks marked as another language
// than shell are left out, and so is the output in a console block.
func (p markdownPage) typedCommands() [][]string {
	var commands [][]string
	for _, block := range p.blocks {
		for line := range strings.Lines(strings.ReplaceAll(block.text, "\\\n", " ")) {
			shell := slices.Contains([]string{"", "sh", "bash", "shell"}, block.language)
			if shell || strings.HasPrefix(line, "$ ") {
				commands = append(commands, shellCommands(line)...)
			}
		}
	}
	return commands
}

// mentionedCommands returns what the page's prose has in backquotes, as commands.
func (p markdownPage) mentionedCommands() [][]string {
	var commands [][]string
	for _, span := range markdownCodeSpan.FindAllStringSubmatch(p.prose, -1) {
		commands = append(commands, shellCommands(span[1])...)
	}
	return commands
}

// forebayArguments returns the arguments of a command that runs this program.
func forebayArguments(words []string) (args []string, ok bool) {
	for _, start := range [][]string{{"forebay"}, {"./forebay"}, {"go", "run", "./cmd/forebay"}} {
		if len(words) > len(start) && slices.Equal(words[:len(start)], start) {
			return words[len(start):], true
		}
	}
	return nil, false
}

// parseTypedCommand does all that the program does with a command line before it runs it.
func parseTypedCommand(args []string) error {
	c, rest, err := docCommandTree().Find(args)
	if err != nil {
		return err
	}
	c.InitDefaultHelpFlag()
	if err := c.ParseFlags(rest); err != nil {
		return err
	}
	if err := c.ValidateArgs(c.Flags().Args()); err != nil {
		return err
	}
	return c.ValidateRequiredFlags()
}

// findMentionedCommand checks only the names of the command and its flags. Prose leaves out
// arguments, or has placeholders for them.
func findMentionedCommand(args []string) error {
	c, rest, err := docCommandTree().Find(args)
	if err != nil {
		return err
	}
	c.InitDefaultHelpFlag()
	if c.HasSubCommands() && len(rest) > 0 && rest[0][0] >= 'a' && rest[0][0] <= 'z' {
		return fmt.Errorf("%s has no command %s", c.CommandPath(), rest[0])
	}
	for _, word := range rest {
		name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
		long, short := strings.HasPrefix(word, "--"), len(word) == 2 && word[0] == '-'
		if (long && c.Flag(name) == nil) || (short && c.Flags().ShorthandLookup(name) == nil) {
			return fmt.Errorf("%s has no flag %s", c.CommandPath(), word)
		}
	}
	return nil
}

// startAndExit matches the log messages that start with the program's name, and are not commands.
var startAndExit = regexp.MustCompile(`^forebay (is starting|is exiting|starts|ends)$`)

func TestDocsCommandsParse(t *testing.T) {
	found := 0
	for _, page := range markdownPages(t) {
		check := func(commands [][]string, parse func([]string) error) {
			for _, words := range commands {
				if args, ok := forebayArguments(words); ok && !startAndExit.MatchString(strings.Join(words, " ")) {
					found++
					if err := parse(args); err != nil {
						t.Errorf("%s: %s: %v", page.path, strings.Join(words, " "), err)
					}
				}
			}
		}
		check(page.typedCommands(), parseTypedCommand)
		check(page.mentionedCommands(), findMentionedCommand)
	}
	if found == 0 {
		t.Error("no command was found")
	}
}

func TestDocsMakeTargetsExist(t *testing.T) {
	makefile, found := projectFile(t, "Makefile")+projectFile(t, "bench/bench.mk"), 0
	for _, page := range markdownPages(t) {
		for _, words := range append(page.typedCommands(), page.mentionedCommands()...) {
			if len(words) == 0 || words[0] != "make" {
				continue
			}
			for _, target := range words[1:] {
				if name, ok := strings.CutPrefix(target, "NAME="); ok && name != "help" && !strings.Contains(makefile, "\nBENCH_"+name+" ") {
					t.Errorf("%s: there is no benchmark %s", page.path, name)
				}
				if strings.Contains(target, "=") || strings.HasPrefix(target, "-") {
					continue
				}
				found++
				if !strings.Contains(makefile, "\n"+target+":") {
					t.Errorf("%s: the Makefile has no target %s", page.path, target)
				}
			}
		}
	}
	if found == 0 {
		t.Error("no target was found")
	}
}

// TestDocsConfigurationsLoad checks that every TOML block is valid and has only known keys.
// A block with a data directory is a whole configuration, and the program must load it.
func TestDocsConfigurationsLoad(t *testing.T) {
	known, whole := configurationKeys(), 0
	for _, page := range markdownPages(t) {
		for _, block := range page.blocks {
			if block.language != "toml" {
				continue
			}
			var document map[string]any
			if err := toml.Unmarshal([]byte(block.text), &document); err != nil {
				t.Errorf("%s: %v\n%s", page.path, err, block.text)
			}
			for _, key := range unknownExampleKeys("", document, known) {
				t.Errorf("%s: an example has the unknown key %s", page.path, key)
			}
			if strings.Contains(block.text, "dataDir") {
				whole++
				if out, err := showExample(t, block.text); err != nil {
					t.Errorf("%s: %v\n%s", page.path, err, out)
				}
			}
		}
	}
	if whole == 0 {
		t.Error("no whole configuration was found")
	}
}

// unknownExampleKeys returns the keys at or below key that the configuration does not have.
func unknownExampleKeys(key string, value any, known []string) (unknown []string) {
	below := func(k string) bool { return key == "" || strings.HasPrefix(k, key+".") }
	if !slices.ContainsFunc(known, below) {
		if slices.Contains(known, key) {
			return nil
		}
		return []string{key}
	}
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			unknown = append(unknown, unknownExampleKeys(key, element, known)...)
		}
	case map[string]any:
		for name, inner := range value {
			if key == "sinks" || key == "receivers" || key == "registries" {
				name = "NAME"
			}
			innerKey := strings.TrimPrefix(key+"."+name, ".")
			unknown = append(unknown, unknownExampleKeys(innerKey, inner, known)...)
		}
	}
	return unknown
}

// showExample has the program load a configuration. [TestMain] puts the program on the path.
func showExample(t *testing.T, text string) (out []byte, err error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "forebay.toml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "forebay", "config", "show", "-c", file)
	cmd.Env = os.Environ()
	for _, match := range regexp.MustCompile(`\$\{env:(\w+)\}`).FindAllStringSubmatch(text, -1) {
		cmd.Env = append(cmd.Env, match[1]+"=example")
	}
	return cmd.CombinedOutput()
}
