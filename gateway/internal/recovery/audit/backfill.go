package audit

import (
	"slices"

	"forebay/internal/base/hint"
)

// detached tells whether some lane gives the sink nothing from the log.
func (s *sinkCheck) detached() bool {
	return slices.ContainsFunc(s.audit.views, func(v *view) bool {
		state, _ := v.Sink(s.Sink)
		return state.Detached
	})
}

// backfilled tells whether the sink has joined the log after a backfill.
func (s *sinkCheck) backfilled() bool {
	return slices.ContainsFunc(s.audit.views, func(v *view) bool {
		state, _ := v.Sink(s.Sink)
		return state.Joined > 0
	})
}

func (s *sinkCheck) fromKafkaCommand(flags ...string) string {
	return auditCommand(slices.Concat([]string{"--from-kafka --sink", hint.Word(s.Sink)}, flags)...)
}

// auditCommand recommends a further audit. Without --strict, it could pass without a comparison.
func auditCommand(flags ...string) string {
	return hint.Command("audit", nil, append(flags, "--strict")...)
}
