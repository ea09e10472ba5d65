package recheck

import (
	"context"
	"errors"

	"forebay/gateway/internal/recovery/audit/sourceaudit/tablediff"
	"forebay/gateway/internal/recovery/audit/sourceaudit/tablepairs"
)

const (
	// MaxKeys bounds the keys of a [Group], unless the rows have to be deleted.
	MaxKeys = 1000
	// maxStaleBytes bounds the memory for the further keys of such rows, for all tables together.
	maxStaleBytes = 8 << 20
)

// errEnough ends the scan of a table whose further differences would not change the repair.
var errEnough = errors.New("too many differences")

// Row is a key, with the state that it had in the copy.
type Row struct {
	Key  tablediff.Key
	Copy tablediff.State
}

// size estimates the memory for the row.
func (r *Row) size() int { return len(r.Key) + len(r.Copy) + 48 }

// Group counts the rows with one outcome, and lists the first.
type Group struct {
	Count int64
	Rows  []Row
}

func (g *Group) add(row Row) {
	if g.Count++; len(g.Rows) < MaxKeys {
		g.Rows = append(g.Rows, row)
	}
}

// KeysOf returns the keys of some rows.
func KeysOf(rows []Row) []tablediff.Key {
	keys := make([]tablediff.Key, len(rows))
	for i, row := range rows {
		keys[i] = row.Key
	}
	return keys
}

// Result is the outcome for one table. It is complete after [Checker.Flush].
type Result struct {
	*tablepairs.Table
	EqualRows int64
	// Absent rows are only in the source, and Stale rows only in the copy. Repeated keys have several
	// rows in the copy.
	Absent, Changed, Stale, Repeated Group
	// HasMore is true if further suspects were not rechecked, because so many rows differ.
	HasMore bool
	// Lagging rows differ while the pipeline has not caught up, and Restless rows kept changing.
	Lagging, Restless Group

	checker *Checker
}

// Differs reports whether a difference is certain.
func (r *Result) Differs() bool {
	return r.Absent.Count+r.Changed.Count+r.Stale.Count+r.Repeated.Count > 0
}

// Equal implements [tablediff.Findings].
func (r *Result) Equal(rows int) {
	r.EqualRows += int64(rows)
	r.checker.Progress("comparing table %s: %d rows", r.Name, r.EqualRows)
}

// Suspect implements [tablediff.Findings].
func (r *Result) Suspect(ctx context.Context, key tablediff.Key, source tablediff.State) error {
	c := r.checker
	needsWholeSnapshot := r.Absent.Count+r.Changed.Count > MaxKeys
	listsStale := r.Stale.Count < MaxKeys || c.staleBytes < maxStaleBytes
	switch {
	case r.Err != nil:
		return r.Err
	case !listsStale:
		r.HasMore = true
		return errEnough
	case needsWholeSnapshot && source != "":
		r.HasMore = true
		return nil
	case c.Obstacle != "":
		r.Lagging.add(Row{Key: key})
		return nil
	}
	s := &suspect{result: r, Row: Row{Key: key}}
	s.noteSource(source)
	c.open, c.openBytes = append(c.open, s), c.openBytes+s.size()
	if len(c.open) < maxSuspects && c.openBytes < maxSuspectBytes {
		return nil
	}
	return c.Flush(ctx)
}

// confirm records a difference.
func (r *Result) confirm(s *suspect) {
	switch {
	case s.Copy == "":
		r.Absent.add(s.Row)
	case s.source == "":
		r.Stale.Count++
		if r.Stale.Count <= MaxKeys || r.checker.staleBytes < maxStaleBytes {
			r.Stale.Rows = append(r.Stale.Rows, s.Row)
			r.checker.staleBytes += s.size()
		}
	case s.Copy.IsRepeated():
		r.Repeated.add(s.Row)
	default:
		r.Changed.add(s.Row)
	}
}
