package cli

import (
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"forebay/internal/base/certs"
)

func (p *program) certificatesCommand() *cobra.Command {
	var (
		days   int
		output textOutput
	)
	c := &cobra.Command{
		Use:   "certificates DIR NODE...",
		Short: "Create the TLS certificates for the nodes of a cluster",
		Long: `Creates the files that cluster.tls requires, with which the nodes authenticate
each other. The command writes a certificate authority (ca.crt and ca.key) to
DIR, along with NODE.crt and NODE.key for each NODE. Each NODE is a node.id. No
running node is contacted.

If DIR already contains a certificate authority, it signs the new certificates,
so you can run the command again to add nodes or to renew certificates. Running
nodes load replaced files automatically, without a restart.

Do not copy ca.key to the nodes, because anyone who has it can join the cluster.`,
		Example: `  # Create a CA and certificates for three nodes in the directory certs
  forebay operator certificates certs n1 n2 n3

  # Issue a one-year certificate for a fourth node, signed by the same CA
  forebay operator certificates certs n4 --days 365`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) < 2 {
				return wrongArguments(c, "DIR and at least one node ID")
			}
			return nil
		},
		RunE: func(_ *cobra.Command, args []string) error {
			if days < 1 {
				return usageError{errors.New("--days must be at least 1")}
			}
			dir, nodes := args[0], args[1:]
			err := certs.Make(dir, nodes, time.Duration(days)*24*time.Hour)
			if errors.Is(err, certs.ErrNodeID) {
				return usageError{err}
			}
			if err != nil {
				return err
			}
			return output.write(p.out, map[string]any{"dir": dir, "nodes": nodes},
				"created certificates in %s for %s; copy ca.crt and the node's own .crt and .key files to each node\n", dir, strings.Join(nodes, ", "))
		},
	}
	c.Flags().IntVar(&days, "days", certs.DefaultDays, "number of days for which the node certificates are valid")
	output.register(c)
	return c
}
