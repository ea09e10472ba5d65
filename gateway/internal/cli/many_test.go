package cli

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

// tableSinks configures one SQLite sink for each name, with a table of that name. A record that is not a
// number is parked.
func (d auditHarness) tableSinks(names ...string) (text string) {
	for _, name := range names {
		text += fmt.Sprintf(`[sinks.%s]
refused = "park"
sqlite = { path = %q, table = %[1]q }
mapping.columns = [{ name = "p", value = "partition" }, { name = "o", value = "offset" }, { name = "n", value = "int(value)" }]
`, name, d.path("out.db"))
	}
	return text
}

// wantSums checks the sum of column n in each table.
func (d auditHarness) wantSums(want map[string]int) {
	d.t.Helper()
	db, err := sql.Open("sqlite", d.path("out.db")+"?_pragma=busy_timeout(30000)")
	d.must(err)
	defer db.Close()
	for table, sum := range want {
		var got int
		d.must(db.QueryRowContext(d.t.Context(), "SELECT coalesce(sum(n), 0) FROM "+table).Scan(&got))
		if got != sum {
			d.t.Errorf("table %s has the sum %d, want %d", table, got, sum)
		}
	}
}

// expect runs a command, checks its exit code and that it prints all texts, and returns all that it printed.
func (d auditHarness) expect(code int, line string, texts ...string) string {
	d.t.Helper()
	out, errs, got := d.command(line)
	if got != code || !containsAll(out+errs, texts) {
		d.t.Fatalf("%s: exit code %d, want %d and %q:\n%s%s", line, got, code, texts, out, errs)
	}
	return out + errs
}

// startShop runs the sinks other, shop_a and shop_b, and delivers the values to them. Each value gets its
// own batch, because a cut may fall between records that arrive together.
func startShop(t *testing.T, values ...string) auditHarness {
	d := auditHarness{newHarness(t)}
	d.run(d.tableSinks("other", "shop_a", "shop_b"))
	for i, value := range values {
		d.produce(0, value)
		d.awaitSinks("idle", uint64(i+2), "other", "shop_a", "shop_b")
	}
	return d
}

func TestPatternsSelectTheSinksToPauseAndResume(t *testing.T) {
	t.Parallel()
	d := startShop(t, "1")
	d.expect(exitFailure, "sinks pause other shpo_*", `no configured sink matches the pattern "shpo_*"`)
	d.expect(exitOK, "sinks pause * --dry-run", "sink other would be paused", "sink shop_b would be paused")
	d.expect(exitFailure, "sinks pause none --dry-run", `sink "none" does not exist`)
	d.awaitSinks("idle", 2, "other", "shop_a", "shop_b")

	if out := d.expect(exitOK, "sinks pause shop_b shop_* shop_b"); out != "sink shop_a paused\nsink shop_b paused\n" {
		t.Error(out)
	}
	d.awaitSinks("paused", 2, "shop_a", "shop_b")
	d.awaitSinks("idle", 2, "other")

	// A pattern prints a list even if it matches only one sink.
	var results sinkResults[resumedSink]
	d.must(json.Unmarshal([]byte(d.expect(exitOK, "sinks resume shop_[a] -o json")), &results))
	if len(results.Sinks) != 1 || results.Sinks[0].Sink != "shop_a" || results.Failed == nil {
		t.Errorf("%+v", results)
	}
	d.awaitSinks("idle", 2, "shop_a")
	d.awaitSinks("paused", 2, "shop_b")
}

func TestAnUnclearListOfSinksIsAUsageError(t *testing.T) {
	for _, line := range []string{
		"sinks pause", "sinks pause a[", "sinks rewind --to oldest", "sinks resume a [", "sinks backfill [ --from oldest",
		"parked discard --all --sink a,", "parked redrive --all --sink a,", "parked discard --all --sink=", `parked discard --all --sink ""`,
		"parked discard 7 --sink a,b",
	} {
		if code, _, errs := forebay(t, "", strings.Fields(line+" --addr "+freeAddress(t))...); code != exitUsage {
			t.Errorf("%s: exit code %d, %s", line, code, errs)
		}
	}
}

func TestARepairOfSeveralSinksChecksAllOfThemFirst(t *testing.T) {
	t.Parallel()
	d := startShop(t, "1", "2")
	d.exec("UPDATE other SET n = 0; UPDATE shop_a SET n = 0; UPDATE shop_b SET n = 0")
	d.expect(exitOK, "sinks rewind shop_* --to 1h --apply --dry-run", "2 sinks would be repaired from 20", "4 rows deleted")

	// A repair would lose the values of an application.
	d.exec("ALTER TABLE shop_b ADD note TEXT; UPDATE shop_b SET note = 'mine'")
	d.expect(exitFailure, "sinks rewind shop_* --to oldest --apply", "sink shop_b: ", "nothing was changed, because the checks failed for 1 of 2 sinks: shop_b")
	preview := d.expect(exitFailure, "sinks rewind shop_* --to oldest --apply --dry-run", "1 sink would be repaired")
	d.wantSums(map[string]int{"other": 0, "shop_a": 0, "shop_b": 0})

	said := wants(t, exitFailure, d.addressed(only(t, preview, "forebay sinks rewind 'shop_*'")))
	d.wantSums(map[string]int{"other": 0, "shop_a": 3, "shop_b": 0})
	d.exec("UPDATE shop_b SET note = NULL")
	d.types(only(t, said[strings.Index(said, "To continue with those"):], "forebay sinks rewind shop_b"))
	d.wantSums(map[string]int{"other": 0, "shop_a": 3, "shop_b": 3})

	d.exec("UPDATE shop_a SET n = 0")
	d.expect(exitOK, "sinks backfill other shop_a --from oldest --apply", "2 sinks repaired from oldest onward: 4 rows deleted")
	d.wantSums(map[string]int{"other": 3, "shop_a": 3, "shop_b": 3})
}

func TestARepeatedRepairFinishesTheInterruptedSinkFirst(t *testing.T) {
	t.Parallel()
	d := startShop(t, "1", "2")
	d.exec("UPDATE shop_a SET n = 0; UPDATE shop_b SET n = 0")
	// The trigger lets the rehearsal pass, and stops the repair once the sink has been rewound.
	d.exec(`CREATE TRIGGER outage BEFORE DELETE ON shop_b WHEN NOT EXISTS (SELECT 1 FROM forebay_ledger WHERE target = 'shop_b')
		BEGIN SELECT RAISE(ABORT, 'outage'); END`)
	const command = "sinks rewind shop_* --to oldest --apply --accept=linked"
	d.expect(exitFailure, command, "1 sink repaired", "outage", "run `forebay sinks rewind shop_b --to oldest --accept=linked --apply")
	d.awaitSinks("paused", 1, "shop_b")

	d.exec("DROP TRIGGER outage")
	var results sinkResults[api.SinkRepaired]
	out, errs, code := d.command(command + " -o json")
	if err := json.Unmarshal([]byte(out), &results); err != nil || code != exitOK || len(results.Sinks) != 2 || results.Sinks[0].Sink != "shop_b" {
		t.Errorf("exit code %d: %s%s", code, out, errs)
	}
	d.wantSums(map[string]int{"shop_a": 3, "shop_b": 3})
}

func TestSeveralSinksAreRewoundUndoneAndResumedAsPrinted(t *testing.T) {
	t.Parallel()
	d := startShop(t, "1", "2")
	d.expect(exitOK, "sinks rewind shop_* --to oldest", "2 sinks paused and rewound")
	said := d.expect(exitOK, "sinks rewind * --undo", "2 sinks moved back", "skipped: sink other: it has no pending rewind")
	d.types(only(t, said, "forebay sinks resume shop_a shop_b"))
	d.awaitSinks("idle", 3, "shop_a", "shop_b")

	d.exec("UPDATE other SET n = 0; UPDATE shop_a SET n = 0; UPDATE shop_b SET n = 0")
	said = d.expect(exitOK, "sinks rewind shop_* --to oldest")
	_, statements, _ := strings.Cut(said, "database:\n")
	statements, _, _ = strings.Cut(statements, "\n\n")
	d.exec(statements)
	d.types(only(t, said, "forebay sinks resume 'shop_*'"))
	d.awaitSinks("idle", 3, "shop_a", "shop_b")
	d.wantSums(map[string]int{"other": 0, "shop_a": 3, "shop_b": 3})
}

func TestParkedRecordsOfSeveralSinksAreRedrivenAndDiscarded(t *testing.T) {
	t.Parallel()
	d := startShop(t, "1", "two", "three")
	parkedIn := func() (sinks []string) {
		var list []api.Parked
		d.must(json.Unmarshal([]byte(d.expect(exitOK, "parked list -o json")), &list))
		for _, q := range list {
			sinks = append(sinks, q.Sink)
		}
		slices.Sort(sinks)
		return slices.Compact(sinks)
	}
	d.expect(exitFailure, "parked discard --all --sink other,shpo_a", "the checks failed for 1 of 2 sinks: shpo_a")
	d.expect(exitOK, "parked discard --all --sink shop_* --dry-run", "would be discarded: 4 in total, for 2 sinks")
	d.expect(exitOK, "parked discard --all --dry-run", "would be discarded: 6 in total")
	d.expect(exitOK, "parked discard 1 2 --dry-run", "would be discarded: 1, 2")
	d.expect(exitFailure, "parked discard 1 99 --dry-run", "parked record 99 does not exist")
	d.expect(exitOK, "parked redrive --all --sink * --dry-run", "would be redriven: 6")

	d.configure(strings.ReplaceAll(d.tableSinks("other", "shop_a", "shop_b"), "int(value)", "len(value)"))
	d.order("sinks resume *")
	d.expect(exitFailure, "parked redrive --all --sink none --sink shop_a", "redriven: 2", "failed for 1 of 2 sinks: none")
	d.awaitSinks("idle", 5, "shop_a")
	d.wantSums(map[string]int{"other": 1, "shop_a": 9, "shop_b": 1})

	d.expect(exitOK, "parked discard --all --sink shop_*", "discarded: 2 in total, for 2 sinks")
	if left := parkedIn(); !slices.Equal(left, []string{"other"}) {
		t.Errorf("records are parked for %v", left)
	}
}

func TestAnInterruptedCommandNamesTheRemainingSinks(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	c := &cobra.Command{}
	c.SetContext(ctx)
	var out bytes.Buffer
	err := manySinks[pausedSink]{
		sinks: sinkSelection{words: []string{"a", "b", "c"}}, commandFor: shellWords,
		act: func(_ context.Context, sink string, _ func(string)) (pausedSink, error) {
			interrupt()
			return pausedSink{Sink: sink}, nil
		},
	}.runWithSummaries(&program{out: &out, err: &out}, c, pausedSink.summary)
	if err == nil || !strings.HasSuffix(err.Error(), "run `b c`") || !containsAll(out.String(), []string{"sink a paused", "sink c: not attempted"}) {
		t.Errorf("%v:\n%s", err, &out)
	}
}

func TestADurationMeansTheSameTimeForAllSinks(t *testing.T) {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for typed, want := range map[string]string{"90m": "2026-03-01T10:30:00Z", "2026-02-01": "2026-02-01", "oldest": "oldest", "0-42,1-7": "0-42,1-7", "": ""} {
		if got := fixDuration(typed, now); got != want {
			t.Errorf("%q becomes %q, want %q", typed, got, want)
		}
	}
}

func TestTheReportOfSixtySinksFitsOneScreen(t *testing.T) {
	on := terminal.Screen{Terminal: true, Width: 80, Height: 24}
	for _, failures := range []int{0, 2, 60} {
		m := manyRewinds{rewindFlags: &rewindFlags{order: api.RewindOrder{To: "oldest", DryRun: true}}, sinks: sinkSelection{words: []string{"*"}}}
		report := sinksReport[api.SinkRepaired]{
			command: rewindEach(m, nil, func(r api.SinkRepaired) api.SinkRepaired { return r }), results: &sinkResults[api.SinkRepaired]{}, isRepeatable: true,
		}
		results := report.results
		for i := range 60 {
			sink, table := fmt.Sprintf("shop_%02d", i), strings.Repeat("t", i+1)
			if i < failures {
				results.Failed = append(results.Failed, sinkFailure{sink, "cannot read table " + table})
				report.failure = "the command failed for: " + strings.Join(results.failedNames(), ", ")
				continue
			}
			rewound := api.SinkRewound{Sink: sink, To: "0-1,1-1,2-1", Records: 100, Statements: []string{"DELETE FROM " + table}}
			results.Sinks, results.names = append(results.Sinks, api.SinkRepaired{SinkRewound: rewound}), append(results.names, sink)
			results.warnings = append(results.warnings, sinkNote{sink, fmt.Sprintf("%d records of %s remain parked.", i, sink)})
		}
		report.layOut(on)
		text := terminal.Render(on, report.allLines)
		if !on.Fits(report.allLines) || strings.Contains(text, "DELETE FROM") || strings.Count(text, "remain parked") > 1 {
			t.Errorf("with %d failures:\n%s", failures, text)
		}
		report.layOut(terminal.Screen{})
		if text := terminal.Render(terminal.Screen{}, report.allLines); strings.Count(text, "DELETE FROM")+strings.Count(text, "cannot read") != 60 {
			t.Errorf("a pipe does not receive everything:\n%s", text)
		}
	}
}

func TestARewindOfSeveralSinksSkipsThoseWithoutTheTopic(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.produce(0, "3")
	d.run(d.tableSinks("shop_a") + strings.Replace(d.tableSinks("shop_b"), "refused =", "topics = ['web:posts']\nrefused =", 1) +
		fmt.Sprintf("[receivers.web.http]\nlisten = %q\ntopics = ['posts']\n", freeAddress(t)))
	d.awaitSinks("idle", 2, "shop_a", "shop_b")
	d.exec("UPDATE shop_a SET n = 0")
	d.expect(exitFailure, "sinks rewind shop_* --to oldest --topic klicks --apply", "applies to none of the selected sinks")
	d.expect(exitOK, "sinks rewind shop_* --to oldest --topic clicks --apply", "sink shop_b has not received topic clicks")
	d.wantSums(map[string]int{"shop_a": 3})
}
