package api

import "forebay/internal/base/preflight"

import (
	"time"
)

// ReloadRequest is the optional request body of config/reload.
type ReloadRequest struct {
	// By is the operator's name to record in the history. The server appends the client's address.
	By string `json:"by,omitempty"`
	// DryRun validates the configuration files and lists the changes, without opening any
	// destination.
	DryRun bool `json:"dryRun,omitempty"`
}

// Reloaded is the response of config/reload.
type Reloaded struct {
	// Recorded is false for a dry run, and also if there was nothing to change.
	Recorded bool `json:"recorded"`
	DryRun   bool `json:"dryRun"`
	// Revision is the revision of the most recent reload. Fingerprint identifies the shared keys of
	// the configuration files.
	Revision    uint64      `json:"revision"`
	Fingerprint string      `json:"fingerprint"`
	Changes     []KeyChange `json:"changes"`
	// Nodes lists the nodes that have read their configuration files. Away lists the members that
	// did not respond.
	Nodes []NodeFile `json:"nodes"`
	Away  []string   `json:"away,omitempty"`
	// NotInForce lists the changes that have been committed but have not taken effect yet, for
	// example because a delivery is still in progress.
	NotInForce []string `json:"notInForce,omitempty"`
	// Warnings are the warnings that `forebay validate` reports for the configuration files.
	Warnings []string `json:"warnings,omitempty"`
	// Plan says what the changed receivers and sinks would do. Only a dry run with changes has it.
	Plan *preflight.Plan `json:"plan,omitempty"`
	// Limits lists the rate limits that still override the configuration files.
	Limits []RateLimit `json:"limits,omitempty"`
}

// NodeFile is the configuration file of a node.
type NodeFile struct {
	Node string `json:"node"`
	File string `json:"file"`
}

// KeyChange describes one changed key. Old and New use TOML syntax, and are "" if the key is
// absent. Secrets are redacted, and references are not resolved.
type KeyChange struct {
	Key string `json:"key"`
	Old string `json:"old"`
	New string `json:"new"`
	// Renewed is true if the key's displayed value is unchanged, but a secret or a file that the
	// key references has changed.
	Renewed bool `json:"renewed,omitempty"`
	// Nodes lists the nodes on which the key changed. It is omitted if the key changed on all
	// nodes.
	Nodes []string `json:"nodes,omitempty"`
}

// Kinds of ConfigEvent.
const (
	EventReload = "reload"
	EventLimit  = "limit"
	// EventAdopt is a node that has caught up with a reload. Who is that node.
	EventAdopt = "adopt"
	// EventMapping is a mapping that a restart or a resume has changed. It has no Who, and has the
	// Revision of the entry before it.
	EventMapping = "mapping"
)

// ConfigEvent is one entry of config/history. The log stores it in this form, without the batch
// IDs.
type ConfigEvent struct {
	Revision    uint64      `json:"revision"`
	Kind        string      `json:"kind"`
	At          time.Time   `json:"at"`
	Who         string      `json:"who"`
	Fingerprint string      `json:"fingerprint,omitempty"`
	Changes     []KeyChange `json:"changes,omitempty"`
	// More is the number of additional changes that were omitted because there were too many to
	// store.
	More int      `json:"more,omitempty"`
	Away []string `json:"away,omitempty"`
	// FirstBatches lists the first batch that each lane cut after a reload, such as "0-42,1-40". It
	// is omitted if the log has released one of those batches, or if a mapping changed.
	FirstBatches string `json:"firstBatches,omitempty"`
	// Mappings lists the sinks that have started to use a mapping from this change.
	Mappings []MappingChange `json:"mappings,omitempty"`
}

// ConfigStatus identifies the configuration that a node is running with.
type ConfigStatus struct {
	// Revision is the revision of the gateway's most recent reload, or 0 if there has been none.
	// Fingerprint identifies this node's configuration.
	Revision    uint64 `json:"revision"`
	Fingerprint string `json:"fingerprint"`
	// Away lists the nodes that have not applied that reload yet.
	Away   []string    `json:"away,omitempty"`
	Limits []RateLimit `json:"limits"`
	// Differing maps each node whose fingerprint differs from this node's to its fingerprint. It is
	// omitted around the time of a reload, and in a node's local view.
	Differing map[string]string `json:"differing,omitempty"`
}

// RateLimit overrides a receiver's maxRate. A rate of 0 means no limit. The log stores it in this
// form.
type RateLimit struct {
	Receiver string `json:"receiver"`
	MaxRate  int64  `json:"maxRate"`
	// FileRate is the rate in the responding node's configuration file.
	FileRate int64     `json:"fileRate"`
	Who      string    `json:"who"`
	Since    time.Time `json:"since"`
	// Until is null for a limit that applies until it is cleared.
	Until *time.Time `json:"until"`
}

// LimitRequest is the request body of receiver/limit. Set either MaxRate or Clear.
type LimitRequest struct {
	// Receiver may be omitted if the gateway has only one receiver.
	Receiver string `json:"receiver,omitempty"`
	MaxRate  *int64 `json:"maxRate,omitempty"`
	// ForSeconds is the duration of the limit. Omit it for a limit that applies until it is
	// cleared.
	ForSeconds float64 `json:"forSeconds,omitempty"`
	Clear      bool    `json:"clear,omitempty"`
	By         string  `json:"by,omitempty"`
}

// RateLimits is the response of receiver/limit. It lists all active limits.
type RateLimits struct {
	Limits []RateLimit `json:"limits"`
}
