package replicate

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// redriveOrdered redrives records that must not be delivered after a record that choose has not seen. It
// suspends appends and cuts the open batch before it calls choose.
//
// No block is appended until a cut has taken the letters. That also applies after a crash, because
// the first append of each term cuts the letters that are waiting.
func (t *Term) redriveOrdered(ctx context.Context, choose record.RedriveChoice) (redriven int, err error) {
	t.blockGate.Lock()
	defer t.blockGate.Unlock()
	if err := t.Verify(ctx); err != nil { // its entry is applied after the blocks in flight
		return 0, err
	}
	if err := t.CutOpenBatch(ctx); err != nil {
		return 0, err
	}
	if err := t.cutRedrives(); err != nil {
		return 0, err
	}
	groups, err := choose()
	for i := 0; i < len(groups) && err == nil; i++ {
		// The caller cannot cancel the proposal, because it could then be applied after the last cut.
		var n int
		n, err = t.redrive(t.ctx, groups[i])
		redriven += n
	}
	t.redrivesAreCut = false
	return redriven, cmp.Or(err, t.cutRedrives())
}

// cutRedrives cuts batches until no redriven record waits for one. The caller holds blockGate.
func (t *Term) cutRedrives() error {
	waits := func(p state.OpenParcel) bool { return p.Seq == 0 && p.From == "" }
	for t.ctx.Err() == nil {
		if !slices.ContainsFunc(t.OpenParcels(), waits) {
			t.redrivesAreCut = true
			return nil
		}
		if err := t.CutOpenBatch(t.ctx); err != nil && t.ctx.Err() == nil {
			return fmt.Errorf("cutting a batch for redriven records: %w", err)
		}
	}
	return leadLost(t.ctx)
}
