package sinkbuild

import (
	"context"

	"forebay/gateway/internal/config"
	"forebay/internal/base/preflight"
	"forebay/internal/poison"
	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// Sink is a kind's value, with the description of what it can do.
type Sink struct {
	sinks.Sink
	Capabilities
}

// Capabilities has the optional parts of a sink. Each is nil or false if the sink lacks it. The rest
// of the gateway reads only this, and never asserts the type of a sink.
type Capabilities struct {
	// These take part in a delivery.
	Advancer                   sinks.Advancer
	Watcher                    sinks.Watcher
	LoopGuard                  sinks.LoopGuard
	OriginUser                 sinks.OriginUser
	Overlaps, TakesOpenBatches bool
	DryRunner                  poison.DryRunner

	// These tell whose a destination is.
	Claimant  sinks.Claimant
	Inspector sinks.Inspector
	Sharer    sinks.Sharer

	// These serve an adoption, a rewind and an audit.
	Adoptable    sinks.Adoptable
	Deduplicator sinks.Deduplicator
	Forgets      bool
	RepeatFinder sinks.RepeatFinder
	Repairable   Repairable
	Auditable    sinks.Auditable

	// These inform the operator.
	Previewer       sinks.Previewer
	Warner          sinks.Warner
	Notifier        sinks.Notifier
	UnstoredCounter sinks.UnstoredCounter
	NoticeKeeper    NoticeKeeper

	// These serve `forebay validate --connect`.
	Checker         preflight.Checker
	StoredPreviewer StoredPreviewer

	// Only SQL sinks have these.
	Proposer        sqlsink.Proposer
	ServerInspector sqlsink.Inspector
	Server          *sqlsink.ServerSink
}

// Repairable is the part of a sink that serves `forebay sinks rewind --apply`. The sink need not be
// open.
type Repairable interface {
	readback.TrialSource
	// Deleter is nil if the sink cannot delete rows by their offsets. Only an upsert can do without.
	Deleter() sinks.RowDeleter
	// Keeps says in whole sentences which stored values a rewind does not correct, or returns "".
	Keeps() string
}

// StoredPreviewer is the part of a sink that can try rows on the columns of its real table. The sink
// need not be open.
type StoredPreviewer interface {
	// PreviewStored changes nothing. ok is false if the table does not decide what the sink takes.
	PreviewStored(ctx context.Context) (preview sinks.Preview, ok bool)
}

// NoticeKeeper is the part of a Notifier whose destination has no place for what only records reveal.
// The log stores it instead, so that the notices survive a restart and a failover.
type NoticeKeeper interface {
	// NoticeState returns "" if there is nothing to store. Each change costs a log entry.
	NoticeState() string
	// RestoreNotices receives an earlier result of NoticeState, before the first delivery.
	RestoreNotices(state string)
}

// Describe finds the optional parts of a kind's value.
func Describe(sink sinks.Sink) *Sink {
	var c Capabilities
	c.Advancer, _ = sink.(sinks.Advancer)
	c.Watcher, _ = sink.(sinks.Watcher)
	c.LoopGuard, _ = sink.(sinks.LoopGuard)
	c.OriginUser, _ = sink.(sinks.OriginUser)
	_, c.Overlaps = sink.(sinks.Overlapper)
	_, c.TakesOpenBatches = sink.(sinks.OpenBatchTaker)
	c.DryRunner, _ = sink.(poison.DryRunner)
	c.Claimant, _ = sink.(sinks.Claimant)
	c.Inspector, _ = sink.(sinks.Inspector)
	c.Sharer, _ = sink.(sinks.Sharer)
	c.Adoptable, _ = sink.(sinks.Adoptable)
	c.Deduplicator, _ = sink.(sinks.Deduplicator)
	_, c.Forgets = sink.(sinks.Forgetter)
	c.RepeatFinder, _ = sink.(sinks.RepeatFinder)
	if table, ok := sink.(Repairable); ok && (table.Deleter() != nil || table.Mode() == readback.Replaces) {
		c.Repairable = table
	}
	c.Auditable, _ = sink.(sinks.Auditable)
	c.Previewer, _ = sink.(sinks.Previewer)
	c.Warner, _ = sink.(sinks.Warner)
	c.Notifier, _ = sink.(sinks.Notifier)
	c.UnstoredCounter, _ = sink.(sinks.UnstoredCounter)
	c.NoticeKeeper, _ = sink.(NoticeKeeper)
	c.Checker, _ = sink.(preflight.Checker)
	c.StoredPreviewer, _ = sink.(StoredPreviewer)
	c.Proposer, _ = sink.(sqlsink.Proposer)
	c.ServerInspector, _ = sink.(sqlsink.Inspector)
	if server, ok := sink.(sqlsink.ServerSink); ok {
		c.Server = &server
	}
	return &Sink{sink, c}
}

// Rewindable tells whether the destination can take a batch a second time.
func (c *Capabilities) Rewindable(exactlyOnce bool) bool {
	return c.Forgets || (c.Claimant == nil && !exactlyOnce)
}

// WritesTopics tells whether a sink writes to Kafka. Its settings say so before it is built.
func WritesTopics(c *config.Sink) bool {
	_, writes := c.Settings().(sinks.TopicSettings)
	return writes
}

// SoftDeleteColumn returns the flag that a sink's deletes set, or "" if they remove their rows.
func SoftDeleteColumn(c *config.Sink) string {
	if settings, ok := c.Settings().(interface{ SoftDeleteColumn() string }); ok {
		return settings.SoftDeleteColumn()
	}
	return ""
}

// UpdateRules returns those of [sinks.UpdateSettings]. ok is false for a kind that has none.
func UpdateRules(c *config.Sink) (rules map[string]string, ok bool) {
	settings, ok := c.Settings().(sinks.UpdateSettings)
	if !ok {
		return nil, false
	}
	return settings.UpdateRules(), true
}
