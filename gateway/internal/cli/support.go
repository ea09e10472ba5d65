package cli

import (
	"errors"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/inspect/support"
	"forebay/gateway/internal/inspect/support/gather"
	"forebay/internal/base/terminal"
)

func (p *program) supportCommand() *cobra.Command {
	return group("support", "Gather what a maintainer needs to find a fault", p.supportBundleCommand())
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
		Short: "Write the state of all nodes into a new .tar.gz, without secrets and records",
		Long: `Gathers from every node of the gateway: status, configuration, the newest lines of
its log, metrics, batches, gaps, stacks, and the names of its files. One address
is enough, because that node asks the others. It needs the token.
With - as FILE, the bundle goes to stdout, and the summary to stderr.

For a node that is down, run this on its machine with --config, and give its log
with --log. With --config, the address and the token are those of the file.

The bundle holds no secrets and no contents of records. It does hold names, paths,
addresses and mappings. Nothing is sent anywhere: read it before you pass it on.`,
		Example: `  forebay support bundle
  kubectl exec forebay-0 -- forebay support bundle - >bundle.tar.gz
  journalctl -u forebay -o cat | forebay support bundle -c /etc/forebay/forebay.toml --log -`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) > 1 {
				return wrongArguments(c, "one FILE at most")
			}
			if len(args) == 1 && args[0] == "-" && terminal.IsTerminal(p.rawOut) {
				return errors.New("stdout is a terminal, and a bundle is binary: add >bundle.tar.gz, and run docker exec or kubectl exec without -t")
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
				t.Line("wrote %s: %s, with reports of %s", where, count(len(b.Files), "file"), count(len(b.Nodes), "running node"))
				for _, missing := range b.Missing {
					t.Line("not in it: %s", missing)
				}
			})
		},
	}
	f.registerAddress(c)
	f.output.register(c)
	c.Flags().StringVarP(&f.config, "config", "c", "", "also read this configuration `FILE` and its data directory")
	c.Flags().StringVar(&f.dataDir, "data-dir", "", "also read this data directory, a `DIR`")
	c.Flags().StringVar(&f.log, "log", "", "also read the program's log from this `FILE`, or - for stdin")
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
