package redrive

import (
	"context"
	"errors"
	"slices"

	"forebay/internal/record"
	"forebay/replicate"
	"forebay/replicate/state"
)

// parkedFunc receives a parked record, which is valid only during the call.
type parkedFunc func(*state.ParkedRef, *record.Record) error

// readParked streams those of the given records that are still parked. Unlike Lane.ReadParked, it
// decodes a block only once for all neighbors in ids.
func readParked(ctx context.Context, lane *replicate.Lane, ids []uint64, fn parkedFunc) error {
	var refs []state.ParkedRef
	for _, id := range ids {
		if ref, isParked := lane.ParkedRecord(id); isParked {
			refs = append(refs, ref)
		}
	}
	var decoder record.Decoder
	defer decoder.Close()
	for len(refs) > 0 {
		n := 1
		for n < len(refs) && slices.Equal(refs[n].Indexes, refs[0].Indexes) {
			n++
		}
		if err := readBlock(ctx, lane, &decoder, refs[:n], fn); err != nil {
			return err
		}
		refs = refs[n:]
	}
	return nil
}

// readBlock reads parked records that are stored in the same block.
func readBlock(ctx context.Context, lane *replicate.Lane, decoder *record.Decoder, refs []state.ParkedRef, fn parkedFunc) error {
	unread := make(map[record.RecordID][]*state.ParkedRef, len(refs))
	for i := range refs {
		unread[refs[i].Record] = append(unread[refs[i].Record], &refs[i])
	}
	var rec record.Record
	block, err := refs[0].Block(lane.EntryReader(ctx))
	for isReadable := err == nil && decoder.Open(block, nil) == nil; isReadable && len(unread) > 0; {
		if hasMore, err := decoder.Next(&rec); !hasMore || err != nil {
			break
		}
		id := record.IDOf(&rec)
		for _, ref := range unread[id] {
			noted := rec
			noted.Headers = state.AppendNotes(slices.Clip(rec.Headers), ref.Batch.Lane, ref.Notes)
			if err := fn(ref, &noted); err != nil {
				return err
			}
		}
		delete(unread, id)
	}
	// The remaining records were copied meanwhile, or ReadParked reports why they cannot be read.
	for i := range refs {
		if unread[refs[i].Record] == nil {
			continue
		}
		_, rec, err := lane.ReadParked(ctx, refs[i].ID)
		if err == nil {
			err = fn(&refs[i], rec)
		}
		if err != nil && !errors.Is(err, record.ErrReleased) {
			return err
		}
	}
	return nil
}
