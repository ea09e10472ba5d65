// Package mend repairs a lane's log from the copies on other nodes, and scans the log for silent
// corruption. It forwards all calls to internal/storage/repair/mend, which documents the contracts.
//
// Deprecated: A node repairs and scrubs its lanes automatically. This package remains for programs
// that were written against release 0.2.
package mend

import (
	"context"
	"time"

	"forebay/internal/storage/repair/mend"
)

type (
	// Config says which log to mend, and who can help.
	Config = mend.Config
	// Report is the result of Mend.
	Report = mend.Report
	// Error says why a log could not be repaired. Nothing was changed.
	Error = mend.Error
	// PeerError says why one node did not help.
	PeerError = mend.PeerError
	// Hub is the part of peer.Hub that this package uses.
	Hub = mend.Hub
	// Copy is this node's copy of a lane.
	Copy = mend.Copy
	// Copies returns a lane's copy, or false if there is none.
	Copies = mend.Copies
	// ScrubConfig says what is scrubbed.
	ScrubConfig = mend.ScrubConfig
	// RotError is the damage that a scrub found in a lane's log.
	RotError = mend.RotError
	// DifferentError says that an entry is whole on all nodes, but not the same.
	DifferentError = mend.DifferentError
)

// Mend repairs a damaged log with entries of other nodes. Nobody may have the log open.
func Mend(ctx context.Context, cfg Config) (Report, error) { return mend.Mend(ctx, cfg) }

// Serve lets other nodes read this node's copies until the hub is closed. A rate of 0 is no limit.
func Serve(hub Hub, copies Copies, bytesPerSecond int64) { mend.Serve(hub, copies, bytesPerSecond) }

// Scrub reads all finished segments of all lanes, round after round, until ctx ends.
func Scrub(ctx context.Context, cfg ScrubConfig) error { return mend.Scrub(ctx, cfg) }

// Quarantine moves a lane's directory to <data>/quarantine, and returns the new path. The node
// forgets its votes with it, so it must first take a new incarnation, durably.
func Quarantine(dir string, at time.Time) (string, error) { return mend.Quarantine(dir, at) }
