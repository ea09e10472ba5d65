package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"forebay/internal/hint"
	"forebay/internal/repair/offline"
	"forebay/internal/terminal"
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
		Long: `For the day on which more than half of the disks are gone. While a majority can still be
started, start it instead: nothing is lost then, and 'forebay operator replace' mends the rest.

Of several disks that are left, take the one that knows most: this prints how far it knows the log of
each lane, and asks; answer nothing, and nothing is changed. What only the others had is gone from the log,
and is read from Kafka again where Kafka still has it. What came over HTTP is lost.

A sink may have batches that this disk knows, without knowing that they were delivered. It then refuses to start, "ahead of
the log". --sink-has NAME=BATCH tells the log that the sink has all up to BATCH, once for each lane. A BATCH that
it does not have is lost to it.

No other node of the old cluster may be started again with its old data directory.`,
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
	file, err := readConfig(path)
	if err != nil {
		return err
	}
	lanes, err := has.lanes()
	if err != nil {
		return err
	}
	run := offline.Recover{
		Console: p.console(yes), Config: file, Has: lanes, OpenLog: openStoppedLog,
		Render: func(r *offline.Recovery) ([]byte, error) {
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
