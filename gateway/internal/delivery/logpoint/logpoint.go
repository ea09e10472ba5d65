// Package logpoint parses the log positions that an operator specifies, and resolves them to
// batches. A time always refers to the moment at which a batch was cut, never to a record's
// timestamp. The package is stateless.
package logpoint

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/base/setting"
	"forebay/internal/record"
	"forebay/replicate/state"
)

// Point is a place in all lanes. Exactly one field is set.
type Point struct {
	Oldest bool      `json:"oldest,omitempty"`
	Time   time.Time `json:"time,omitzero"`
	// Batches holds one batch number for each named lane.
	Batches map[uint32]uint64 `json:"batches,omitempty"`
}

// ErrUnnamedLane says that a list of batches has none of a lane.
var ErrUnnamedLane = errors.New("specify one batch for each lane, separated by commas")

// Parse reads "oldest", a time as setting.ParseTime does, or batches such as "0-42,1-40".
func Parse(text string, now time.Time) (Point, error) {
	if setting.Canonical(strings.ToLower(strings.TrimSpace(text)), "oldest") == "oldest" {
		return Point{Oldest: true}, nil
	}
	if at, err := setting.ParseTime(text, now); err == nil {
		return Point{Time: at}, nil
	}
	p := Point{Batches: map[uint32]uint64{}}
	for name := range strings.SplitSeq(text, ",") {
		id, err := record.ParseBatchID(strings.TrimSpace(name))
		if err != nil {
			return Point{}, fmt.Errorf("invalid log position %q: expected oldest, batch IDs such as 0-42,1-40, or %s", text, setting.TimeForms)
		}
		if _, twice := p.Batches[id.Lane]; twice {
			return Point{}, fmt.Errorf("%q specifies two batches for lane %d", text, id.Lane)
		}
		p.Batches[id.Lane] = id.Seq
	}
	return p, nil
}

// Log is one lane: a running one, or a state that was read from its files.
type Log interface {
	positions.Values
	Identity() (state.Form, bool)
	// Batches describes up to limit kept batches from a number on, oldest first.
	Batches(from uint64, limit int) []record.BatchInfo
	LastSeq() uint64
	Reach() (since int64, whole bool)
}

// ReleasedError says that a point lies before the oldest batch. It wraps record.ErrReleased.
type ReleasedError struct {
	// Wanted is the time or the batch that was asked for.
	Wanted string
	// Oldest is the oldest batch, which may not be cut yet. Since is the log's reach.
	Oldest record.BatchID
	Since  time.Time
	// Adopted says that an adoption made the log, and that no batch was released since.
	Adopted bool
}

func (e *ReleasedError) Error() string {
	// The time is rounded up, so that it can be typed in.
	since := e.Since.Add(time.Second - 1).UTC().Format(time.RFC3339)
	if e.Adopted {
		return fmt.Sprintf("%s is before the adoption at %s, when lane %d started with batch %v", e.Wanted, since, e.Oldest.Lane, record.ShortBatch(e.Oldest))
	}
	return fmt.Sprintf("%s is no longer in the log: lane %d only reaches back to %s, batch %v (see wal.retention)",
		e.Wanted, e.Oldest.Lane, since, record.ShortBatch(e.Oldest))
}

// Unwrap returns record.ErrReleased.
func (e *ReleasedError) Unwrap() error { return record.ErrReleased }

// First returns a lane's first batch at the point or after it. That is LastSeq+1 if none is cut
// yet. The error is a *ReleasedError if a released batch may lie at the point or after it.
func (p Point) First(l Log) (uint64, error) {
	form, _ := l.Identity()
	since, whole := l.Reach()
	oldest := keptFrom(l, 0)
	released := &ReleasedError{Oldest: record.BatchID{Lane: form.Lane, Seq: oldest}, Since: time.UnixMilli(since)}
	released.Adopted = positions.Adoption(l) >= oldest
	switch {
	case p.Oldest:
		return oldest, nil
	case p.Batches == nil && !whole && p.Time.UnixMilli() < since:
		released.Wanted = p.Time.UTC().Format(time.RFC3339)
		return 0, released
	case p.Batches == nil:
		return cutFrom(l, p.Time.UnixMilli()), nil
	}
	if highest := slices.Max(append(slices.Collect(maps.Keys(p.Batches)), 0)); highest >= form.Lanes {
		return 0, fmt.Errorf("lane %d does not exist: the log's lane count is %d, and lanes are numbered from 0", highest, form.Lanes)
	}
	switch id := (record.BatchID{Lane: form.Lane, Seq: p.Batches[form.Lane]}); {
	case id.Seq == 0:
		return 0, fmt.Errorf("no batch was specified for lane %d: %w", form.Lane, ErrUnnamedLane)
	case id.Seq < oldest:
		released.Wanted = "batch " + record.ShortBatch(id)
		return 0, released
	case id.Seq > l.LastSeq()+1:
		return 0, fmt.Errorf("batch %v has not been cut yet; the next batch is %v", record.ShortBatch(id), record.ShortBatch(record.BatchID{Lane: id.Lane, Seq: l.LastSeq() + 1}))
	default:
		return keptFrom(l, id.Seq), nil
	}
}

// keptFrom is the first kept batch from seq on, or LastSeq+1.
func keptFrom(l Log, seq uint64) uint64 {
	next := l.LastSeq() + 1
	for _, b := range l.Batches(seq, 1) {
		return b.ID.Seq
	}
	return next
}

// cutFrom is the first batch that was cut at the time or later. It does not search by halves,
// because the times fall where a clock was corrected.
func cutFrom(l Log, at int64) uint64 {
	const page = 1024
	end := l.LastSeq() + 1
	for from := uint64(0); ; {
		batches := l.Batches(from, page)
		if len(batches) == 0 {
			return max(from, end)
		}
		for _, b := range batches {
			if b.CutAt >= at {
				return b.ID.Seq
			}
			from = b.ID.Seq + 1
		}
	}
}
