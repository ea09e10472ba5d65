package waltool

import (
	"fmt"

	"forebay/replicate/state"
)

// CutOpenBatch makes a batch of the records that are not cut yet. Only the View has that batch: a
// node would cut it later, with more records. Nobody may read the View meanwhile.
func (v *View) CutOpenBatch() error {
	open := v.Open()
	if layout, _ := v.Growing(open.Seq, 0); open.Records == 0 || layout.FirstIndex > layout.LastIndex {
		return nil // at most letters wait
	}
	cut := state.Encode(state.Cut{Term: v.Term(), Seq: open.Seq, At: v.Latest()})
	if err := v.Apply(v.AppliedIndex()+1, cut).Err; err != nil {
		return fmt.Errorf("cutting the open batch of lane %d: %w", v.Form.Lane, err)
	}
	return nil
}
