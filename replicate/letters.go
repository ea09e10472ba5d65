package replicate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// This file has the letters: records that a batch carries for one sink alone. Their entries need
// version 0.3 on every node. Until then the errors wrap state.ErrTooNew.

// ReadLetters streams the letters that a cut batch carries for a sink. It is otherwise like
// [Term.Read].
func (t *Term) ReadLetters(ctx context.Context, seq uint64, sink string, fn func(*record.Record) error) error {
	return t.lane.readLetters(t.lane.fetcher(ctx, t.ctx), seq, sink, fn)
}

// ReadLetters is [Term.ReadLetters] on any node.
func (l *Lane) ReadLetters(ctx context.Context, seq uint64, sink string, fn func(*record.Record) error) error {
	return l.readLetters(l.EntryReader(ctx), seq, sink, fn)
}

func (l *Lane) readLetters(fetch state.Fetch, seq uint64, sink string, fn func(*record.Record) error) error {
	return l.parcels(seq, sink, func(p state.Parcel) error {
		dec := l.decoders.Get().(*record.Decoder)
		defer l.decoders.Put(dec)
		defer dec.Close()
		form, _ := l.Identity()
		return p.Read(fetch, dec, form.Lane, fn)
	})
}

// parcels calls fn for each parcel that a batch carries for a sink, in order.
func (l *Lane) parcels(seq uint64, sink string, fn func(state.Parcel) error) error {
	layout, ok := l.Layout(seq)
	if !ok {
		return l.missingBatchError(seq)
	}
	for _, p := range layout.Parcels {
		if p.To != sink {
			continue
		}
		if err := fn(p); err != nil {
			return l.readError(seq, p.First, err)
		}
	}
	return nil
}

// amongLetters splits the refusals into those of the batch's letters and all others. The first
// list is in the order of the letters. None of these letters shares its id with a record in the
// batch's blocks.
func (t *Term) amongLetters(ctx context.Context, sink string, seq uint64, refusals []record.Refusal) (letters []state.RefusedLetter, others []record.Refusal, err error) {
	var reasons map[record.RecordID]string
	err = t.lane.parcels(seq, sink, func(p state.Parcel) error {
		if reasons == nil {
			reasons = make(map[record.RecordID]string, len(refusals))
			for _, r := range refusals {
				reasons[r.RecordID] = r.Reason
			}
		}
		all, err := p.Letters(t.lane.fetcher(ctx, t.ctx))
		for _, l := range all {
			if reason, ok := reasons[l.RecordID]; ok {
				letters = append(letters, state.RefusedLetter{Letter: l, Reason: reason})
				delete(reasons, l.RecordID)
			}
		}
		return err
	})
	if err != nil || len(letters) == 0 {
		return nil, refusals, err
	}
	for _, r := range refusals {
		if _, left := reasons[r.RecordID]; left {
			others = append(others, r)
		}
	}
	return letters, others, nil
}

// Send records that a sink leaves records out of a batch. A later batch carries them to the sink
// named by to. Send is otherwise like [Term.Refuse].
func (t *Term) Send(ctx context.Context, sink string, seq uint64, to string, refusals []record.Refusal) error {
	refusals = t.notYetExcluded(sink, seq, refusals)
	for len(refusals) > 0 {
		err := t.send(ctx, sink, seq, to, refusals)
		rest := t.notYetExcluded(sink, seq, refusals)
		if !errors.Is(err, record.ErrRefused) || len(rest) == len(refusals) {
			return err
		}
		refusals = rest // another call has recorded some of them meanwhile
	}
	return interrupted(ctx, t.ctx)
}

func (t *Term) send(ctx context.Context, sink string, seq uint64, to string, refusals []record.Refusal) error {
	located, letters, err := t.locateAll(ctx, sink, seq, refusals)
	if err != nil {
		return err
	}
	// The letters keep the order of the batch, whatever the order of the refusals.
	slices.SortStableFunc(located, func(a, b state.RefusedRecord) int {
		return cmp.Or(cmp.Compare(a.Indexes[len(a.Indexes)-1], b.Indexes[len(b.Indexes)-1]), cmp.Compare(a.Offset, b.Offset))
	})
	all := make([]state.RefusedLetter, 0, len(located)+len(letters))
	for _, r := range located {
		all = append(all, state.RefusedLetter{Reason: r.Reason, Letter: state.Letter{RecordID: r.RecordID, Indexes: r.Indexes, Bytes: r.Bytes}})
	}
	for _, some := range state.Pack(append(all, letters...)) {
		if err := t.propose(ctx, state.Send{Sink: sink, To: to, Term: t.number, Seq: seq, Letters: some, At: t.now()}); err != nil {
			return err
		}
	}
	return nil
}

// Redrive turns parked records into letters, which a later batch carries to their sinks. It skips
// records that cannot be redriven now: see [Lane.Redrivable]. It returns the number of redriven
// records, even with an error. After record.ErrLeadLost the true number may be higher.
func (t *Term) Redrive(ctx context.Context, ids []uint64) (redriven int, err error) {
	if choose := record.RedriveChoiceOf(ctx); choose != nil {
		return t.redriveOrdered(ctx, choose)
	}
	return t.redrive(ctx, ids)
}

func (t *Term) redrive(ctx context.Context, ids []uint64) (redriven int, err error) {
	ids = slices.Compact(slices.Sorted(slices.Values(ids)))
	for some := range slices.Chunk(ids, state.MaxLetters) {
		for len(some) > 0 {
			e, rest := t.nextRedrive(some, t.now())
			if len(e.Letters) == 0 {
				break
			}
			err := t.propose(ctx, e)
			if errors.Is(err, record.ErrRefused) {
				if again, _ := t.nextRedrive(some, e.At); !reflect.DeepEqual(again, e) {
					continue // a record was copied or discarded meanwhile
				}
			}
			if err != nil {
				return redriven, err
			}
			redriven, some = redriven+len(e.Letters), rest
		}
	}
	return redriven, nil
}

func (t *Term) nextRedrive(ids []uint64, at int64) (state.Redrive, []uint64) {
	return query2(t.views, func(st *state.State) (state.Redrive, []uint64) { return st.NextRedrive(ids, at) })
}

// Redrivable returns an error if a parked record cannot be redriven now. It is state.ErrUnderWay
// while the record's batch is being delivered.
func (v views) Redrivable(id uint64) error {
	return query(v, func(st *state.State) error { return st.Redrivable(id) })
}

// ParkedIDs lists the ids of a sink's parked records in ascending order. "" selects all sinks.
func (v views) ParkedIDs(sink string) []uint64 {
	return query(v, func(st *state.State) []uint64 { return st.ParkedIDs(sink) })
}

// LeftOutParked lists the parked records that a sink has refused in a batch and that leftOut
// accepts, in the order of their refusals. leftOut runs under the lock of the state.
func (v views) LeftOutParked(sink string, seq uint64, leftOut func(record.RecordID) bool) []uint64 {
	return query(v, func(st *state.State) []uint64 { return st.LeftOutParked(sink, seq, leftOut) })
}

// Unpark takes back a sink's refusals of parked records, because its destination has them. The ids
// must ascend. While a node runs 0.2 it discards the records instead.
func (t *Term) Unpark(ctx context.Context, sink string, seq uint64, ids []uint64) error {
	for some := range slices.Chunk(ids, state.MaxLetters) {
		err := t.propose(ctx, state.Unpark{Sink: sink, Term: t.number, Seq: seq, IDs: some, At: t.now()})
		if errors.Is(err, state.ErrTooNew) {
			err = t.Discard(ctx, some)
		}
		if err != nil {
			return fmt.Errorf("unparking records that the destination already contains: %w", err)
		}
	}
	return nil
}

// Readdress gives a renamed sink the letters, the parked records and the earlier refusals of its
// old name. Both sinks must stand at the same batch.
func (t *Term) Readdress(ctx context.Context, from, to string) error {
	return t.propose(ctx, state.Readdress{From: from, To: to, At: t.now()})
}
