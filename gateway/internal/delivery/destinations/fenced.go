package destinations

import (
	"context"
	"errors"

	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/replicate"
	"forebay/sinks"
)

// FencedSink names a sink whose destination a newer log has taken over, or returns "". Records
// that the gateway still takes in would never reach it.
func FencedSink(l *replicate.Lane) string { return fencedSink(l) }

func fencedSink(l logState) string {
	name, _ := l.Value(sinkstate.Fenced.Key(""))
	if _, known := l.Sink(name); !known {
		return ""
	}
	return name
}

// adoptionTerms is more terms than elections use, and fewer than an adoption or a recovery skips.
const adoptionTerms = 500_000

// mayBeAdopted tells whether err is a fence that elections do not explain. A sink of another
// module may not name the terms.
func mayBeAdopted(err error) bool {
	if fence, ok := errors.AsType[*sinks.FencedError](err); ok {
		return fence.Held > fence.Term+adoptionTerms
	}
	return errors.Is(err, sinks.ErrFenced)
}

// noteFence records it if err is an adoption's fence, and returns err. A deposed leader cannot
// commit, so the entry proves that the higher term is of another log.
func (cl *claimer) noteFence(ctx context.Context, name string, err error) error {
	if !mayBeAdopted(err) || fencedSink(cl.lane) != "" {
		return err
	}
	if cl.term.Set(ctx, sinkstate.Fenced.Key(name), name) == nil {
		cl.logger.Error("a newer log has taken over a destination; this gateway no longer accepts records over HTTP", "sink", name, "lane", cl.number)
	}
	return err
}
