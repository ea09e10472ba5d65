package receiver

import (
	"context"
	"encoding/json"
	"fmt"

	"forebay/internal/record"
)

// The log splits a long list of first offsets into several entries. After a crash between them,
// the log knows some topics, but the formation is not over. This file remembers that.

// unfinishedKey names the last partition of the formation's list. The formation goes on while the
// log lacks that partition. So the value has no effect once any leader has recorded the partition,
// even a leader of 0.2, which does not remove the value.
const unfinishedKey = "receiver.forming"

// lastPartition is the JSON of unfinishedKey.
type lastPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// markUnfinished must run before the formation records bases. It writes nothing for a short list,
// unless the formation is already unfinished.
func (r *Receiver) markUnfinished(ctx context.Context, bases []record.Base) error {
	was, marked := r.valueLog.Value(unfinishedKey)
	if !marked && len(bases) <= record.BasesPerEntry {
		return nil
	}
	last := bases[len(bases)-1]
	text, _ := json.Marshal(lastPartition{last.Topic, last.Partition}) // cannot fail for this type
	if was == string(text) {
		return nil
	}
	if err := r.valueLog.Set(ctx, unfinishedKey, string(text)); err != nil {
		return fmt.Errorf("recording that the start offsets are incomplete: %w", err)
	}
	return nil
}

// markFinished must run before the first fetch. The named partition may never get a first offset,
// because its topic was deleted.
func (r *Receiver) markFinished(ctx context.Context) error {
	if _, marked := r.valueLog.Value(unfinishedKey); !marked {
		return nil
	}
	if err := r.valueLog.Set(ctx, unfinishedKey, ""); err != nil {
		return fmt.Errorf("recording that the start offsets are complete: %w", err)
	}
	return nil
}

// unfinished reports whether a crash has interrupted the formation's list of first offsets.
func (r *Receiver) unfinished() bool {
	text, marked := r.valueLog.Value(unfinishedKey)
	_, formed := r.valueLog.Value(formedKey)
	var last lastPartition
	if !marked || formed || json.Unmarshal([]byte(text), &last) != nil {
		return false
	}
	_, known := r.offsetLog.Position(last.Topic, last.Partition)
	return !known
}
