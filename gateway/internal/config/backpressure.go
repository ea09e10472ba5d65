package config

import (
	"math"

	"forebay/internal/base/setting"
)

// Backpressure is the table receiver.backpressure. Its keys are Spark's. Package backpressure has
// the formula.
type Backpressure struct {
	Enabled bool `toml:"enabled"`
	// InitialRate holds until the sinks have been measured. MinRate is the lowest rate. Both are
	// records per second of the whole gateway.
	InitialRate  int64   `toml:"initialRate"`
	MinRate      int64   `toml:"minRate"`
	Proportional float64 `toml:"proportional"`
	Integral     float64 `toml:"integral"`
	Derived      float64 `toml:"derived"`
}

func defaultBackpressure() Backpressure {
	return Backpressure{InitialRate: 1000, MinRate: 100, Proportional: 1, Integral: 0.2}
}

func (b *Backpressure) validate(report Report) {
	setting.Within(report, "initialRate", b.InitialRate, 1, math.MaxInt64, "1", "")
	setting.Within(report, "minRate", b.MinRate, 1, math.MaxInt64, "1", "")
	// The negated comparisons also refuse NaN. With a weight of 2 or more, each correction
	// overshoots by at least the error that it corrects.
	if !(b.Proportional > 0 && b.Proportional < 2) {
		report("proportional", "must be greater than 0 and less than 2, such as 1.0")
	}
	if !(b.Integral >= 0 && b.Integral < 2) {
		report("integral", "must be at least 0 and less than 2, such as 0.2")
	}
	if !(b.Derived >= 0 && b.Derived <= 1000) {
		report("derived", "must be between 0 and 1000, such as 0.0")
	}
}
