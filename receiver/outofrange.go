package receiver

import (
	"context"
	"fmt"
	"time"

	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
)

// truncationChecks is how often an offset must be found beyond the end to count as truncated.
const truncationChecks = 3

// outOfRange describes a partition whose next offset Kafka does not have. The receiver's lock
// guards it.
type outOfRange struct {
	kafkaconn.Range
	reason      record.AdvanceReason // AdvanceExpired or AdvanceTruncated
	next        int64                // the log's next offset
	first, last time.Time            // times of the first and the last check
	checks      int
}

// examine compares the log's offset with Kafka's range, and returns nil if it lies within. seen is
// the result of the previous check, or nil.
//
// An offset below the oldest is expired at once. An offset beyond the end is truncated only after
// three checks spread over wait. A newly elected broker may report an end that it is about to
// raise.
func examine(seen *outOfRange, next int64, in kafkaconn.Range, now time.Time, wait time.Duration) *outOfRange {
	found := outOfRange{Range: in, next: next, first: now, last: now, checks: 1}
	switch {
	case next < in.Oldest:
		found.reason = record.AdvanceExpired
	case next > in.End:
		found.reason = record.AdvanceTruncated
	default:
		return nil
	}
	if seen != nil && seen.reason == found.reason && seen.next == next {
		found.first, found.last, found.checks = seen.first, seen.last, seen.checks
		if now.Sub(seen.last) >= wait/truncationChecks {
			found.last = now
			found.checks++
		}
	}
	return &found
}

// certain reports whether the policy may be applied.
func (o *outOfRange) certain(wait time.Duration) bool {
	return o.reason == record.AdvanceExpired ||
		(o.checks >= truncationChecks && o.last.Sub(o.first) >= wait*(truncationChecks-1)/truncationChecks)
}

// resume returns the offset at which a policy resumes. A truncated partition always resumes at its
// end, because the log already has records with the earlier offsets.
func (o *outOfRange) resume(policy string) int64 {
	switch {
	case o.reason == record.AdvanceTruncated:
		return o.End
	case policy == Latest:
		return o.Latest
	}
	return o.Oldest
}

// advance returns the entry that applies a policy.
func (o *outOfRange) advance(p key, pos record.Position, policy string) record.Advance {
	return record.Advance{
		Topic: p.Topic, TopicID: pos.TopicID, Partition: p.Partition, Base: pos.Next,
		Next: o.resume(policy), Reason: o.reason,
	}
}

// detail explains the state to the operator. p must come from logKey.
func (o *outOfRange) detail(p key, certain bool) string {
	skip := skipCommand(p)
	switch {
	case o.reason == record.AdvanceExpired:
		return fmt.Sprintf("offset out of range: Kafka deleted offsets %d to %d before they were consumed, and now has offsets %d to %d. "+
			"Run %s to resume at offset %d and record the gap",
			o.next, o.Oldest-1, o.Oldest, o.End-1, skip, o.Oldest)
	case !certain:
		return fmt.Sprintf("offset out of range: the log expects offset %d next, but the partition ends at %d. "+
			"The receiver will check again before it treats the partition as truncated",
			o.next, o.End)
	default:
		return fmt.Sprintf("offset out of range: the log expects offset %d next, but the partition ends at %d. "+
			"Kafka has truncated the partition, as can happen in an unclean leader election. "+
			"Run %s to resume at offset %d and record the truncation. However, %s. To consume from an earlier offset, run %s",
			o.next, o.End, skip, o.End, truncationDoubt(o.End), setOffsetCommand(p))
	}
}

// truncationDoubt says what a truncated partition may pass over when it resumes at its end. Leader
// epochs have not shown where Kafka's new records begin, or there would have been a rewind.
func truncationDoubt(end int64) string {
	return fmt.Sprintf("Kafka may have written new records since the truncation, so records below offset %d may never have been consumed", end)
}

// applyPolicy compares each partition's next offset with Kafka's range. It advances those that are
// out of range if the policy allows that. It returns the others that are out of range.
func (r *Receiver) applyPolicy(
	ctx context.Context, k *kafkaconn.Client, present []key, ranges kafkaconn.Ranges,
) (map[key]*outOfRange, error) {
	r.mu.Lock()
	seen := r.excluded
	r.mu.Unlock()
	excluded := make(map[key]*outOfRange)
	var gaps []record.Advance
	for _, p := range present {
		pos, ok := r.offsetLog.Position(p.Topic, p.Partition)
		if !ok {
			return nil, fmt.Errorf("%w: the log has no position for %s, although its start offset was recorded",
				record.ErrRefused, p)
		}
		o := examine(seen[p], pos.Next, ranges[p], time.Now(), r.cfg.TruncationWait)
		if o == nil {
			continue
		}
		if r.cfg.OffsetOutOfRange == Pause || !o.certain(r.cfg.TruncationWait) {
			excluded[p] = o
			if seen[p] == nil {
				r.logger.Warn("offset out of range; not consuming the partition",
					"topic", p.Topic, "partition", p.Partition, "reason", o.reason.String(),
					"next", o.next, "oldest", o.Oldest, "end", o.End)
			}
			continue
		}
		gaps = append(gaps, o.advance(p, pos, r.cfg.OffsetOutOfRange))
	}
	return excluded, r.advancePast(ctx, k, gaps...)
}

// advancePast records gaps, and moves their partitions past them.
func (r *Receiver) advancePast(ctx context.Context, k *kafkaconn.Client, gaps ...record.Advance) error {
	ends := make(map[key]int64, len(gaps))
	for _, a := range gaps {
		if a.Next > a.Base {
			ends[key{Topic: a.Topic, Partition: a.Partition}] = a.Next
		}
	}
	epochs, err := r.epochsBefore(ctx, k, ends)
	if err != nil {
		return err
	}
	for _, a := range gaps {
		p := key{Topic: a.Topic, Partition: a.Partition}
		if err := r.advance(ctx, a, epochs[p]); err != nil {
			return fmt.Errorf("recording the gap in %s: %w", p, err)
		}
		r.reportGap(p, a)
		r.note(fmt.Sprintf("gap in %s (%s): moved from offset %d to offset %d", p, a.Reason, a.Base, a.Next))
		if a.Reason == record.AdvanceTruncated && a.Next > 0 {
			r.warnOfDoubt(p, truncationDoubt(a.Next))
		}
	}
	return nil
}

// reportGap counts and logs a recorded gap.
func (r *Receiver) reportGap(p key, a record.Advance) {
	reason := a.Reason.String()
	r.metrics.gaps.WithLabelValues(reason).Inc()
	r.metrics.skipped.WithLabelValues(reason).Add(float64(max(a.Next-a.Base, a.Base-a.Next)))
	r.logger.Warn("gap recorded",
		"topic", p.Topic, "partition", p.Partition, "reason", reason, "from", a.Base, "to", a.Next)
}
