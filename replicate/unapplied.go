package replicate

import (
	"fmt"

	"github.com/hashicorp/raft"

	"forebay/replicate/state"
)

// LoggedValue is an administrative value, as the log entry at Index sets it.
type LoggedValue struct {
	Index uint64
	Value string
}

// UnappliedValues lists the values that unapplied entries give to a key, oldest first. A node that
// has just started applies nothing until it hears from a leader. These entries need not be
// committed, so the values are only hints. The call reads each of the entries.
func (l *Lane) UnappliedValues(key string) ([]LoggedValue, error) {
	first, last, err := bounds(l.store)
	if err != nil {
		return nil, err
	}
	var values []LoggedValue
	var buf []byte
	for index := max(first, l.AppliedIndex()+1); index <= last; index++ {
		var entry raft.Log
		if err := l.store.ReadLog(index, &entry, &buf); err != nil {
			return nil, fmt.Errorf("reading entry %d: %w", index, err)
		}
		if entry.Type != raft.LogCommand {
			continue
		}
		// An entry that cannot be decoded is reported when it is applied.
		decoded, _ := state.Decode(entry.Data)
		if set, ok := decoded.(state.Set); ok && set.Key == key {
			values = append(values, LoggedValue{index, set.Value})
		}
	}
	return values, nil
}
