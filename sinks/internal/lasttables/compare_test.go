package lasttables

import (
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"forebay/internal/test/releaselist"
	"forebay/internal/test/subprocess"
	"forebay/internal/test/testserver"
	"forebay/sinks/internal/crosstest"
)

const (
	defaultSeeds = 100
	// seedsPerRun balances the cost of starting a node against that of each sink scanning the
	// records of all the others. A seed has up to nine stories.
	seedsPerRun = 10
	// maxShownLines bounds the differences that are shown for each program and story.
	maxShownLines = 8
)

func TestTablesEqualThoseOfTheLastRelease(t *testing.T) {
	testserver.Needed(t, "the comparison with the last release")
	c := comparison{released: releaselist.Last().Program(t), current: currentProgram(t), intended: intendedDifferences(t)}
	first := numberFromEnv(t, "FOREBAY_SEED", 0)
	end := first + numberFromEnv(t, "FOREBAY_SEEDS", defaultSeeds)
	for _, kind := range sinkKinds() {
		t.Run(kind.name, func(t *testing.T) {
			newDestination := kind.start(t)
			for from := first; from < end; from += seedsPerRun {
				to := min(from+seedsPerRun, end)
				t.Run(fmt.Sprintf("seeds%d-%d", from, to-1), func(t *testing.T) {
					t.Parallel()
					c.compare(t, kind, newDestination, drawPlans(kind, from, to))
				})
			}
		})
	}
}

// sinkKind is a kind of sink, or one of its formats.
type sinkKind struct {
	name   string
	traits crosstest.Sink
	// start starts the server, if there is one.
	start func(t *testing.T) destinationFactory
}

// destinationFactory returns an empty destination.
type destinationFactory func(t *testing.T) destination

// destination has the tables that one run of a program writes.
type destination interface {
	// prepare creates the plan's table if it must exist, and returns the sink's kind and settings.
	prepare(p *plan) settings
	// read returns the definition and the rows of the plan's table.
	read(p *plan) content
	// location is the text by which a message about this destination differs from one about another.
	location() string
}

// content describes a table, in lines whose order does not matter.
type content struct{ definition, rows []string }

func sinkKinds() []sinkKind {
	sql := crosstest.Sink{Upserts: true}
	return []sinkKind{
		{"sqlite", sql, startSQLite},
		{"postgres", sql, startPostgres},
		{"mariadb", sql, startMySQL(testserver.MariaDB)},
		{"mysql", sql, startMySQL(testserver.MySQL, "--skip-log-bin")},
		{"clickhouse", crosstest.Sink{Upserts: true, MergesLater: true}, startClickHouse},
		{"iceberg", crosstest.Sink{Upserts: true, FixedScale: true}, startIceberg},
		{"parquet", crosstest.Sink{Columns: crosstest.StatedColumns}, startFiles("parquet")},
		{"parquet-by-schema", crosstest.Sink{Columns: crosstest.RecordColumns}, startFiles("parquet")},
		{"csv", crosstest.Sink{Columns: crosstest.StatedColumns}, startFiles("csv")},
	}
}

type comparison struct {
	// released and current are the paths of the programs.
	released, current string
	intended          []*regexp.Regexp
}

func (c *comparison) compare(t *testing.T, kind sinkKind, newDestination destinationFactory, plans []*plan) {
	released := deliver(t, c.released, newDestination(t), plans)
	current := deliver(t, c.current, newDestination(t), plans)
	var rows, refusals, stalls int
	for _, p := range plans {
		was, is := released[p.Name], current[p.Name]
		label := kind.name + "/" + p.Name
		rows += len(was.rows)
		refusals += len(was.refusals)
		stalls += len(was.stall)
		if fault := was.weakness(p); fault != "" {
			t.Errorf("%s: with the last release, %s\n%s\n%s", label, fault, strings.Join(was.reasons, "\n"), was.config)
		}
		if c.hasFixedStall(label, was, is) {
			continue
		}
		onlyReleased := c.unintended(label, without(was.lines(), is.lines()))
		onlyCurrent := c.unintended(label, without(is.lines(), was.lines()))
		if len(onlyReleased)+len(onlyCurrent) > 0 {
			t.Errorf("%s differs (- last release, + this source):\n%s%s\n%s\n%s",
				label, show("-", onlyReleased), show("+", onlyCurrent), is.config, &p.Story)
		}
		if os.Getenv("FOREBAY_SHOW") != "" {
			t.Logf("%s\n%s\n%s", label, is.config, strings.Join(is.lines(), "\n"))
		}
	}
	t.Logf("compared %d stories with %d rows, %d refusals and %d stalled sinks", len(plans), rows, refusals, stalls)
	if stalls > len(plans)/3 {
		t.Errorf("%d of %d sinks are stalled with the last release, so too little was compared", stalls, len(plans))
	}
}

// hasFixedStall reports whether the last release has stalled with an error that intended.txt lists, and
// this source has delivered the whole story. The two tables then contain different batches.
func (c *comparison) hasFixedStall(label string, was, is *outcome) bool {
	return is.stall == nil && slices.ContainsFunc(was.reasons, func(line string) bool {
		return strings.HasPrefix(line, stallPrefix) && c.isIntended(label, line)
	})
}

func (c *comparison) unintended(label string, lines []string) []string {
	return slices.DeleteFunc(lines, func(line string) bool { return c.isIntended(label, line) })
}

func (c *comparison) isIntended(label, line string) bool {
	return slices.ContainsFunc(c.intended, func(r *regexp.Regexp) bool { return r.MatchString(label + ": " + line) })
}

// without removes one line for each occurrence of that line in others.
func without(lines, others []string) []string {
	counts := map[string]int{}
	for _, line := range others {
		counts[line]++
	}
	return slices.DeleteFunc(lines, func(line string) bool {
		counts[line]--
		return counts[line] >= 0
	})
}

func show(sign string, lines []string) string {
	var b strings.Builder
	for _, line := range lines[:min(len(lines), maxShownLines)] {
		fmt.Fprintln(&b, sign, line)
	}
	if len(lines) > maxShownLines {
		fmt.Fprintf(&b, "%s (%d more lines)\n", sign, len(lines)-maxShownLines)
	}
	return b.String()
}

//go:embed intended.txt
var intendedList string

func intendedDifferences(t *testing.T) (patterns []*regexp.Regexp) {
	for line := range strings.Lines(intendedList) {
		if text, applies := strings.CutPrefix(strings.TrimSpace(line), releaselist.Last().Version+" "); applies {
			pattern, err := regexp.Compile(text)
			must(t, err)
			patterns = append(patterns, pattern)
		}
	}
	return patterns
}

// currentProgram builds this source, unless FOREBAY_TEST_BIN contains the program.
func currentProgram(t *testing.T) string {
	dir := os.Getenv("FOREBAY_TEST_BIN")
	if dir == "" {
		dir = t.TempDir()
		must(t, subprocess.Run(exec.CommandContext(t.Context(), "go", "build", "-ldflags=-s -w", "-o", dir, "forebay/cmd/forebay")))
	}
	return filepath.Join(dir, "forebay")
}

func numberFromEnv(t *testing.T, name string, otherwise uint64) uint64 {
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	n, err := strconv.ParseUint(text, 10, 32)
	must(t, err)
	return n
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
