package config

import (
	"math"
	"time"

	"forebay/internal/base/setting"
)

// Receiver is the table [receiver]: the intake.
type Receiver struct {
	// MaxRate caps the records per second of the whole gateway. 0 means no cap.
	MaxRate int64 `toml:"maxRate"`
	// MaxBytesRate caps the bytes per second in the same way.
	MaxBytesRate Size `toml:"maxBytesRate"`
	// A block is sealed when it holds BlockBytes or is BlockInterval old.
	// While the log is idle, it is sealed at once.
	BlockBytes    Size     `toml:"blockBytes"`
	BlockInterval Duration `toml:"blockInterval"`
	// Backpressure is for all receivers together.
	Backpressure Backpressure `toml:"backpressure"`
	Kafka        Kafka        `toml:"kafka"`
}

func defaultReceiver() Receiver {
	return Receiver{
		BlockBytes:    256 << 10,
		BlockInterval: Duration(20 * time.Millisecond),
		Backpressure:  defaultBackpressure(),
		Kafka:         defaultKafka(),
	}
}

func (r *Receiver) validate(report Report) {
	setting.Within(report, "maxRate", r.MaxRate, 0, math.MaxInt64, "0 (unlimited)", "")
	setting.Within(report, "maxBytesRate", r.MaxBytesRate, 0, math.MaxInt64, "0 (unlimited)", "")
	setting.Within(report, "blockBytes", r.BlockBytes, 4<<10, 512<<10, "4KiB", "512KiB, because a log entry cannot exceed 1MiB")
	setting.Within(report, "blockInterval", r.BlockInterval, Duration(time.Millisecond), Duration(time.Minute), "1ms", "1m")
	r.Backpressure.validate(report.Under("backpressure"))
}
