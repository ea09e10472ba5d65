package recordview

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate/state"
)

const (
	// tailBytes and tailTime bound one answer. Each lane gets an equal share, so that a busy one
	// hides no other.
	tailBytes = 2 << 20
	tailTime  = time.Second
	// tailRecordBytes bounds one record, and one row.
	tailRecordBytes = 256 << 10
	// recordCost is the memory that an empty record takes in an answer, in bytes.
	recordCost = 256
	// tailTimeout ends a request that waits for a schema registry.
	tailTimeout = 5 * time.Second
)

// Tail returns the records that follow a place in the log. It does not wait for any.
func (r *Reader) Tail(ctx context.Context, q api.TailQuery) (api.Tail, error) {
	ctx, cancel := context.WithTimeout(ctx, tailTimeout)
	defer cancel()
	answer := api.Tail{Records: []api.SeenRecord{}}
	logs, err := r.node.Logs()
	if err != nil {
		return answer, err
	}
	places, err := placesAfter(q.After, logs)
	if err != nil {
		return answer, err
	}
	var as *preview
	if q.Sink != "" {
		if as, err = r.previews.take(ctx, r.node.Configured(), q.Sink); err != nil {
			return answer, err
		}
		defer r.previews.put(as)
		answer.Header = as.Header
		if as.Caveat != "" {
			answer.Warnings = append(answer.Warnings, as.Caveat)
		}
	}
	chosen := func(string) bool { return true }
	if q.Topic != "" {
		chosen = record.SelectTopics([]string{q.Topic})
		if !slices.ContainsFunc(logs, func(l Log) bool { return slices.ContainsFunc(l.Topics(), chosen) }) {
			answer.Warnings = append(answer.Warnings, fmt.Sprintf("the log does not contain topic %q yet", q.Topic))
		}
	}
	v := r.viewer(q.Decode)
	for k, log := range logs {
		f := follower{
			lane: newLane(ctx, uint32(k), log), at: &places[k], answer: &answer, chosen: chosen, as: as, viewer: v,
			room: tailBytes / len(logs), until: time.Now().Add(tailTime / time.Duration(len(logs))),
		}
		if err := f.follow(ctx); errors.Is(err, errEnough) {
			answer.More = true
		} else if err != nil {
			return answer, f.failure(err)
		}
		answer.Warnings = append(answer.Warnings, f.warnings()...)
	}
	answer.Next = formatPlaces(places, logs)
	return answer, nil
}

// follower adds one lane's records to an answer, and moves the reader's place past them.
type follower struct {
	*lane
	at     *place
	answer *api.Tail
	chosen func(topic string) bool
	as     *preview // nil without a sink
	viewer viewer
	room   int
	until  time.Time
}

// follow reads to the end of the log, or returns errEnough.
func (f *follower) follow(ctx context.Context) error {
	for {
		last := f.LastSeq()
		layout, open, found := f.layoutOf(f.at.seq)
		switch first := f.FirstSeq(); {
		case f.at.seq < first:
			f.answer.Missed = append(f.answer.Missed, api.MissedBatches{First: f.id(f.at.seq).String(), Last: f.id(first - 1).String()})
			*f.at = place{seq: first}
		case found:
			err := f.batch(ctx, layout)
			if err != nil && !errors.Is(err, errEnough) && f.at.seq < f.FirstSeq() {
				continue
			}
			if err != nil || open {
				return err
			}
			*f.at = place{seq: f.at.seq + 1}
		case f.at.seq > last: // the reader comes from a node that is ahead of this one
			return nil
		default: // a recovery has skipped this number
			next := f.Batches(f.at.seq, 1)
			f.at.seq = last + 1
			if len(next) > 0 {
				f.at.seq = next[0].ID.Seq
			}
		}
	}
}

// batch reads the rest of the batch at the reader's place.
func (f *follower) batch(ctx context.Context, layout state.Layout) error {
	gets, err := f.filter()
	if err != nil {
		return err
	}
	err = f.blocks(layout, f.at.index, func(b block) error {
		f.at.index = b.index
		if err := f.records(b, f.chosen, f.taker(ctx, gets)); err != nil {
			return err
		}
		f.at.index, f.at.passed = b.index+1, 0
		return f.spent()
	})
	if err != nil {
		return err
	}
	f.at.index = max(f.at.index, layout.LastIndex+1)
	for ; f.as != nil && f.at.parcel < uint64(len(layout.Parcels)); f.at.parcel, f.at.passed = f.at.parcel+1, 0 {
		if p := layout.Parcels[f.at.parcel]; p.To == f.as.sink {
			if err := f.letters(p, f.taker(ctx, func(rec *record.Record) bool { return f.chosen(rec.Topic) })); err != nil {
				return err
			}
		}
	}
	return nil
}

// filter returns the test for the records that the sink gets of the present batch.
func (f *follower) filter() (func(*record.Record) bool, error) {
	if f.as == nil {
		return func(*record.Record) bool { return true }, nil
	}
	selected, err := selectionOf(f, f.as.sink, f.as.settings, f.at.seq)
	return selected.Includes, err
}

// taker returns the function that gets all records of one block or parcel, from its first.
func (f *follower) taker(ctx context.Context, wanted func(*record.Record) bool) func(*record.Record) error {
	var n uint64
	return func(rec *record.Record) error {
		n++
		if n <= f.at.passed || !wanted(rec) {
			return nil
		}
		seen := f.viewer.see(ctx, rec, f.id(f.at.seq), tailRecordBytes)
		if f.as != nil {
			if err := f.as.try(ctx, rec, &seen); err != nil {
				return err
			}
		}
		f.answer.Records, f.at.passed = append(f.answer.Records, seen), n
		f.room -= recordCost + int(min(seen.Bytes, tailRecordBytes)) + headerCost*len(seen.Headers) + len(seen.Row) + len(seen.Reason)
		f.room -= decodedSize(seen.Decoded)
		return f.spent()
	}
}

// spent returns errEnough if the lane has used its share. It is called only after some progress.
func (f *follower) spent() error {
	if f.room <= 0 || time.Now().After(f.until) {
		return errEnough
	}
	return nil
}
