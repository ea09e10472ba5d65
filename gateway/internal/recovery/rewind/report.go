package rewind

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/sinks"
)

// batchList names one batch of each lane, in the form that logpoint.Parse reads.
func batchList(lanes int, seq func(lane int) uint64) string {
	names := make([]string, lanes)
	for k := range names {
		names[k] = fmt.Sprintf("%d-%d", k, seq(k))
	}
	return strings.Join(names, ",")
}

func bySpan(a, b sinks.Span) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.First, b.First))
}

// redelivery joins what comes again in the lanes.
func redelivery(lanes []Answer) sinks.Redelivery {
	all := sinks.Redelivery{Whole: true, Complete: true}
	for _, l := range lanes {
		all.Spans, all.Topics = slices.Concat(all.Spans, l.Again.Spans, l.Letters), append(all.Topics, l.Again.Topics...)
		all.Unsure, all.Whole = cmp.Or(all.Unsure, l.Again.Unsure), all.Whole && l.Again.Whole
		all.Renumbered = all.Renumbered || l.Again.Renumbered
		all.Complete = all.Complete && l.Again.Complete
	}
	slices.SortFunc(all.Spans, bySpan)
	all.Spans = slices.Compact(all.Spans)
	slices.Sort(all.Topics)
	all.Topics = slices.Compact(all.Topics)
	all.Whole = all.Whole && len(sharersOf(lanes)) == 0
	return all
}

// report sums up the lanes.
func (s Sink) report(lanes []Answer, dryRun bool) api.SinkRewound {
	r := api.SinkRewound{
		Sink: s.Name, DryRun: dryRun, To: batchList(len(lanes), func(k int) uint64 { return lanes[k].From }),
		RoomBytes: lanes[0].RoomBytes, Next: "forebay sinks resume " + s.Name,
		Topics: lanes[0].Planned.Topics, Partitions: []api.RewoundPartition{}, Statements: []string{},
	}
	var spans []sinks.Span
	for _, l := range lanes {
		r.Batches, r.Records, r.Refused = r.Batches+l.Batches, r.Records+l.Records, r.Refused+l.Refused
		r.RoomBytes, spans = min(r.RoomBytes, l.RoomBytes), append(spans, l.Again.Spans...)
		if l.Kafka != nil {
			l.Kafka.addTo(&r)
		}
		if l.Planned.WithRefused {
			r.Retried += l.Retriable
			r.Refused -= l.Retriable
		} else {
			r.Retriable += l.Retriable
		}
		if since := time.UnixMilli(l.Since).UTC(); l.Batches > 0 && (r.Since == nil || since.Before(*r.Since)) {
			r.Since = &since
		}
	}
	slices.SortFunc(spans, bySpan)
	for _, span := range spans {
		r.Partitions = append(r.Partitions, api.RewoundPartition(span))
	}
	return r
}

func (k *KafkaRange) addTo(r *api.SinkRewound) {
	r.From = "oldest"
	if !k.From.IsZero() {
		r.From = k.From.Format(time.RFC3339Nano)
	}
	if !k.Expires.IsZero() && (r.Expires == nil || k.Expires.Before(*r.Expires)) {
		r.Expires = &k.Expires
	}
}

// warningsOf lists each warning of the lanes once.
func warningsOf(lanes []Answer) []string {
	all := []string{}
	for _, l := range lanes {
		for _, text := range l.Warnings {
			if !slices.Contains(all, text) {
				all = append(all, text)
			}
		}
	}
	if parked := staysParked(lanes); parked > 0 {
		all = append(all, fmt.Sprintf("%d parked records remain parked and will not be redelivered. Add --with-refused to deliver them in their original order.", parked))
	}
	return all
}

// Progress describes a sink's rewind for the status. It returns nil if none is under way.
func Progress(lane positions.Values, sink record.SinkState) *api.SinkRewind {
	r := destinations.RewindOf(lane, sink.Name)
	var repair string
	if r.Repair != "" {
		repair = r.Command
	}
	switch r.ModeOf(sink) {
	case destinations.Rewound:
		if r.Phase == destinations.Undoing {
			return &api.SinkRewind{State: api.RewindIncomplete, Next: "forebay sinks rewind " + sink.Name + " --undo"}
		}
		if r.Phase != destinations.Waiting {
			return &api.SinkRewind{State: api.RewindIncomplete, Next: r.Command}
		}
		return &api.SinkRewind{State: api.RewindWaiting, Batches: r.Until - r.To, Next: repair}
	case destinations.Replaying:
		return &api.SinkRewind{State: api.RewindResumed, Batches: r.Until - r.To, Done: sink.Cursor - r.To, Next: repair}
	}
	return nil
}
