package cli

import (
	"github.com/spf13/cobra"

	"forebay/internal/api/apiclient"
)

func (p *program) healthCommand() *cobra.Command {
	var path string
	c := &cobra.Command{
		Use:   "health",
		Short: "Check whether a node responds (for container health checks)",
		Long: `Requests /-/healthy from the node.http address in the configuration file. If the
node responds, the command prints nothing and exits with 0. Otherwise it exits
with 1. The container image, which does not include curl, uses this command as
its health check.

A node is healthy as long as it responds, even if it cannot reach Kafka or the
other nodes. To check that it is consuming and delivering records, use
"forebay status --check".`,
		Example: `  # Check the node that runs with this configuration file
  forebay health -c /etc/forebay/forebay.toml`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			file, err := p.readConfig(path)
			if err == nil {
				err = apiclient.AskHealth(c.Context(), file.Node.HTTP, file.HTTPCertificate() != nil)
			}
			if err != nil {
				return &exitError{exitFailure, err} // Docker knows only 0 and 1
			}
			return nil
		},
	}
	configFlag(c, &path)
	return c
}
