package destinations

import (
	"fmt"
	"time"

	"forebay/batcher"
	"forebay/gateway/internal/config"
	"forebay/sinks"
)

func speculationOf(s config.Speculation) batcher.Speculation {
	return batcher.Speculation{
		Enabled: s.Enabled, Interval: time.Duration(s.Interval), Quantile: s.Quantile, Multiplier: s.Multiplier,
	}
}

// checkOverlap refuses to call a sink from several goroutines if it does not allow that. The
// configuration has asked the kind's table, so an error here is a bug of the kind.
func checkOverlap(c *config.Sink, sink sinks.Sink) error {
	if _, overlaps := sink.(sinks.Overlapper); overlaps || c.Concurrency <= 1 && !c.Speculation.Enabled {
		return nil
	}
	return fmt.Errorf("this %s sink makes one attempt at a time: leave out concurrency and speculation, and please report this", c.Kind())
}
