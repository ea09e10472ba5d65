package replicate

import (
	"context"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// EntryReader returns a reader of this node's log, for one goroutine. It holds nothing back, so an
// entry may be deleted before it is read.
func (l *Lane) EntryReader(ctx context.Context) state.Fetch { return l.fetcher(ctx, l.ctx) }

// HasRefused is [state.State.HasRefused].
func (v views) HasRefused(sink string, seq uint64, id record.RecordID) (refused, sure bool) {
	return query2(v, func(st *state.State) (bool, bool) { return st.HasRefused(sink, seq, id) })
}

// ParkedAs is [state.State.ParkedAs].
func (v views) ParkedAs(id record.RecordID) []record.Parked {
	return query(v, func(st *state.State) []record.Parked { return st.ParkedAs(id) })
}

// WaitingWith is [state.State.WaitingWith].
func (v views) WaitingWith(id record.RecordID) []state.Parcel {
	return query(v, func(st *state.State) []state.Parcel { return st.WaitingWith(id) })
}

// MayRepeat is [state.State.MayRepeat].
func (v views) MayRepeat(id record.RecordID) bool {
	return query(v, func(st *state.State) bool { return st.MayRepeat(id) })
}
