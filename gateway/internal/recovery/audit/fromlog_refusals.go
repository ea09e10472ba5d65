package audit

import (
	"cmp"
	"context"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
)

// refusals finds the refused records that a sink still lacks.
type refusals struct {
	// items has a refusal with the role that its record has today, and a redrive as found.
	items *sorter
	// open counts them, after settle. passing holds the batches of those that today's mapping takes.
	open    int64
	passing damage
	// passingShares has the numbers of their shares.
	passingShares map[uint32]bool
	// lowest has the first refused offset of each partition, by lane.
	lowest map[uint32]positions.Offsets
}

func newRefusals(scratch Scratch) refusals {
	inTurn := func(a, b item) int {
		return cmp.Or(byOffset(a, b), cmp.Compare(a.seq, b.seq), cmp.Compare(a.role, b.role))
	}
	return refusals{items: scratch.newSorter(inTurn), passing: damage{}, passingShares: map[uint32]bool{}, lowest: map[uint32]positions.Offsets{}}
}

func (r *refusals) add(g given, as role) error {
	r.noteOffset(g)
	return r.items.Add(item{role: as, stream: g.share.number, offset: g.Offset, lane: g.batch.Lane, seq: g.batch.Seq})
}

func (r *refusals) noteOffset(g given) {
	if r.lowest[g.batch.Lane] == nil {
		r.lowest[g.batch.Lane] = positions.Offsets{}
	}
	r.lowest[g.batch.Lane].Include(g.share.partition, g.Offset)
}

// settle lets each redrive cancel one earlier refusal of its offset.
func (r *refusals) settle(ctx context.Context, batches map[record.BatchID]bool) error {
	var standing []item // of one offset
	err := r.items.Drain(ctx, func(it item) error {
		if len(standing) > 0 && byOffset(standing[0], it) != 0 {
			r.count(standing)
			standing = nil
		}
		if !batches[it.batch()] {
			return nil
		}
		switch {
		case it.role != found:
			standing = append(standing, it)
		case len(standing) > 0:
			standing = standing[1:]
		}
		return nil
	})
	r.count(standing)
	return err
}

func (r *refusals) count(standing []item) {
	for _, it := range standing {
		if it.role != filtered {
			r.open++
		}
		if it.role == wanted {
			r.passing.add(it.batch())
			r.passingShares[it.stream] = true
		}
	}
}
