package bykey

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/record"
)

// nothingToKeepError names a column whose value neither an event nor a stored row provides.
type nothingToKeepError struct{ column string }

func (e nothingToKeepError) Error() string {
	return fmt.Sprintf("the change event omits the unchanged value of column %q, and no stored row provides it: set REPLICA IDENTITY FULL on the source table", e.column)
}

// NothingToKeep refuses an event that has a placeholder for a value which the table lacks.
func NothingToKeep(column string) error { return nothingToKeepError{column} }

// RowlessReason explains the refusal of an update that needs a value from a row that is not stored.
func RowlessReason(quotedColumn string) string {
	return "the update omits the unchanged value of " + quotedColumn + ", and no stored row provides it: either Debezium repeated the update " +
		"after the row was deleted, or the row is missing and needs a new snapshot. REPLICA IDENTITY FULL avoids this"
}

// RowlessUpdates decides what happens to the updates of one batch that have a placeholder, but no
// stored row to take the value from.
//
// After a restart, Debezium repeats the updates and the delete of a row that the copy has already
// deleted. If that delete is in the same batch, the update could not have changed the result, so it
// is not refused. Otherwise, the delete may be in the next batch, or the row may really be missing.
// The update then remains refused, but does not block the sink.
//
// K identifies a row. The zero value is ready to use.
type RowlessUpdates[K comparable] struct {
	byKey map[K][]record.RecordID
	// reasons has the reason for each update, or "" if a delete has made the update obsolete.
	reasons map[record.RecordID]string
}

// IsEmpty reports whether deletes can be disregarded so far.
func (r *RowlessUpdates[K]) IsEmpty() bool { return len(r.byKey) == 0 }

// NoteRefusal takes a refused update that has a single row. It ignores all reasons except
// [NothingToKeep].
func (r *RowlessUpdates[K]) NoteRefusal(key K, id record.RecordID, reason error) {
	lack, isRowless := errors.AsType[nothingToKeepError](reason)
	if !isRowless {
		return
	}
	if r.byKey == nil {
		r.byKey = map[K][]record.RecordID{}
		r.reasons = map[record.RecordID]string{}
	}
	id.Topic = strings.Clone(id.Topic)
	r.byKey[key] = append(r.byKey[key], id)
	r.reasons[id] = RowlessReason(fmt.Sprintf("column %q", lack.column))
}

// NoteDelete takes an accepted delete that removes its row, as opposed to marking it. A delete from
// another partition, or an older one that is redriven, says nothing about the update.
func (r *RowlessUpdates[K]) NoteDelete(key K, id record.RecordID) {
	for _, update := range r.byKey[key] {
		if update.Topic == id.Topic && update.Partition == id.Partition && update.Offset < id.Offset {
			r.reasons[update] = ""
		}
	}
}

// NoteTruncate is like NoteDelete, for an applied truncate that removes all rows of a table.
func (r *RowlessUpdates[K]) NoteTruncate(isInTable func(K) bool, id record.RecordID) {
	for key := range r.byKey {
		if isInTable(key) {
			r.NoteDelete(key, id)
		}
	}
}

// Resolve removes the obsolete updates from the refusals of the batch, and marks the other updates
// as [record.Parkable]. It reuses the memory of refused.
func (r *RowlessUpdates[K]) Resolve(ctx context.Context, refused []record.Refusal) []record.Refusal {
	for i := range refused {
		if reason := r.reasons[refused[i].RecordID]; reason != "" {
			refused[i].Reason = reason
			record.NoteParkable(ctx, refused[i].RecordID)
		}
	}
	return slices.DeleteFunc(refused, func(refusal record.Refusal) bool {
		reason, isRowless := r.reasons[refusal.RecordID]
		return isRowless && reason == ""
	})
}
