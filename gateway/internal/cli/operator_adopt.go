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
	"forebay/gateway/internal/recovery/adopt"
	"forebay/internal/base/setting"
	"forebay/internal/base/terminal"
	"forebay/receiver"
)

func (p *program) adoptCommand() *cobra.Command {
	var (
		path, from string
		dryRun     bool
		output     output
		run        adopt.Command
	)
	c := &cobra.Command{
		Use:   "adopt",
		Short: "Make a new log that goes on where the destinations end",
		Long: `Use this when the data directory of a single node, or of every node, is lost or
is an old backup. After 'forebay drain', it also changes the number of lanes.
Stop all nodes, and type it on one of them.

Each exactly-once destination stores where in Kafka its records end. The new log
reads from there, so no record is missing and none comes twice, as long as Kafka
has them. Where that does not hold, the command says why and changes nothing,
until you add --accept-missing or --accept-repeats.

A log in the data directory is moved into a folder there. If the command is
interrupted, type it again.`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) (err error) {
			if run.From, err = adoptFrom(from); err != nil {
				return usageError{fmt.Errorf("--from: %w, or oldest", err)}
			}
			if run.File, err = p.readConfig(path); err != nil {
				return err
			}
			return p.adopt(c, &run, dryRun, output)
		},
	}
	configFlag(c, &path)
	output.register(c)
	c.Flags().BoolVar(&dryRun, "dry-run", false, "say where each sink would go on, and change nothing")
	c.Flags().StringVar(&from, "from", "", "begin sinks without positions at the records of this `TIME`, or at Kafka's oldest")
	c.Flags().BoolVar(&run.AcceptRepeats, "accept-repeats", false, "go on although records may come twice")
	c.Flags().BoolVar(&run.AcceptMissing, "accept-missing", false, "go on although records may be missing")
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
		fmt.Fprintf(p.err, "nothing was changed; the adoption needs %s\n", run.Lacks(plan))
	case dryRun:
		fmt.Fprintln(p.err, "nothing was changed")
	case run.File.Cluster != nil && len(run.File.Cluster.Peers) > 1:
		fmt.Fprintf(p.err, "next: move the data directories of the other nodes away, and start this node (`forebay run %s`). "+
			"Then start the others: they get the log from this one\n", run.File.Flag())
	default:
		fmt.Fprintf(p.err, "next: start the node (`forebay run %s`)\n", run.File.Flag())
	}
	return nil
}

func adoptionTable(t *terminal.Table, plan *adopt.Plan) {
	const shown = 6 // partitions; the JSON has all
	t.Line("The new log has %s, and begins with batch %d.", count(int(plan.Lanes), "lane"), plan.FirstBatch)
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
		t.Line("No record is missing, and none comes twice.")
	}
}
