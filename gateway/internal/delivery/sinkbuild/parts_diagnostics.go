package sinkbuild

import (
	"context"

	"forebay/internal/base/preflight"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// Diagnostics has the parts of a sink that inform the operator. A field is nil, and a method
// reports nothing, if the sink lacks the part.
type Diagnostics struct {
	Previewer sinks.Previewer
	// Checker serves `forebay validate --connect`.
	Checker preflight.Checker
	// Keeper saves the notices of a sink whose destination cannot store them.
	Keeper NoticeKeeper
	// SQL is a part of every SQL sink, and Server of those for a database server.
	SQL    sqlsink.Proposer
	Server SQLServer

	warner   sinks.Warner
	notifier sinks.Notifier
	unstored sinks.UnstoredCounter
}

// SQLServer is what [sqlsink.ServerSink] tells about its database server.
type SQLServer interface {
	sqlsink.Inspector
	HostsAndDatabase() (hosts []string, database string)
	KeepInspecting(sizeNow func() sqlsink.BatchSize)
	UsePools(*sqlsink.Pools)
	ConnectionLimits(context.Context) ([]sqlsink.ConnectionLimit, error)
	Setup(sqlsink.SetupOptions) (sqlsink.Script, error)
}

// NoticeKeeper is the part of a [sinks.Notifier] whose destination has no place for what only records
// reveal. The log stores that instead, so that the notices survive a restart and a failover.
type NoticeKeeper interface {
	// NoticeState returns "" if there is nothing to store. Each change costs a log entry.
	NoticeState() string
	// RestoreNotices receives an earlier result of NoticeState, before the first delivery.
	RestoreNotices(state string)
}

func diagnosticsOf(sink sinks.Sink) (d Diagnostics) {
	d.Previewer, _ = sink.(sinks.Previewer)
	d.Checker, _ = sink.(preflight.Checker)
	d.Keeper, _ = sink.(NoticeKeeper)
	d.SQL, _ = sink.(sqlsink.Proposer)
	d.Server, _ = sink.(SQLServer)
	d.warner, _ = sink.(sinks.Warner)
	d.notifier, _ = sink.(sinks.Notifier)
	d.unstored, _ = sink.(sinks.UnstoredCounter)
	return d
}

// Warnings is that of [sinks.Warner].
func (d *Diagnostics) Warnings() []string {
	if d.warner == nil {
		return nil
	}
	return d.warner.Warnings()
}

// Notices is that of [sinks.Notifier].
func (d *Diagnostics) Notices() []string {
	if d.notifier == nil {
		return nil
	}
	return d.notifier.Notices()
}

// UnstoredFields is that of [sinks.UnstoredCounter].
func (d *Diagnostics) UnstoredFields() int {
	if d.unstored == nil {
		return 0
	}
	return d.unstored.UnstoredFields()
}
