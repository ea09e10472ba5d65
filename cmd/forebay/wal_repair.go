package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"forebay/internal/repair/offline"
	"forebay/internal/terminal"
)

func (p *program) walRepairCommand() *cobra.Command {
	var r repairFlags
	c := &cobra.Command{
		Use:   "repair",
		Short: "Cut off a torn tail; with --lose-acknowledged, go on without what is damaged (the node stopped)",
		Long: `Without flags: cuts off a torn tail, as the next start would, and ends a repair that was
interrupted. Raft's term and vote (stable.db), lost or damaged, are made anew where no other node votes on this log;
where others do, it says how they bring the node up again. A node.json that is lost or damaged is made anew
by its copy, or by the log. Other damage is told, and nothing is changed.

With --lose-acknowledged: works out how the log can go on, prints exactly what that costs, writes
it to a file beside the log, and asks. Nothing is deleted: all that is taken out of the log lies in
quarantine/ under the lane's directory. There are two ways, and it takes the one that costs least:

  - damage below everything that a sink still needs: the log then begins behind it. What goes
    is history; nothing is lost and nothing comes twice.
  - else the log is cut off in front of the damage, and Kafka is read again from there. What
    Kafka has not any more is lost, and 'forebay gaps list' shows it. Sinks that had
    batches from behind the cut get their records again, under new numbers: the old numbers are
    given up, so that no sink takes a new batch for one that it has. Records behind the cut that
    came over HTTP are lost.

Where the end of the log cannot be read, a sink may have more batches than the log can tell. It then refuses
to start, "ahead of the log", and names the batch. --sink-has NAME=BATCH tells the log that the sink has all up to BATCH:
with --lose-acknowledged, or alone on a log that is whole. A BATCH that the sink does not have is lost to it.

On a log on which other nodes vote all this is refused: they have what is damaged here. With --others-lost it goes on all
the same, for the last disk of a cluster, and 'forebay operator recover' has to follow.

A repair from a copy costs nothing: try 'forebay wal import' first.`,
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
func (r *repairFlags) told() (offline.SinkHas, error) {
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
	target, err := r.at.target()
	if err != nil {
		return err
	}
	has, err := r.told()
	if err != nil {
		return err
	}
	run := offline.Repair{
		Target: target, Console: p.console(r.yes), Lose: r.lose, OthersLost: r.othersLost, Has: has,
		OpenLog: openStoppedLog,
		Render: func(loss *offline.Loss) ([]byte, error) {
			return p.render(r.output, loss, func(t *terminal.Table) { lossTable(t, loss) })
		},
	}
	if r.output == outputJSON {
		run.Out = jsonMessages{p.out}
	}
	return offlineError(run.Run(ctx))
}

// console is the program's streams for package offline. answer, if not "", answers its question.
func (p *program) console(answer string) offline.Console {
	return offline.Console{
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
