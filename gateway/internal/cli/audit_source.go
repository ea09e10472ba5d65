package cli

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/topicinfo"
	"forebay/gateway/internal/recovery/audit"
	"forebay/gateway/internal/recovery/audit/sourceaudit"
	"forebay/internal/base/terminal"
)

// sourcePatience is how long an audit against the source waits by default for the pipeline, beyond the
// sink's gathering.
const sourcePatience = time.Minute

// sourceFlags are the flags of audit --source.
type sourceFlags struct {
	dsn, signalTable, slot string
	maxRate                int
}

func (f *sourceFlags) register(c *cobra.Command) {
	c.Flags().StringVar(&f.dsn, "source", "", "compare a copy with the source database at this `DSN` (password in env FOREBAY_SOURCE_PASSWORD)")
	c.Flags().StringVar(&f.signalTable, "signal-table", "debezium_signal", "with --source, the `NAME` of Debezium's signal table")
	c.Flags().StringVar(&f.slot, "slot", "", "with --source, the `NAME` of Debezium's replication slot, if PostgreSQL has several")
	c.Flags().IntVar(&f.maxRate, "max-rate", 500_000, "with --source, the most `ROWS` per second to read from each database, or 0 for no limit")
}

// validate rejects the flags that belong to the other kind of audit.
func (f *sourceFlags) validate(c *cobra.Command) error {
	isUsed := c.Flags().Changed("source")
	others, rule := []string{"signal-table", "slot", "max-rate"}, "requires --source"
	if isUsed {
		others, rule = []string{"since", "from-kafka", "delivered"}, "cannot be combined with --source, which compares the current rows"
	}
	for _, name := range others {
		if c.Flags().Changed(name) {
			return usageError{fmt.Errorf("--%s %s", name, rule)}
		}
	}
	if isUsed && f.dsn == "" {
		return usageError{errors.New("--source must be a DSN, such as postgres://audit@db/shop or mysql://audit@db/shop")}
	}
	if f.maxRate < 0 {
		return usageError{errors.New("--max-rate must be a number of rows per second, or 0 for no limit")}
	}
	return nil
}

func (p *program) auditSource(c *cobra.Command, f *auditFlags, file *config.File) error {
	progress := terminal.NewProgress(p.rawErr)
	cfg := sourceaudit.Config{
		File: file, Sink: f.sink, DSN: f.source.dsn, Password: strings.TrimRight(os.Getenv("FOREBAY_SOURCE_PASSWORD"), "\r\n"),
		SignalTable: f.source.signalTable, Slot: f.source.slot, MaxRate: f.source.maxRate, Wait: f.wait,
		Kafka: topicinfo.KafkaReader, Progress: progress.Showf,
	}
	if !c.Flags().Changed("wait") {
		cfg.Wait, cfg.AllowsGathering = sourcePatience, true
	}
	report, err := sourceaudit.Run(c.Context(), cfg)
	progress.Clear()
	if err != nil {
		return err
	}
	if err := f.output.writeOn(p.out, p.screenOf(c), report, func(t *terminal.Table) { sourceAuditTable(t, report) }); err != nil {
		return err
	}
	return f.exit(report.Differs(), report.Proved)
}

func sourceAuditTable(t *terminal.Table, report *sourceaudit.Report) {
	verdicts := map[audit.Verdict]int{}
	for _, check := range report.Checks {
		t.Wrapped(check.Name()+": ", sourceVerdict(check.Verdict, check.Equal, check.Reason))
		for _, table := range check.Tables {
			verdicts[table.Verdict]++
			sourceTableLines(t, table)
		}
		if len(check.NotReceived) > 0 {
			t.Wrapped("  not received by this sink: ", strings.Join(check.NotReceived, ", "))
		}
		for _, note := range check.Notes {
			t.Wrapped("  note: ", note)
		}
		for _, step := range check.Mend {
			t.Wrapped("  repair: ", step)
		}
		sourceStatements(t, "copy", check.Repair.Copy)
		sourceStatements(t, "source", check.Repair.Source)
		t.Line("")
	}
	t.Line("Tables: %d equal, %d different, %d not checkable.", verdicts[audit.Equal], verdicts[audit.Differs], verdicts[audit.NotCheckable])
	t.Wrapped("", report.Summary())
}

func sourceVerdict(verdict audit.Verdict, equal int64, reason string) string {
	switch verdict {
	case audit.Equal:
		return "equal, " + auditCount(equal, "row")
	case audit.Differs:
		return "differs, " + auditCount(equal, "row") + " as expected"
	default:
		return "not checkable: " + reason
	}
}

func sourceTableLines(t *terminal.Table, table *sourceaudit.Table) {
	t.Wrapped("  table "+table.Source+": ", sourceVerdict(table.Verdict, table.Equal, table.Reason))
	for _, d := range table.Differences {
		text := auditCount(d.Count, "row") + " " + d.Kind.Meaning()
		if d.More {
			text = "at least " + text
		}
		if len(d.Keys) > 0 {
			text += ": " + auditKeys(d.Keys, d.Count)
		}
		t.Wrapped("    ", text)
	}
	for _, u := range table.Unproved {
		if len(u.Keys) > 0 {
			t.Wrapped("    not verified: ", fmt.Sprintf("%s (%d): %s", u.What, u.Count, auditKeys(u.Keys, u.Count)))
		} else if u.What != string(audit.NotCheckable) {
			t.Wrapped("    not verified: ", u.What)
		}
	}
	if table.Verdict == audit.Differs && table.Reason != "" {
		t.Wrapped("    incomplete: ", table.Reason)
	}
	for _, note := range table.Notes {
		t.Wrapped("    note: ", note)
	}
}

// sourceStatements does not wrap the lines, so that they can be pasted.
func sourceStatements(t *terminal.Table, database string, statements []string) {
	if len(statements) > 0 {
		t.Line("\n-- In the %s:", database)
	}
	for _, statement := range statements {
		t.Line("%s;", statement)
	}
}
