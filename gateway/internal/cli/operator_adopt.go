package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/topicinfo"
	"forebay/gateway/internal/inspect/display"
	"forebay/gateway/internal/recovery/adopt"
	"forebay/internal/base/setting"
	"forebay/internal/base/terminal"
	"forebay/receiver"
)

func (p *program) adoptCommand() *cobra.Command {
	var (
		path, from string
		exported   string
		dryRun     bool
		output     output
		run        adopt.Command
	)
	c := &cobra.Command{
		Use:   "adopt",
		Short: "Create a new log that resumes where the destinations left off",
		Long: `Creates a new log that takes over the existing destinations. Use this command
when the data directory of a single node, or of every node in a cluster, has
been lost or restored from an old backup. After "forebay drain", you can also
use it to change the number of lanes. Stop all nodes first, and then run the
command on one of them.

Each exactly-once destination stores the Kafka offsets at which its records end.
The new log starts consuming from those offsets, so no record is lost or
duplicated as long as Kafka still has the records. If that cannot be guaranteed,
the command explains why, and changes nothing unless you add --accept-missing or
--accept-repeats.

If the data directory contains a log, that log is moved to a subdirectory. If
the command is interrupted, run it again.`,
		Example: `  # Show where each sink would resume
  forebay operator adopt -c forebay.toml --dry-run

  # Create the new log
  forebay operator adopt -c forebay.toml

  # Restart sinks that store no positions from a date, and accept duplicates
  forebay operator adopt -c forebay.toml --from 2026-03-01 --accept-repeats`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) (err error) {
			if run.From, err = adoptFrom(from); err != nil {
				return usageError{fmt.Errorf("--from: %w (oldest is also accepted)", err)}
			}
			if exported != "" {
				if run.Deletions, err = adopt.ReadDeletions(exported); err != nil {
					return fmt.Errorf("--deletions: %w", err)
				}
			}
			if run.File, err = p.readConfig(path); err != nil {
				return err
			}
			return p.adopt(c, &run, dryRun, output)
		},
	}
	configFlag(c, &path)
	output.register(c)
	c.Flags().BoolVar(&dryRun, "dry-run", false, "show where each sink would resume, without changing anything")
	c.Flags().StringVar(&from, "from", "", "start sinks that have no stored positions at this record `TIME`, or at \"oldest\"")
	c.Flags().StringVar(&exported, "deletions", "", "keep the accepted deletions in this `FILE`, which \"forebay deletions export\" has written")
	c.Flags().BoolVar(&run.AcceptRepeats, "accept-repeats", false, "proceed even if records may be delivered twice")
	c.Flags().BoolVar(&run.AcceptMissing, "accept-missing", false, "proceed even if records may be missing")
	return c
}

func adoptFrom(text string) (time.Time, error) {
	switch setting.Canonical(strings.ToLower(text), "oldest") {
	case "":
		return time.Time{}, nil
	case "oldest":
		return adopt.Oldest(), nil
	}
	return setting.ParseTime(text, time.Now())
}

func (p *program) adopt(c *cobra.Command, run *adopt.Command, dryRun bool, output output) error {
	run.OpenLog = openStoppedLog
	run.Step = func(doing string) { fmt.Fprintln(p.err, doing) }
	run.Logger = slog.New(slog.NewTextHandler(p.err, &slog.HandlerOptions{Level: slog.LevelWarn}))
	run.Survey = func(ctx context.Context, from config.Source, at time.Time) (receiver.Survey, error) {
		settings := topicinfo.KafkaReader(from)
		settings.StartAt = at
		return receiver.TakeSurvey(ctx, settings)
	}
	do := run.Run
	if dryRun {
		do = run.Preview
	}
	plan, err := do(c.Context())
	if plan != nil {
		err = errors.Join(err, output.writeOn(p.out, p.screenOf(c), plan, func(t *terminal.Table) { adoptionTable(t, plan) }))
	}
	switch {
	case err != nil:
		return err
	case dryRun && run.Lacks(plan) != "":
		fmt.Fprintf(p.err, "nothing was changed; to perform this adoption, you must add %s\n", run.Lacks(plan))
	case dryRun:
		fmt.Fprintln(p.err, "nothing was changed")
	case run.File.Cluster != nil && len(run.File.Cluster.Peers) > 1:
		fmt.Fprintf(p.err, "next: move the other nodes' data directories aside, and start this node (`forebay run %s`). "+
			"Then start the other nodes, which will copy the log from this one\n", run.File.Flag())
	default:
		fmt.Fprintf(p.err, "next: start the node (`forebay run %s`)\n", run.File.Flag())
	}
	return nil
}

func adoptionTable(t *terminal.Table, plan *adopt.Plan) {
	const shown = 6 // partitions; the JSON has all
	t.Line("The new log has %s and starts at batch %d.", display.Count(int(plan.Lanes), "lane"), plan.FirstBatch)
	t.Line("")
	t.Row("SINK", "GOES ON WITH", "OFFSETS TO COME", "FROM")
	for _, s := range plan.Sinks {
		var first []string
		for i, partition := range s.Offsets.Partitions() {
			if i == shown {
				first = append(first, fmt.Sprintf("and %d more", len(s.Offsets)-shown))
				break
			}
			first = append(first, fmt.Sprintf("%v at %d", partition, s.Offsets[partition].Next))
		}
		t.Row(s.Name, s.Basis, s.Behind, strings.Join(first, ", "))
	}
	t.Line("")
	for _, text := range plan.Missing {
		t.Wrapped("MISSING  ", text)
	}
	for _, text := range plan.Repeats {
		t.Wrapped("REPEATS  ", text)
	}
	for _, text := range plan.Notes {
		t.Wrapped("note     ", text)
	}
	if len(plan.Missing)+len(plan.Repeats)+len(plan.Notes) == 0 {
		t.Line("No records will be lost or duplicated.")
	}
	for _, s := range plan.Sinks {
		if len(s.Deletions) > 0 {
			t.Line("The new log keeps %s of sink %s.", display.Count(len(s.Deletions), "accepted deletion"), s.Name)
		}
	}
	for _, text := range plan.Advice {
		t.Wrapped("advice   ", text)
	}
}
