package config

import (
	"math"
	"time"

	"forebay/internal/base/setting"
	"forebay/sinks"
)

// Speculation is the table speculation of a sink. Its keys are Spark's. batcher.Speculation says
// what they mean, and what differs from Spark.
type Speculation struct {
	Enabled    bool     `toml:"enabled"`
	Interval   Duration `toml:"interval"`
	Quantile   float64  `toml:"quantile"`
	Multiplier float64  `toml:"multiplier"`
}

func defaultSpeculation() Speculation {
	return Speculation{Interval: Duration(100 * time.Millisecond), Quantile: 0.9, Multiplier: 1.5}
}

// maxConcurrency bounds a sink's concurrent batches. Each has its own buffers and connection.
const maxConcurrency = 64

// RequestsAtOnce is the inFlight of a sink that sends a batch in requests, and 0 for other sinks.
func (s Sink) RequestsAtOnce() int {
	if settings, ok := s.Settings().(sinks.RequestSettings); ok {
		return settings.RequestsAtOnce()
	}
	return 0
}

// validatePace checks maxRate, concurrency and speculation.
func (s Sink) validatePace(kinds kindList, report Report) {
	setting.Within(report, "maxRate", s.MaxRate, 0, math.MaxInt64, "0 (unlimited)", "")
	setting.Within(report, "concurrency", s.Concurrency, 1, maxConcurrency, "1", "64")
	s.Speculation.validate(report.Under("speculation"))
	if len(s.Tables) != 1 {
		return // validateKind reports that
	}
	kind := kinds.named(s.Kind())
	settings, overlaps := s.Settings().(sinks.OverlapSettings)
	why := ""
	if overlaps {
		why = settings.NoOverlap()
	}
	switch {
	case s.Concurrency <= 1 || s.Concurrency > maxConcurrency:
	case s.RequestsAtOnce() > 0:
		report("concurrency", "this sink delivers one batch at a time: remove this key, and set %s.inFlight if you want concurrent requests", kind.Name)
	case !overlaps && !kind.Speculates:
		report("concurrency", "sink kind %s delivers one batch at a time: remove this key", kind.Name)
	case why != "":
		report("concurrency", "this sink must deliver one batch at a time: %s; remove this key", why)
	}
	switch {
	case !s.Speculation.Enabled:
	case !kind.Speculates:
		report("speculation.enabled", "sink kind %s does not support two concurrent attempts to deliver a batch: disable speculation", kind.Name)
	case why != "":
		report("speculation.enabled", "this sink cannot run concurrent delivery attempts: %s; disable speculation", why)
	case s.Delivery == sinks.AtMostOnce.String():
		report("speculation.enabled", "a second attempt could deliver a batch twice, which at-most-once delivery does not allow: disable speculation, or change delivery")
	}
}

func (s Speculation) validate(report Report) {
	setting.Within(report, "interval", s.Interval, Duration(time.Millisecond), Duration(time.Hour), "1ms", "1h")
	if !(s.Quantile >= 0 && s.Quantile <= 1) { // the negation also refuses NaN
		report("quantile", "must be a fraction between 0 and 1, such as 0.9")
	}
	if !(s.Multiplier >= 1 && s.Multiplier <= 1000) {
		report("multiplier", "must be between 1 and 1000, such as 1.5")
	}
}
