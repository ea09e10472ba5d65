package redrive

import (
	"context"
	"errors"
	"math"
	"strings"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/internal/selection"
	"forebay/replicate"
)

// laneScan reads the later records of one lane.
type laneScan struct {
	scan   *scan
	number uint32
	lane   *replicate.Lane
	// Batches below start are read only if they were cut after the earliest candidate's time.
	start uint64
	// The sink had delivered the batches below settled when they were read. Those from there to below
	// seen were read before their delivery, and are read again after it.
	settled, seen uint64
	// next has the offset below which each partition is settled.
	next map[positions.Partition]int64
	// letters is what the last reading of Kafka has left to the log.
	letters   openLetters
	lastTopic string

	// The following fields are refreshed in each round.
	sink       record.SinkState
	isReplaced func(id record.RecordID, at int64) bool
	// evidence is nil until a round needs it.
	evidence *evidence
}

func newLaneScan(s *scan, number uint32, lane *replicate.Lane) *laneScan {
	return &laneScan{
		scan: s, number: number, lane: lane, start: math.MaxUint64, settled: 1,
		next: map[positions.Partition]int64{}, isReplaced: backfill.ReplacedOffsets(lane),
	}
}

// origin says where a later record was read.
type origin struct {
	// seq is 0 for Kafka.
	seq           uint64
	cutAt         int64
	isUndelivered bool
}

// advance continues in Kafka whenever the log releases a batch before it was read.
func (l *laneScan) advance(ctx context.Context) error {
	for {
		if err := l.round(ctx); !errors.Is(err, record.ErrReleased) || ctx.Err() != nil {
			return err
		}
	}
}

func (l *laneScan) round(ctx context.Context) error {
	first := l.lane.FirstSeq()
	var isKnown bool
	if l.sink, isKnown = l.lane.Sink(l.scan.sink.Name); !isKnown {
		return nil
	}
	l.isReplaced, l.evidence = backfill.ReplacedOffsets(l.lane), nil
	if !l.sink.Detached && l.sink.Cursor < l.settled { // the sink was rewound
		l.settled, l.seen = l.sink.Cursor, l.sink.Cursor
	}
	if l.settled < first {
		if err := l.readReleased(ctx, first); err != nil {
			return err
		}
		l.settled = first
	}
	rules, err := destinations.SelectionRules(l.lane, l.sink.Name, l.scan.sink.Topics)
	if err != nil {
		return err
	}
	for b := range destinations.BatchesBetween(l.lane, l.settled, l.lane.LastSeq()+1) {
		seq := b.ID.Seq
		from := origin{seq: seq, cutAt: b.CutAt, isUndelivered: !l.sink.Detached && seq >= l.sink.Cursor}
		if l.settled < l.lane.FirstSeq() {
			return record.ErrReleased
		}
		mayFollow := seq >= l.start || b.CutAt >= l.scan.since
		if mayFollow && (!from.isUndelivered || seq >= l.seen) {
			if err := l.readBatch(ctx, rules.At(seq), from); err != nil {
				return err
			}
		}
		l.seen = max(l.seen, seq+1)
		if !from.isUndelivered {
			l.settled = seq + 1
		}
	}
	if l.settled < l.lane.FirstSeq() {
		return record.ErrReleased
	}
	return nil
}

func (l *laneScan) readBatch(ctx context.Context, selected selection.Selection, from origin) error {
	return selected.Read(ctx, topicLog{l.lane, l.scan.hasTopic}, func(item selection.Item) error {
		if !l.scan.hasTopic(item.Topic) {
			return nil
		}
		if err := l.observe(ctx, item.Record, from); err != nil {
			return err
		}
		if !item.Letter && !from.isUndelivered {
			l.next[l.placeOf(item.Record, from).partition()] = item.Offset + 1
		}
		return nil
	})
}

// topicLog skips the topics that cannot affect a candidate, so that their records are not decoded.
type topicLog struct {
	*replicate.Lane
	hasTopic func(string) bool
}

// ReadBatch implements [selection.Log].
func (t topicLog) ReadBatch(ctx context.Context, seq uint64, want func(string) bool, fn func(*record.Record) error) error {
	return t.Lane.ReadBatch(ctx, seq, func(topic string) bool { return t.hasTopic(topic) && (want == nil || want(topic)) }, fn)
}

// placeOf copies the topic's name, because the record's memory is reused.
func (l *laneScan) placeOf(rec *record.Record, from origin) *place {
	if l.lastTopic != rec.Topic {
		l.lastTopic = strings.Clone(rec.Topic)
	}
	id := record.RecordID{Topic: l.lastTopic, Partition: rec.Partition, Offset: rec.Offset}
	return &place{RecordID: id, timestamp: rec.Timestamp, isOffsetReused: from.cutAt != 0 && l.isReplaced(id, from.cutAt)}
}

// observe compares a record with the candidates.
func (l *laneScan) observe(ctx context.Context, rec *record.Record, from origin) error {
	s := l.scan
	if err := s.evaluate(ctx, rec); err != nil {
		return err
	}
	if !s.parked.mayBeAffected(&s.outcome) {
		return nil
	}
	e := &event{place: *l.placeOf(rec, from), batch: record.BatchID{Lane: l.number, Seq: from.seq}, outcome: &s.outcome, acceptance: undelivered}
	if from.isUndelivered {
		s.parked.observe(e)
		return nil
	}
	if l.evidence == nil {
		var err error
		if l.evidence, err = l.gatherEvidence(ctx); err != nil {
			return err
		}
	}
	var err error
	if e.acceptance, err = l.acceptanceOf(e, rec); err != nil {
		return err
	}
	if e.acceptance == omitted {
		if readback.IsTruncate(e.outcome) {
			s.parked.observeRefusedTruncate(e)
		}
		return nil
	}
	// An earlier mapping may have written a row for a record that the current one filters out.
	isRowless := len(s.outcome.Writes) == 0 && !emptiesTable(&s.outcome)
	if hasUnknownRows(&s.outcome) || (isRowless && l.evidence.hadOtherFilter(from.seq)) {
		s.parked.observeUnknown(e.place)
	}
	s.parked.observe(e)
	return nil
}

// acceptanceOf uses the log's list of refusals if it has one for the record's batch.
func (l *laneScan) acceptanceOf(e *event, rec *record.Record) (acceptance, error) {
	seq := e.batch.Seq
	if seq == 0 || seq < l.sink.Joined || l.sink.Detached {
		return l.evidence.infer(e, rec), nil
	}
	isRefused, isSure := l.lane.HasRefused(l.sink.Name, seq, e.RecordID)
	switch {
	case seq < l.lane.FirstSeq():
		return omitted, record.ErrReleased
	case isRefused:
		return omitted, nil
	case !isSure:
		return l.evidence.infer(e, rec), nil
	case l.evidence.hadOtherFilter(seq):
		return perhapsAccepted, nil
	}
	return accepted, nil
}
