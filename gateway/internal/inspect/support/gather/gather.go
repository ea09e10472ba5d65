// Package gather implements `forebay support bundle`. It reads this machine's disk and queries the
// running nodes. It changes nothing, so it is safe to use while a node is running.
//
// It is separate from package support to avoid an import cycle: it imports gateway/internal/node,
// which imports support.
package gather

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/inspect/support"
	"forebay/internal/api/apiclient"
	"forebay/internal/base/release"
)

// Sources says what a bundle is gathered from.
type Sources struct {
	// Config and Invalid are the results of config.Load. Both are nil if no file is named.
	Config  *config.File
	Invalid error
	// DataDir is a data directory to describe. The default is that of Config.
	DataDir string
	// Log is the file of the program's log, "-" for Stdin, or "" for none.
	Log   string
	Stdin io.Reader
	// Target names the nodes to ask. Addressed says that the operator has typed its addresses.
	Target    apiclient.Target
	Addressed bool
}

func (s *Sources) hasConfig() bool { return s.Config != nil || s.Invalid != nil }

// Bundle reads this machine's disk and asks the nodes. A node that does not answer is an error
// only if nothing else is found.
func Bundle(ctx context.Context, from Sources) (*support.Bundle, error) {
	scrub := config.Scrubber(from.Config)
	b, disk := support.NewBundle(release.Version, scrub), support.NewReport("", scrub)
	if from.Config != nil {
		from.DataDir = cmp.Or(from.DataDir, from.Config.Node.DataDir)
	}
	if from.hasConfig() {
		addConfig(disk, from.Config, from.Invalid)
	}
	if from.DataDir != "" {
		addDataDir(disk, from.DataDir)
	}
	if err := addLog(disk, from.Log, from.Stdin); err != nil {
		return nil, err
	}
	b.Add("disk", disk.SupportReport)
	target, known := from.target()
	if !known {
		b.Missing = append(b.Missing, "running nodes: no node was queried: specify one with --addr")
		return b, nil
	}
	err := b.Ask(ctx, apiclient.Connect(target))
	switch {
	case ctx.Err() != nil:
		return nil, errors.New("interrupted: no bundle was written")
	case errors.Is(err, apiclient.ErrTarget):
		return nil, err
	case err != nil && len(b.Files) == 0:
		return nil, fmt.Errorf("%w\nno bundle was written; if the node is down, run this command on its machine with --config FILE", err)
	}
	return b, nil
}

// target returns the nodes to ask, or false if none is known. With a configuration or a data
// directory it ignores the default address, which may be that of another gateway on this machine.
func (s *Sources) target() (apiclient.Target, bool) {
	if s.Addressed || (!s.hasConfig() && s.DataDir == "") {
		return s.Target, true
	}
	if s.Config == nil {
		return apiclient.Target{}, false
	}
	address, ca := s.Config.Address()
	token := cmp.Or(string(s.Config.Node.Token), s.Target.Token)
	return apiclient.Target{Addresses: address, CA: cmp.Or(s.Target.CA, ca), Token: token}, address != ""
}
