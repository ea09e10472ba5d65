package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/base/terminal"
	"forebay/internal/record"
)

func (p *program) parkedCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "parked",
		Short: "Inspect, redrive or discard records that a sink refused",
		Long: `A sink refuses a record when its mapping fails or its destination cannot store
the record. If the sink has refused = "park", or if you run
"forebay sinks skip", the record is parked: the log keeps it, and the sink
continues with the next record. A parked record stays in the log until you
redrive (retry) or discard it.`,
		Example: `  # List the parked records and the reasons
  forebay parked list

  # Retry the parked records of one sink after fixing the cause
  forebay parked redrive --all --sink orders`,
	}
	return group(c,
		p.parkedListCommand(), p.parkedShowCommand(), p.parkedDiscardCommand(), p.parkedRedriveCommand())
}

func (p *program) parkedListCommand() *cobra.Command {
	var (
		f                 listFlags
		several, redacted bool
		screen            terminal.Screen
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
				rows = append(rows, []any{id, q.Sink, display.Batch(screen, q.Batch), q.Topic, q.Partition, q.Offset, q.Bytes, display.Time(&q.At), q.Reason})
			}
			return rows
		},
	}
	c := &cobra.Command{
		Use:   "list",
		Short: "List the parked records and why they were refused",
		Long: `Lists each parked record with its ID, sink, batch and Kafka position, and the
reason why the sink refused it. Pass the IDs to "parked show", "parked redrive"
or "parked discard". The command changes nothing.

A reason can quote the contents of a record. If node.token is set, those quotes
are redacted unless you provide the token, for example in FOREBAY_TOKEN.`,
		Example: `  # List all parked records
  forebay parked list

  # List the first 50 parked records of lane 1
  forebay parked list --lane 1 --limit 50`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			screen = p.screenOf(c)
			err := list.print(c.Context(), p.out, &f)
			if redacted {
				fmt.Fprintln(p.err, record.Redacted+" marks redacted record contents. To see them, set FOREBAY_TOKEN to the value of node.token.")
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
		form recordForm
	)
	c := &cobra.Command{
		Use:   "show ID",
		Short: "Print the contents of a parked record",
		Long: `Prints the topic, partition, offset, timestamp, key, headers and value of one
parked record. Use it to find out why the sink refused the record. It changes
nothing. On a terminal, keys and values that have a schema are decoded.

Specify the ID as "forebay parked list" shows it, such as 7, or 2-7 for record 7
of lane 2. If node.token is set, provide the token in FOREBAY_TOKEN or with
--config.`,
		Example: `  # Print parked record 7
  forebay parked show 7

  # Print record 7 of lane 2 as JSON
  forebay parked show 2-7 -o json`,
		Args: exactly("ID"),
		RunE: func(c *cobra.Command, args []string) error {
			ids, err := parkedIDs(args, &lane)
			if err != nil {
				return err
			}
			if err := form.check(); err != nil {
				return err
			}
			read := r.client().ParkedRecord
			if form.decodes(r.output == outputTable && terminal.IsTerminal(p.rawOut)) {
				read = r.client().DecodedParkedRecord
			}
			found, err := read(c.Context(), ids[0].Lane, ids[0].At)
			if err := cmp.Or(err, form.verify(&found)); err != nil {
				return err
			}
			return r.output.write(p.out, found, func(t *terminal.Table) { recordTable(t, found) })
		},
	}
	r.register(p, c)
	form.register(c)
	c.Flags().Var(&lane, "lane", "`LANE` to use if the ID does not include one")
	return c
}

func recordTable(t *terminal.Table, r api.Record) {
	quoted := func(b []byte) string {
		if b == nil {
			return "nil"
		}
		return strconv.Quote(string(b))
	}
	decoded := cmp.Or(r.Decoded, new(api.Decoded))
	t.Row("topic", r.Topic)
	t.Row("partition", r.Partition)
	t.Row("offset", r.Offset)
	t.Row("timestamp", r.Timestamp)
	t.Row("key", decodedText(decoded.Key, quoted(r.Key)))
	for _, h := range r.Headers {
		t.Row("header", quoted(h[0])+" = "+quoted(h[1]))
	}
	t.Row("value", decodedText(decoded.Value, quoted(r.Value)))
}

// parkedFlags select the records of a command that takes IDs or --all.
type parkedFlags struct {
	lane laneFlag
	all  bool
	// sinks has the names and patterns of --sink.
	sinks []string
}

func (f *parkedFlags) register(c *cobra.Command) {
	c.Flags().Var(&f.lane, "lane", "`LANE` to use for IDs that do not include one; with --all, select only this lane")
	c.Flags().BoolVar(&f.all, "all", false, "select all records that are currently parked")
	c.Flags().StringSliceVar(&f.sinks, "sink", nil, "with --all, select only the records of the sinks with this `NAME` or pattern; can be repeated")
}

func (f *parkedFlags) checkArgs(c *cobra.Command, args []string) error {
	if f.all == (len(args) > 0) || (len(f.sinks) > 0 && !f.all) {
		return wrongArguments(c, "either the IDs of parked records, or --all with an optional --sink")
	}
	return checkSinkWords(f.sinks)
}

func (f *parkedFlags) selectsManySinks() bool { return len(f.sinks) > 0 && !isOneSink(f.sinks) }

// onlySink returns the name of the only selected sink, or "".
func (f *parkedFlags) onlySink() string {
	if isOneSink(f.sinks) {
		return f.sinks[0]
	}
	return ""
}

// parkedIDs reads IDs as the list shows them: "7", or "2-7" with a lane. An ID without a lane
// belongs to --lane, or to lane 0. An ID that contradicts --lane is refused.
func parkedIDs(args []string, lane *laneFlag) ([]api.Place, error) {
	var ids []api.Place
	for _, arg := range args {
		at, err := api.ParsePlace(arg, lane.lane)
		if err != nil || !lane.wants(at.Lane) {
			return nil, usageError{fmt.Errorf("%q is not a valid parked record ID (see `forebay parked list`)", arg)}
		}
		ids = append(ids, at)
	}
	return ids, nil
}
