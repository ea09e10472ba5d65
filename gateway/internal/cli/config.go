package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/setup/validate"
	"forebay/internal/base/release"
	"forebay/internal/base/systemd"
	"forebay/sinks/kinds"
)

// builtInKinds returns the kinds of sink that are part of Forebay.
func builtInKinds() config.Kinds { return config.BuiltIn(kinds.All()...) }

// kinds returns the kinds of sink that a configuration may use.
func (p *program) kinds() config.Kinds { return builtInKinds().With(p.extra...) }

// loadConfig reads a configuration. It runs all checks that touch nothing outside.
func (p *program) loadConfig(path string) (*config.File, error) {
	file, err := validate.Load(path, p.kinds())
	return file, configError(path, err)
}

// readConfig reads a configuration to learn its paths. It checks neither certificates nor sinks.
func (p *program) readConfig(path string) (*config.File, error) {
	file, err := config.Load(path, p.kinds())
	return file, configError(path, err)
}

// configError adds the exit code to an error from reading a configuration.
func configError(path string, err error) error {
	switch {
	case errors.Is(err, fs.ErrNotExist) && systemd.OwnSandbox().CheckReadable(path) == nil:
		return &exitError{exitBadConfig, fmt.Errorf("configuration file %s does not exist: specify one with --config FILE", path)}
	case err != nil && !errors.Is(err, config.ErrInvalid):
		return &exitError{exitBadConfig, err}
	}
	return err
}

func configFlag(c *cobra.Command, path *string) {
	c.Flags().StringVarP(path, "config", "c", "forebay.toml", "path of the configuration `FILE`")
}

func (p *program) configCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "config",
		Short: "Show and reload the configuration",
		Long: `These commands show the active configuration and its history, and apply changes
to a running gateway. They also print sample sink configurations and a JSON
schema for editors. Only "config reload" changes anything.

To check a configuration file, use "forebay validate". Every key is described in
docs/reference/configuration.md.`,
		Example: `  # Show the configuration of a running node
  forebay config show

  # Apply the changes that you have made to the configuration file
  forebay config reload`,
	}
	return group(c, p.configReloadCommand(), p.configHistoryCommand(), p.configShowCommand(), p.configExampleCommand(), p.configSchemaCommand())
}

func (p *program) configExampleCommand() *cobra.Command {
	names := p.kinds().Names()
	var output textOutput
	c := &cobra.Command{
		Use:   "example [KIND]",
		Short: "Print a sample configuration for a kind of sink",
		Long: `Prints a TOML block that configures one sink of the given KIND. To add a sink,
paste the block into your configuration file and adjust its values. Without
KIND, the command lists the available kinds. It needs no running node, and
changes nothing.`,
		Example: `  # List the kinds of sink
  forebay config example

  # Print a sample PostgreSQL sink
  forebay config example postgres`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) > 1 {
				return wrongArguments(c, "at most one KIND")
			}
			return nil
		},
		ValidArgsFunction: func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			if len(args) > 0 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return names, cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return output.write(p.out, names, "%s\n", strings.Join(names, "\n"))
			}
			kind, found := p.kinds().Find(args[0])
			if !found {
				return usageError{fmt.Errorf("unknown sink kind %q: this version supports %s", args[0], strings.Join(names, ", "))}
			}
			return output.writeTOML(p.out, strings.TrimSpace(kind.Example)+"\n")
		},
	}
	output.register(c)
	return c
}

func (p *program) configShowCommand() *cobra.Command {
	var (
		r      remote
		path   string
		output textOutput
	)
	c := &cobra.Command{
		Use:   "show",
		Short: "Print the configuration with defaults, and secrets redacted",
		Long: `Prints the active configuration of a running node, including default values,
with secrets redacted. Use it to see which settings are in effect. It changes
nothing.

With --config, the command prints that configuration file in the same form, and
does not contact a node.`,
		Example: `  # Show the active configuration of a node
  forebay config show --addr 127.0.0.1:8420

  # Show a configuration file with its defaults filled in
  forebay config show -c forebay.toml`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			text, err := func() (string, error) {
				if !c.Flags().Changed("config") {
					return r.client().Config(c.Context())
				}
				file, err := p.loadConfig(path)
				if err != nil {
					return "", err
				}
				return file.Render()
			}()
			if err == nil {
				err = output.writeTOML(p.out, text)
			}
			return err
		},
	}
	r.registerAddress(c)
	output.register(c)
	c.Flags().StringVarP(&path, "config", "c", "", "show this configuration `FILE` instead of querying a node")
	return c
}

func (p *program) versionCommand() *cobra.Command {
	var output textOutput
	c := &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Long: `Prints the version of this executable, the Go version that built it, and its
operating system and architecture. To see the version of a running node, use
"forebay status".`,
		Example: `  # Print the version
  forebay version

  # Print the same information as JSON
  forebay version -o json`,
		Args: exactly(),
		RunE: func(*cobra.Command, []string) error {
			facts := map[string]string{"version": release.Version, "go": runtime.Version(), "os": runtime.GOOS, "arch": runtime.GOARCH}
			return output.write(p.out, facts, "forebay %s (%s, %s/%s)\n", release.Version, runtime.Version(), runtime.GOOS, runtime.GOARCH)
		},
	}
	output.register(c)
	return c
}
