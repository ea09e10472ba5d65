// Package checkpoint defines the log entry that lets a lane's log shrink by age, and decides when
// the next one is due. Every node starts a segment with a checkpoint, and takes a snapshot at it.
// Once nothing before a checkpoint is needed, every file with an earlier entry can be deleted.
//
// The package is pure, and is shared by the log, the lane and the lane's state. See
// replicate/DESIGN.md, "Deleting records by age".
package checkpoint

import (
	"strconv"
	"strings"
	"time"
)

const (
	// Key names the administrative value that a checkpoint sets. The entry's value is a [History]
	// without indexes, and the state stores the complete History.
	Key = "checkpoint"
	// Extension is the content of raft.Log.Extensions in a checkpoint. The log, which does not
	// decode entries, starts a segment with such an entry.
	Extension = "segment"
	// MinInterval is the shortest time between two checkpoints.
	MinInterval = 10 * time.Second

	// perRetention is the number of checkpoints in one retention period.
	perRetention = 8
	// remembered exceeds perRetention, so that History lists every checkpoint of that period.
	remembered = 12
	// copyRate bounds the average rate at which checkpoints cause parked records to be copied, in
	// bytes per second.
	copyRate = 256 << 10
)

// Interval returns the time between two checkpoints. oldest is the age of the oldest kept batch.
// The interval grows with a backlog, because nothing behind a stalled sink can be deleted, and a
// fixed interval would fill the directory with small segments.
func Interval(retention, oldest time.Duration, parkedBytes int64) time.Duration {
	copying := time.Duration(parkedBytes/copyRate) * time.Second
	return max(MinInterval, max(retention, oldest/2)/perRetention, copying)
}

// History describes the newest checkpoints of a lane.
type History struct {
	// At is the time of the newest checkpoint in Unix milliseconds, or 0 if there is none.
	At int64
	// Indexes lists their entries, newest first.
	Indexes []uint64
}

// Parse reads the result of [History.String]. It ignores fields that are not numbers.
func Parse(value string) History {
	at, indexes, _ := strings.Cut(value, " ")
	var h History
	h.At, _ = strconv.ParseInt(at, 10, 64)
	for field := range strings.FieldsSeq(indexes) {
		if index, err := strconv.ParseUint(field, 10, 64); err == nil {
			h.Indexes = append(h.Indexes, index)
		}
	}
	return h
}

// String returns the time and the indexes as decimal numbers, separated by spaces.
func (h History) String() string {
	text := strconv.AppendInt(nil, h.At, 10)
	for _, index := range h.Indexes {
		text = strconv.AppendUint(append(text, ' '), index, 10)
	}
	return string(text)
}

// With returns the history after a further checkpoint.
func (h History) With(index uint64, at int64) History {
	kept := h.Indexes[:min(len(h.Indexes), remembered-1)]
	return History{At: at, Indexes: append([]uint64{index}, kept...)}
}

// Newest returns the index of the newest checkpoint, or 0 if there is none.
func (h History) Newest() uint64 {
	if len(h.Indexes) == 0 {
		return 0
	}
	return h.Indexes[0]
}

// Due reports whether the interval has passed at now, in Unix milliseconds. A time in the future
// was written by a different clock and says nothing about age, so a checkpoint is due then too.
func (h History) Due(now int64, interval time.Duration) bool {
	return now < h.At || now-h.At >= interval.Milliseconds()
}
