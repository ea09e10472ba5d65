package destinations

import (
	"fmt"
	"time"

	"forebay/batcher"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/replicate"
)

func speculationOf(s config.Speculation) batcher.Speculation {
	return batcher.Speculation{
		Enabled: s.Enabled, Interval: time.Duration(s.Interval), Quantile: s.Quantile, Multiplier: s.Multiplier,
	}
}

// checkOverlap refuses to call a sink from several goroutines if it does not allow that. The
// configuration has asked the kind's table, so an error here is a bug of the kind.
func checkOverlap(c *config.Sink, sink *sinkbuild.Sink) error {
	if sink.Delivery.Overlaps || (c.Concurrency <= 1 && !c.Speculation.Enabled) {
		return nil
	}
	return fmt.Errorf("this %s sink does not support concurrent delivery attempts; remove the concurrency and speculation settings, and please report this as a bug", c.Kind())
}

var _ batcher.RunLog = (*replicate.Term)(nil)

func (cl *claimer) gatherOf(name string) batcher.Gather {
	g := cl.config.Sinks[name].Gathering()
	return batcher.Gather{
		Time: time.Duration(g.Time), Bytes: int64(g.Bytes),
		Reached: func() uint64 {
			h, _ := cl.holders(name)
			return h.Reached
		},
		Start: func() uint64 { return RewindOf(cl.lane, name).Got.From },
	}
}
