package cli

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/base/terminal"
	"forebay/internal/record"
)

func (p *program) parkedCommand() *cobra.Command {
	return group("parked", "Records that a sink refused and that are kept",
		p.parkedListCommand(), p.parkedShowCommand(), p.parkedDiscardCommand(), p.parkedRedriveCommand())
}

func (p *program) parkedListCommand() *cobra.Command {
	var (
		f                 listFlags
		several, redacted bool
	)
	list := longList[api.Parked]{
		name: "parked", each: (*apiclient.Client).EachParked, lane: func(q api.Parked) uint32 { return q.Lane },
		header: []string{"ID", "SINK", "BATCH", "TOPIC", "PARTITION", "OFFSET", "BYTES", "PARKED AT", "REASON"},
		rows: func(chunk []api.Parked) (rows [][]any) {
			several = several || slices.ContainsFunc(chunk, func(q api.Parked) bool { return q.Lane != 0 })
			for _, q := range chunk {
				id := fmt.Sprint(q.ID)
				if several {
					id = api.Place{Lane: q.Lane, At: q.ID}.String()
				}
				redacted = redacted || record.IsRedacted(q.Reason)
				rows = append(rows, []any{id, q.Sink, q.Batch, q.Topic, q.Partition, q.Offset, q.Bytes, timeText(&q.At), q.Reason})
			}
			return rows
		},
	}
	c := &cobra.Command{
		Use:   "list",
		Short: "The parked records: which, from which batch, and why",
		Args:  exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			err := list.print(c.Context(), p.out, &f)
			if redacted {
				fmt.Fprintln(p.err, record.Redacted+" stands for what a record holds. To read it, set FOREBAY_TOKEN to node.token.")
			}
			return err
		},
	}
	f.register(p, c)
	return c
}

func (p *program) parkedShowCommand() *cobra.Command {
	var (
		r    remote
		lane laneFlag
	)
	c := &cobra.Command{
		Use:   "show ID",
		Short: "One parked record, whole",
		Args:  exactly("ID"),
		RunE: func(c *cobra.Command, args []string) error {
			ids, err := parkedIDs(args, &lane)
			if err != nil {
				return err
			}
			found, err := r.client().ParkedRecord(c.Context(), ids[0].Lane, ids[0].At)
			if err != nil {
				return err
			}
			return r.output.write(p.out, found, func(t *terminal.Table) { recordTable(t, found) })
		},
	}
	r.register(p, c)
	c.Flags().Var(&lane, "lane", "the `LANE` of an ID that names none")
	return c
}

func recordTable(t *terminal.Table, r api.Record) {
	quoted := func(b []byte) string {
		if b == nil {
			return "nil"
		}
		return strconv.Quote(string(b))
	}
	t.Row("topic", r.Topic)
	t.Row("partition", r.Partition)
	t.Row("offset", r.Offset)
	t.Row("timestamp", r.Timestamp)
	t.Row("key", quoted(r.Key))
	for _, h := range r.Headers {
		t.Row("header", quoted(h[0])+" = "+quoted(h[1]))
	}
	t.Row("value", quoted(r.Value))
}

// parkedFlags select the records of a command that takes IDs or --all.
type parkedFlags struct {
	lane laneFlag
	all  bool
	sink string
}

func (f *parkedFlags) register(c *cobra.Command) {
	c.Flags().Var(&f.lane, "lane", "the `LANE` of an ID that names none; with --all, only this lane")
	c.Flags().BoolVar(&f.all, "all", false, "all records that are parked now")
	c.Flags().StringVar(&f.sink, "sink", "", "with --all, only the records of the sink `NAME`")
}

func (f *parkedFlags) checkArgs(c *cobra.Command, args []string) error {
	if f.all == (len(args) > 0) || (f.sink != "" && !f.all) {
		return wrongArguments(c, "either the IDs of parked records, or --all with an optional --sink")
	}
	return nil
}

func (p *program) parkedDiscardCommand() *cobra.Command {
	var (
		r remote
		f parkedFlags
	)
	c := &cobra.Command{
		Use:   "discard ID... | --all",
		Short: "Forget parked records for good",
		Args:  f.checkArgs,
		RunE: func(c *cobra.Command, args []string) error {
			if f.sink == "" && c.Flags().Changed("sink") { // an unset variable must not select all sinks
				return usageError{wrongArguments(c, "the name of a sink after --sink")}
			}
			if f.all {
				done, err := r.client().DiscardAllParked(c.Context(), f.lane.selected(), f.sink)
				if err != nil {
					return err
				}
				return r.done(p.out, done, "parked records discarded: %d in all", done.Count)
			}
			ids, err := parkedIDs(args, &f.lane)
			if err != nil {
				return err
			}
			discarded, err := r.client().DiscardParkedInLanes(c.Context(), ids)
			if err != nil {
				return err
			}
			return r.done(p.out, map[string]any{"discarded": discarded}, "parked records discarded: %s", strings.Join(args, ", "))
		},
	}
	r.register(p, c)
	f.register(c)
	return c
}

// parkedIDs reads IDs as the list shows them: "7", or "2-7" with a lane. An ID without a lane
// belongs to --lane, or to lane 0. An ID that contradicts --lane is refused.
func parkedIDs(args []string, lane *laneFlag) ([]api.Place, error) {
	var ids []api.Place
	for _, arg := range args {
		at, err := api.ParsePlace(arg, lane.lane)
		if err != nil || !lane.wants(at.Lane) {
			return nil, usageError{fmt.Errorf("%q is no ID of a parked record (see `forebay parked list`)", arg)}
		}
		ids = append(ids, at)
	}
	return ids, nil
}
