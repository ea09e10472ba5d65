package cli

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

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
		Short: "The batches that the log holds, newest first",
		Args:  exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			pages, err := r.client().BatchPages(c.Context(), only.selected(), before, limit)
			if ambiguous, ok := errors.AsType[*apiclient.AmbiguousBatchError](err); ok {
				return usageError{fmt.Errorf("--before goes with --lane: %w", ambiguous)}
			}
			if err != nil {
				return err
			}
			if len(pages) == 1 {
				return r.output.writeOn(p.out, p.screenOf(c), pages[0], func(t *terminal.Table) {
					batchTable(t, pages[0].Batches)
					if pages[0].Next != nil {
						t.Line("older ones: %s--before %d", only.flag(), *pages[0].Next)
					}
				})
			}
			all := apiclient.MergeBatches(pages, limit)
			return r.output.writeOn(p.out, p.screenOf(c), all, func(t *terminal.Table) {
				batchTable(t, all.Batches)
				for _, older := range all.Older {
					t.Line("older ones: --lane %d --before %d", older.Lane, older.Before)
				}
			})
		},
	}
	r.register(p, c)
	only.register(c)
	c.Flags().IntVar(&limit, "limit", 20, "how many, at most 1000")
	c.Flags().Uint64Var(&before, "before", 0, "only batches below this sequence number; each lane has its own numbers")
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
		cells := []any{batchCell(b.ID), timeCell(t.Screen, &b.CutAt), b.Records, bytesText(b.Bytes)}
		if len(b.Sinks) == 0 {
			g.Row(cells...)
		}
		for _, s := range b.Sinks {
			cells = append(cells, s.Name)
			if letters {
				cells = append(cells, lettersFor(b, s.Name))
			}
			g.Row(append(cells, s.State, s.Attempts, timeCell(t.Screen, s.StartedAt), timeCell(t.Screen, s.DoneAt), s.Error)...)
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
