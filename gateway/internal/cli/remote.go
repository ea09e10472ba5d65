package cli

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/config"
	"forebay/internal/api/apiclient"
	"forebay/internal/base/terminal"
)

// remote holds the flags of every command that asks a running node.
type remote struct {
	target apiclient.Target
	// path is that of the node's configuration.
	path   string
	output output
}

func (r *remote) register(p *program, c *cobra.Command) {
	r.registerNode(p, c)
	r.output.register(c)
}

// registerNode adds the flags that find the node. Once the command runs, target follows them.
func (r *remote) registerNode(p *program, c *cobra.Command) {
	r.registerAddress(c)
	c.Flags().StringVarP(&r.path, "config", "c", "", "read the node's address, certificate and token from this configuration `FILE`")
	c.PreRunE = func(c *cobra.Command, _ []string) error {
		if !c.Flags().Changed("config") {
			return nil
		}
		return r.findInFile(p, c)
	}
}

func (r *remote) registerAddress(c *cobra.Command) {
	c.Flags().StringVar(&r.target.Addresses, "addr", cmp.Or(os.Getenv("FOREBAY_ADDR"), "127.0.0.1:8420"),
		"`ADDRESS` of a node's HTTP API, or a comma-separated list (env FOREBAY_ADDR)")
	c.Flags().StringVar(&r.target.CA, "ca", os.Getenv("FOREBAY_CA"), "use HTTPS, and trust the certificate authority in this `FILE` (env FOREBAY_CA)")
	r.target.Token = strings.TrimRight(os.Getenv("FOREBAY_TOKEN"), "\r\n") // as ${file:…} does
}

// findInFile takes the address, the certificate and the token from the node's file. Typed flags
// come first. FOREBAY_TOKEN serves if the file gives no token.
func (r *remote) findInFile(p *program, c *cobra.Command) error {
	node, err := config.LoadContact(r.path, p.kinds())
	if err != nil {
		return configError(r.path, err)
	}
	r.target.Token = cmp.Or(string(node.Token), r.target.Token)
	switch {
	case c.Flags().Changed("addr"):
		return nil
	case node.Address == "":
		return usageError{fmt.Errorf("cannot determine the node's address, because node.http in %s has no fixed port: specify the address with --addr", r.path)}
	case !c.Flags().Changed("ca"):
		r.target.CA = node.CA
	}
	r.target.Addresses = node.Address
	return nil
}

func (r *remote) client() *apiclient.Client { return apiclient.Connect(r.target) }

// done prints the result of a command that changed something.
func (r *remote) done(w io.Writer, data any, format string, args ...any) error {
	return r.output.write(w, data, func(t *terminal.Table) { t.Line(format, args...) })
}
