package cli

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/base/terminal"
)

func (p *program) operatorCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "operator",
		Short: "Manage cluster membership, leadership and recovery",
		Long: `These commands show and change the members of a cluster and the leaders of its
lanes, and recover a gateway that has lost disks. A lane is one replicated log,
with its own leader and its own share of the partitions.

You can send a command to any node, which forwards it if necessary. A change is
recorded before the command returns, and the cluster then completes it in the
background, even if the command has exited. Use --wait to wait until the change
is complete.

The recover, adopt and certificates commands work on local files, and do not
need a running node.`,
		Example: `  # Show the nodes, and the leader of each lane
  forebay operator peers

  # Add a node, and wait until it has caught up
  forebay operator add n4 10.0.0.4:8421 --wait`,
	}
	return group(c,
		p.peersCommand(), p.addCommand(), p.removeCommand(), p.replaceCommand(),
		p.transferCommand(), p.stepDownCommand(), p.recoverCommand(), p.adoptCommand(), p.certificatesCommand())
}

// clusterChange is a command that changes the cluster.
type clusterChange struct {
	use, short, long, example string
	args                      cobra.PositionalArgs
	change                    func(ctx context.Context, client *apiclient.Client, args []string) (api.Change, error)
	// goal is what --wait waits for. It is nil for a change that is done when it is answered.
	goal func(args []string) apiclient.Goal
}

func (p *program) clusterCommand(k clusterChange) *cobra.Command {
	var (
		r    remote
		wait bool
	)
	c := &cobra.Command{
		Use: k.use, Short: k.short, Long: k.long, Example: k.example, Args: k.args,
		RunE: func(c *cobra.Command, args []string) error {
			client := r.client()
			change := func() (api.Change, error) { return k.change(c.Context(), client, args) }
			var (
				done api.Change
				err  error
			)
			if wait {
				w := apiclient.Wait{Goal: k.goal(args), Progress: p.sayProgress, Accepted: p.sayWarning}
				done, err = client.ChangeAndAwait(c.Context(), change, w)
			} else if done, err = change(); err == nil {
				p.sayWarning(done)
			}
			if err != nil {
				return err
			}
			return r.output.write(p.out, done, func(t *terminal.Table) {
				t.Line("%s", terminal.Plain(done.Did))
				if wait {
					return
				}
				for _, next := range done.Then {
					t.Line("%s", terminal.Plain(next))
				}
				if k.goal != nil && len(done.Then) > 0 {
					t.Line("the change continues in the background; run `forebay operator peers` to see its progress")
				}
			})
		},
	}
	r.register(p, c)
	if k.goal != nil {
		c.Flags().BoolVar(&wait, "wait", false, "wait until the change is complete, and report progress on stderr")
	}
	return c
}

// sayProgress tells on stderr what --wait is waiting for.
func (p *program) sayProgress(text string) { fmt.Fprintln(p.err, terminal.Plain(text)) }

// sayWarning prints the warning of a change on stderr, if it has one.
func (p *program) sayWarning(done api.Change) {
	if done.Warning != "" {
		fmt.Fprintln(p.err, "warning: "+terminal.Plain(done.Warning))
	}
}

func (p *program) addCommand() *cobra.Command {
	return p.clusterCommand(clusterChange{
		use:   "add NODE ADDRESS",
		short: "Add a node to the cluster",
		long: `Adds a node to the cluster. The node receives a copy of every lane's log, and
becomes a voter in each lane once it has caught up. NODE is its node.id, and
ADDRESS is the address at which the other nodes can reach its cluster.listen.

You can start the new node before or after you run this command. Give it the
same configuration as the other nodes, with its own node.id and with
cluster.listen set.`,
		example: `  # Add node n4, and wait until it votes in every lane
  forebay operator add n4 10.0.0.4:8421 --wait`,
		args: exactly("NODE", "ADDRESS"),
		change: func(ctx context.Context, client *apiclient.Client, args []string) (api.Change, error) {
			return client.AddMember(ctx, args[0], args[1])
		},
		goal: func(args []string) apiclient.Goal { return apiclient.Goal{In: args[0]} },
	})
}

func (p *program) removeCommand() *cobra.Command {
	return p.clusterCommand(clusterChange{
		use:   "remove NODE",
		short: "Remove a node from the cluster",
		long: `Removes a node from the cluster, for example to make the cluster smaller. The
command fails if a lane would lose its majority without the node. To substitute
another node for it, use "forebay operator replace" instead.

If you want to add a removed node again later, empty its data directory first.`,
		example: `  # Remove node n3, and wait until it has left every lane
  forebay operator remove n3 --wait`,
		args: exactly("NODE"),
		change: func(ctx context.Context, client *apiclient.Client, args []string) (api.Change, error) {
			return client.RemoveMember(ctx, args[0])
		},
		goal: func(args []string) apiclient.Goal { return apiclient.Goal{Out: args[0]} },
	})
}

func (p *program) replaceCommand() *cobra.Command {
	return p.clusterCommand(clusterChange{
		use:   "replace OLD [NEW ADDRESS]",
		short: "Replace a node, or restore a node that has lost its disk",
		long: `With NEW and ADDRESS, replaces the node OLD with another node. NEW receives a
copy of the log and becomes a voter in every lane, and then OLD leaves the
cluster. ADDRESS is the address at which the other nodes can reach NEW.

With only OLD, the same node rejoins at the same address and receives the log
from the other nodes. Use this form when the node's data directory has been
lost.`,
		example: `  # Restore n3 after starting it with an empty data directory
  forebay operator replace n3 --wait

  # Replace n3 with the new node n4
  forebay operator replace n3 n4 10.0.0.4:8421 --wait`,
		args: func(c *cobra.Command, args []string) error {
			if len(args) != 1 && len(args) != 3 {
				return wrongArguments(c, "OLD, or OLD NEW ADDRESS")
			}
			return nil
		},
		change: func(ctx context.Context, client *apiclient.Client, args []string) (api.Change, error) {
			if len(args) == 3 {
				return client.ReplaceMember(ctx, args[0], args[1], args[2])
			}
			return client.ReplaceInPlace(ctx, args[0])
		},
		goal: func(args []string) apiclient.Goal {
			if len(args) == 1 || args[0] == args[1] {
				return apiclient.Goal{In: args[0]}
			}
			return apiclient.Goal{In: args[1], Out: args[0]}
		},
	})
}

func (p *program) transferCommand() *cobra.Command {
	return p.clusterCommand(clusterChange{
		use:   "transfer LANE [NODE]",
		short: "Transfer the leadership of a lane to another node",
		long: "Makes NODE the leader of a lane. The leader consumes the lane's partitions and\ndelivers its batches. " +
			"Leadership returns automatically to the lane's preferred\nnode once that node has been healthy for a few seconds. " +
			"To keep the load off a\nnode for longer, use \"forebay operator step-down\".\n\n" +
			"Without NODE, leadership moves to the lane's preferred node, or to another node\nif the preferred node is already the leader. " +
			"\"forebay operator peers\" shows the\nleader and the preferred node of each lane.",
		example: `  # Make n2 the leader of lane 0
  forebay operator transfer 0 n2

  # Return lane 1 to its preferred node
  forebay operator transfer 1`,
		args: func(c *cobra.Command, args []string) error {
			if len(args) < 1 || len(args) > 2 {
				return wrongArguments(c, "LANE, or LANE NODE")
			}
			return nil
		},
		change: func(ctx context.Context, client *apiclient.Client, args []string) (api.Change, error) {
			lane, err := strconv.ParseUint(args[0], 10, 32)
			if err != nil {
				return api.Change{}, usageError{fmt.Errorf("%q is not a valid lane number (see `forebay operator peers`)", args[0])}
			}
			return client.TransferLead(ctx, uint32(lane), append(args, "")[1])
		},
	})
}

func (p *program) stepDownCommand() *cobra.Command {
	return p.clusterCommand(clusterChange{
		use:   "step-down NODE",
		short: "Move all lane leadership away from a node for ten minutes",
		long: `Transfers every lane that NODE leads to other nodes. The node does not lead any
lane for the next ten minutes, unless no other node can. It remains a member of
the cluster. Use this command to take the load off a node temporarily without
restarting it.`,
		example: `  # Move all lanes away from node n1
  forebay operator step-down n1`,
		args: exactly("NODE"),
		change: func(ctx context.Context, client *apiclient.Client, args []string) (api.Change, error) {
			return client.StepDown(ctx, args[0])
		},
	})
}
