package receiver

import (
	"context"
	"fmt"
	"time"

	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
)

// Skip lets a waiting partition go on. The gap is in the log when Skip returns. An expired
// partition resumes at Kafka's oldest record, and a truncated one at its end. A blocked partition
// resumes after the blocking record or batch.
//
// The error is ErrNotOutOfRange if there is nothing to skip, or if a truncation is not yet
// certain. After ErrNotYet, try again.
func (r *Receiver) Skip(ctx context.Context, topic string, partition int32) (record.Advance, error) {
	return r.skip(ctx, key{Topic: topic, Partition: partition}, false)
}

// PreviewSkip returns what Skip would skip, and changes nothing.
func (r *Receiver) PreviewSkip(ctx context.Context, topic string, partition int32) (record.Advance, error) {
	return r.skip(ctx, key{Topic: topic, Partition: partition}, true)
}

func (r *Receiver) skip(ctx context.Context, p key, preview bool) (record.Advance, error) {
	r.mu.Lock()
	seen, k, session, blocked := r.excluded[p], r.kafka, r.session, r.blockageOf(p)
	r.mu.Unlock()
	if seen == nil && blocked != nil {
		if preview {
			return record.Advance{
				Topic: p.Topic, TopicID: blocked.id, Partition: p.Partition, Base: blocked.offset,
				Next: blocked.last + 1, Reason: record.AdvanceSkipped,
			}, nil
		}
		a, err := r.skipBlockage(ctx, k, p, blocked)
		if err == nil {
			_, session = r.current() // a claim of any later session notices the skip itself
			r.rejoin(session, fmt.Sprintf("offsets of %s were skipped", p))
		}
		return a, err
	}
	if d := r.divergenceOf(p); seen == nil && d != nil {
		return record.Advance{}, fmt.Errorf("%s: %w: %s", p, ErrNotOutOfRange, d.detail(r.logKey(p)))
	}
	if seen == nil || k == nil {
		return record.Advance{}, fmt.Errorf("%s: %w", p, ErrNotOutOfRange)
	}
	ranges, err := r.ranges(ctx, k, []key{p})
	if err != nil {
		return record.Advance{}, err
	}
	in, answered := ranges[p]
	if !answered {
		return record.Advance{}, fmt.Errorf("%s has no leader, so nothing was skipped; retry when it has a leader", p)
	}
	pos, ok := r.offsetLog.Position(p.Topic, p.Partition)
	now := examine(seen, pos.Next, in, time.Now(), r.cfg.TruncationWait)
	if !ok || now == nil || !now.certain(r.cfg.TruncationWait) {
		return record.Advance{}, fmt.Errorf("%s: %w", p, ErrNotOutOfRange)
	}
	a := now.advance(p, pos, Earliest)
	if preview {
		return a, nil
	}
	if err := r.advancePast(ctx, k, a); err != nil {
		return record.Advance{}, err
	}
	r.rejoin(session, fmt.Sprintf("offsets of %s were skipped", p))
	return a, nil
}

// skipBlockage skips exactly the blocking offsets. Holes before them do not count as a gap.
func (r *Receiver) skipBlockage(ctx context.Context, client *kafkaconn.Client, k key, b *blockage) (record.Advance, error) {
	pos, ok := r.offsetLog.Position(k.Topic, k.Partition)
	if !ok || !b.applies(pos) {
		return record.Advance{}, fmt.Errorf("%s: %w", k, ErrNotOutOfRange)
	}
	if pos.Next < b.next {
		return record.Advance{}, fmt.Errorf("%s offset %d: %w", k, b.offset, ErrNotYet)
	}
	if client == nil {
		return record.Advance{}, fmt.Errorf("no broker is reachable, so nothing was skipped in %s", k)
	}
	// The header of a damaged batch may name a wrong epoch, or none.
	epochs, err := r.epochsBefore(ctx, client, map[key]int64{k: b.last + 1})
	if err != nil {
		return record.Advance{}, err
	}
	first := max(b.offset, pos.Next)
	a := record.Advance{
		Topic: k.Topic, TopicID: b.id, Partition: k.Partition, Base: pos.Next, Next: first,
		Reason: record.AdvanceControl,
	}
	if a.Base < a.Next {
		if err := r.advance(ctx, a, epochs[k]); err != nil {
			return a, fmt.Errorf("advancing past offsets without records before offset %d of %s: %w", b.offset, k, err)
		}
	}
	a.Base, a.Next, a.Reason = first, b.last+1, record.AdvanceSkipped
	if err := r.advance(ctx, a, epochs[k]); err != nil {
		return a, fmt.Errorf("recording the gap in %s: %w", k, err)
	}
	r.reportGap(k, a)
	r.note(fmt.Sprintf("gap in %s: skipped %s at %s: %s", k, b.describe(),
		time.Now().UTC().Format(time.RFC3339), b.why))
	r.countBlocked()
	return a, nil
}
