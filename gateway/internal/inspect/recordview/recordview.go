// Package recordview displays the records in a running node's log. It implements `forebay tail`,
// `forebay trace` with its search, and the web UI's views of the records in a batch or topic.
//
// It reads this node's copy of each lane, so it does not need a leader. It changes nothing, does
// not pin any data in the log, and keeps no state about its clients. Each call holds only one block
// and its response in memory. The caller is responsible for limiting the calls and for deciding who
// may view records. See gateway/DESIGN.md for the rationale.
package recordview

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/inspect/recordview/decoding"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/selection"
)

const (
	// firstRecords is how many records of a batch are shown.
	firstRecords = 10
	// glimpseBytes bounds each of them, and the record of a trace.
	glimpseBytes = 2 << 10
)

// Reader answers questions about records. It is safe for concurrent use.
type Reader struct {
	node        Node
	previews    previews
	lastCatalog atomic.Pointer[decoding.Catalog]
	// findTime is the constant of that name, except in tests.
	findTime time.Duration
}

// New makes a reader. Close it when the node stops.
func New(node Node) *Reader { return &Reader{node: node, findTime: findTime} }

// Close releases what the reader keeps of the sinks. Calls may still be running.
func (r *Reader) Close() { r.previews.close() }

// errEnough ends a read early. It never leaves the package.
var errEnough = errors.New("read limit reached")

// FirstRecords returns the first records of a batch that is cut.
func (r *Reader) FirstRecords(ctx context.Context, id record.BatchID, decode bool) (api.BatchRecords, error) {
	first := api.BatchRecords{Records: []api.SeenRecord{}}
	logs, err := r.node.Logs()
	if err != nil {
		return first, err
	}
	if int(id.Lane) >= len(logs) || id.Seq > logs[id.Lane].LastSeq() {
		return first, forward.Refuse(api.ErrNotFound, "batch %s has not been cut yet", short(id))
	}
	l := newLane(ctx, id.Lane, logs[id.Lane])
	v := r.viewer(decode)
	take := func(rec *record.Record) error {
		first.Records = append(first.Records, v.see(ctx, rec, id, glimpseBytes))
		if len(first.Records) == firstRecords {
			return errEnough
		}
		return nil
	}
	layout, kept := l.Layout(id.Seq)
	if kept {
		err = l.blocks(layout, 0, func(b block) error { return l.records(b, nil, take) })
	}
	for i := 0; i < len(layout.Parcels) && err == nil; i++ {
		err = l.letters(layout.Parcels[i], take)
	}
	switch {
	case !kept || id.Seq < l.FirstSeq():
		return first, fmt.Errorf("cannot read batch %s: %w", short(id), record.ErrReleased)
	case errors.Is(err, errEnough):
		return first, nil
	}
	return first, l.failure(err)
}

// selectionOf returns what a sink gets from a batch. settings is nil if the sink is not configured.
// A sink that gets only dead letters needs no special case, because the log always has its routes.
func selectionOf(l Log, sink string, settings *config.Sink, seq uint64) (selection.Selection, error) {
	var configured []string
	if settings != nil {
		configured = settings.Selectors()
	}
	rules, err := destinations.SelectionRules(l, sink, configured)
	return rules.At(seq), err
}

func short(id record.BatchID) string { return api.ShortBatch(id.String()) }
