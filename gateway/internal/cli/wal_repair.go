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
		Short: "Repair the damaged log of a stopped node",
		Long: `Repairs the log of a stopped node. By default, the command performs only the
repairs that lose no data:

  - It truncates a torn tail (an incomplete last write), as the next start
    would.
  - It completes a repair that was interrupted.
  - It rebuilds a missing or damaged stable.db, which stores Raft's term and
    vote. If other nodes vote on this log, it explains how to restore the node
    from them instead.
  - It rebuilds a missing or damaged node.json from its copy or from the log.

If it finds any other damage, it reports the damage and changes nothing. If you
have a copy of the log, try "forebay wal import" next, because an import loses
no data.

With --lose-acknowledged, the command plans how the log can continue without the
damaged entries. It prints what would be lost or repeated, saves that report
next to the log, and asks for confirmation. Nothing is deleted: everything that
is removed from the log is moved to quarantine/ in the lane's directory. The
command chooses the less costly of two repairs:

  - If no sink still needs the damaged entries or any earlier ones, the log is
    trimmed to start after the damage. Only delivered history is removed, so no
    record is lost or repeated.
  - Otherwise, the log is truncated before the damage, and Forebay consumes from
    Kafka again from that point. Records that Kafka no longer has are lost, and
    "forebay gaps list" shows them. Removed records that were received over HTTP
    are also lost. A sink that had already received the removed batches receives
    their records again under new batch numbers, so that it cannot mistake a new
    batch for one that it already has.

If the end of the log is unreadable, a sink may have received more batches than
the log lists. Such a sink fails to start, reports that it is
"ahead of the log", and identifies the batch. Use --sink-has NAME=BATCH to
record that the sink has received every batch up to and including BATCH. You can
combine this flag with --lose-acknowledged, or use it alone on an undamaged log.
If one of those batches is missing from the destination, it will never be
delivered.

If other nodes vote on this log, the command rejects these repairs, because
those nodes still have intact copies of the damaged entries. If this is the
cluster's last remaining disk, add --others-lost, and run
"forebay operator recover" afterwards.`,
		Example: `  # Perform the repairs that lose no data
  forebay wal repair -c forebay.toml

  # Remove damaged entries from lane 1, after reviewing what would be lost
  forebay wal repair -c forebay.toml --lane 1 --lose-acknowledged`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error { return p.repair(c.Context(), &r) },
	}
	r.at.register(c)
	r.output.register(c)
	c.Flags().BoolVar(&r.lose, "lose-acknowledged", false, "remove the damaged entries after confirmation, even if acknowledged records are lost")
	c.Flags().BoolVar(&r.othersLost, "others-lost", false, "confirm that all other nodes that vote on this log are permanently lost")
	r.has.register(c)
	c.Flags().StringVar(&r.yes, "yes-lose", "", "confirm without a prompt by giving the name of the `GATEWAY`, for scripts")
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
			return nil, usageError{fmt.Errorf("--sink-has specifies a batch of lane %d, but lane %d is selected: select the matching lane with --lane", k, r.at.lane)}
		}
	}
	return lanes[r.at.lane], err
}

// errNotConfirmed says that the operator did not confirm a change.
var errNotConfirmed = errors.New("not confirmed, so nothing was changed")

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
		fmt.Fprintf(p.err, "to confirm, type the gateway's name (%s): ", gateway)
		line, _ := bufio.NewReader(p.in).ReadString('\n')
		answer = strings.TrimSpace(line)
	}
	if answer != gateway {
		return fmt.Errorf("%w: expected the gateway name %q, but received %q", errNotConfirmed, gateway, answer)
	}
	return nil
}
