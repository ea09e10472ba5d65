package recordview

import (
	"context"
	"slices"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/api"
	"forebay/internal/record"
)

// bypasses tells whether a backfill takes the place of a batch for a sink.
func bypasses(s record.SinkState, seq uint64) bool {
	return seq < s.Joined || (s.Detached && s.Joined == 0)
}

// fateInBackfill goes by offsets, because the numbers of chunks say nothing about the log's batches.
func (j *judge) fateInBackfill(ctx context.Context, s record.SinkState, rec *record.Record) (api.Fate, string) {
	p, err := backfill.Of(s)
	partition := positions.Partition{Topic: rec.Topic, Number: rec.Partition}
	logged, _ := j.log.Position(rec.Topic, rec.Partition)
	posted := logged.TopicID == record.PostedTopicID()
	pending := s.Detached && rec.Offset >= p.At[partition].Next
	earlier := posted || rec.Offset < p.Start[partition].Next
	gap, lacks := p.Gaps.Find(j.id)
	switch {
	case err != nil:
		return api.FateUnknown, api.OneLine(err)
	case !p.Gets()(rec.Topic):
		return api.FateNotRouted, "This topic is not routed to the sink."
	case slices.ContainsFunc(j.log.ParkedAs(j.id), func(r record.Parked) bool { return r.Sink == s.Name }):
		return api.FateRefused, "The sink had already parked the record, so its backfill skips it."
	case lacks:
		return api.FateDropped, "The sink's backfill skipped the record (" + string(gap.Reason) + "): see `forebay gaps list`."
	case pending && posted:
		return api.FateDropped, "The sink is detached, and cannot backfill this record because records received over HTTP are not in Kafka."
	case pending && destinations.ModeOf(j.log, s) != destinations.Backfilling:
		return api.FateWaiting, "The sink is detached. It will read the record from Kafka after you resume it."
	case pending:
		return api.FateWaiting, "The sink's backfill has not reached this offset yet."
	case earlier && p.Cause == backfill.NewSink:
		return api.FateBeforeStart, "The sink's backfill started after this offset."
	case earlier:
		return api.FateUnknown, "The log no longer records what the sink received before its backfill."
	case j.log.MayRepeat(j.id):
		return api.FateUnknown, "The sink's backfill has passed this offset, but the offset may have referred to a different record at the time."
	}
	fate, detail := j.delivered(ctx, s.Name, rec, p.Gaps.Unlisted == 0)
	return fate, "Delivered by a backfill from Kafka." + detail
}
