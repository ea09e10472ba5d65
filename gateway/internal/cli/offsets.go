package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/api"
	"forebay/internal/base/terminal"
	"forebay/receiver"
)

func (p *program) lagCommand() *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:   "lag",
		Short: "Show the consumer lag of each Kafka partition",
		Long: `Shows, for each partition, how many offsets are waiting in Kafka and the age of
the oldest waiting record. Use it to check whether ingestion is keeping up. The
node queries Kafka for current figures, and nothing is changed.

LAG counts offsets rather than records, so it includes transaction markers and
offsets that compaction has removed. AGE is based on the record's own timestamp.

If the lag of some partitions is unknown, the command prints the others and
exits with 1.`,
		Example: `  # Show the lag of every partition
  forebay lag

  # Query another node, and print JSON
  forebay lag --addr 10.0.0.2:8420 -o json`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			lag, err := r.client().Lag(c.Context())
			if err != nil {
				return err
			}
			if err := r.output.write(p.out, lag, func(t *terminal.Table) { lagTable(t, lag) }); err != nil || len(lag.Problems) == 0 {
				return err
			}
			return errors.New(strings.Join(lag.Problems, "; "))
		},
	}
	r.register(p, c)
	return c
}

func lagTable(t *terminal.Table, lag api.Lag) {
	if len(lag.Partitions) == 0 {
		if len(lag.Problems) == 0 {
			t.Line("no Kafka partitions are being consumed")
		}
		return
	}
	t.Row("TOPIC", "PARTITION", "NEXT", "END", "LAG", "AGE", "OLDEST WAITING", "STATE")
	var total api.PartitionLag
	for _, q := range lag.Partitions {
		t.Row(q.Topic, display.Offset(int64(q.Partition)), display.Offset(q.Next), display.Offset(q.End), display.Offset(q.Lag), ageText(q), display.Time(q.Oldest), q.State)
		total.Lag += max(q.Lag, 0)
		if q.Oldest != nil && (total.Oldest == nil || q.Oldest.Before(*total.Oldest)) {
			total.Oldest, total.AgeSeconds = q.Oldest, q.AgeSeconds
		}
	}
	if len(lag.Problems) == 0 {
		t.Row("all", "", "", "", total.Lag, ageText(total), display.Time(total.Oldest), "")
	}
}

func ageText(q api.PartitionLag) string {
	if q.Oldest == nil {
		return ""
	}
	return api.Age(q.AgeSeconds)
}

func (p *program) offsetsCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "offsets",
		Short: "Change the Kafka offsets from which Forebay consumes",
		Long: `Forebay resumes from the offsets in its own log, so resetting the consumer group
with Kafka's tools has no effect. Use "offsets set" to consume a topic again or
to skip ahead. To see the current offsets, use "forebay lag".`,
		Example: `  # Preview consuming the last two hours of a topic again
  forebay offsets set clicks --to 2h --dry-run`,
	}
	return group(c, p.offsetsSetCommand())
}

func (p *program) offsetsSetCommand() *cobra.Command {
	var (
		r     remote
		order api.OffsetsOrder
	)
	c := &cobra.Command{
		Use:   "set TOPIC --to WHERE",
		Short: "Consume a topic again from an earlier offset, or skip ahead",
		Long: `Changes the next offset that Forebay consumes from a topic's partitions, either
to consume records again or to skip them. This affects every sink of the topic.
To redeliver records to only one sink, use "forebay sinks rewind" or
"forebay sinks backfill" instead.

--to accepts earliest, latest, an offset, a time such as 2026-01-31T12:00:00Z,
or a duration before now such as 90m. A time selects the first record with that
timestamp or a later one. An offset requires --partition, unless the topic has
only one partition.

Skipped offsets are recorded as a gap. Repeated records are delivered again to
every sink of the topic, including exactly-once sinks. We recommend running the
command with --dry-run first, which shows the skipped and repeated offsets and
lists those sinks.

Specify TOPIC as "forebay lag" shows it: NAME:topic for a topic of the receiver
NAME.`,
		Example: `  # Preview consuming the last two hours of a topic again
  forebay offsets set clicks --to 2h --dry-run

  # Move partition 3 of the topic orders, on receiver eu, to offset 41200
  forebay offsets set eu:orders --partition 3 --to 41200`,
		Args: exactly("TOPIC"),
		RunE: func(c *cobra.Command, args []string) (err error) {
			order.Topic = args[0]
			if order.To, err = targetOf(order.To, time.Now()); err != nil {
				return usageError{err}
			}
			if slices.ContainsFunc(order.Partitions, func(p int32) bool { return p < 0 }) {
				return usageError{errors.New("--partition must not be negative")}
			}
			set, err := r.client().SetOffsets(c.Context(), order)
			if err != nil {
				return err
			}
			return r.output.write(p.out, set, func(t *terminal.Table) { movesTable(t, set) })
		},
	}
	c.Flags().StringVar(&order.To, "to", "", "`WHERE` to consume from: earliest, latest, an offset, a time, or a duration before now")
	c.Flags().Int32SliceVar(&order.Partitions, "partition", nil, "change only these `PARTITIONS`, such as 0,3")
	c.Flags().BoolVar(&order.DryRun, "dry-run", false, "show what would be repeated or skipped, without changing anything")
	r.register(p, c)
	return c
}

// targetOf checks the flag --to, and turns a duration into a time.
func targetOf(typed string, now time.Time) (string, error) {
	_, err := receiver.ParseTarget(typed)
	switch ago, bad := time.ParseDuration(typed); {
	case err == nil:
		return typed, nil
	case typed == "":
		return "", errors.New("--to is required: specify earliest, latest, an offset, a time, or a duration before now")
	case bad == nil && ago > 0:
		return now.Add(-ago).UTC().Format(time.RFC3339Nano), nil
	}
	return "", fmt.Errorf("--to: %w", err)
}

func movesTable(t *terminal.Table, set api.OffsetsSet) {
	t.Row("TOPIC", "PARTITION", "FROM", "TO", "EFFECT")
	var skips, repeats int64
	for _, m := range set.Moves {
		effect := "none"
		switch {
		case m.Skips > 0:
			effect = fmt.Sprintf("skips %d: offsets %d to %d", m.Skips, m.From, m.To-1)
		case m.Repeats > 0:
			effect = fmt.Sprintf("repeats %d: offsets %d to %d", m.Repeats, m.To, m.From-1)
		}
		t.Row(m.Topic, m.Partition, m.From, m.To, effect)
		skips, repeats = skips+m.Skips, repeats+m.Repeats
	}
	t.Line("")
	sinks := strings.Join(set.RepeatedTo, ", ")
	if set.DryRun {
		t.Line("offsets that would be repeated: %d, skipped: %d; nothing was changed", repeats, skips)
		if sinks != "" {
			t.Line("sinks that would receive the repeated records again: %s", sinks)
		}
		return
	}
	t.Line("offsets that will be repeated: %d, skipped: %d", repeats, skips)
	if sinks != "" {
		t.Line("sinks that will receive the repeated records again: %s", sinks)
	} else if repeats > 0 { // a node of 0.3 names none
		t.Line("every sink of the topic will receive the repeated records again")
	}
	if skips > 0 {
		t.Line("the skipped offsets were recorded as a gap; see `forebay gaps list`")
	}
}
