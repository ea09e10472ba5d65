package config

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"forebay/internal/base/setting"
	"forebay/internal/record"
)

// WAL is the table [wal]: the log on disk.
type WAL struct {
	// Retention is how long a delivered batch stays in the log.
	Retention Duration `toml:"retention"`
	// MaxBytes bounds the log of all lanes together. At this size, delivered batches are deleted
	// early, oldest first. If that is not enough, the intake pauses.
	MaxBytes Size `toml:"maxBytes"`
	// MinFree has the same effect when the disk has less free space than this.
	MinFree Size `toml:"minFree"`
	// Compression applies to blocks.
	Compression string `toml:"compression"`
	// InFlightBytes bounds the blocks that are proposed and not yet applied.
	InFlightBytes Size `toml:"inFlightBytes"`
	// SnapshotBytes is the amount of log between two snapshots of the state.
	SnapshotBytes Size `toml:"snapshotBytes"`
	// StallTimeout is how long the disk may hang before the process ends.
	StallTimeout Duration `toml:"stallTimeout"`
	// OnCorruption is "repair", which fetches damaged entries from another node, or "stop".
	// A single node stops when it reads damage. It only reports damage that the scrub finds.
	OnCorruption string `toml:"onCorruption"`
	// ScrubRate is how many bytes of old segments are checked each second. 0 turns the scrub off.
	ScrubRate Size `toml:"scrubRate"`
}

func defaultWAL() WAL {
	return WAL{
		Retention:     Duration(24 * time.Hour),
		MaxBytes:      50 << 30,
		MinFree:       2 << 30,
		Compression:   record.DefaultCompression.String(),
		InFlightBytes: 8 << 20,
		SnapshotBytes: 256 << 20,
		StallTimeout:  Duration(10 * time.Second),
		ScrubRate:     8 << 20,
	}
}

// fillWAL sets the default of onCorruption. Only a cluster can repair.
func (c *Config) fillWAL() {
	fallback := "stop"
	if c.Cluster != nil {
		fallback = "repair"
	}
	c.WAL.OnCorruption = cmp.Or(c.WAL.OnCorruption, fallback)
}

func (w *WAL) validate(cluster *Cluster, report Report) {
	setting.OneOf(report, "compression", w.Compression, "none", "s2", "zstd")
	least, why := minLogMiB(cluster)
	setting.Within(report, "maxBytes", w.MaxBytes, least<<20, math.MaxInt64, fmt.Sprintf("%dMiB%s", least, why), "")
	setting.Within(report, "minFree", w.MinFree, 0, math.MaxInt64, "0", "")
	setting.Within(report, "inFlightBytes", w.InFlightBytes, 64<<10, 1<<30, "64KiB", "1GiB")
	setting.Within(report, "snapshotBytes", w.SnapshotBytes, 1<<20, 16<<30, "1MiB", "16GiB")
	setting.Within(report, "stallTimeout", w.StallTimeout, Duration(time.Second), Duration(time.Hour), "1s", "1h")
	setting.OneOf(report, "onCorruption", w.OnCorruption, "repair", "stop")
	if w.OnCorruption == "repair" && cluster == nil {
		report("onCorruption", `"repair" restores damaged data from another node, so it requires [cluster]; a single node supports only "stop"`)
	}
	setting.Within(report, "scrubRate", w.ScrubRate, 0, math.MaxInt64, "0 (scrubbing disabled)", "")
}

// minLogMiB returns the lower bound of wal.maxBytes in MiB, and the reason for a message.
// Each lane frees space in whole segments of about 4 MiB, so some delivered segments always
// remain. Those of all lanes together must not fill the log.
func minLogMiB(k *Cluster) (least Size, why string) {
	const all, each = 64, 16
	if k == nil {
		return all, ""
	}
	if lanes := min(cmp.Or(k.Lanes, int64(len(k.Peers))), maxLanes); lanes*each > all {
		return Size(lanes * each), fmt.Sprintf(" (%dMiB per lane)", each)
	}
	return all, ""
}

// maxBatches bounds the batches that retention may keep. Each costs a few hundred bytes of
// replicated state.
const maxBatches = 200_000

// warnOfRetention says if the log would release delivered batches early, to stay below maxBatches.
func (c *Config) warnOfRetention(report Report) {
	if interval := c.Batch.Interval; interval > 0 && c.WAL.Retention/interval > maxBatches {
		report("batch.interval", "a lane keeps fewer than %d batches, so under steady ingestion a replay can go back less than %s instead of the configured %s: "+
			"shorten wal.retention to accept this limit", maxBatches, Duration(time.Duration(maxBatches*interval).Truncate(time.Minute)), c.WAL.Retention)
	}
}
