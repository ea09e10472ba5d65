package state

import (
	"cmp"
	"math"
	"slices"

	"forebay/internal/record"
)

// MaxProgress bounds Backfill.Progress in bytes, and leaves room for the rest of the entry.
const MaxProgress = record.MaxEntry - 4<<10

// backfill is a sink's part that a Backfill entry sets. Its fields are as in record.SinkState.
type backfill struct {
	detached bool
	joined   uint64
	progress string
}

// needs is record.SinkState.Needs.
func (k *sink) needs() uint64 {
	if k.detached {
		return cmp.Or(k.joined, math.MaxUint64)
	}
	return k.cursor
}

func errDetached(k *sink) error {
	return refused("sink %q does not receive batches from the log until its backfill has finished", k.name)
}

func (s *State) applyBackfill(e Backfill) error {
	if err := checkTime(e.At); err != nil {
		return err
	}
	if err := s.checkTerm(e.Term); err != nil {
		return err
	}
	k, err := s.sink(e.Sink)
	if err != nil {
		return err
	}
	if err := s.checkBackfill(k, e); err != nil {
		return err
	}
	excluded := s.exclusionsAfterMove(k, e.Next)
	if !k.detached {
		s.forgetDeliveries(k.name)
	}
	k.cursor, k.excluded, k.runs = e.Next, excluded, nil
	k.backfill = backfill{detached: e.Detached, joined: e.Joined, progress: e.Progress}
	s.advanceClock(e.At)
	return nil
}

func (s *State) checkBackfill(k *sink, e Backfill) error {
	switch {
	case k.cursor != e.Cursor:
		return refused("the next batch for sink %q is %d, not %d", e.Sink, k.cursor, e.Cursor)
	case e.Progress == "" || len(e.Progress) > MaxProgress:
		return refused("backfill progress must be 1 to %d bytes long, but is %d", MaxProgress, len(e.Progress))
	case e.Next <= k.delivered || e.Next > s.lastSeq+1:
		return refused("sink %q has received batch %d and the log ends at batch %d, so the sink cannot resume at batch %d", e.Sink, k.delivered, s.lastSeq, e.Next)
	case e.Joined != 0 && (e.Joined < e.Next || !s.mayHoldCursor(e.Joined)):
		return refused("sink %q cannot join the log at batch %d", e.Sink, e.Joined)
	case !e.Detached && (!k.detached || e.Joined != e.Next):
		return refused("only a detached sink can join the log, and its cursor must be at the batch where it joins")
	}
	return nil
}

// mayHoldCursor tells whether seq is a kept batch, or the next to be cut.
func (s *State) mayHoldCursor(seq uint64) bool { return seq == s.lastSeq+1 || s.batch(seq) != nil }

// exclusionsAfterMove returns those of the delivery under way if that has the number next, because
// the destination may have it already. Any other number begins without exclusions.
func (s *State) exclusionsAfterMove(k *sink, next uint64) exclusions {
	if next != k.runOf(k.cursor).last {
		return exclusions{}
	}
	all := k.excluded
	for seq := k.cursor + 1; seq <= next; seq++ {
		part := s.left.take(seq, k.name)
		for _, id := range part.list() {
			all.add(id)
		}
	}
	return all
}

// finishChunk applies the done entry of a detached sink.
func (k *sink) finishChunk() {
	k.delivered = k.cursor
	k.cursor++
	k.excluded = exclusions{}
}

func (s *State) hasBackfills() bool {
	return slices.ContainsFunc(s.sinks, func(k *sink) bool { return k.progress != "" })
}

// codeBackfills codes the fields that version 8 of a snapshot adds.
func (s *State) codeBackfills(c *coder) {
	for _, k := range s.sinks {
		if c.err != nil { // the sinks may be half read
			return
		}
		c.bool(&k.detached)
		c.u64(&k.joined)
		c.str(&k.progress)
	}
}

func (s *State) checkCursor(k *sink, require func(bool, string)) {
	require(k.progress != "" || k.backfill == backfill{}, "backfill of a sink")
	if !k.detached {
		require(s.mayHoldCursor(k.cursor), "cursor of a sink")
		return
	}
	require(0 < k.cursor && k.cursor <= s.lastSeq+1 && len(k.runs) == 0, "cursor of a detached sink")
	require(k.joined == 0 || s.mayHoldCursor(k.joined), "batch at which a sink joins")
}
