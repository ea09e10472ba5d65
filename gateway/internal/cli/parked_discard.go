package cli

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"unique"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/base/terminal"
)

func (p *program) parkedDiscardCommand() *cobra.Command {
	var d discardOrder
	c := &cobra.Command{
		Use:   "discard ID... | --all",
		Short: "Permanently discard parked records",
		Long: `Discards parked records that you do not want to retry. This cannot be undone, so
we recommend --dry-run first. To deliver the records instead, use
"forebay parked redrive".

Specify the IDs that "forebay parked list" shows, or use --all for every record
that is currently parked. You can restrict --all with --sink and --lane.

--sink accepts several names or patterns. If one of those sinks does not exist,
nothing is discarded.
` + patternHelp,
		Example: `  # Discard two records
  forebay parked discard 7 8

  # Discard all parked records of one sink
  forebay parked discard --all --sink orders

  # Count the records that would be discarded for each of several sinks
  forebay parked discard --all --sink 'shop_*' --dry-run`,
		Args: d.checkArgs,
		RunE: func(c *cobra.Command, args []string) error {
			if d.onlySink() == "" && !d.selectsManySinks() && c.Flags().Changed("sink") { // an unset variable must not select all sinks
				return usageError{wrongArguments(c, "a sink name after --sink")}
			}
			d.connect(c.Context())
			switch {
			case d.selectsManySinks():
				return d.forManySinks().run(p, c)
			case d.all:
				done, err := d.discardAll(c.Context(), d.onlySink())
				if err != nil {
					return err
				}
				return d.remote.done(p.out, done, "%s: %d in total", d.subject(), done.Count)
			}
			done, err := d.discardIDs(c.Context(), args)
			if err != nil {
				return err
			}
			return d.remote.done(p.out, done, "%s: %s", d.subject(), strings.Join(args, ", "))
		},
	}
	d.remote.register(p, c)
	d.register(c)
	c.Flags().BoolVar(&d.dryRun, "dry-run", false, "count the records that would be discarded, without discarding them")
	return c
}

// discardOrder is one run of `parked discard`.
type discardOrder struct {
	parkedFlags
	remote remote
	dryRun bool

	client    *apiclient.Client
	selection sinkSelection
	// parked returns the sink of each parked record in the selected lanes. It reads the list only once.
	parked func() (map[api.Place]string, error)
}

func (d *discardOrder) connect(ctx context.Context) {
	d.client = d.remote.client()
	d.selection = newSinkSelection(ctx, d.client, d.sinks)
	d.parked = sync.OnceValues(func() (map[api.Place]string, error) {
		sinks := map[api.Place]string{}
		_, err := d.client.EachParked(ctx, apiclient.Page{Lane: d.lane.selected()}, func(q api.Parked) error {
			if d.lane.wants(q.Lane) { // a node of 0.2 sends all lanes
				sinks[api.Place{Lane: q.Lane, At: q.ID}] = unique.Make(q.Sink).Value()
			}
			return nil
		})
		return sinks, err
	})
}

func (d *discardOrder) subject() string {
	if d.dryRun {
		return "parked records that would be discarded"
	}
	return "parked records discarded"
}

// discardedIDs is the result for a list of IDs.
type discardedIDs struct {
	Discarded []uint64 `json:"discarded"`
	DryRun    bool     `json:"dryRun,omitempty"`
}

func (d *discardOrder) discardIDs(ctx context.Context, args []string) (done discardedIDs, _ error) {
	ids, err := parkedIDs(args, &d.lane)
	if err != nil {
		return done, err
	}
	if done.DryRun = d.dryRun; !d.dryRun {
		done.Discarded, err = d.client.DiscardParkedInLanes(ctx, ids)
		return done, err
	}
	parked, err := d.parked()
	if err != nil {
		return done, err
	}
	for i, id := range ids {
		if _, exists := parked[id]; !exists {
			return done, fmt.Errorf("parked record %s does not exist", args[i])
		}
		done.Discarded = append(done.Discarded, id.At)
	}
	return done, nil
}

// discardedCount is the result of --all. Sink is set only in a list of several sinks.
type discardedCount struct {
	Sink string `json:"sink,omitempty"`
	api.Discarded
	DryRun bool `json:"dryRun,omitempty"`
}

// discardAll discards the records of one sink, or for "" those of all sinks.
func (d *discardOrder) discardAll(ctx context.Context, sink string) (done discardedCount, err error) {
	if done.DryRun = d.dryRun; d.dryRun {
		done.Count, err = d.count(sink)
	} else {
		done.Discarded, err = d.client.DiscardAllParked(ctx, d.lane.selected(), sink)
	}
	return done, err
}

// count fails for an unknown sink. A sink that has been removed is known while it has parked records.
func (d *discardOrder) count(sink string) (n int, _ error) {
	parked, err := d.parked()
	for _, owner := range parked {
		if sink == "" || owner == sink {
			n++
		}
	}
	if err == nil && n == 0 && sink != "" {
		_, err = d.selection.inLanes(sink)
	}
	return n, err
}

func (d *discardOrder) forManySinks() manySinks[discardedCount] {
	return manySinks[discardedCount]{
		sinks: d.selection, output: d.remote.output, dryRun: d.dryRun, lines: d.countLines,
		check: func(_ context.Context, sink string, _ func(string)) error {
			_, err := d.selection.inLanes(sink)
			if err != nil { // only now is the list needed, which can be long
				_, err = d.count(sink)
			}
			return err
		},
		act: func(ctx context.Context, sink string, _ func(string)) (discardedCount, error) {
			done, err := d.discardAll(ctx, sink)
			done.Sink = sink
			return done, err
		},
	}
}

func (d *discardOrder) countLines(t *terminal.Table, results []discardedCount, view sinkView) {
	total := 0
	g := &terminal.Grid{Columns: []terminal.Column{{Title: "SINK", Name: true}, {Title: "RECORDS"}}}
	for i, one := range results {
		total += one.Count
		if i < view.rows {
			g.Row(one.Sink, one.Count)
		}
	}
	t.Line("%s: %d in total, for %s\n", d.subject(), total, display.Count(len(results), "sink"))
	t.Grid(g)
	view.moreLine(t)
}
