package model

import (
	"regexp"
	"testing"
)

// TestMistakesAreFound shows that the model can fail. It finds each mistake within some hundred
// seeds, by the invariant that the mistake breaks.
func TestMistakesAreFound(t *testing.T) {
	for mistake, tt := range map[Mistake]struct {
		name, words string
		from        uint64 // the first seed to try
	}{
		NoBarrier:      {"no barrier", "recorded as refused", 10},
		NoFloor:        {"the log goes by what is applied", "cannot read batch", 0},
		NewestSnapshot: {"the newest snapshot is sent", "cannot read batch", 0},
		DoneFirst:      {"done before delivery", "is done for sink", 0},
		RefusedLate:    {"refusals after delivery", "which is", 20},
		NoFence:        {"no fence", "twice", 180},
		EarlyAck:       {"acknowledged when proposed", "was acknowledged, and is not in the log", 0},
		EmptiedVotes:   {"emptied nodes vote", "which was committed|came to", 40},
		NoSkip:         {"numbers are given again", "which is", 80},
		OtherHistory:   {"another history is read on", "enters the log behind|not read to its end", 0},
		ForgetsRefused: {"refusals are forgotten", "which is recorded as refused", 0},
		GathersAtOnce:  {"a run begins with any batch", "twice|sink .* has it", 0},
		NoSpare:        {"no snapshot after a start", "cannot bring up node", 90},
		OwnOffsets:     {"the receiver trusts its own offsets", "passed over in silence|not read to its end", 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			const most = 1000
			for i := range uint64(most) {
				if v := run(tt.from+i, mistake, false); v != nil {
					if !regexp.MustCompile(tt.words).MatchString(v.What) {
						t.Errorf("found by something else: %v", v)
					}
					t.Logf("seed %d: %s", v.Seed, v.What)
					return
				}
			}
			t.Errorf("not found in %d seeds", most)
		})
	}
}
