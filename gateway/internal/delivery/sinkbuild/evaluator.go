package sinkbuild

import (
	"context"

	"forebay/internal/readback"
)

// KeyEvaluator finds the keys that a record writes.
type KeyEvaluator struct {
	readback.Evaluator
	// Trial is the same evaluator, or nil if the sink has no trial.
	Trial readback.Trial
	Close func()
}

// KeyEvaluator returns nil if the sink's rows have no keys that Forebay can compute. It prefers the trial
// of a rewind, which also knows the tables that the sink would create or extend.
func (s *Sink) KeyEvaluator(ctx context.Context) (none *KeyEvaluator, _ error) {
	if table := s.Repair.Table; table != nil {
		trial, err := table.Trial(ctx)
		if err != nil {
			return none, err
		}
		return &KeyEvaluator{Evaluator: trial, Trial: trial, Close: trial.Close}, nil
	}
	if s.ReadBack.Rows == nil {
		return none, nil
	}
	reader, err := s.ReadBack.Rows.ReadBack(ctx)
	if err != nil {
		return none, err
	}
	if keyed := readback.AbilitiesOf(reader).Keyed; keyed != nil {
		return &KeyEvaluator{Evaluator: keyed, Close: reader.Close}, nil
	}
	reader.Close()
	return none, nil
}
