// Package backpressure computes the rate at which a gateway ingests records from the throughput of
// its sinks. It performs no I/O and never reads the clock. gateway/DESIGN.md describes how the
// lanes share a single decision.
package backpressure

import "time"

// Settings are the keys of receiver.backpressure, and what they are applied to.
type Settings struct {
	// InitialRate and MinRate are records per second of the whole gateway.
	InitialRate, MinRate            float64
	Proportional, Integral, Derived float64
	// MaxRate is the sum of the receivers' caps, or 0 if one of them has none.
	MaxRate float64
	// Interval is batch.interval.
	Interval time.Duration
	Lanes    int
}

// maxRise bounds the factor by which one step raises a rate. A small batch may fit into a buffer
// of the destination, and then shows a speed that the destination cannot sustain.
const maxRise = 4

// pid estimates the rate for one sink. It is the estimator of Spark Streaming:
// org.apache.spark.streaming.scheduler.rate.PIDRateEstimator, from SPARK-8979.
//
//	error      = rate - speed
//	historical = schedulingDelay * speed / interval
//	change     = (error - previous error) / seconds since the previous step
//	rate       = max(minRate, rate - proportional*error - integral*historical - derived*change)
//
// Spark uses the scheduling delay of the batch that has just finished. That value is stale when
// batches queue up, so Spark's rate oscillates. This estimator uses the delay that the open batch
// will have.
type pid struct {
	rate, error float64
	at          time.Time // of the previous step; zero before the first
}

// step takes a sink's speed in records per second, and its scheduling delay in seconds.
func (p *pid) step(s Settings, now time.Time, speed, delay float64) {
	err := p.rate - speed
	historical := delay * speed / s.Interval.Seconds()
	change := 0.0
	if !p.at.IsZero() {
		change = (err - p.error) / now.Sub(p.at).Seconds()
	}
	rate := p.rate - s.Proportional*err - s.Integral*historical - s.Derived*change
	p.rate = max(s.MinRate, min(rate, maxRise*p.rate))
	p.error, p.at = err, now
}
