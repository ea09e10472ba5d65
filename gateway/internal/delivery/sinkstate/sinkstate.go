// Package sinkstate declares the values that a lane's log stores for each sink, and updates all of
// them when a sink is renamed or removed.
//
// The package defines the keys, but does not interpret the contents of the values. The design
// document of package destinations describes the contents and the crash points.
package sinkstate

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"forebay/replicate/state"
)

// Value identifies one of the values that the log can store for a sink.
type Value int

// The values, in the order in which [Forget] removes them.
const (
	// Unseen is the log's last batch at the time when a leader began without opening the sink.
	Unseen Value = iota
	// Holders says which destinations must have which batches.
	Holders
	// Topics lists the sink's topics, by batch.
	Topics
	// FormerName is the old name of a renamed sink, until the destination has the new name.
	FormerName
	// Rewind is the sink's last rewind.
	Rewind
	// PlannedStart is the first batch of a sink whose startFrom is a time, until its cursor is there.
	PlannedStart
	// PlannedBackfill is the time from which a new sink reads Kafka's history, until it is detached.
	PlannedBackfill
	// Notices has the warnings that only the sink's records reveal.
	Notices
	// Misread is where version 0.6 stored some of those warnings.
	Misread
	// Adopted has the offsets up to which an earlier log has filled the destination.
	Adopted
	// Fenced says that a newer log has taken over the destination.
	Fenced
	// Tombstones is the time by which a backfill must finish, or else the sink may miss deletes.
	Tombstones
	// Discarded has the offsets below which an operator has discarded parked records.
	Discarded
	// Deletions has the records whose rows an operator has deleted on purpose.
	Deletions
)

// table declares every value. The keys are stored, so they must never change. The removal of a sink
// removes all its values, and so does the arrival of a new sink with the same name.
var table = [...]declaration{
	Unseen:          {key: "unseen", layout: onePerSink, onRename: copied},
	Holders:         {key: "held", layout: onePerSink, onRename: rewritten},
	Topics:          {key: "topics", layout: onePerSink, onRename: copied},
	FormerName:      {key: "was", layout: onePerSink, onRename: rewritten},
	Rewind:          {key: "rewind", layout: onePerSink, onRename: copied},
	PlannedStart:    {key: "start", layout: onePerSink, onRename: prevents, until: "it has started under that name"},
	PlannedBackfill: {key: "backfill", layout: onePerSink, onRename: prevents, until: "its backfill has finished"},
	Notices:         {key: "notices", layout: onePerSink, onRename: copied},
	Misread:         {key: "misread", layout: onePerSink, onRename: dropped},
	Adopted:         {key: "adopted", layout: inPieces, onRename: copied},
	Fenced:          {key: "fenced", layout: onePerLane, onRename: copied},
	Tombstones:      {key: "tombstones", layout: onePerSink, onRename: copied},
	Discarded:       {key: "discarded", layout: onePerSink, onRename: copied},
	Deletions:       {key: "deleted", layout: inPieces, onRename: copied},
}

type declaration struct {
	key      string
	layout   layout
	onRename renameRule
	// until completes the error message of a value that prevents a rename.
	until string
}

// layout says how a value is mapped to the keys of the log.
type layout int

const (
	// onePerSink is stored under <key>/<sink>.
	onePerSink layout = iota
	// inPieces may be too long for one key, and is stored under <key>/<sink>/0, <key>/<sink>/1 and so on.
	inPieces
	// onePerLane is stored under <key>. Its text is the name of the one sink that it applies to.
	onePerLane
)

// renameRule says what happens to a value when its sink is renamed. The zero value is no rule, so
// that a test finds a declaration without one.
type renameRule int

const (
	// copied means that the new name gets the same value.
	copied renameRule = iota + 1
	// rewritten means that the caller of [Inherit] stores a different value for the new name.
	rewritten
	// dropped means that the new name starts without the value.
	dropped
	// prevents means that the sink cannot be renamed while it has the value.
	prevents
)

// Reserve returns how many of a lane's values should stay free for rewinds and outages. A new leader
// needs one for each sink that it cannot open.
func Reserve(sinks int) int { return max(200, sinks) }

// Log reads the values of a lane.
type Log interface {
	Value(key string) (string, bool)
}

// Term also changes the values. Set returns when the change is durable, and "" removes a key.
type Term interface {
	Log
	Set(ctx context.Context, key, value string) error
}

// Key returns the key of a sink's value. For a value in pieces, it is their common prefix.
func (v Value) Key(sink string) string {
	if table[v].layout == onePerLane {
		return table[v].key
	}
	return table[v].key + "/" + sink
}

// PieceKey returns the key of one piece of a value.
func (v Value) PieceKey(sink string, piece int) string {
	return fmt.Sprintf("%s/%d", v.Key(sink), piece)
}

// storedKeys lists the keys under which the log has a sink's value.
func (v Value) storedKeys(log Log, sink string) (keys []string) {
	if table[v].layout != inPieces {
		if _, found := v.Of(log, sink); found {
			return []string{v.Key(sink)}
		}
		return nil
	}
	for {
		key := v.PieceKey(sink, len(keys))
		if _, found := log.Value(key); !found {
			return keys
		}
		keys = append(keys, key)
	}
}

// Of reads a sink's value.
func (v Value) Of(log Log, sink string) (text string, found bool) {
	switch table[v].layout {
	case inPieces:
		text = strings.Join(v.Pieces(log, sink), "")
		return text, text != ""
	case onePerLane:
		if named, _ := log.Value(v.Key(sink)); named != sink {
			return "", false
		}
	}
	return log.Value(v.Key(sink))
}

// Pieces reads each key of a sink's value.
func (v Value) Pieces(log Log, sink string) (pieces []string) {
	for _, key := range v.storedKeys(log, sink) {
		piece, _ := log.Value(key)
		pieces = append(pieces, piece)
	}
	return pieces
}

// Entries returns the log entries that store a value which the sink does not have yet.
func (v Value) Entries(sink, text string) (entries []state.Set) {
	switch table[v].layout {
	case inPieces:
		for piece := range slices.Chunk([]byte(text), state.MaxValue) {
			entries = append(entries, state.Set{Key: v.PieceKey(sink, len(entries)), Value: string(piece)})
		}
		return entries
	case onePerLane:
		text = sink
	}
	return []state.Set{{Key: v.Key(sink), Value: text}}
}

// Remove removes a sink's value, if it has one. The last piece is removed first, so that a
// repetition after a crash finds the remaining pieces.
func (v Value) Remove(ctx context.Context, term Term, sink string) error {
	for _, key := range slices.Backward(v.storedKeys(term, sink)) {
		if err := term.Set(ctx, key, ""); err != nil {
			return err
		}
	}
	return nil
}

// Forget removes all values of a sink that has no cursor. It can be repeated after a crash.
func Forget(ctx context.Context, term Term, sink string) error {
	for v := range Value(len(table)) {
		if err := v.Remove(ctx, term, sink); err != nil {
			return err
		}
	}
	return nil
}

// RenameWaitsFor names the event before which a sink cannot be renamed. It returns "" if none of
// the sink's values prevents a rename.
func RenameWaitsFor(log Log, sink string) string {
	for v := range Value(len(table)) {
		if _, found := v.Of(log, sink); found && table[v].onRename == prevents {
			return table[v].until
		}
	}
	return ""
}

// Inherit copies the values that follow a renamed sink. It can be repeated after a crash.
func Inherit(ctx context.Context, term Term, oldName, newName string) error {
	for v := range Value(len(table)) {
		if table[v].onRename != copied {
			continue
		}
		for _, entry := range v.copies(term, oldName, newName) {
			if err := term.Set(ctx, entry.Key, entry.Value); err != nil {
				return err
			}
		}
	}
	return nil
}

// copies keeps the boundaries between pieces, because each piece of some values is a document of its own.
func (v Value) copies(log Log, oldName, newName string) (entries []state.Set) {
	for i, piece := range v.Pieces(log, oldName) {
		if table[v].layout != inPieces {
			return v.Entries(newName, piece)
		}
		entries = append(entries, state.Set{Key: v.PieceKey(newName, i), Value: piece})
	}
	return entries
}
