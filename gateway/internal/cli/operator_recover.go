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
		Short: "Make a cluster of one stopped node, when the others are lost for good",
		Long: `Use this when more than half of the disks are gone. If a majority can still be
started, start it instead. Nothing is lost then, and 'forebay operator replace'
restores the other nodes.

If several disks are left, take the one whose logs go furthest. The command
prints how far each lane's log goes, and then asks. It changes nothing unless
you confirm.

Entries that only the other nodes had are gone from the log. Their records are
read from Kafka again, if Kafka still has them. Their records that came over
HTTP are lost.

A sink may have batches that this disk does not list as delivered. It then
refuses to start, and says "ahead of the log". --sink-has NAME=BATCH tells the
log that the sink has all batches up to BATCH. Give it once for each lane. If
the sink lacks one of these batches, it will never get it.

No other node of the old cluster may be started again with its old data
directory.`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error { return p.recoverNode(c.Context(), path, yes, has, output) },
	}
	configFlag(c, &path)
	output.register(c)
	has.register(c)
	c.Flags().StringVar(&yes, "yes-recover", "", "answer the question with the `GATEWAY`'s name, for scripts")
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
	fmt.Fprintf(p.err, "next: start the node (`forebay run -c %s`); then empty the data directories "+
		"of the other nodes and start them: they get the log from this one\n", hint.Word(path))
	return nil
}
