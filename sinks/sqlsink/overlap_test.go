package sqlsink

import (
	"testing"

	"forebay/internal/record"
	"forebay/sinks/sqlsink/internal/ledger"
)

func TestABatchAtTheCursorHasTheTurnAtOnce(t *testing.T) {
	for _, atCursor := range []bool{false, true} {
		s := newCallSet(&progressTracker{progress: ledger.Progress{Next: 3}}, false)
		_, f := s.beginCall(t.Context(), &record.Batch{ID: record.BatchID{Seq: 90}, AtCursor: atCursor})
		if hasTurn := s.takeTurn(f, false) == nil; hasTurn != atCursor {
			t.Errorf("with AtCursor = %v, the batch has the turn: %v", atCursor, hasTurn)
		}
		s.endCall(f)
	}
}
