package replicate

import (
	"cmp"
	"time"

	"forebay/replicate/keep"
)

// Limits are the fields of Config that can change while the lane is open.
type Limits struct {
	Retention                   time.Duration
	MaxBytes, MinFree, HardFree int64
	ParkedMaxBytes              int64
	SnapshotBytes               int64
}

// laneLimits holds the Limits, and the bounds for package keep that are derived from them.
type laneLimits struct {
	Limits
	room keep.Limits
}

// SetLimits puts other limits in force. The next measurement of the log uses them.
func (l *Lane) SetLimits(limits Limits) {
	now := l.cfg.limitsOf(limits)
	l.limits.Store(now)
	l.machine.snapshotBytes.Store(now.SnapshotBytes)
}

func (c *Config) limitsOf(limits Limits) *laneLimits {
	limits.SnapshotBytes = c.snapshotBytesFor(limits.SnapshotBytes, limits.MaxBytes)
	room := keep.Limits{MaxBytes: limits.MaxBytes, MaxBatches: c.MaxBatches}
	if c.Free != nil {
		room.MinFree = max(limits.MinFree, limits.HardFree)
	}
	return &laneLimits{limits, room}
}

// snapshotBytesFor applies the default and the cap of Config.SnapshotBytes.
func (c *Config) snapshotBytesFor(wanted, maxBytes int64) int64 {
	wanted = cmp.Or(max(wanted, 0), defaultSnapshotBytes)
	if maxBytes > 0 {
		return min(wanted, max(maxBytes/32/int64(max(c.Lanes, 1)), minSnapshotBytes))
	}
	return wanted
}
