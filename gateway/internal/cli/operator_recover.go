package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/base/hint"
	"forebay/internal/base/terminal"
)

func (p *program) recoverCommand() *cobra.Command {
	var (
		path, yes string
		has       sinkHas
		output    output
	)
	c := &cobra.Command{
		Use:   "recover",
		Short: "Rebuild a cluster from one node after losing the majority",
		Long: "Turns one stopped node into a single-node cluster. Use this command when half or\n" +
			"more of the cluster's disks are permanently lost, or when \"forebay wal repair\"\ntells you to. " +
			"Otherwise, if you can still start a majority of the nodes, do that\ninstead: " +
			"no data is lost, and \"forebay operator replace\" restores the other\nnodes.\n\n" +
			"If several disks remain, use the one with the most recent logs. The command\n" +
			"prints how far each lane's log extends and then asks for confirmation. It\nchanges nothing unless you confirm.\n\n" +
			"Log entries that existed only on the other nodes are lost. Their records are\n" +
			"consumed from Kafka again if Kafka still has them, but records that were\nreceived over HTTP cannot be recovered.\n\n" +
			"A sink may have received batches that this disk does not list as delivered. Such\n" +
			"a sink fails to start, and reports that it is \"ahead of the log\". Use --sink-has\n" +
			"NAME=BATCH, once for each lane, to record that the sink has received every batch\nup to and including BATCH. " +
			"Check the destination first, because if one of those\nbatches is missing, it will never be delivered.\n\n" +
			"Afterwards, never start another node of the old cluster with its old data\ndirectory.",
		Example: `  # Show what a recovery would lose, and ask for confirmation
  forebay operator recover -c forebay.toml

  # Also record the last batch that the sink orders received in each lane
  forebay operator recover -c forebay.toml --sink-has orders=0-42,orders=1-40`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error { return p.recoverNode(c.Context(), path, yes, has, output) },
	}
	configFlag(c, &path)
	output.register(c)
	has.register(c)
	c.Flags().StringVar(&yes, "yes-recover", "", "confirm without a prompt by giving the name of the `GATEWAY`, for scripts")
	return c
}

func (p *program) recoverNode(ctx context.Context, path, yes string, has sinkHas, output output) error {
	file, err := p.readConfig(path)
	if err != nil {
		return err
	}
	lanes, err := has.lanes()
	if err != nil {
		return err
	}
	run := waltool.Recover{
		Console: p.console(yes), Config: file, Has: lanes, OpenLog: openStoppedLog,
		Render: func(r *waltool.Recovery) ([]byte, error) {
			return p.render(output, r, func(t *terminal.Table) { recoveryTable(t, r) })
		},
	}
	if output == outputJSON {
		run.Out = jsonMessages{p.out}
	}
	if err := run.Run(ctx); err != nil {
		return offlineError(err)
	}
	fmt.Fprintf(p.err, "next: start this node (`forebay run -c %s`); then empty the other nodes' data directories and start those nodes, "+
		"which will copy the log from this one\n", hint.Word(path))
	return nil
}
