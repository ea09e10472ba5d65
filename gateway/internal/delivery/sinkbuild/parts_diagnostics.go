package sinkbuild

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/base/preflight"
	"forebay/internal/notice"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// Diagnostics has the parts of a sink that inform the operator. A field is nil, and a method
// reports nothing, if the sink lacks the part.
type Diagnostics struct {
	Previewer sinks.Previewer
	// Checker serves `forebay validate --connect`.
	Checker preflight.Checker
	// NoticeSet is never nil. It stays empty unless the sink is a [notice.Reporter].
	NoticeSet *notice.Set
	// SQL is a part of every SQL sink, and Server of those for a database server.
	SQL    sqlsink.Proposer
	Server SQLServer

	warner sinks.Warner
	// isBuiltIn is true for a [notice.Reporter], which a sink in another module cannot implement.
	isBuiltIn bool
	// A sink in another module reports its notices through these released interfaces.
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

func diagnosticsOf(sink sinks.Sink) (d Diagnostics) {
	d.Previewer, _ = sink.(sinks.Previewer)
	d.Checker, _ = sink.(preflight.Checker)
	d.NoticeSet = new(notice.Set)
	if reporter, ok := sink.(notice.Reporter); ok {
		d.NoticeSet, d.isBuiltIn = reporter.NoticeSet(), true
	}
	d.SQL, _ = sink.(sqlsink.Proposer)
	d.Server, _ = sink.(SQLServer)
	d.warner, _ = sink.(sinks.Warner)
	d.notifier, _ = sink.(sinks.Notifier)
	d.unstored, _ = sink.(sinks.UnstoredCounter)
	return d
}

// Warnings is that of [sinks.Warner]. A built-in sink recognizes made-up columns itself. For any other,
// the released interface promises to suppress the warnings that name one.
func (d *Diagnostics) Warnings(madeUp []sinks.Column) []string {
	if d.warner == nil {
		return nil
	}
	if d.isBuiltIn {
		return d.warner.Warnings()
	}
	return slices.DeleteFunc(slices.Clone(d.warner.Warnings()), func(warning string) bool {
		return slices.ContainsFunc(madeUp, func(c sinks.Column) bool { return strings.Contains(warning, fmt.Sprintf("column %q", c.Name)) })
	})
}

// Notices lists the sink's notices. A sink that embeds a built-in one may have both a set and further
// texts.
func (d *Diagnostics) Notices() []notice.Notice {
	if d.notifier == nil {
		return d.NoticeSet.List()
	}
	listed := d.NoticeSet.List()
	further := withoutListed(d.notifier.Notices(), listed)
	if len(further) > 0 { // the set may have changed between the two calls
		listed = d.NoticeSet.List()
		further = withoutListed(further, listed)
	}
	return append(listed, notice.FromTexts(further)...)
}

func withoutListed(texts []string, listed []notice.Notice) []string {
	known := notice.Texts(listed)
	return slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return slices.Contains(known, text) })
}

// UnstoredFields counts the fields that the sink reports as not stored.
func (d *Diagnostics) UnstoredFields() int {
	if d.unstored == nil {
		return d.NoticeSet.Count(notice.UnstoredField)
	}
	return d.unstored.UnstoredFields()
}
