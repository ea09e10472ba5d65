package sinks

import (
	"context"
	"io"
	"log/slog"
	"time"
)

// Kind describes a type of sink. Each built-in sink defines its Kind in kind.go, and package kinds
// lists all of them. DESIGN.md explains how to add a kind. A kind that is defined in another module
// is registered by passing it to gateway.Main.
type Kind struct {
	// Name is the name of the kind's table in the configuration file: [sinks.NAME.<Name>].
	Name string
	// Aliases are the names that other tools use for this kind. They are used only for suggestions
	// in error messages.
	Aliases []string
	// Guarantee is the strongest delivery guarantee that the kind supports. It is also the default.
	Guarantee Guarantee
	// Speculates is true if two attempts to deliver the same batch may run concurrently. The sink
	// must then implement [Overlapper].
	//
	// If both attempts omit the same records, settle may succeed for both, and the destination must
	// accept only one of them. Otherwise, settle fails for one of the attempts. As soon as one
	// attempt succeeds, the context of the other is canceled. The canceled attempt must not modify
	// the delivered batch when it cleans up.
	Speculates bool
	// TypedRows is true if the sink maps records with [ApplyAll], and writes either all rows of a
	// record or none. Only these kinds accept a mapping that uses "each".
	TypedRows bool
	// TakesRuns is true if the sink accepts a batch whose number is higher than the last cursor
	// that it received, as happens when consecutive batches are gathered into a run. Package
	// sinktest then tests that case. An exactly-once kind supports gathering only if it sets
	// TakesRuns.
	TakesRuns bool
	// OmitsEmptyBatches is true if the sink does not need the batches that contain no records of its
	// topics. Deliver and Advanced are then called for such a batch only about every five minutes.
	// The kind must set TakesRuns, and Open must store a mark that covers all batches below
	// [Identity.Next].
	OmitsEmptyBatches bool
	// CatchesUpInRuns is true if consumers cannot see where one batch ends and the next begins. A
	// sink that is behind then receives the waiting batches as one run, unless it is configured not
	// to. The kind must set TakesRuns, and must not set WritesFirst.
	CatchesUpInRuns bool
	// WritesFirst is true if the destination rejects individual records only in a request that also
	// stores the other records. The sink then calls settle after it has written, so consumers may
	// see a partial batch. Such a kind supports neither at-most-once delivery nor a mapping that
	// uses "each". Because the destination also stores the records of a [Trial], trials preserve
	// the order of each partition.
	WritesFirst bool
	// WantsLargeFiles is true if every delivery creates files, and many small files would incur
	// request charges or slow down queries. `forebay validate` then warns about a sink that does
	// not gather batches.
	WantsLargeFiles bool
	// GatherTime is the default value of gather.time. If it is 0, a sink gathers batches only when
	// it is configured to.
	GatherTime time.Duration
	// Defaults returns a new Settings value in which every key has its default.
	Defaults func() Settings
	// Example is a TOML block that configures one valid sink of this kind.
	Example string
}

// Settings holds a kind's table from the configuration file. It must be a pointer to a struct whose
// fields have toml tags, and DESIGN.md lists the supported field types.
//
// The configuration file is decoded on top of the defaults, and a key that is set to "" keeps its
// default. The struct must not be modified after decoding.
type Settings interface {
	// Validate reports every invalid setting, using a key relative to the kind's table. It must not
	// perform I/O, and is called by every command that reads the configuration.
	Validate(setup Setup, report Report)
	// Place describes where the destination is located. It must not perform I/O.
	Place() Place
	// Check finds the problems that require the compiled mapping or more expensive work, such as
	// SQL that does not compile. It must not modify anything or contact a server. It is called even
	// if Validate has reported problems, so that the user sees all problems at once.
	//
	// The returned error joins one [SettingError] for each problem. The returned destination must
	// equal the result of [Sink.Destination], or be empty if the settings do not determine it.
	Check(ctx context.Context, env Env) (destination string, err error)
	// New creates a sink for one lane. It must not access anything outside the process.
	New(env Env) (Sink, error)
}

// ColumnSettings is an optional interface for [Settings] whose keys refer to columns of the
// mapping.
type ColumnSettings interface {
	// NamedColumns returns the columns that the keys refer to. If the mapping does not compile,
	// Check receives a placeholder mapping with these columns.
	NamedColumns() []string
	// WithColumnsOf returns a copy of the settings in which the keys that change together with the
	// mapping are taken from other, which belongs to the same kind. `forebay sinks resume` reloads
	// those keys.
	WithColumnsOf(other Settings) Settings
}

// OverlapSettings is an optional interface for the [Settings] of a kind whose sink implements
// [Overlapper].
type OverlapSettings interface {
	// NoOverlap explains why these settings allow only one batch at a time, or returns "" if they
	// allow several. The explanation is embedded in a sentence, so it must not end with a period.
	NoOverlap() string
}

// RequestSettings is an optional interface for the [Settings] of a kind that sends parts of a batch
// concurrently.
type RequestSettings interface {
	// RequestsAtOnce returns the maximum number of concurrent requests in one lane. Each request
	// uses a file descriptor.
	RequestsAtOnce() int
}

// BrokerSettings is an optional interface for the [Settings] of a kind that connects to each of
// several servers.
type BrokerSettings interface {
	// ListedBrokers returns the number of servers that the settings list. Each server uses file
	// descriptors.
	ListedBrokers() int
}

// TopicSettings is an optional interface for the [Settings] of a kind that writes to Kafka.
type TopicSettings interface {
	// TopicsOn returns the topics that the settings and the mapping specify, or an empty list if
	// the sink uses none of the given brokers. A receiver that subscribes by pattern skips the
	// returned topics. The mapping may be nil.
	TopicsOn(brokers []string, mapping *Mapping) []string
}

// UpdateSettings is an optional interface for the [Settings] of a kind that combines a record with
// values that are already stored.
type UpdateSettings interface {
	// UpdateRules returns the update rule of each column. A change to these rules is treated as a
	// change to the mapping.
	UpdateRules() map[string]string
}

// DeleteSettings is an optional interface for the [Settings] of a kind that can delete rows.
type DeleteSettings interface {
	DeleteRules() DeleteRules
}

// DeleteRules specifies which records delete a row, and how the row is deleted. The gateway warns
// about a mapping that would filter those records out.
type DeleteRules struct {
	// OnNil is true if a tombstone deletes its row. OfEvents is true if a change event with a
	// delete operation may delete its row.
	OnNil, OfEvents bool
	// SoftDelete is the column that a delete sets, or empty if a delete removes the row. A change
	// to it is treated as a change to the mapping.
	SoftDelete string
	// ByArrival is true if a key's older record undoes a newer upsert or delete when it arrives later.
	// The gateway then warns about receivers that do not preserve the order of a key's records.
	ByArrival bool
}

// Setup contains the other parts of the configuration that [Settings.Validate] may depend on.
type Setup struct {
	// Mapping is the sink's mapping, or the zero value if the sink has none.
	Mapping Mapping
	// Delivery is the sink's configured guarantee, or 0 if the configured value is invalid.
	Delivery Guarantee
	// Brokers and Topics are the brokers and topics that a Kafka receiver consumes from. If there
	// are several Kafka receivers, Validate is called once for each.
	Brokers, Topics []string
	// Table is the name of that receiver's table in the configuration file, such as
	// "receiver.kafka".
	Table string
	// Cluster is true if another node may deliver a batch of this node's log.
	Cluster bool
	// OnlyPosts is true if all of the sink's records are received over HTTP.
	OnlyPosts bool
}

// Place describes where a destination is located. The zero value is suitable for a stream.
type Place struct {
	// Key is the configuration key that specifies the destination, such as "dir". Messages about
	// the destination refer to the line of that key.
	Key string
	// Path is the destination's path on this machine, or empty if the destination is a server. It
	// must be outside the data directory.
	Path string
	// Shared is true if all nodes reach the same destination, as they do when it is a server.
	// Exactly-once delivery in a cluster requires a shared destination.
	Shared bool
	// SharedIf is the clause that completes the advice "set shared = true if ...". Leave it empty
	// if the kind's destination is always shared.
	SharedIf string
}

// Env contains the dependencies that the node provides to a sink in addition to its settings.
type Env struct {
	// Mapper is the sink's compiled mapping, or nil if the sink has none. If the columns come from
	// a schema that has not been fetched yet, Mapper has placeholder columns instead. A sink that
	// is created with placeholder columns is never opened.
	Mapper Mapper
	// Logger already includes the sink's name as an attribute.
	Logger *slog.Logger
	// Stdout is the standard output of the process.
	Stdout io.Writer
	// Reread reloads a secret from its file. It may be nil, so sinks should call [Env.Secret]
	// instead.
	Reread func(key string) (Secret, bool)
	// Delivery is the sink's configured guarantee. It is 0 during Check.
	Delivery Guarantee
	// Neighbours is nil unless the settings return a TopicPattern. See [PatternSettings].
	Neighbours *Neighbours
	// Audited is true if the continuous audit reads the destination back, so a new table should
	// make that cheap.
	Audited bool
}

// Secret returns the current value of a secret. Call it every time the sink establishes a
// connection, so that a rotated secret takes effect. The key is relative to the kind's table, such
// as "sasl.password", and loaded is the value that was read at startup. Secret returns loaded if
// the secret did not come from a file, or if the file is currently unreadable.
func (e Env) Secret(key string, loaded Secret) string {
	if e.Reread != nil {
		if fresh, ok := e.Reread(key); ok {
			return string(fresh)
		}
	}
	return string(loaded)
}
