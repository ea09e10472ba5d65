package backfill

import (
	"context"
	"time"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/api"
	"forebay/internal/record"
)

// nearShare says that a retention is near in its last quarter.
const nearShare = 4

// reserve is what lies between a sink and Kafka's retention at one moment.
type reserve struct {
	askedAt   time.Time
	at        positions.Offsets
	omissions Omissions
	extents   Extents
	// retentions is nil without the right DescribeConfigs.
	retentions Retentions
	// next and oldest hold the timestamps of the sink's next records, and of Kafka's oldest.
	next, oldest map[positions.Partition]int64
}

func askReserve(ctx context.Context, k *Kafka, at positions.Offsets, omissions Omissions) (*reserve, error) {
	extents, err := k.Extents(ctx, at)
	if err != nil {
		return nil, err
	}
	r := &reserve{askedAt: time.Now(), at: at, omissions: omissions, extents: extents}
	lacked := positions.Offsets{}
	for p, has := range extents {
		if next := max(at[p].Next, has.Oldest); next < has.End {
			lacked[p] = record.Position{Next: next}
		}
	}
	r.next = k.Timestamps(ctx, lacked)
	r.oldest = k.Timestamps(ctx, extents.trimmed())
	r.retentions, _ = k.Retentions(ctx, at) // keeps has an estimate
	return r, context.Cause(ctx)
}

// trimmed returns the oldest offsets of the partitions of which Kafka has deleted records.
func (e Extents) trimmed() positions.Offsets {
	oldest := positions.Offsets{}
	for p, has := range e {
		if has.Oldest > 0 {
			oldest[p] = record.Position{Next: has.Oldest}
		}
	}
	return oldest
}

// keeps returns how long Kafka keeps a partition's records, or 0. Where the settings do not tell,
// the age of the oldest record does, once Kafka has deleted any.
func (r *reserve) keeps(p positions.Partition) (_ time.Duration, estimated bool) {
	set, known := r.retentions[p.Topic]
	if r.oldest[p] <= 0 || (known && !set.BySize) {
		return set.Time, false
	}
	age := r.askedAt.Sub(time.UnixMilli(r.oldest[p]))
	if set.Time > 0 && set.Time < age {
		return set.Time, false
	}
	return age, true
}

// expired leaves out the log's gaps, which no sink gets.
func (r *reserve) expired(p positions.Partition) (offsets int64) {
	for from := r.at[p].Next; ; {
		lost, found := r.omissions.FirstRange(p, from, r.extents[p].Oldest)
		if !found {
			return offsets
		}
		offsets += lost.Last - lost.First + 1
		from = lost.Last + 1
	}
}

// show returns nil if the sink lacks nothing. A backfill from the oldest record begins without any
// margin, so the retention is near only if the sink is losing ground.
func (r *reserve) show(now time.Time, losing bool) (worst *api.BackfillRetention) {
	for p, has := range r.extents {
		if r.at[p].Next >= has.End {
			continue
		}
		own := &api.BackfillRetention{MarginOffsets: max(r.at[p].Next-has.Oldest, 0), Expired: r.expired(p)}
		if keeps, estimated := r.keeps(p); keeps > 0 && r.next[p] > 0 {
			margin := time.UnixMilli(r.next[p]).Add(keeps).Sub(now)
			own.MarginSeconds = new(max(margin, 0).Round(time.Second).Seconds())
			own.Estimated = estimated
			own.Near = losing && margin < keeps/nearShare
		}
		worst = worst.Plus(own)
	}
	return worst
}

// lateStart returns the time from which Kafka has all partitions, if it may have deleted records
// that a backfill from a time was to bring. Otherwise it returns nil.
func (r *reserve) lateStart(from time.Time, start positions.Offsets) *time.Time {
	var latest int64
	for p, timestamp := range r.oldest {
		if start[p].Next == r.extents[p].Oldest {
			latest = max(latest, timestamp)
		}
	}
	if from.IsZero() || latest <= from.UnixMilli() {
		return nil
	}
	return new(time.UnixMilli(latest).UTC())
}
