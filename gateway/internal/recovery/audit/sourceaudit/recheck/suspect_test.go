package recheck

import (
	"testing"

	"forebay/gateway/internal/recovery/audit/sourceaudit/tablediff"
)

func TestSuspectMatchesOnlyStatesThatTheSourceHasHad(t *testing.T) {
	var s suspect
	s.noteSource("1")
	for _, sample := range []struct {
		source, copied tablediff.State
		matches        bool
	}{{"2", "0", false}, {"3", "", false}, {"4", "2", true}} {
		if got := s.observe(sample.source, sample.copied); got != sample.matches {
			t.Errorf("%v: matches is %v", sample, got)
		}
	}
}

func TestSuspectDiffersOnlyAfterASteadyRound(t *testing.T) {
	var s suspect
	s.observe("1", "0")
	round := func(copied tablediff.State, isBlind bool) bool {
		s.beginRound()
		s.observe("1", copied)
		s.isBlind = isBlind
		return s.endRound()
	}
	if round("9", false) {
		t.Error("a row that has changed in the copy differs")
	}
	for n := 1; n <= blindRounds; n++ {
		if got := round("9", true); got != (n == blindRounds) {
			t.Errorf("after %d rounds with events of unknown keys, the difference is certain: %v", n, got)
		}
	}
}
