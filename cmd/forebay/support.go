package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"forebay/internal/admin"
	"forebay/internal/config"
	"forebay/internal/node"
	"forebay/internal/repair/offline"
	"forebay/internal/support"
	"forebay/internal/terminal"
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

For a node that is down, run this on its machine with --config, and give its log
with --log. With --config, the address and the token are those of the file.

The bundle holds no secrets and no contents of records. It does hold names, paths,
addresses and mappings. Nothing is sent anywhere: read it before you pass it on.`,
		Example: `  forebay support bundle
  journalctl -u forebay -o cat | forebay support bundle -c /etc/forebay/forebay.toml --log -`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) > 1 {
				return wrongArguments(c, "one FILE at most")
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			b, err := p.gather(c, &f)
			if err != nil {
				return err
			}
			folder := "forebay-support-" + b.Made.Format("20060102-150405")
			path := append(args, folder+".tar.gz")[0]
			if err := writeBundle(b, path, folder); err != nil {
				return err
			}
			result := struct {
				File string `json:"file"`
				support.Manifest
			}{path, b.Manifest}
			return f.output.write(p.out, result, func(t *terminal.Table) {
				t.Line("wrote %s: %s, with reports of %s", path, count(len(b.Files), "file"), count(len(b.Nodes), "running node"))
				for _, missing := range b.Missing {
					t.Line("not in it: %s", missing)
				}
			})
		},
	}
	f.register(c)
	c.Flags().StringVarP(&f.config, "config", "c", "", "also read this configuration `FILE` and its data directory")
	c.Flags().StringVar(&f.dataDir, "data-dir", "", "also read this data directory, a `DIR`")
	c.Flags().StringVar(&f.log, "log", "", "also read the program's log from this `FILE`, or - for stdin")
	return c
}

// gather reads this machine's disk and asks the nodes. It fails only if it finds nothing at all.
func (p *program) gather(c *cobra.Command, f *bundleFlags) (*support.Bundle, error) {
	var (
		file    *config.File
		invalid error
	)
	if f.config != "" {
		if file, invalid = readConfig(f.config); invalid != nil && !errors.Is(invalid, config.ErrInvalid) {
			return nil, invalid
		}
	}
	scrub := config.Scrubber(file)
	b, disk := support.NewBundle(node.Version, scrub), support.NewReport("", scrub)
	if file != nil {
		f.dataDir = cmp.Or(f.dataDir, file.Node.DataDir)
	}
	if f.config != "" {
		addConfig(disk, file, invalid)
	}
	if f.dataDir != "" {
		addDataDir(disk, f.dataDir)
	}
	if err := p.addLog(disk, f.log); err != nil {
		return nil, err
	}
	b.Add("disk", disk.SupportReport)
	if !c.Flags().Changed("addr") && (f.config != "" || f.dataDir != "") {
		// The default address may be that of another gateway on this machine.
		if f.target.Addresses = ""; file != nil {
			address, ca := file.Address()
			f.target = admin.Target{Addresses: address, CA: cmp.Or(f.target.CA, ca), Token: cmp.Or(string(file.Node.Token), f.target.Token)}
		}
		if f.target.Addresses == "" {
			b.Missing = append(b.Missing, "running nodes: none was asked: name one with --addr")
			return b, nil
		}
	}
	err := b.Ask(c.Context(), f.client())
	switch {
	case c.Context().Err() != nil:
		return nil, errors.New("interrupted: no bundle was written")
	case errors.Is(err, admin.ErrTarget):
		return nil, err
	case err != nil && len(b.Files) == 0:
		return nil, fmt.Errorf("%w\nno bundle was written; for a node that is down, run this on its machine with --config FILE", err)
	}
	return b, nil
}

// addConfig adds a configuration. Of an invalid one it adds only the places of the problems,
// because it is not known which parts of such a file are secret.
func addConfig(r *support.Report, file *config.File, invalid error) {
	var problems config.Problems
	if errors.As(invalid, &problems) {
		for _, problem := range problems {
			r.Lacks("config.toml", fmt.Errorf("line %d is not valid; forebay validate says why", problem.Line))
		}
		return
	}
	if invalid != nil {
		r.Lacks("config.toml", errors.New("it is not valid; forebay validate says why"))
		return
	}
	if text, err := file.Render(); err != nil {
		r.Lacks("config.toml", err)
	} else {
		r.Text("config.toml", text)
	}
}

// addDataDir adds what `wal ls` shows of each lane. The node may be running.
func addDataDir(r *support.Report, dir string) {
	r.JSON("system.json", node.DescribeSystem(dir), nil)
	r.Listing(dir)
	owner, err := node.OwnerOf(dir)
	r.JSON("owner.json", owner, err)
	lanes, _ := os.ReadDir(filepath.Join(dir, "lanes")) // the listing tells why there are none
	for _, entry := range lanes {
		name := "wal-" + entry.Name() + ".json"
		lane, err := offline.OpenLane(filepath.Join(dir, "lanes", entry.Name()))
		if err != nil {
			r.Lacks(name, err)
			continue
		}
		listing, err := offline.List(lane, offline.ListOptions{})
		r.JSON(name, listing, err)
		for _, damage := range lane.Reader.Damage() {
			r.Lacks(name, damage)
		}
	}
}

func (p *program) addLog(r *support.Report, path string) error {
	switch path {
	case "":
	case "-":
		r.Log("log.txt", p.in)
	default:
		log, err := os.Open(path)
		if err != nil {
			return fmt.Errorf("--log: %w", err)
		}
		defer log.Close()
		r.Log("log.txt", log)
	}
	return nil
}

// writeBundle writes a new file that only its owner may read.
func writeBundle(b *support.Bundle, path, folder string) error {
	out, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("%w: name a new file in a directory that you may write to", err)
	}
	if err := errors.Join(b.Write(out, folder), out.Close()); err != nil {
		return errors.Join(fmt.Errorf("writing %s: %w", path, err), os.Remove(path))
	}
	return nil
}
