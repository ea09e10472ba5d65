package cli

import "github.com/spf13/cobra"

func (p *program) receiverCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "receiver",
		Short: "Limit a receiver's rate, or switch to another Kafka cluster",
		Long: `A receiver is a source of records: it consumes one Kafka cluster, or accepts
records over HTTP. These commands override a receiver's rate limit on a running
gateway, and confirm a move to a different Kafka cluster. To see the state of
each receiver, use "forebay status".`,
		Example: `  # Limit ingestion to 20000 records per second for one hour
  forebay receiver limit --max-rate 20000 --for 1h`,
	}
	return group(c, p.receiverLimitCommand(), p.acceptClusterCommand())
}

func (p *program) acceptClusterCommand() *cobra.Command {
	var r remote
	c := &cobra.Command{
		Use:   "accept-cluster ID",
		Short: "Resume consuming from a different Kafka cluster",
		Long: `Confirms that Forebay should consume from a different Kafka cluster than the one
that the records in its log came from.

If the gateway finds a different cluster at receiver.kafka.brokers, it stops
consuming because the address may be wrong, and reports the IDs of both
clusters. If the change is intentional, for example after a failover to a
standby cluster, run this command with the new cluster's ID.

A topic that has the same topic ID in the new cluster resumes at its previous
offsets. Any other topic starts at the consumer group's committed offsets in the
new cluster or, if there are none, at receiver.kafka.startFrom. Records that
were copied to the new cluster are delivered again, unless the group's offsets
in that cluster are already past them.`,
		Example: `  # Accept the new cluster, using the ID that "forebay status" reports
  forebay receiver accept-cluster MkU3OEVBNTcwNTJENDM2Qk`,
		Args: exactly("ID"),
		RunE: func(c *cobra.Command, args []string) error {
			if err := r.client().AcceptCluster(c.Context(), args[0]); err != nil {
				return err
			}
			return r.done(p.out, map[string]string{"cluster": args[0]}, "accepted Kafka cluster %s; consumption is resuming", args[0])
		},
	}
	r.register(p, c)
	return c
}
