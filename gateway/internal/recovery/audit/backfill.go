package audit

import (
	"slices"
	"time"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/base/hint"
)

// detached tells whether some lane gives the sink nothing from the log.
func (s *sinkCheck) detached() bool {
	return slices.ContainsFunc(s.audit.views, func(v *waltool.View) bool {
		state, _ := v.Sink(s.Sink)
		return state.Detached
	})
}

// backfilled tells whether the sink has joined the log after a backfill.
func (s *sinkCheck) backfilled() bool {
	return slices.ContainsFunc(s.audit.views, func(v *waltool.View) bool {
		state, _ := v.Sink(s.Sink)
		return state.Joined > 0
	})
}

func (s *sinkCheck) fromKafkaCommand(flags ...string) string {
	return hint.Command("audit", nil, append([]string{"--from-kafka --sink", hint.Word(s.Sink)}, flags...)...)
}

// beganBackfill tells whether a backfill has begun between two states.
func beganBackfill(sink string, then, now []*waltool.View) bool {
	began := func(v *waltool.View) time.Time {
		state, _ := v.Sink(sink)
		progress, _ := backfill.Of(state) // one that cannot be read differs from all others
		return progress.Began
	}
	return !slices.EqualFunc(then, now, func(a, b *waltool.View) bool { return began(a).Equal(began(b)) })
}
