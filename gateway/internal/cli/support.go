package cli

import (
	"errors"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/inspect/display"
	"forebay/gateway/internal/inspect/support"
	"forebay/gateway/internal/inspect/support/gather"
	"forebay/internal/base/terminal"
)

func (p *program) supportCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "support",
		Short: "Collect diagnostics for a bug report",
		Long: `Collects the information that a maintainer needs to diagnose a problem. The
result is a local file that contains no secrets or record contents, and nothing
is uploaded.`,
		Example: `  # Write a support bundle to the current directory
  forebay support bundle`,
	}
	return group(c, p.supportBundleCommand())
}

// bundleFlags are the flags of support bundle.
type bundleFlags struct {
	remote
	config, dataDir, log string
}

func (p *program) supportBundleCommand() *cobra.Command {
	var f bundleFlags
	c := &cobra.Command{
		Use:   "bundle [FILE]",
		Short: "Write diagnostics from all nodes to a new .tar.gz file",
		Long: `Collects diagnostics from every node of the gateway into a new .tar.gz file:
status, configuration, recent log output, metrics, batches, gaps, stack traces
and file names. One address is enough, because that node queries the others. If
node.token is set, the command requires the token. If FILE is -, the bundle is
written to stdout and the summary to stderr.

If a node is down, run the command on its machine with --config, and provide the
node's log output with --log. With --config, the address and the token are read
from the configuration file.

The bundle contains no secrets or record contents, but it does contain names,
paths, addresses and mappings. Nothing is uploaded, so you can review the bundle
before you share it.`,
		Example: `  # Write a bundle to the current directory
  forebay support bundle

  # Collect a bundle from a Kubernetes pod
  kubectl exec forebay-0 -- forebay support bundle - >bundle.tar.gz

  # Collect a bundle for a node that is down, including its log output
  journalctl -u forebay -o cat | forebay support bundle -c /etc/forebay/forebay.toml --log -`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) > 1 {
				return wrongArguments(c, "at most one FILE")
			}
			if len(args) == 1 && args[0] == "-" && terminal.IsTerminal(p.rawOut) {
				return errors.New("cannot write a binary bundle to a terminal: redirect stdout with >bundle.tar.gz, and run docker exec or kubectl exec without -t")
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			from, err := f.sources(p, c)
			if err != nil {
				return err
			}
			b, err := gather.Bundle(c.Context(), from)
			if err != nil {
				return err
			}
			folder := "forebay-support-" + b.Made.Format("20060102-150405")
			path := append(args, folder+".tar.gz")[0]
			summary, where := p.out, path
			if path == "-" {
				summary, where = p.err, "to stdout"
				err = b.Write(p.rawOut, folder)
			} else {
				err = b.WriteFile(path, folder)
			}
			if err != nil {
				return err
			}
			result := struct {
				File string `json:"file"`
				support.Manifest
			}{path, b.Manifest}
			return f.output.write(summary, result, func(t *terminal.Table) {
				t.Line("wrote %s: %s, with reports from %s", where, display.Count(len(b.Files), "file"), display.Count(len(b.Nodes), "running node"))
				for _, missing := range b.Missing {
					t.Line("not included: %s", missing)
				}
			})
		},
	}
	f.registerAddress(c)
	f.output.register(c)
	c.Flags().StringVarP(&f.config, "config", "c", "", "also collect from this configuration `FILE` and its data directory")
	c.Flags().StringVar(&f.dataDir, "data-dir", "", "also collect from the data directory `DIR`")
	c.Flags().StringVar(&f.log, "log", "", "also collect the node's log output from this `FILE`, or - for stdin")
	return c
}

// sources returns what the flags name. An invalid configuration is no error: the bundle notes it.
func (f *bundleFlags) sources(p *program, c *cobra.Command) (gather.Sources, error) {
	from := gather.Sources{
		DataDir: f.dataDir, Log: f.log, Stdin: p.in,
		Target: f.target, Addressed: c.Flags().Changed("addr"),
	}
	if f.config != "" {
		from.Config, from.Invalid = p.readConfig(f.config)
	}
	if from.Invalid != nil && !errors.Is(from.Invalid, config.ErrInvalid) {
		return from, from.Invalid
	}
	return from, nil
}
