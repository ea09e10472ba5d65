package state

import (
	"bytes"

	"forebay/internal/base/checkpoint"
	"forebay/internal/record"
)

// checkpointPrefix is the start of every checkpoint: a Set, up to the end of its key.
const checkpointPrefix = string(rune(tagSet)) + string(rune(entryVersion)) + string(rune(len(checkpoint.Key))) + checkpoint.Key

func isCheckpoint(entry []byte) bool { return bytes.HasPrefix(entry, []byte(checkpointPrefix)) }

// applyCheckpoint adds the current entry to the history of checkpoints. It also removes the quotes
// from the reasons of dropped records whose batches are released, because every snapshot would
// otherwise keep those parts of the records.
func (s *State) applyCheckpoint(e Set) {
	history := checkpoint.Parse(s.values[checkpoint.Key])
	s.values[checkpoint.Key] = history.With(s.applied, checkpoint.Parse(e.Value).At).String()
	for i := range s.dropped {
		if d := &s.dropped[i]; d.Batch.Seq <= s.Released() {
			d.Reason = clip(record.StoredReason(record.Redact(record.MarkedReason(d.Reason))))
		}
	}
}
