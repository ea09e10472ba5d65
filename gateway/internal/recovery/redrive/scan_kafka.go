package redrive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
)

// surveyWait bounds the questions to Kafka about one topic.
const surveyWait = 30 * time.Second

const deletedFromKafka = "neither the log nor Kafka still has all of them"

// readReleased reads from Kafka the later records that the log had before the batch first.
func (l *laneScan) readReleased(ctx context.Context, first uint64) (err error) {
	until, err := positions.Before(ctx, l.lane, first)
	if err != nil {
		return err
	}
	if l.evidence, err = l.gatherEvidence(ctx); err != nil {
		return err
	}
	// If the log has released a letter that an earlier reading has left to it, only the record in Kafka remains.
	if l.letters.redriven != l.evidence.letters.redriven || l.letters.firstSeq < first {
		clear(l.next)
	}
	l.letters = l.evidence.letters
	logSince, _ := l.lane.Reach()
	extents := map[string]backfill.Extents{}
	for _, p := range until.Partitions() {
		r := releasedRange{laneScan: l, partition: p, until: until[p], extents: extents}
		for _, c := range l.scan.parked.byTopic[p.Topic] {
			if !c.isObsolete() && r.mayFollow(c, logSince) {
				r.affected = append(r.affected, c)
			}
		}
		if err := r.read(ctx); err != nil {
			return err
		}
		l.next[p] = max(l.next[p], until[p].Next)
	}
	return nil
}

// releasedRange is the part of a partition that the log no longer has.
type releasedRange struct {
	*laneScan
	partition positions.Partition
	until     record.Position
	// affected has the candidates that a record of the range may follow.
	affected []*candidate
	// extents caches the results of survey, by topic.
	extents map[string]backfill.Extents
}

func (r *releasedRange) hasOffsetOf(c *candidate) bool {
	return c.partition() == r.partition && !c.isOffsetReused
}

// mayFollow takes the time from which the log has all batches.
func (r *releasedRange) mayFollow(c *candidate, logSince int64) bool {
	switch {
	case r.next[r.partition] >= r.until.Next, !c.hasKnownEffect():
		return false
	case r.hasOffsetOf(c):
		return c.Offset+1 < r.until.Next
	}
	return c.timestamp < logSince
}

func (r *releasedRange) doubt(reason string) {
	for _, c := range r.affected {
		c.noteDoubt(reason)
	}
}

// read returns only the errors that end the whole scan.
func (r *releasedRange) read(ctx context.Context) error {
	r.affected = slices.DeleteFunc(r.affected, func(c *candidate) bool {
		if c.isForeign {
			c.noteDoubt("the log has released some of them, and the sink does not receive their topic from Kafka")
		}
		return c.isForeign
	})
	if len(r.affected) == 0 {
		return nil
	}
	if r.until.TopicID == record.PostedTopicID() {
		r.doubt("they were received over HTTP, and the log has released some of them")
		return nil
	}
	err := r.scan.kafkaFailure
	if err == nil {
		err = r.readKafka(ctx)
	}
	if err == nil || ctx.Err() != nil || errors.Is(err, errNoEvaluator) {
		return err
	}
	r.doubt("the log has released some of them, and reading them from Kafka failed: " + clauseOf(err))
	return nil
}

// survey returns the extents of the topic's partitions, with the offsets at the time of its earliest
// candidate.
func (r *releasedRange) survey(ctx context.Context) (backfill.Extents, error) {
	topic := r.partition.Topic
	if known, found := r.extents[topic]; found {
		return known, nil
	}
	earliest := r.affected[0].timestamp
	for _, c := range r.scan.parked.byTopic[topic] {
		earliest = min(earliest, c.timestamp)
	}
	var at time.Time
	if earliest > 0 {
		at = time.UnixMilli(earliest)
	}
	ctx, cancel := context.WithTimeout(ctx, surveyWait)
	defer cancel()
	extents, err := r.scan.sink.Kafka.Survey(ctx, func(name string) bool { return name == topic }, at)
	r.extents[topic], r.scan.kafkaFailure = extents, err
	return extents, err
}

func (r *releasedRange) readKafka(ctx context.Context) error {
	extents, err := r.survey(ctx)
	if err != nil {
		return err
	}
	p := r.partition
	has, exists := extents[p]
	isRecreated := has.TopicID != r.until.TopicID && has.TopicID != (record.TopicID{}) && r.until.TopicID != (record.TopicID{})
	if !exists || isRecreated || has.End < r.until.Next {
		return fmt.Errorf("%v was deleted, recreated or truncated", p)
	}
	from := r.until.Next
	byOffset := map[int64]*candidate{}
	for _, c := range r.affected {
		if r.hasOffsetOf(c) {
			from, byOffset[c.Offset] = min(from, c.Offset), c
		} else {
			from = min(from, has.AtTime)
		}
	}
	settled := r.next[p]
	start := positions.Offsets{p: {TopicID: r.until.TopicID, Next: max(from, settled)}}
	feed := destinations.KafkaFeed{Kafka: r.scan.sink.Kafka, Omissions: r.evidence.omissions.OnlyGaps()}
	err = feed.Read(ctx, start, positions.Offsets{p: r.until}, func(rec *record.Record) error {
		if c := byOffset[rec.Offset]; c != nil {
			c.isInKafka = true
		}
		return r.observe(ctx, rec, origin{})
	})
	for _, c := range r.affected {
		var isIncomplete bool
		switch {
		case !r.hasOffsetOf(c):
			// Retention removes the records of a topic's partitions at about the same age.
			own, isSameTopic := extents[c.partition()]
			isRetained := isSameTopic && own.Oldest <= c.Offset
			isIncomplete = has.Oldest > settled && has.AtTime <= has.Oldest && !isRetained
		case c.Offset < settled:
			isIncomplete = has.Oldest > settled
		default: // both retention and compaction remove a record before the later ones of its key
			isIncomplete = !c.isInKafka
		}
		if isIncomplete && err == nil {
			c.noteDoubt(deletedFromKafka)
		}
	}
	return err
}
