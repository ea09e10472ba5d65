package config

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"forebay/internal/base/setting"
	"forebay/sinks"
)

// Gather is the table gather of a sink: it gets many batches as one.
type Gather struct {
	// Time is how long a batch waits for later ones. 0 turns gathering off.
	Time Duration `toml:"time"`
	// Bytes bounds the uncompressed keys, values and headers of a run, in each lane.
	Bytes Size `toml:"bytes"`
}

func defaultGather() Gather { return Gather{Time: Duration(5 * time.Minute), Bytes: 256 << 20} }

// Gathering returns the table gather, or zero if the sink does not gather.
func (s Sink) Gathering() Gather {
	if s.Gather == nil || s.Gather.Time == 0 {
		return Gather{}
	}
	return *s.Gather
}

// gatherer is the settings of a kind whose rules depend on gather.time.
type gatherer interface {
	SetGatherTime(wait Duration, stated bool)
}

// fillGather sets the defaults that depend on the kind, and on the keys that the table gives.
func (s *Sink) fillGather(kinds kindList, table map[string]any) {
	s.CatchesUpInRuns = s.Kind() != "" && kinds.named(s.Kind()).CatchesUpInRuns && s.CatchUp != catchUpInBatches
	usual := defaultGather()
	given, _ := table["gather"].(map[string]any)
	if s.Kind() != "" && given["time"] == nil {
		if wait := kinds.named(s.Kind()).GatherTime; wait > 0 {
			s.Gather = cmp.Or(s.Gather, &usual)
			s.Gather.Time = Duration(wait)
		}
	}
	for _, t := range s.Tables {
		if settings, ok := t.Settings.(gatherer); ok {
			settings.SetGatherTime(s.Gathering().Time, given["time"] != nil)
		}
	}
	// The default timeout suits the largest default batch, so it grows with a larger run.
	if bytes := min(s.Gathering().Bytes, maxGatherBytes); bytes > usual.Bytes && table["timeout"] == nil {
		s.Timeout *= Duration((bytes + usual.Bytes - 1) / usual.Bytes)
	}
}

const maxGatherBytes Size = 64 << 30

func (s Sink) validateGather(kinds kindList, report Report) {
	if s.Gather == nil {
		return
	}
	setting.Within(report, "gather.time", s.Gather.Time, 0, Duration(24*time.Hour), "0 (off)", "24h")
	setting.Within(report, "gather.bytes", s.Gather.Bytes, 1<<20, maxGatherBytes, "1MiB", "64GiB")
	if s.Gather.Time > 0 && s.Concurrency > 1 {
		report("concurrency", "a sink that gathers batches delivers one run at a time: remove this key, or set gather.time = 0")
	}
	if s.Gather.Time == 0 || len(s.Tables) != 1 {
		return
	}
	if kind := kinds.named(s.Kind()); kind.Guarantee == sinks.ExactlyOnce && !kind.TakesRuns {
		report("gather", "sink kind %s accepts only single batches: remove this key, or ask the kind's author to set Kind.TakesRuns", kind.Name)
	}
}

// The values of the key catchUp.
const (
	catchUpInRuns    = "runs"
	catchUpInBatches = "batches"
)

func (s Sink) validateCatchUp(report Report) {
	if s.CatchUp == "" {
		return
	}
	setting.OneOf(report, "catchUp", s.CatchUp, catchUpInRuns, catchUpInBatches)
	if s.CatchUp != catchUpInRuns || len(s.Tables) != 1 {
		return
	}
	if !s.CatchesUpInRuns {
		report("catchUp", "sink kind %s does not support catching up in runs: remove this key, or use gather to combine batches", s.Kind())
	} else if s.Concurrency > 1 || s.MaxRate > 0 || s.Delivery == sinks.AtMostOnce.String() {
		report("catchUp", "a sink with concurrency, maxRate or at-most-once delivery always catches up in single batches: remove this key")
	}
}

// warnOfSmallFiles spares a sink with gather.time = 0, because that is a decision.
func (f *File) warnOfSmallFiles(report Report) {
	if f.Batch.Interval <= 0 || f.Batch.Interval >= Duration(time.Minute) {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(f.Sinks)) {
		s := f.Sinks[name]
		if s.Gather == nil && s.Kind() != "" && f.loaded.kinds.list.named(s.Kind()).WantsLargeFiles && !f.LettersOnly(name) {
			report("sinks."+name, "this sink may create many small files, which add requests and slow down queries, because each lane writes up to %d times a day: "+
				`add gather = { time = "5m" } to [sinks.%s], or gather = { time = 0 } to accept small files`, Duration(24*time.Hour)/f.Batch.Interval, name)
		}
	}
}
