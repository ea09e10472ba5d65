package sinks

import (
	"context"
	"io"
	"log/slog"
	"time"
)

// Kind describes one type of sink. Each sink's folder has one in kind.go, and package kinds lists
// them all. DESIGN.md says how to add one. Another module passes its own to gateway.Main.
type Kind struct {
	// Name is the name of the kind's table: [sinks.NAME.<Name>].
	Name string
	// Aliases are other tools' names for this kind. They serve only for advice in messages.
	Aliases []string
	// Guarantee is the strongest delivery that the kind can do. It is also the default.
	Guarantee Guarantee
	// Speculates is true if two attempts at one batch may run at once. The sink must then be an
	// [Overlapper]. Both attempts get past settle only if they leave out the same records, and the
	// destination then takes only one of them. Otherwise settle fails for one attempt. When one
	// attempt succeeds, the other's context ends. Its cleanup must not touch the delivered batch.
	Speculates bool
	// TypedRows is true if the kind calls [ApplyAll], and writes all rows of a record or none.
	// Only such a kind takes a mapping with "each".
	TypedRows bool
	// TakesRuns is true if a batch's number may lie above the cursor that the sink was told.
	// Package sinktest then tests that. An exactly-once kind can gather only with it.
	TakesRuns bool
	// WritesFirst is true if the destination rejects records only while it takes others. The sink
	// then settles after it has written, and a consumer may see a part of a batch. Such a kind
	// takes neither at-most-once nor a mapping with "each". Because its destination also stores
	// the records of a [Trial], trials preserve the order of each partition.
	WritesFirst bool
	// WantsLargeFiles is true if each delivery makes files that cost requests or slow down
	// queries. `forebay validate` then warns of a sink that does not gather.
	WantsLargeFiles bool
	// GatherTime is the default of gather.time. With 0, a sink gathers only if it is told to.
	GatherTime time.Duration
	// Defaults returns a new table that holds the default of each key.
	Defaults func() Settings
	// Example is a block of TOML that configures one valid sink of this kind.
	Example string
}

// Settings is a kind's table: a pointer to a struct whose fields have toml tags.
// The configuration decodes the file over the defaults. A key set to "" keeps its default.
// Nobody changes the struct afterwards. DESIGN.md lists the types that a field may have.
type Settings interface {
	// Validate reports each broken rule, by a key relative to the table. It does no I/O.
	// Every command that reads the configuration calls it.
	Validate(setup Setup, report Report)
	// Place says where the destination lies. It does no I/O.
	Place() Place
	// Check finds the problems that need the compiled mapping or real work, such as SQL that does
	// not compile. It changes nothing and contacts no server. It also runs after Validate has
	// found problems, so that a user sees all of them at once.
	//
	// The error joins a [SettingError] for each problem. The destination is that of
	// [Sink.Destination], or "" if the settings do not say it.
	Check(ctx context.Context, env Env) (destination string, err error)
	// New builds a sink for one lane. It touches nothing outside the process.
	New(env Env) (Sink, error)
}

// ColumnSettings is an optional part of Settings, for a table whose keys name columns of the
// mapping.
type ColumnSettings interface {
	// NamedColumns lists the columns that the keys name. If the mapping does not compile, Check
	// gets a placeholder mapping that has these columns.
	NamedColumns() []string
	// WithColumnsOf returns a copy of the settings. The keys that change with the mapping are
	// taken from other, which is of the same kind. `forebay sinks resume` rereads those keys.
	WithColumnsOf(other Settings) Settings
}

// OverlapSettings is an optional part of Settings, for a kind whose sink is an [Overlapper].
type OverlapSettings interface {
	// NoOverlap says why these settings allow only one batch at a time, or returns "".
	// The reason goes into the middle of a sentence, so it has no full stop.
	NoOverlap() string
}

// RequestSettings is an optional part of Settings, for a kind that sends parts of a batch side by
// side.
type RequestSettings interface {
	// RequestsAtOnce bounds the open requests of one lane. Each takes a file descriptor.
	RequestsAtOnce() int
}

// BrokerSettings is an optional part of Settings, for a kind that connects to each of several
// servers.
type BrokerSettings interface {
	// ListedBrokers counts those that the settings name. Each takes file descriptors.
	ListedBrokers() int
}

// TopicSettings is an optional part of Settings, for a kind that writes to Kafka.
type TopicSettings interface {
	// TopicsOn lists the topics that the settings and the mapping name. The list is empty unless
	// the sink uses one of the given brokers. A receiver's topic pattern skips the listed topics.
	// mapping may be nil.
	TopicsOn(brokers []string, mapping *Mapping) []string
}

// UpdateSettings is an optional part of Settings, for a kind that combines a record with stored
// values.
type UpdateSettings interface {
	// UpdateRules has the rule of each column. A change of them counts as one of the mapping.
	UpdateRules() map[string]string
}

// DeleteSettings is an optional part of Settings, for a kind that can delete rows.
type DeleteSettings interface {
	DeleteRules() DeleteRules
}

// DeleteRules say which records delete a row, and how. The gateway warns of a mapping that would
// leave those records out.
type DeleteRules struct {
	// OnNil is true if a tombstone deletes its row, and OfEvents if the delete of a change event may.
	OnNil, OfEvents bool
	// SoftDelete names the column that a delete sets, or is "" if a delete removes the row. A change of
	// it counts as a change of the mapping.
	SoftDelete string
}

// Setup holds the other parts of the configuration that a kind's rules may depend on.
type Setup struct {
	// Mapping is the sink's mapping. It is zero if the sink has none.
	Mapping Mapping
	// Delivery is the guarantee that the sink is configured for. It is 0 if the key is invalid.
	Delivery Guarantee
	// Brokers and Topics are those that the receiver reads from.
	Brokers, Topics []string
	// Table is that receiver's table in the configuration, such as "receiver.kafka".
	Table string
	// Cluster is true if another node may deliver a batch of this node's log.
	Cluster bool
	// OnlyPosts is true if all records of the sink come over HTTP.
	OnlyPosts bool
}

// Place says where a destination lies. The zero value suits a stream.
type Place struct {
	// Key is the key that names the destination, such as "dir". Messages point to its line.
	Key string
	// Path is the destination's path on this machine, or "" for a server.
	// It must lie outside the data directory.
	Path string
	// Shared is true if all nodes reach the same destination, as they do with a server.
	// Exactly-once in a cluster needs that.
	Shared bool
	// SharedIf completes the advice "set shared = true if ...". A kind that is always shared
	// leaves it empty.
	SharedIf string
}

// Env is what the node gives to a sink besides its table.
type Env struct {
	// Mapper is the sink's compiled mapping, or nil. Until a schema's columns are fetched, it has
	// made-up ones in their place. A sink that is built with those is never opened.
	Mapper Mapper
	// Logger already carries the sink's name.
	Logger *slog.Logger
	// Stdout is the standard output of the process.
	Stdout io.Writer
	// Reread reads a secret from its file again. It may be nil, so sinks use [Env.Secret].
	Reread func(key string) (Secret, bool)
	// Delivery is the guarantee that the sink is configured for, or 0 during Check.
	Delivery Guarantee
	// Neighbours is nil unless the settings have a TopicPattern. See [PatternSettings].
	Neighbours *Neighbours
}

// Secret returns the current value of a secret. A sink calls it whenever it makes a connection.
// The key is relative to the kind's table, such as "sasl.password". loaded is the value that was
// read at startup. Secret returns loaded if the secret did not come from a file, or if the file
// cannot be read now.
func (e Env) Secret(key string, loaded Secret) string {
	if e.Reread != nil {
		if fresh, ok := e.Reread(key); ok {
			return string(fresh)
		}
	}
	return string(loaded)
}
