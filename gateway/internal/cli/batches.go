package cli

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/base/terminal"
)

func (p *program) batchesCommand() *cobra.Command {
	var (
		r      remote
		limit  int
		before uint64
		only   laneFlag
	)
	c := &cobra.Command{
		Use:   "batches",
		Short: "List the batches in the log, newest first",
		Long: `Lists the batches that the log retains, newest first, with the delivery state of
each batch for each sink. Use it to follow deliveries, or to find a batch ID for
a rewind or a replay. It changes nothing.

A batch ID consists of a lane and a sequence number, such as 0-42. Each lane
numbers its batches separately, so --before requires --lane if there are several
lanes. Only a lane's leader shows the deliveries that are in progress.`,
		Example: `  # List the 20 newest batches
  forebay batches

  # List up to 100 batches of lane 0 that are older than batch 0-500
  forebay batches --lane 0 --before 500 --limit 100`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			pages, err := r.client().BatchPages(c.Context(), only.selected(), before, limit)
			if ambiguous, ok := errors.AsType[*apiclient.AmbiguousBatchError](err); ok {
				return usageError{fmt.Errorf("--before requires --lane: %w", ambiguous)}
			}
			if err != nil {
				return err
			}
			if len(pages) == 1 {
				return r.output.writeOn(p.out, p.screenOf(c), pages[0], func(t *terminal.Table) {
					batchTable(t, pages[0].Batches)
					if pages[0].Next != nil {
						t.Line("older batches: %s--before %d", only.flag(), *pages[0].Next)
					}
				})
			}
			all := apiclient.MergeBatches(pages, limit)
			return r.output.writeOn(p.out, p.screenOf(c), all, func(t *terminal.Table) {
				batchTable(t, all.Batches)
				for _, older := range all.Older {
					t.Line("older batches: --lane %d --before %d", older.Lane, older.Before)
				}
			})
		},
	}
	r.register(p, c)
	only.register(c)
	c.Flags().IntVar(&limit, "limit", 20, "number of batches to list, at most 1000")
	c.Flags().Uint64Var(&before, "before", 0, "list only batches below this sequence number; each lane is numbered separately")
	return c
}

func batchTable(t *terminal.Table, batches []api.Batch) {
	g := &terminal.Grid{Columns: []terminal.Column{
		{Title: "BATCH"},
		{Title: "CUT AT"},
		{Title: "RECORDS"},
		{Title: "BYTES", Drop: 4},
		{Title: "SINK", Name: true},
		{Title: "STATE"},
		{Title: "ATTEMPTS", Drop: 3},
		{Title: "STARTED", Drop: 1},
		{Title: "DONE", Drop: 2},
		{Title: "ERROR", Note: true},
	}}
	const letterColumn = 5 // the column's index; hidden if the page has no dead letters
	letters := slices.ContainsFunc(batches, func(b api.Batch) bool { return len(b.Letters) > 0 })
	if letters {
		g.Columns = slices.Insert(g.Columns, letterColumn, terminal.Column{Title: "LETTERS"})
	}
	for _, b := range batches {
		cells := []any{display.BatchCell(t.Screen, b.ID), display.TimeCell(t.Screen, &b.CutAt), b.Records, display.Bytes(b.Bytes)}
		if len(b.Sinks) == 0 {
			g.Row(cells...)
		}
		for _, s := range b.Sinks {
			cells = append(cells, s.Name)
			if letters {
				cells = append(cells, lettersFor(b, s.Name))
			}
			g.Row(append(cells, s.State, s.Attempts, display.TimeCell(t.Screen, s.StartedAt), display.TimeCell(t.Screen, s.DoneAt), s.Error)...)
			cells = []any{" ", " ", " ", " "}
		}
	}
	t.Grid(g)
}

// lettersFor counts the dead letters and redriven records that a batch has for a sink.
func lettersFor(b api.Batch, sink string) int64 {
	for _, l := range b.Letters {
		if l.Sink == sink {
			return l.DeadLetters + l.Redriven
		}
	}
	return 0
}
