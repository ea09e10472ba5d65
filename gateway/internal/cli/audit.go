package cli

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/delivery/logpoint"
	"forebay/gateway/internal/delivery/topicinfo"
	"forebay/gateway/internal/recovery/audit"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
	"forebay/internal/record"
)

// auditPatience is how long a strict audit waits by default for the intake, and then for each sink
// beyond its gathering.
const auditPatience = 15 * time.Second

// auditFlags are the flags of audit.
type auditFlags struct {
	path, since string
	// sinks has every --sink, and sink is the last one.
	sinks             []string
	sink              string
	accept            acceptFlags
	output            output
	strict, fromKafka bool
	delivered, json   bool
	wait              time.Duration
	source            sourceFlags
}

// exit returns the error that sets the exit code of an audit.
func (f *auditFlags) exit(differs, proved bool) error {
	switch {
	case differs:
		return &exitError{code: exitFailure}
	case f.strict && !proved:
		return &exitError{code: exitUnproved}
	}
	return nil
}

func (p *program) auditCommand() *cobra.Command {
	var f auditFlags
	c := &cobra.Command{
		Use:   "audit [SINK]",
		Short: "Verify that Kafka, the log and the destinations match",
		Long: `Compares Kafka with the log, and the log with the rows and files that it reads
back from each sink's destination. Use it to find missing, duplicate or
incorrect records, for example after a crash or a repair. The expected values
are computed with the current mapping.

An audit changes no data. Run it on the machine of any node, as a user who can
read the data directory. The node can be running or stopped. If it is still
starting, the audit waits for it for up to 30 seconds.

With --from-kafka, the audit compares Kafka directly with the destinations, as
far back as Kafka retains records. Use this to verify a backfill, or the records
on both sides of an adoption.

With --source, the audit compares a PostgreSQL or MySQL copy with the database
that Debezium captures, while both keep changing. It rechecks a differing row
after the pipeline has caught up, and prints the SQL that repairs the copy.

With --accept-deleted, the audit counts the records whose rows are missing. Add
--apply to record that those rows were deleted on purpose. Later audits then
pass, and no repair restores the rows. It examines both the log and Kafka.

Each topic and each sink receives one verdict: equal, differs or not checkable.
For each difference, the report lists the offsets and the command that repairs
it. The last line states what was verified and what was not.

The exit code is 1 if anything differs. With --strict, it is 6 if nothing
differs but something could not be verified. We recommend --strict in scripts.

A strict audit covers all records that Kafka has when the audit starts, so it
first waits for the gateway to read and deliver them. With --delivered, it
covers only the records that the gateway has already read.`,
		Example: `  # Audit every batch in the log, and fail unless everything is verified
  forebay audit -c forebay.toml --strict

  # Audit the last hour of one sink
  forebay audit -c forebay.toml --since 1h --sink orders --strict

  # Verify a backfill by comparing the destinations directly with Kafka
  forebay audit -c forebay.toml --from-kafka --strict

  # Compare a copy with its source database
  forebay audit -c forebay.toml --source postgres://audit@db/shop --strict

  # Record that the missing rows of two sinks were deleted on purpose
  forebay audit -c forebay.toml --accept-deleted --sink orders --sink users --apply`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) > 1 || (len(args) == 1 && c.Flags().Changed("sink")) {
				return wrongArguments(c, "at most one sink")
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 1 {
				_ = c.Flags().Set("sink", args[0]) // any text is valid
			}
			if len(f.sinks) > 0 {
				f.sink = f.sinks[len(f.sinks)-1]
			}
			return p.audit(c, &f)
		},
	}
	configFlag(c, &f.path)
	f.output.register(c)
	c.Flags().BoolVar(&f.json, "json", false, "the same as --output json")
	f.source.register(c)
	c.Flags().StringVar(&f.since, "since", "oldest", "`WHERE` to start: oldest, a time, a duration before now, or one batch ID per lane")
	c.Flags().StringArrayVar(&f.sinks, "sink", nil, "audit only the sink with this `NAME`, and its topics (repeatable with --accept-deleted)")
	f.accept.register(c)
	c.Flags().BoolVar(&f.fromKafka, "from-kafka", false, "compare Kafka directly with the sinks, including records older than the log")
	c.Flags().BoolVar(&f.strict, "strict", false, "exit with 6 if anything cannot be verified")
	c.Flags().BoolVar(&f.delivered, "delivered", false, "verify only the records that the gateway has already read from Kafka")
	c.Flags().DurationVar(&f.wait, "wait", 0, "how long --strict waits for records to be delivered (default: as long as each sink gathers, plus 15s, or 1m with --source)")
	return c
}

func (p *program) audit(c *cobra.Command, f *auditFlags) error {
	if err := cmp.Or(f.source.validate(c), f.accept.validate(c)); err != nil {
		return err
	}
	if f.json {
		f.output = outputJSON
	}
	since, err := logpoint.Parse(f.since, time.Now())
	if err != nil {
		return usageError{fmt.Errorf("--since: %w", err)}
	}
	if f.fromKafka && since.Batches != nil {
		return usageError{errors.New("--since cannot be a batch ID with --from-kafka: specify oldest, a time or a duration before now")}
	}
	if f.wait < 0 || (c.Flags().Changed("wait") && !f.strict && f.source.dsn == "") {
		return usageError{errors.New("--wait requires --strict and a non-negative duration such as 5m")}
	}
	file, err := p.loadConfig(f.path)
	if err != nil {
		return err
	}
	for _, name := range f.chosenSinks() {
		if _, ok := file.Sinks[name]; !ok {
			return usageError{fmt.Errorf("--sink must be one of the sinks in %s: %s", f.path, strings.Join(slices.Sorted(maps.Keys(file.Sinks)), ", "))}
		}
	}
	if err := audit.AwaitStart(c.Context(), file, f.sink, func(text string) { fmt.Fprintln(p.err, text) }); err != nil {
		return err
	}
	if f.source.dsn != "" {
		return p.auditSource(c, f, file)
	}
	progress := terminal.NewProgress(p.rawErr)
	cfg := audit.Config{
		File: file, Since: since, SinceStated: c.Flags().Changed("since"), Sink: f.sink,
		FromKafka: f.fromKafka, Delivered: f.delivered, Kafka: topicinfo.KafkaReader, Progress: progress.Showf,
	}
	if f.accept.isWanted {
		return p.acceptDeleted(c, f, cfg, progress)
	}
	cfg.Wait = f.wait
	if f.strict && !c.Flags().Changed("wait") {
		cfg.Wait, cfg.AllowsGathering = auditPatience, true
	}
	report, err := audit.Run(c.Context(), cfg)
	progress.Clear()
	if err != nil {
		return err
	}
	if err := f.output.writeOn(p.out, p.screenOf(c), report, func(t *terminal.Table) { auditTable(t, report) }); err != nil {
		return err
	}
	return f.exit(report.Differs(), report.Proved)
}

func auditTable(t *terminal.Table, report *audit.Report) {
	if report.FromKafka {
		auditOffsets(t, report.Offsets)
	} else {
		auditBatches(t, report.Lanes)
	}
	t.Line("")
	verdicts := map[audit.Verdict]int{}
	for _, check := range report.Checks {
		verdicts[check.Verdict]++
		label := check.Name() + ": "
		switch check.Verdict {
		case audit.Equal:
			t.Wrapped(label, "equal, "+auditCount(check.Equal, "record"))
		case audit.Differs:
			t.Wrapped(label, "differs, "+auditCount(check.Equal, "record")+" as expected")
		default:
			t.Wrapped(label, "not checkable: "+check.Reason)
		}
		for _, d := range check.Differences {
			t.Wrapped("  ", auditDifference(d))
			if len(d.Keys) > 0 {
				t.Wrapped("    keys: ", auditKeys(d.Keys, d.Count))
			}
		}
		for _, u := range check.Unproved {
			if len(u.Keys) > 0 {
				t.Wrapped("  not verified: ", fmt.Sprintf("%s (%d): %s", u.Meaning(), u.Count, auditKeys(u.Keys, u.Count)))
			}
		}
		for _, note := range check.Notes {
			t.Wrapped("  note: ", note)
		}
		for _, step := range check.Mend {
			t.Wrapped("  repair: ", step)
		}
		for _, text := range check.IfDeliberate {
			t.Wrapped("  or: ", text)
		}
	}
	t.Line("\n%d equal, %d different, %d not checkable. Rows were compared using the current mapping.",
		verdicts[audit.Equal], verdicts[audit.Differs], verdicts[audit.NotCheckable])
	t.Wrapped("", report.Summary())
}

func auditBatches(t *terminal.Table, lanes []audit.Batches) {
	for _, l := range lanes {
		t.Line("Batches %s to %s, cut from %s to %s", api.ShortBatch(l.First), api.ShortBatch(l.Last), l.From.Format(time.RFC3339), l.To.Format(time.RFC3339))
	}
	if len(lanes) == 0 {
		t.Line("The log contains no batches in this range.")
	}
}

func auditOffsets(t *terminal.Table, read []record.Range) {
	const shown = 12
	if len(read) == 0 {
		t.Line("No offsets were read from Kafka.")
		return
	}
	var parts []string
	for i := range min(len(read), shown) {
		parts = append(parts, auditPartition(read[i:i+1], false))
	}
	if len(read) > shown {
		parts = append(parts, "… (use --output json for more)")
	}
	t.Wrapped("Read from Kafka: ", strings.Join(parts, "; "))
}

// auditKeys names the first of so many keys.
func auditKeys(keys audit.Keys, count int64) string {
	const shown = 4
	text := strings.Join(keys[:min(len(keys), shown)], ", ")
	if count > shown {
		text += ", … (use --output json for more)"
	}
	return text
}

func auditCount(n int64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// The most batches of a difference, and the most ranges of one of its partitions, that are shown.
const auditBatchesShown, auditRangesShown = 12, 4

func auditDifference(d *audit.Difference) string {
	noun, more := "record", d.More || len(d.Batches) > auditBatchesShown
	if d.Kind == audit.Unknown {
		noun = "row"
	}
	var places []string
	for _, batch := range d.Batches[:min(len(d.Batches), auditBatchesShown)] {
		places = append(places, "batch "+api.ShortBatch(batch))
	}
	byPartition := func(a, b record.Range) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	}
	for rest := slices.SortedStableFunc(slices.Values(d.Ranges), byPartition); len(rest) > 0; {
		n := 1
		for n < len(rest) && byPartition(rest[0], rest[n]) == 0 {
			n++
		}
		places, rest, more = append(places, auditPartition(rest[:n], d.More)), rest[n:], more || n > auditRangesShown
	}
	text := auditCount(d.Count, noun) + " " + d.Kind.Meaning()
	if len(places) > 0 {
		text += ": " + strings.Join(places, "; ")
	}
	if more {
		text += " (use --output json for more)"
	}
	return text
}

// auditPartition names the first ranges of one partition. more says that some may not be listed.
func auditPartition(ranges []record.Range, more bool) string {
	var parts []string
	for _, r := range ranges[:min(len(ranges), auditRangesShown)] {
		part := strconv.FormatInt(r.First, 10)
		if r.Last > r.First {
			part = fmt.Sprintf("%d to %d", r.First, r.Last)
		}
		parts = append(parts, part)
	}
	if more || len(ranges) > auditRangesShown {
		parts = append(parts, "…")
	}
	first, noun := ranges[0], "offsets"
	if len(parts) == 1 && first.First == first.Last {
		noun = "offset"
	}
	return fmt.Sprintf("%s/%d %s %s", first.Topic, first.Partition, noun, strings.Join(parts, ", "))
}
