// Package inforce stores the active configuration of a running node. This consists of the
// configuration file that the node started with, the most recent reload, and any mappings that were
// reread since then because a sink was resumed.
//
// Package node replaces the setup during a reload, and package control replaces a mapping when a
// sink is resumed. Both can be read from any goroutine.
package inforce

import (
	"cmp"
	"sync/atomic"

	"forebay/gateway/internal/cluster/reload"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
)

// Config is the configuration in force. Its methods are safe for concurrent use.
type Config struct {
	// First is the file that the node started with. Keys that a reload cannot change are read from it.
	First *config.File

	setup atomic.Pointer[Setup]
	// reloaded is the file of the setup, with the limits that override it.
	reloaded atomic.Pointer[config.File]
}

// File returns the configuration in force. Keys that a reload can change are read from it.
func (c *Config) File() *config.File { return cmp.Or(c.reloaded.Load(), c.First) }

// SetFile changes the result of File.
func (c *Config) SetFile(file *config.File) { c.reloaded.Store(file) }

// Reloaded tells whether SetFile has been called.
func (c *Config) Reloaded() bool { return c.reloaded.Load() != nil }

// Setup returns the setup in force.
func (c *Config) Setup() *Setup { return c.setup.Load() }

// SetSetup changes the result of Setup. Call it before SetFile, so that whoever sees the new file
// also sees the new setup.
func (c *Config) SetSetup(s *Setup) { c.setup.Store(s) }

// Setup is one configuration with what is built from it. A reload replaces it as a whole.
type Setup struct {
	*reload.Snapshot
	Destinations *destinations.Registry
	// Versions has an entry for each sink. An unchanged sink keeps its pointer through a reload.
	Versions map[string]*SinkVersion
	// AddedTo maps each sink that some reload has added to the configuration before that reload.
	AddedTo map[string]*reload.Snapshot
}

// SinkVersion is a sink's settings from one reload that changes them to the next.
type SinkVersion struct {
	First *config.Sink
	Remap atomic.Pointer[Remap]
}

// Remap is what the last resume of a sink found. It is never changed.
type Remap struct {
	// Settings are in force. The pointer changes only when they do.
	Settings *config.Sink
	// File is where a resume has found them. It is nil while they are those of the setup.
	File *config.File
	// Rejected says why the file's mapping was not accepted. It is nil if it was accepted. It names
	// only the first problem, because the status has room for one line.
	Rejected error
}

// GatewayMaxRate is the sum of the receivers' caps, or 0 if one has none.
func GatewayMaxRate(c *config.File) (sum float64) {
	for _, from := range c.Sources() {
		if from.MaxRate == 0 {
			return 0
		}
		sum += float64(from.MaxRate)
	}
	return sum
}
