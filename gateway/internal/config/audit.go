package config

import (
	"math"
	"time"

	"forebay/internal/base/setting"
)

// Audit is the table [audit]: the continuous comparison of the destinations with the log.
type Audit struct {
	// Enabled makes one node verify each delivery shortly after it is made.
	Enabled bool `toml:"enabled" since:"0.6"`
	// Recheck is how often the older deliveries that the log still has are verified again.
	Recheck Duration `toml:"recheck" since:"0.6"`
	// MaxRate caps the records per second that the audit compares, for all sinks together.
	MaxRate int64 `toml:"maxRate" since:"0.6"`
}

func defaultAudit() Audit { return Audit{Recheck: Duration(24 * time.Hour), MaxRate: 100_000} }

func (a *Audit) validate(report Report) {
	setting.Within(report, "recheck", a.Recheck, Duration(time.Second), math.MaxInt64, "1s", "")
	setting.Within(report, "maxRate", a.MaxRate, 1, math.MaxInt64, "1", "")
}

func (c *Config) fillAudit() {
	for name, sink := range c.Sinks {
		sink.IsAudited = c.Audit.Enabled && sink.Audit
		c.Sinks[name] = sink
	}
}
