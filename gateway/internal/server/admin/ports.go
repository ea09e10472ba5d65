package admin

import (
	"context"
	"io/fs"
	"time"

	"forebay/internal/api"
	"forebay/internal/record"
)

// PageNode is what a [Node] with a web page implements in addition.
type PageNode interface{ Page() WebPage }

// WebPage is what the routes of the web page show. Its methods change nothing.
type WebPage interface {
	PageUpdates
	PageLists
	PageSinks
	// Files holds index.html, and the files that it loads.
	Files() fs.FS
}

// PageSinks describes the configured sinks, without secrets.
type PageSinks interface {
	Sinks() api.SinkSummaries
	Sink(ctx context.Context, name string) (api.SinkSetup, error)
	// Tables lists the tables whose name or sink match the query's words.
	Tables(ctx context.Context, q api.RowQuery) (api.TableRows, error)
}

// PageUpdates gives the page's live data, oldest update first. It is kept in memory only.
type PageUpdates interface {
	// Next waits for an update that is newer than number after, and returns it as one line of
	// JSON. All viewers share the bytes. It fails when ctx ends or the node stops.
	Next(ctx context.Context, after uint64) (number uint64, update []byte, err error)
	// Stopped is closed when the node stops serving the page.
	Stopped() <-chan struct{}
	// History returns the timelines of the last span of time. A sink of "" stands for all sinks.
	History(span time.Duration, sink string) api.History
}

// PageLists gives the page's tables, one page of rows per call. Rows may change between two calls.
type PageLists interface {
	// Partitions lists the partitions whose topic, number or state match the query's words.
	Partitions(ctx context.Context, q api.RowQuery) (api.PartitionRows, error)
	// Topics lists the topics whose name or sinks match the query's words.
	Topics(ctx context.Context, q api.RowQuery) (api.TopicRows, error)
	// Batches lists batches of all lanes. from is the Next of the page before, or empty.
	Batches(active bool, from []uint64) api.BatchRows
	// Batch describes one batch as its lane's leader knows it, or else as this node does.
	Batch(ctx context.Context, lane uint32, seq uint64) (api.Batch, error)
}

// Node is all that the server needs of its process.
type Node interface {
	Reporter
	SinkControl
	ParkedStore
	IntakeControl
}

// Reporter tells a node's state. Its methods change nothing and return soon.
type Reporter interface {
	// Ready lists the reasons why the node is not ready. The list is empty when it is.
	Ready() []string
	// Status tells what this node knows by itself.
	Status() api.Status
	// Batches lists cut batches, newest first. Their numbers are less than the argument before. If
	// that is 0, the list starts with the newest batch.
	Batches(lane uint32, before uint64, limit int) (api.BatchPage, error)
	// Config returns the configuration in force as TOML, with secrets redacted.
	Config() string
}

// SinkControl changes sinks. A change is durable in the log when its method returns nil.
// A change of all lanes takes one lane after the other, so after an error some may have it.
type SinkControl interface {
	// PauseSink pauses or resumes a sink. Resuming also retries a blocked or failed sink at once.
	PauseSink(ctx context.Context, name string, paused bool) error
	// AcceptMissing resumes a sink whose destination is empty or lacks delivered batches.
	// Those batches are given up when the sink opens next. Until then only the memory of each
	// lane's leader holds the acceptance.
	AcceptMissing(ctx context.Context, name string) error
	// RemoveSink forgets a sink in one lane. givesUpFrom must be the sink's cursor there.
	// A sink whose rewind waits for its resume needs acceptRepeats.
	RemoveSink(ctx context.Context, name string, givesUpFrom record.BatchID, acceptRepeats bool) error
}

// ParkedStore reads, discards and redrives parked records. A change is durable in the lane's log
// when its method returns nil. Concurrent changes take effect in the order of that log.
type ParkedStore interface {
	// ListParked lists the records in the order of their [Place], as the lanes' leaders know
	// them. It fails while there is no log to ask.
	ListParked(ctx context.Context, part api.Part) (api.List[api.Parked], error)
	// ParkedRecord reads one parked record from the log.
	ParkedRecord(ctx context.Context, lane uint32, id uint64) (record.Record, error)
	// DiscardParked forgets records of one lane.
	DiscardParked(ctx context.Context, lane uint32, ids []uint64) error
	// DiscardAllParked forgets a sink's records in one lane, or for "" those of all sinks.
	DiscardAllParked(ctx context.Context, lane uint32, sink string) (api.Discarded, error)
	// RedriveParked unparks records of one lane. A later batch carries each record to its sink.
	// For a sink that keeps rows by key it reads all later records first, which can take long.
	RedriveParked(ctx context.Context, r api.Redrive) (api.Redriven, error)
}

// IntakeControl resumes an intake that waits for an operator. A decision is durable in the log
// when its method returns nil. The intake goes on only after it is durable.
type IntakeControl interface {
	// ListGaps lists the gaps in the order of their [Place], as the lanes' leaders know them.
	// It fails while there is no log to ask.
	ListGaps(ctx context.Context, part api.Part) (api.List[api.Gap], error)
	// SkipGap lets a waiting partition go on, and records the gap. With preview, it only returns
	// the gap that it would record.
	SkipGap(ctx context.Context, topic string, partition int32, preview bool) (api.Gap, error)
	// AcceptCluster goes on with a Kafka cluster other than the one that the log's records
	// came from. The lanes accept one after the other, so after an error some may have accepted.
	AcceptCluster(ctx context.Context, id string) error
}

// ClusterNode is what a [Node] with [cluster] implements in addition. Any node answers for the
// whole cluster, and asks the others for what it does not know.
//
// A change fails with ErrNotLeader if it cannot be decided now, because a lane has no leader or
// a majority is away. It fails with ErrConflict if it is not allowed.
type ClusterNode interface {
	ClusterReporter
	Membership
	Leadership
}

// ClusterReporter tells the state of the whole cluster. Its methods change nothing.
type ClusterReporter interface {
	// Cluster lists the members and their replicas.
	Cluster(ctx context.Context) (api.Cluster, error)
	// Overview is Status with each lane as its leader reports it. If a leader does not answer,
	// the lane is as this node knows it, and its Problem gives the reason.
	Overview(ctx context.Context) api.Status
}

// Membership changes who belongs to the cluster. A method returns once the change is recorded,
// so no crash undoes it. The cluster then carries it out, and [Cluster] shows the progress.
type Membership interface {
	// AddMember adds a node. The node gets the log first, and a vote once it has caught up.
	AddMember(ctx context.Context, node, address string) (api.Change, error)
	// RemoveMember removes a node, unless [Cluster.Removable] refuses.
	RemoveMember(ctx context.Context, node string) (api.Change, error)
	// ReplaceMember gives the place of old to node, unless [Cluster.Replaceable] refuses.
	// The two ids are equal for a node that returns with an empty disk.
	ReplaceMember(ctx context.Context, old, node, address string) (api.Change, error)
}

// Leadership moves the lead of lanes. A method returns after the lead has moved. The choice is not
// stored, so the lead may move again at any time.
type Leadership interface {
	// TransferLead makes another node lead a lane. If to is "", that is the lane's preferred
	// node, or else any healthy one.
	TransferLead(ctx context.Context, lane uint32, to string) (api.Change, error)
	// StepDown moves all leads away from a node. The node takes none back for a while.
	StepDown(ctx context.Context, node string) (api.Change, error)
}
