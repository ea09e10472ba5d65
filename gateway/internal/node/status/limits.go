package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/api"
	"forebay/internal/notice"
	"forebay/replicate"
)

const (
	// warnPercent is the share of a limit at which its warning begins.
	warnPercent = 80
	// maxNamedSinks bounds the sinks that one warning names.
	maxNamedSinks = 5
)

// parkedUse is how much of parked.maxBytes the sinks use. The limit applies to the sum of all lanes.
type parkedUse struct {
	bytes, limit int64
	// setting is the key that determines the limit.
	setting string
	bySink  map[string]int64
}

// ParkedLimit returns the size at which sinks can park no more records, in bytes.
func ParkedLimit(c *config.File) int64 { return int64(min(c.Parked.MaxBytes, c.WAL.MaxBytes/4)) }

func (v *Reporter) parkedUse() parkedUse {
	file := v.InForce.File()
	use := parkedUse{limit: ParkedLimit(file), setting: "parked.maxBytes", bySink: map[string]int64{}}
	if use.limit < int64(file.Parked.MaxBytes) {
		use.setting = "wal.maxBytes, a quarter of which can be parked"
	}
	for _, local := range v.Lanes.All() {
		if lane, _ := local.View(); lane != nil {
			for sink, total := range lane.ParkedTotals() {
				use.bytes += total.Bytes
				use.bySink[sink] += total.Bytes
			}
		}
	}
	return use
}

func (u parkedUse) percent(bytes int64) int64 { return 100 * bytes / max(u.limit, 1) }

func (u parkedUse) warnings() []notice.Notice {
	if u.percent(u.bytes) < warnPercent {
		return nil
	}
	sinks := slices.SortedFunc(maps.Keys(u.bySink), func(a, b string) int {
		return cmp.Or(cmp.Compare(u.bySink[b], u.bySink[a]), cmp.Compare(a, b))
	})
	var shares []string
	for _, sink := range sinks[:min(len(sinks), maxNamedSinks)] {
		shares = append(shares, fmt.Sprintf("sink %s %d%%", sink, u.percent(u.bySink[sink])))
	}
	if more := len(sinks) - maxNamedSinks; more > 0 {
		shares = append(shares, fmt.Sprintf("and %d more", more))
	}
	return []notice.Notice{{
		Code: notice.ParkedNearLimit,
		Message: fmt.Sprintf("parked records use %d%% of their limit of %s (%s). At the limit, every sink that has to park a record is blocked",
			u.percent(u.bytes), config.Size(u.limit), strings.Join(shares, ", ")),
		Next: "Run `forebay parked list`, and deliver or discard the records. Alternatively, reload the configuration with a higher " + u.setting,
	}}
}

// batchWarnings counts only the batches that a sink still needs, because the log releases the others to
// stay within its limit. The message has no exact count, so that lanes give the same one.
func batchWarnings(sinks []api.Sink) []notice.Notice {
	const threshold = replicate.MaxBatches * warnPercent / 100
	var last api.Sink
	for _, s := range sinks {
		if s.Behind > last.Behind {
			last = s
		}
	}
	if last.Behind < threshold {
		return nil
	}
	return []notice.Notice{{
		Code:    notice.BatchesNearLimit,
		Message: fmt.Sprintf("at least %d batches are waiting for sink %s, and ingestion pauses for all sinks at %d", threshold, last.Name, replicate.MaxBatches),
		Next:    fmt.Sprintf("Fix or resume the sink, or run `forebay sinks detach %s` so that the log can release its batches", last.Name),
	}}
}

// spareValues counts the value of a sink that the leader has not opened yet as spare, because every
// change of leader can use those values for a moment.
func spareValues(lane *replicate.Lane, sinks []api.Sink) int {
	spare := lane.SpareValues()
	for _, s := range sinks {
		if _, isUnseen := sinkstate.Unseen.Of(lane, s.Name); isUnseen {
			spare++
		}
	}
	return spare
}

func valueWarnings(spare, sinks int) []notice.Notice {
	wanted := sinkstate.Reserve(sinks)
	if spare >= wanted {
		return nil
	}
	return []notice.Notice{{
		Code: notice.ValuesNearLimit,
		Message: fmt.Sprintf("fewer than %d administrative values are free, and without them a rewind can fail, "+
			"or a new leader can fail to start while destinations are unreachable", wanted),
		Next: `Remove the sinks that you no longer need, replace several SQL sinks with one that has table = "{topic}", or move some sinks to another gateway`,
	}}
}
