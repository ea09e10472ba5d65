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
		Short: "Make the certificates that identify the nodes of a cluster",
		Long: `Makes the files for cluster.tls. DIR gets the authority, ca.crt and ca.key. It
also gets NODE.crt and NODE.key for each NODE, which is a node.id.

If DIR has an authority already, that one signs. Use this to add nodes and to
renew certificates. Running nodes read new files by themselves.

Keep ca.key off the nodes: whoever has it can join the cluster.`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) < 2 {
				return wrongArguments(c, "DIR and the ids of the nodes")
			}
			return nil
		},
		RunE: func(_ *cobra.Command, args []string) error {
			if days < 1 {
				return usageError{errors.New("--days takes a number from 1 on")}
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
				"made in %s for %s; give each node its .crt and .key, and ca.crt\n", dir, strings.Join(nodes, ", "))
		},
	}
	c.Flags().IntVar(&days, "days", certs.DefaultDays, "how long the nodes' certificates are valid")
	output.register(c)
	return c
}
