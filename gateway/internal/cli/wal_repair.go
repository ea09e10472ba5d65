package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/base/terminal"
)

func (p *program) walRepairCommand() *cobra.Command {
	var r repairFlags
	c := &cobra.Command{
		Use:   "repair",
		Short: "Cut off a torn tail; with --lose-acknowledged, go on without what is damaged (the node stopped)",
		Long: `Without flags, it makes the repairs that lose nothing:

  - It cuts off a torn tail, as the next start would.
  - It finishes a repair that was interrupted.
  - It rebuilds a lost or damaged stable.db, which holds Raft's term and vote.
    If other nodes vote on this log, it says how they restore the node instead.
  - It rebuilds a lost or damaged node.json, from its copy or from the log.

It reports other damage, and then changes nothing. If you have a copy of the
log, try 'forebay wal import' next, because that loses nothing.

With --lose-acknowledged, it plans how the log can go on without the damaged
entries. It prints what that costs, writes the text to a file beside the log,
and asks. Nothing is deleted: all that leaves the log goes to quarantine/ in the
lane's directory. Of these two repairs, it takes the one that costs least:

  - If no sink still needs the damaged entries or earlier ones, the log begins
    after the damage. Only history goes. Nothing is lost or repeated.
  - Otherwise the log ends before the damage, and Kafka is read again from
    there. Records that Kafka no longer has are lost, and 'forebay gaps list'
    shows them. Removed records that came over HTTP are lost too. A sink that
    had removed batches gets their records again, under new batch numbers. So
    no sink mistakes a new batch for one that it has.

If the log's end is unreadable, a sink may have more batches than the log lists.
It then refuses to start, says "ahead of the log", and names the batch.
--sink-has NAME=BATCH tells the log that the sink has all batches up to BATCH.
Use it with --lose-acknowledged, or alone on an undamaged log. If the sink lacks
one of these batches, it will never get it.

If other nodes vote on this log, all this is refused, because those nodes still
have the damaged entries. For the last disk of a cluster, --others-lost
overrides that. Run 'forebay operator recover' afterwards.`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error { return p.repair(c.Context(), &r) },
	}
	r.at.register(c)
	r.output.register(c)
	c.Flags().BoolVar(&r.lose, "lose-acknowledged", false, "go on without what is damaged, after a question")
	c.Flags().BoolVar(&r.othersLost, "others-lost", false, "all other nodes that vote on this log are lost for good")
	r.has.register(c)
	c.Flags().StringVar(&r.yes, "yes-lose", "", "answer the question with the `GATEWAY`'s name, for scripts")
	return c
}

type repairFlags struct {
	at     place
	output output
	lose   bool
	yes    string
	has    sinkHas

	othersLost bool
}

// told returns the values of --sink-has. All must be of this lane.
func (r *repairFlags) told() (waltool.SinkHas, error) {
	lanes, err := r.has.lanes()
	for k := range lanes {
		if k != r.at.lane {
			return nil, usageError{fmt.Errorf("--sink-has names a batch of lane %d, and this is lane %d: --lane names another", k, r.at.lane)}
		}
	}
	return lanes[r.at.lane], err
}

// errNotConfirmed says that the operator did not confirm a change.
var errNotConfirmed = errors.New("not confirmed: nothing was changed")

func (p *program) repair(ctx context.Context, r *repairFlags) error {
	target, err := r.at.target(p)
	if err != nil {
		return err
	}
	has, err := r.told()
	if err != nil {
		return err
	}
	run := waltool.Repair{
		Target: target, Console: p.console(r.yes), Lose: r.lose, OthersLost: r.othersLost, Has: has,
		OpenLog: openStoppedLog,
		Render: func(loss *waltool.Loss) ([]byte, error) {
			return p.render(r.output, loss, func(t *terminal.Table) { lossTable(t, loss) })
		},
	}
	if r.output == outputJSON {
		run.Out = jsonMessages{p.out}
	}
	return offlineError(run.Run(ctx))
}

// console is the program's streams for package waltool. answer, if not "", answers its question.
func (p *program) console(answer string) waltool.Console {
	return waltool.Console{
		Out: p.out, Err: p.err, Confirm: func(gateway string) error { return p.confirm(answer, gateway) },
	}
}

// confirm asks for the gateway's name, unless a flag has given the answer.
func (p *program) confirm(answer, gateway string) error {
	if answer == "" {
		fmt.Fprintf(p.err, "type the gateway's name, %s, to go on: ", gateway)
		line, _ := bufio.NewReader(p.in).ReadString('\n')
		answer = strings.TrimSpace(line)
	}
	if answer != gateway {
		return fmt.Errorf("%w: the gateway is %q, not %q", errNotConfirmed, gateway, answer)
	}
	return nil
}
