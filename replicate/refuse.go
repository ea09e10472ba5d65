package replicate

import (
	"context"
	"errors"
	"fmt"
	"math"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// ErrParkedFull says that records cannot be parked because parked.maxBytes is reached. It lasts
// until parked records are discarded or the limit is raised.
var ErrParkedFull = errors.New("the size limit for parked records has been reached")

// Refuse records that a sink leaves records out of a batch. They are dropped if drop is set, and
// parked otherwise. It is an error if the batch does not hold one of them.
//
// Many refusals take several entries. After an error some of them may be recorded, and a second
// call records the rest.
func (t *Term) Refuse(ctx context.Context, sink string, seq uint64, drop bool, refusals []record.Refusal) error {
	refusals = t.notYetExcluded(sink, seq, refusals)
	if len(refusals) == 0 {
		return interrupted(ctx, t.ctx)
	}
	located, letters, err := t.locateAll(ctx, sink, seq, refusals)
	if err != nil {
		return err
	}
	if drop { // a drop needs no place in the log, so letters take the same entry
		for _, l := range letters {
			located = append(located, state.RefusedRecord{Refusal: record.Refusal{RecordID: l.RecordID, Reason: l.Reason}, Bytes: l.Bytes})
		}
		letters = nil
	} else if err := t.roomToPark(sink, located, letters); err != nil {
		return err
	}
	if len(located) > 0 {
		if err := t.propose(ctx, state.Refuse{Sink: sink, Term: t.number, Seq: seq, Drop: drop, Refusals: located, At: t.now()}); err != nil {
			return err
		}
	}
	for _, some := range state.Pack(letters) {
		if err := t.propose(ctx, state.Park{Sink: sink, Term: t.number, Seq: seq, Letters: some, At: t.now()}); err != nil {
			return err
		}
	}
	return nil
}

// locateAll finds refused records in the blocks of a batch, and among its letters for the sink.
func (t *Term) locateAll(ctx context.Context, sink string, seq uint64, refusals []record.Refusal) (located []state.RefusedRecord, letters []state.RefusedLetter, err error) {
	letters, refusals, err = t.amongLetters(ctx, sink, seq, refusals)
	if err == nil && len(refusals) > 0 {
		located, err = t.lane.locate(ctx, t.ctx, seq, refusals)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("locating refused records: %w", err)
	}
	return located, letters, nil
}

func (t *Term) notYetExcluded(sink string, seq uint64, refusals []record.Refusal) []record.Refusal {
	excluded := t.Excluded(sink, seq)
	if len(excluded) == 0 {
		return refusals
	}
	known := make(map[record.RecordID]bool, len(excluded))
	for _, id := range excluded {
		known[id] = true
	}
	var fresh []record.Refusal
	for _, r := range refusals {
		if !known[r.RecordID] {
			fresh = append(fresh, r)
		}
	}
	return fresh
}

func (t *Term) roomToPark(sink string, located []state.RefusedRecord, letters []state.RefusedLetter) error {
	var size int64
	for _, r := range located {
		size += r.Bytes + state.ParkedOverhead
	}
	for _, l := range letters {
		size += l.Bytes + state.ParkedOverhead + state.NotesBytes(l.Notes)
	}
	_, beside := t.lane.cfg.Beside()
	held, limit := t.ParkedBytes()+beside, t.lane.limits.Load().ParkedMaxBytes
	if size > math.MaxInt64-held || held+size > limit {
		return fmt.Errorf("%w: sink %q refused %d records (%d bytes), %d bytes are already parked, and the limit is %d bytes (parked.maxBytes, "+
			"and at most a quarter of wal.maxBytes); discard parked records, raise the limit, or fix the destination",
			ErrParkedFull, sink, len(located)+len(letters), size, held, limit)
	}
	return nil
}

// errAllFound ends the search for refused records.
var errAllFound = errors.New("all found")

// locate finds the entries and the size of each refused record of a batch.
func (l *Lane) locate(ctx, term context.Context, seq uint64, refusals []record.Refusal) ([]state.RefusedRecord, error) {
	wanted := make(map[record.RecordID]int, len(refusals))
	topics := make(map[string]bool)
	for i, r := range refusals {
		wanted[r.RecordID] = i
		topics[r.Topic] = true
	}
	found := make([]state.RefusedRecord, len(refusals))
	left := len(wanted)
	err := l.blocks(ctx, term, seq, func(indexes []uint64, block []byte) error {
		sum, err := record.ParseSummary(block)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrDamaged, err)
		}
		if !mayHold(sum.Spans, wanted, topics) {
			return nil
		}
		var kept []uint64
		err = l.decode(block, func(topic string) bool { return topics[topic] }, func(rec *record.Record) error {
			i, ok := wanted[record.RecordID{Topic: rec.Topic, Partition: rec.Partition, Offset: rec.Offset}]
			if !ok {
				return nil
			}
			if kept == nil {
				kept = append(kept, indexes...)
			}
			found[i] = state.RefusedRecord{Refusal: refusals[i], Indexes: kept, Bytes: rec.Size()}
			left--
			return nil
		})
		if err == nil && left == 0 {
			return errAllFound
		}
		return err
	})
	if err != nil && !errors.Is(err, errAllFound) {
		return nil, err
	}
	out := found[:0]
	for i, r := range found {
		if wanted[refusals[i].RecordID] != i {
			continue // named twice
		}
		if r.Indexes == nil {
			id := refusals[i].RecordID
			return nil, fmt.Errorf("%w: batch %d does not contain %q/%d at offset %d", record.ErrRefused, seq, id.Topic, id.Partition, id.Offset)
		}
		out = append(out, r)
	}
	return out, nil
}

// mayHold returns false only if the spans hold none of the wanted records.
func mayHold(spans []record.Span, wanted map[record.RecordID]int, topics map[string]bool) bool {
	for i := range spans {
		sp := &spans[i]
		if !topics[sp.Topic] {
			continue
		}
		if sp.Records < int64(len(wanted)) {
			return true
		}
		for id := range wanted {
			if id.Topic == sp.Topic && id.Partition == sp.Partition && sp.First <= id.Offset && id.Offset <= sp.Last {
				return true
			}
		}
	}
	return false
}
