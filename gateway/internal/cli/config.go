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

// loadConfig reads a configuration. It runs all checks that touch nothing outside.
func (p *program) loadConfig(path string) (*config.File, error) {
	file, err := validate.Load(path, p.extra...)
	return file, configError(path, err)
}

// readConfig reads a configuration to learn its paths. It checks neither certificates nor sinks.
func (p *program) readConfig(path string) (*config.File, error) {
	file, err := config.Load(path, p.extra...)
	return file, configError(path, err)
}

// configError adds the exit code to an error from reading a configuration.
func configError(path string, err error) error {
	switch {
	case errors.Is(err, fs.ErrNotExist) && systemd.OwnSandbox().CheckReadable(path) == nil:
		return &exitError{exitBadConfig, fmt.Errorf("there is no configuration %s: name one with --config FILE", path)}
	case err != nil && !errors.Is(err, config.ErrInvalid):
		return &exitError{exitBadConfig, err}
	}
	return err
}

func configFlag(c *cobra.Command, path *string) {
	c.Flags().StringVarP(path, "config", "c", "forebay.toml", "the configuration `FILE`")
}

func (p *program) configCommand() *cobra.Command {
	return group("config", "Show the configuration, and change it while the gateway runs", p.configReloadCommand(), p.configHistoryCommand(), p.configShowCommand(), p.configExampleCommand(), p.configSchemaCommand())
}

func (p *program) configExampleCommand() *cobra.Command {
	var names []string
	for _, kind := range append(kinds.All(), p.extra...) {
		names = append(names, kind.Name)
	}
	var output textOutput
	c := &cobra.Command{
		Use:   "example [KIND]",
		Short: "A block to paste into a configuration, for one kind of sink; without KIND, the kinds",
		Args: func(c *cobra.Command, args []string) error {
			if len(args) > 1 {
				return wrongArguments(c, "one KIND at most")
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
			kind, found := config.FindKind(args[0], p.extra)
			if !found {
				return usageError{fmt.Errorf("this version has no kind of sink %q: it has %s", args[0], strings.Join(names, ", "))}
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
		Short: "The configuration with its defaults, secrets redacted: of a running node, or of a file with --config",
		Args:  exactly(),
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
	c.Flags().StringVarP(&path, "config", "c", "", "show this configuration `FILE`, and ask no node")
	return c
}

func (p *program) versionCommand() *cobra.Command {
	var output textOutput
	c := &cobra.Command{
		Use:   "version",
		Short: "The version of this program",
		Args:  exactly(),
		RunE: func(*cobra.Command, []string) error {
			facts := map[string]string{"version": release.Version, "go": runtime.Version(), "os": runtime.GOOS, "arch": runtime.GOARCH}
			return output.write(p.out, facts, "forebay %s (%s, %s/%s)\n", release.Version, runtime.Version(), runtime.GOOS, runtime.GOARCH)
		},
	}
	output.register(c)
	return c
}
