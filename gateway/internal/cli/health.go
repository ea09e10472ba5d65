package cli

import (
	"github.com/spf13/cobra"

	"forebay/internal/api/apiclient"
)

func (p *program) healthCommand() *cobra.Command {
	var path string
	c := &cobra.Command{
		Use:   "health",
		Short: "Exit with 0 if the node of a configuration answers, and else with 1",
		Long: `Asks /-/healthy at the node.http of the configuration. It prints nothing if the
node answers. This is the health check of the container image, which has no curl.

A node is healthy while it answers, even without Kafka or the other nodes. To
learn whether it does its work, use forebay status --check.`,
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
