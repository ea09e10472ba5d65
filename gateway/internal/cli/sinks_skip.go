package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

func (p *program) sinkSkipCommand() *cobra.Command {
	s := skipping{program: p}
	c := &cobra.Command{
		Use:   "skip NAME",
		Short: "Park the record that is blocking a sink, and resume delivery",
		Long: `Shows the record that is blocking a sink in each lane, and parks it so that
delivery can continue. This works regardless of the sink's refused setting. The
record stays in the log until you retry it with "forebay parked redrive" or
discard it with "forebay parked discard".

Records cannot be parked during a backfill. In that case the record is skipped,
and "forebay gaps list" shows its offset.`,
		Example: `  # Show the record that is blocking the sink
  forebay sinks skip orders --dry-run

  # Park the record, and resume delivery
  forebay sinks skip orders`,
		Args: exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error { return s.run(c.Context(), args[0]) },
	}
	s.remote.register(p, c)
	s.only.register(c)
	c.Flags().BoolVar(&s.order.DryRun, "dry-run", false, "show the record without parking it")
	c.Flags().BoolVar(&s.order.All, "all", false, "also park the other records in the batch that are known to fail")
	c.Flags().BoolVar(&s.order.Force, "force", false, "skip the record even if other records also fail, as they would in an outage")
	return c
}

// skipping is one run of `forebay sinks skip`.
type skipping struct {
	program *program
	remote  remote
	only    laneFlag
	order   api.SinkSkip
}

func (s *skipping) run(ctx context.Context, name string) error {
	lanes, err := s.lanes(ctx, name)
	if err != nil {
		return err
	}
	var results []api.SinkSkipped
	var failures []error
	for _, lane := range lanes {
		done, err := s.inLane(ctx, name, lane)
		switch {
		case err == nil:
			results = append(results, done)
		case len(lanes) > 1:
			failures = append(failures, fmt.Errorf("lane %d: %w", lane, err))
		default:
			return err
		}
	}
	if len(results) > 0 {
		failures = append(failures, s.remote.done(s.program.out, results, "%s", s.summary(name, results)))
	}
	return errors.Join(failures...)
}

// lanes returns those in which the sink stands at a record. Without one it returns a lane whose
// leader can say why.
func (s *skipping) lanes(ctx context.Context, name string) ([]uint32, error) {
	status, err := s.remote.client().Status(ctx)
	if err != nil {
		return nil, err
	}
	all, err := s.only.of(status)
	if err != nil {
		return nil, err
	}
	var standing []uint32
	fallback := s.only.lane
	for _, lane := range all {
		at := slices.IndexFunc(lane.Sinks, func(sink api.Sink) bool { return sink.Name == name })
		if at < 0 || lane.Sinks[at].LastError == "" {
			continue
		}
		fallback = lane.Lane
		if lane.Sinks[at].Obstacle != nil || s.order.Force {
			standing = append(standing, lane.Lane)
		}
	}
	if len(standing) == 0 {
		return []uint32{fallback}, nil
	}
	return standing, nil
}

// inLane shows the record, and then parks that very record.
func (s *skipping) inLane(ctx context.Context, name string, lane uint32) (api.SinkSkipped, error) {
	order := s.order
	order.Lane = lane
	order.DryRun = true
	shown, err := s.remote.client().SkipRecord(ctx, name, order)
	if err == nil && s.remote.output == outputTable {
		err = s.remote.output.write(s.program.out, shown, func(t *terminal.Table) { obstacleTable(t, shown) })
		fmt.Fprintln(s.program.out)
	}
	if err != nil || s.order.DryRun {
		return shown, err
	}
	order.DryRun = false
	order.Expect = &shown.Obstacle
	done, err := s.remote.client().SkipRecord(ctx, name, order)
	shown.Parked, shown.Listed = done.Parked, done.Listed
	return shown, err
}

func obstacleTable(t *terminal.Table, shown api.SinkSkipped) {
	t.Row("cursor", api.ShortBatch(shown.Obstacle.Cursor))
	if shown.Record != nil {
		recordTable(t, *shown.Record)
	}
	t.Row("reason", shown.Reason)
	if more := shown.Obstacle.Count - 1; more > 0 {
		t.Row("more", fmt.Sprint(more, " ", moreInBatch.on(t.Screen)))
	}
}

func (s *skipping) summary(name string, results []api.SinkSkipped) string {
	if s.order.DryRun {
		return "dry run: nothing was parked"
	}
	parked, listed := 0, 0
	for _, done := range results {
		parked += done.Parked
		listed += done.Listed
	}
	text := "sink " + name + " is resuming delivery"
	if parked > 0 {
		text += fmt.Sprintf("; records parked: %d (see `forebay parked list`)", parked)
	}
	if listed > 0 {
		text += fmt.Sprintf("; records skipped in its backfill: %d (see `forebay gaps list` for their offsets)", listed)
	}
	return text
}
