package cli

import (
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// programText is a string of the program, with the file that contains it.
type programText struct{ file, text string }

// programTexts returns the strings of all Go files except tests, test helpers and benchmarks.
// Literals that are joined by + count as one string.
func programTexts(t *testing.T) (texts []programText) {
	t.Helper()
	forTests := regexp.MustCompile(`test(/|\.go$)|^bench/|^replicate/model/`)
	for _, name := range projectFiles(t, ".go") {
		if forTests.MatchString(name) {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, projectFile(t, name), parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			text, constant := joinedLiterals(n)
			if constant {
				texts = append(texts, programText{name, text})
			}
			return !constant
		})
	}
	return texts
}

func joinedLiterals(n ast.Node) (text string, ok bool) {
	sum, isSum := n.(*ast.BinaryExpr)
	if !isSum || sum.Op != token.ADD {
		return goStringLiteral(n)
	}
	left, leftOK := joinedLiterals(sum.X)
	right, rightOK := joinedLiterals(sum.Y)
	return left + right, leftOK && rightOK
}

// People search the troubleshooting page for the message that they see, so its quotes must not go
// out of date. Each line of a text block is a message, with placeholders for its variable parts.
func TestDocsTroubleshootingQuotesRealMessages(t *testing.T) {
	var program strings.Builder
	for _, s := range programTexts(t) {
		program.WriteString(s.text + "\n")
	}
	placeholder := regexp.MustCompile(`\b(NAME|N|PATH|ADDRESS|TIME)\b|…`)
	quotes := 0
	for _, page := range markdownPages(t) {
		for _, block := range page.blocks {
			if page.path != "docs/troubleshooting.md" || block.language != "text" {
				continue
			}
			for line := range strings.Lines(block.text) {
				quotes++
				for _, part := range placeholder.Split(line, -1) {
					if !strings.Contains(program.String(), strings.TrimSpace(part)) {
						t.Errorf("the program does not print %q, of the quote %s", part, line)
					}
				}
			}
		}
	}
	if quotes == 0 {
		t.Error("no quote was found")
	}
}

// oldVocabulary matches the terms that CONTRIBUTING.md replaces, where they have no other meaning.
var oldVocabulary = regexp.MustCompile(`(?i)\b(mend(s|ed|ing)?|cure[sd]?|anew|go(es|ing)? on|went on|ways? (on|out)|` +
	`stands? (still|at)|ha(s|ve) trouble|comes? again|(un)?prove[sdn]?|proofs?|the intake)\b`)

// releasedHeader is a column of the report of `operator adopt`, which programs may read.
const releasedHeader = "GOES ON WITH"

func TestTextsUseStandardTerms(t *testing.T) {
	// Code spans, quoted names and link targets are machine-readable, so they keep their words.
	machineReadable := regexp.MustCompile("`[^`]+`" + `|"\w+"|\]\([^)]*\)`)
	check := func(where, text string) {
		text = strings.Join(strings.Fields(machineReadable.ReplaceAllString(text, "_")), " ")
		for _, at := range oldVocabulary.FindAllStringIndex(text, -1) {
			t.Errorf("%s uses %q in: %s", where, text[at[0]:at[1]], text[max(at[0]-40, 0):min(at[1]+40, len(text))])
		}
	}
	for _, page := range markdownPages(t) {
		if strings.HasPrefix(page.path, "docs/") || page.path == "README.md" || page.path == "ops/RUNBOOK.md" {
			check(page.path, page.prose)
		}
	}
	for _, s := range programTexts(t) {
		if strings.Contains(s.text, " ") && s.text != releasedHeader && s.text != detachedFrom.piped {
			check(s.file, s.text)
		}
	}
}

func TestEveryCommandHasAnExampleThatParses(t *testing.T) {
	var visit func(c *cobra.Command)
	visit = func(c *cobra.Command) {
		if c.Hidden || c.Name() == "help" {
			return
		}
		hasExample := false
		for line := range strings.Lines(strings.ReplaceAll(c.Example, "\\\n", " ")) {
			for _, words := range shellCommands(line) {
				args, ok := forebayArguments(words)
				if !ok {
					continue
				}
				hasExample = hasExample || strings.HasPrefix("forebay "+strings.Join(args, " "), c.CommandPath())
				if err := parseTypedCommand(args); err != nil {
					t.Errorf("%s: %s: %v", c.CommandPath(), strings.TrimSpace(line), err)
				}
			}
		}
		if !hasExample {
			t.Errorf("%s has no example", c.CommandPath())
		}
		for _, sub := range c.Commands() {
			visit(sub)
		}
	}
	visit(docCommandTree())
}
