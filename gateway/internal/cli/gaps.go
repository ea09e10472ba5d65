package cli

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/base/hint"
	"forebay/internal/record"
)

func (p *program) gapsCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "gaps",
		Short: "List and skip offsets that could not be consumed",
		Long: "A gap is a range of offsets that Forebay never consumed, because Kafka deleted\nthem first or because an operator skipped them. " +
			"When a partition reaches missing\noffsets, or a record that the log cannot store, the partition is blocked until\nyou skip them. " +
			"The other partitions continue. If receiver.kafka.offsetOutOfRange\nis earliest or latest, missing offsets are skipped automatically instead.",
		Example: `  # List recorded gaps and blocked partitions
  forebay gaps list

  # Preview a skip in partition 3 of the topic orders
  forebay gaps skip orders 3 --dry-run`,
	}
	return group(c, p.gapsListCommand(), p.gapsSkipCommand())
}

func (p *program) gapsListCommand() *cobra.Command {
	var f listFlags
	list := longList[api.Gap]{
		name: "gaps", each: (*apiclient.Client).EachGap, lane: func(g api.Gap) uint32 { return g.Lane },
		header: []string{"TOPIC", "PARTITION", "FIRST", "LAST", "REASON", "RECORDED AT", "STATE"}, rows: gapRows,
	}
	c := &cobra.Command{
		Use:   "list",
		Short: "List recorded and pending gaps",
		Long: `Lists the recorded gaps, the pending gaps that are blocking a partition, and the
records that Kafka lost after Forebay had consumed them. Use it to find out
which offsets were never consumed, and why. It changes nothing.

If an adoption skipped or repeated records, those are reported on stderr.`,
		Example: `  # List all gaps
  forebay gaps list

  # List the first 50 gaps of lane 1 as JSON
  forebay gaps list --lane 1 --limit 50 -o json`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := list.print(c.Context(), p.out, &f); err != nil || f.output == outputJSON {
				return err
			}
			p.printGivenUp(c.Context(), f.client())
			return nil
		},
	}
	f.register(p, c)
	return c
}

// printGivenUp writes to stderr, because scripts take each line of the table for a gap.
func (p *program) printGivenUp(ctx context.Context, client *apiclient.Client) {
	status, err := client.Status(ctx)
	if err != nil {
		fmt.Fprintf(p.err, "cannot list the records that adoptions skipped or repeated: %v\n", err)
	}
	for _, l := range status.Lanes {
		for _, s := range l.Sinks {
			if s.UnlistedGapOffsets > 0 {
				fmt.Fprintf(p.err, "sink %s is missing %d more offsets in lane %d, which are not shown because the list is full\n", s.Name, s.UnlistedGapOffsets, l.Lane)
			}
		}
	}
	for _, g := range status.GivenUp {
		fmt.Fprintf(p.err, "%s (adoption at %s): %s\n", g.Kind, display.Time(&g.At), g.Text)
	}
}

func gapRows(gaps []api.Gap) (rows [][]any) {
	for _, g := range gaps {
		state := "passed"
		switch {
		case g.Pending:
			state = "pending: the partition waits for " +
				hint.Command("gaps skip", []string{g.Topic, fmt.Sprint(g.Partition)})
		case g.Sink != "":
			state = "passed by the backfill of sink " + g.Sink
		case g.Reason == api.ReasonSetBack:
			state = "no gap: an operator had it read again"
		case g.Rewound:
			state = "no gap: read before Kafka lost it"
		}
		rows = append(rows, []any{g.Topic, g.Partition, g.First, g.Last, g.Reason, display.Time(g.At), state})
	}
	return rows
}

func (p *program) gapsSkipCommand() *cobra.Command {
	var (
		r       remote
		preview bool
	)
	c := &cobra.Command{
		Use:   "skip TOPIC PARTITION",
		Short: "Skip the offsets that are blocking a partition",
		Long: `Resumes a partition that is blocked by offsets that Kafka no longer has, or by a
record that the log cannot store. Use it when "forebay status" shows the
partition as outOfRange or blocked.

The skipped offsets are recorded as a gap and are not delivered to any sink, so
check them with --dry-run first. The broker that leads the partition must be
reachable.`,
		Example: `  # Show which offsets would be skipped in partition 3 of the topic orders
  forebay gaps skip orders 3 --dry-run

  # Record the gap, and resume the partition
  forebay gaps skip orders 3`,
		Args: exactly("TOPIC", "PARTITION"),
		RunE: func(c *cobra.Command, args []string) error {
			partition, err := strconv.ParseUint(args[1], 10, 31)
			if err != nil {
				return usageError{notAPartition(args[1])}
			}
			gap, err := r.client().SkipGap(c.Context(), args[0], int32(partition), preview)
			if err != nil {
				return err
			}
			if preview {
				return r.done(p.out, gap, "would record a gap in %s/%d at offsets %d to %d (%s); nothing was changed%s",
					gap.Topic, gap.Partition, gap.First, gap.Last, gap.Reason, unreadBelow(gap))
			}
			return r.done(p.out, gap, "recorded a gap in %s/%d at offsets %d to %d (%s); the partition is resuming%s",
				gap.Topic, gap.Partition, gap.First, gap.Last, gap.Reason, unreadBelow(gap))
		},
	}
	c.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		if negative := negativeNumber(err); negative != "" {
			return notAPartition(negative)
		}
		return c.Root().FlagErrorFunc()(c, err)
	})
	c.Flags().BoolVar(&preview, "dry-run", false, "show the offsets that would be skipped, without changing anything")
	r.register(p, c)
	return c
}

// unreadBelow warns of records that Kafka has written since it lost its end. The gap does not
// include them.
func unreadBelow(gap api.Gap) string {
	if gap.Reason != record.AdvanceTruncated.String() || gap.First == 0 {
		return ""
	}
	set := hint.Command("offsets set", []string{gap.Topic},
		"--partition", fmt.Sprint(gap.Partition), "--to", "OFFSET")
	return fmt.Sprintf(". Records below offset %d may never have been consumed; to consume from an earlier offset, run %s",
		gap.First, set)
}

// negativeNumber returns the argument, such as "-1", that the flag parser took for unknown flags.
// It returns "" for any other error.
func negativeNumber(err error) string {
	var unknown interface{ GetSpecifiedShortnames() string }
	if !errors.As(err, &unknown) {
		return ""
	}
	if digits := unknown.GetSpecifiedShortnames(); digits != "" && strings.Trim(digits, "0123456789") == "" {
		return "-" + digits
	}
	return ""
}

func notAPartition(typed string) error {
	return fmt.Errorf("%q is not a valid partition number (see `forebay gaps list`)", typed)
}
