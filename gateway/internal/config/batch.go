package config

import (
	"math"
	"time"

	"forebay/internal/base/setting"
)

// Batch is the table [batch]: how the log is cut.
type Batch struct {
	// Interval is the time between two cuts.
	Interval Duration `toml:"interval"`
	// A batch is cut early when it reaches MaxBytes or MaxRecords.
	MaxBytes   Size  `toml:"maxBytes"`
	MaxRecords int64 `toml:"maxRecords"`
}

const minInterval = Duration(100 * time.Millisecond)

func defaultBatch() Batch {
	return Batch{Interval: Duration(5 * time.Second), MaxBytes: 256 << 20, MaxRecords: 10_000_000}
}

func (b *Batch) validate(report Report) {
	setting.Within(report, "interval", b.Interval, minInterval, Duration(24*time.Hour), "100ms", "24h")
	setting.Within(report, "maxBytes", b.MaxBytes, 1<<20, math.MaxInt64, "1MiB", "")
	setting.Within(report, "maxRecords", b.MaxRecords, 1, math.MaxInt64, "1", "")
}

// Parked is the table [parked]: the refused records that are kept.
type Parked struct {
	// MaxBytes bounds the parked records of all lanes together. A sink that parks is blocked
	// beyond it, or beyond a quarter of wal.maxBytes.
	MaxBytes Size `toml:"maxBytes"`
}

func defaultParked() Parked { return Parked{MaxBytes: 256 << 20} }

func (p *Parked) validate(report Report) {
	setting.Within(report, "maxBytes", p.MaxBytes, 0, math.MaxInt64, "0", "")
}
