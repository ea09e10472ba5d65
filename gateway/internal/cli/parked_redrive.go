package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/base/terminal"

	"github.com/spf13/cobra"
)

func (p *program) parkedRedriveCommand() *cobra.Command {
	var (
		r remote
		f parkedFlags
		o apiclient.RedriveOptions
	)
	c := &cobra.Command{
		Use:   "redrive ID... | --all",
		Short: "Retry parked records with the current mapping",
		Long: `Unparks records and delivers each one, exactly once, to the sink that refused
it. The records are included in the next batch, and pass through the sink's
current mapping. If the sink refuses a record again, its refused setting
applies: with "park", the record is parked again under a new ID.

If the sink keeps rows by key, as an upsert does, Forebay first compares each
record with the later records of its row, in the log and in Kafka. It discards
the record if a later one has replaced or deleted the row, and leaves it parked
if a later one has replaced only a part of the row. If a comparison is not
possible, the command warns you, asks for confirmation on a terminal, and then
redrives the record.

Fix the cause before you redrive. If you have changed the mapping in the
configuration file, first run "forebay sinks resume NAME" to load it.

--sink accepts several names or patterns. If the records of one sink cannot be
redriven, the command continues with the others, and fails at the end.
` + patternHelp,
		Example: `  # Retry two records
  forebay parked redrive 7 8

  # Retry all parked records of one sink
  forebay parked redrive --all --sink orders

  # Show what would be redriven and discarded for each of several sinks
  forebay parked redrive --all --sink 'shop_*' --dry-run`,
		Args: f.checkArgs,
		RunE: func(c *cobra.Command, args []string) error {
			ids, err := parkedIDs(args, &f.lane)
			if err != nil {
				return err
			}
			if f.selectsManySinks() {
				return p.redriveSinks(c, &r, f, o)
			}
			return p.redrive(c, &r, apiclient.ParkedSelection{IDs: ids, All: f.all, Lane: f.lane.selected(), Sink: f.onlySink()}, o)
		},
	}
	r.register(p, c)
	f.register(c)
	c.Flags().BoolVar(&o.DryRun, "dry-run", false, "show what would be redriven and discarded, without changing anything")
	c.Flags().BoolVar(&o.KeepUnverified, "keep-unverified", false, "leave a record parked if Forebay cannot rule out that it would overwrite a newer row")
	return c
}

func (p *program) redrive(c *cobra.Command, r *remote, selected apiclient.ParkedSelection, o apiclient.RedriveOptions) error {
	endNote := p.noteIfSlow()
	defer endNote()
	plan, err := r.client().PlanRedrive(c.Context(), selected, o)
	if err != nil {
		return err
	}
	if plan.Preview().WhyUnverified != "" {
		endNote()
		if err := p.confirmUnverified(plan.Preview()); err != nil {
			return err
		}
	}
	done, err := plan.Run(c.Context())
	endNote()
	if err != nil {
		return err
	}
	if err := r.output.write(p.out, done, func(t *terminal.Table) { showRedriven(t, done, o) }); err != nil {
		return err
	}
	return checkNoneLeft(done, o)
}

func checkNoneLeft(done api.Redriven, o apiclient.RedriveOptions) error {
	if done.Left == 0 || o.DryRun {
		return nil
	}
	return fmt.Errorf("records that could not be redriven and remain parked: %d; %s", done.Left, done.Why)
}

// redrivenSink is the result for one of several sinks.
type redrivenSink struct {
	Sink string `json:"sink"`
	api.Redriven
}

// redriveSinks plans the redrive of every sink first, so that it has to ask for confirmation only once.
func (p *program) redriveSinks(c *cobra.Command, r *remote, f parkedFlags, o apiclient.RedriveOptions) error {
	client := r.client()
	plans := map[string]*apiclient.RedrivePlan{}
	var preview api.Redriven
	prepare := func(ctx context.Context, sink string, _ func(string)) (err error) {
		if plans[sink] != nil {
			return nil
		}
		plans[sink], err = client.PlanRedrive(ctx, apiclient.ParkedSelection{All: true, Lane: f.lane.selected(), Sink: sink}, o)
		if err == nil {
			preview = preview.Plus(plans[sink].Preview())
		}
		return err
	}
	return manySinks[redrivenSink]{
		sinks: newSinkSelection(c.Context(), client, f.sinks), output: r.output, dryRun: o.DryRun,
		check:   prepare,
		confirm: func() error { return p.confirmUnverified(preview) },
		act: func(ctx context.Context, sink string, progress func(string)) (redrivenSink, error) {
			if err := prepare(ctx, sink, progress); err != nil { // a dry run has no checks
				return redrivenSink{}, err
			}
			done, err := plans[sink].Run(ctx)
			return redrivenSink{sink, done}, err
		},
		shortfall: func(done redrivenSink) error { return checkNoneLeft(done.Redriven, o) },
		lines: func(t *terminal.Table, results []redrivenSink, view sinkView) {
			redrivenSinksLines(t, results, view, o)
		},
	}.run(p, c)
}

func redrivenSinksLines(t *terminal.Table, results []redrivenSink, view sinkView, o apiclient.RedriveOptions) {
	var total api.Redriven
	g := &terminal.Grid{Columns: []terminal.Column{
		{Title: "SINK", Name: true}, {Title: "REDRIVEN"}, {Title: "OBSOLETE"}, {Title: "UNVERIFIED"}, {Title: "STILL PARKED"},
	}}
	for i, one := range results {
		total = total.Plus(one.Redriven)
		if i < view.rows {
			g.Row(one.Sink, one.Redriven.Redriven, one.Obsolete, one.Unverified, one.Left)
		}
	}
	showRedriven(t, total, o)
	t.Line("")
	t.Grid(g)
	view.moreLine(t)
}

func showRedriven(t *terminal.Table, done api.Redriven, o apiclient.RedriveOptions) {
	if !o.DryRun {
		t.Line("parked records redriven: %d", done.Redriven)
		if done.Obsolete > 0 {
			t.Line("obsolete records discarded: %d (later records have replaced or deleted their rows)", done.Obsolete)
		}
		return
	}
	t.Line("parked records that would be redriven: %d", done.Redriven)
	if done.Unverified > 0 && !o.KeepUnverified {
		t.Line("of these, records that may overwrite newer rows: %d; %s", done.Unverified, done.WhyUnverified)
	}
	if done.Obsolete > 0 {
		t.Line("obsolete records that would be discarded: %d", done.Obsolete)
	}
	if done.Left > 0 {
		t.Line("records that would remain parked: %d; %s", done.Left, done.Why)
	}
}

// confirmUnverified asks only on a terminal, so that scripts continue to work.
func (p *program) confirmUnverified(preview api.Redriven) error {
	if preview.WhyUnverified == "" {
		return nil
	}
	records := "if a sink keeps rows by key, its records"
	if preview.Unverified > 0 {
		records = display.Count(preview.Unverified, "record")
	}
	fmt.Fprintf(p.err, "warning: %s may overwrite newer rows or restore deleted ones: %s. To leave such records parked, add --keep-unverified.\n", records, preview.WhyUnverified)
	if in, isFile := p.in.(io.Writer); !isFile || !terminal.IsTerminal(in) || !terminal.IsTerminal(p.rawErr) {
		return nil
	}
	fmt.Fprint(p.err, "Redrive anyway? [y/N] ")
	line, _ := bufio.NewReader(p.in).ReadString('\n')
	if answer := strings.ToLower(strings.TrimSpace(line)); answer != "y" && answer != "yes" {
		return errors.New("the redrive was cancelled, and nothing was changed")
	}
	return nil
}

// slowRedrive is the time after which the command explains why it has not finished.
const slowRedrive = 15 * time.Second

// noteIfSlow prints that explanation, unless end is called first. Nothing is printed after end returns.
func (p *program) noteIfSlow() (end func()) {
	printed := make(chan struct{})
	timer := time.AfterFunc(slowRedrive, func() {
		defer close(printed)
		fmt.Fprintln(p.err, "waiting for the node, which may be reading later records from Kafka; you can safely interrupt and repeat the command")
	})
	return sync.OnceFunc(func() {
		if !timer.Stop() {
			<-printed
		}
	})
}
