package upserts

import (
	"cmp"
	"context"

	"forebay/internal/base/extsort"
	"forebay/internal/readback"
	"forebay/internal/record"
)

// Planner collects the writes that come again in one lane.
type Planner struct {
	dir    string
	writes *extsort.Sorter[item]
	// partitions is nil if the places are those of the log.
	partitions Partitions
	truncates  truncates
	// aged has the writes in the order of their delivery. It is nil unless records expire.
	aged *extsort.Sorter[item]
}

// NewPlanner returns a planner whose temporary files lie in dir.
func NewPlanner(dir string) *Planner {
	newestFirst := func(a, b item) int {
		if a.Key.Digest != b.Key.Digest {
			return cmp.Compare(a.Key.Digest, b.Key.Digest)
		}
		return cmp.Or(cmp.Compare(a.Exact, b.Exact), b.compare(a.Place))
	}
	return &Planner{dir: dir, writes: newSorter(dir, newestFirst), truncates: truncates{}}
}

// ByPartition makes the plan one for records from Kafka. The result gives them their places.
func (p *Planner) ByPartition() Partitions {
	p.partitions = Partitions{}
	return p.partitions
}

// Add takes the writes of one record.
func (p *Planner) Add(writes []readback.Write, at Place, role Role) error {
	for i, w := range writes {
		at.Row = uint32(i)
		it := item{Write: w, Place: at, role: role}
		if w.Is(readback.Truncates) {
			if role == Repeated { // the sink may refuse any other, so it supersedes nothing
				p.truncates.note(it)
			}
		} else if err := p.writes.Add(it); err != nil {
			return err
		}
	}
	return nil
}

// Close frees the planner's files. A plan has its own.
func (p *Planner) Close() {
	p.writes.Close()
	if p.aged != nil {
		p.aged.Close()
	}
}

// Plan ends the collection.
func (p *Planner) Plan(ctx context.Context) (*Plan, error) {
	superseded := newSorter(p.dir, func(a, b item) int { return a.compare(b.Place) })
	defer superseded.Close()
	var previous item
	var later successors
	err := p.writes.Drain(ctx, func(it item) error {
		if !it.hasKeyOf(previous) {
			later = successors{}
		}
		previous = it
		verdict := later.precede(it)
		if p.truncates.erases(&it) {
			verdict = record.Superseded{Whole: true}
		}
		if verdict == (record.Superseded{}) {
			return nil
		}
		found := item{Place: it.Place, Write: readback.Write{Columns: verdict.Columns}}
		if verdict.Whole {
			found.Flags = readback.Whole
		}
		return superseded.Add(found)
	})
	if err == nil && p.aged != nil {
		err = p.addExpired(ctx, superseded)
	}
	if err != nil {
		return nil, err
	}
	return writePlan(ctx, p.dir, superseded, p.partitions)
}

// hasKeyOf reports whether two writes have the same key, and reach the sink in a known order.
func (it item) hasKeyOf(other item) bool {
	return it.Key.Digest == other.Key.Digest && it.Exact == other.Exact && it.Lane == other.Lane
}

// successors sums up the later writes of a key.
type successors struct {
	// replaced is true if they leave nothing of a row whose version is at most upTo. "" is any.
	replaced bool
	upTo     readback.Version
	// columns are set by writes with at least the version lowest.
	columns uint64
	lowest  readback.Version
	// hasVersion is true if one of the writes that set columns has a version.
	hasVersion bool
}

// precede takes the next older write, and says what remains of it.
func (s *successors) precede(it item) (verdict record.Superseded) {
	ordered := !it.Is(readback.Unordered)
	if s.replaced && (s.upTo == "" || (ordered && it.Version != "" && it.Version <= s.upTo)) {
		return record.Superseded{Whole: true}
	}
	if it.Is(readback.KeepsVersion) && s.hasVersion {
		// The sink lets this snapshot yield to any stored version, so no earlier write may store one.
		s.replaced = it.role == Repeated && it.Is(readback.Whole)
		s.upTo = ""
		return record.Superseded{Columns: s.columns}
	}
	if it.Is(readback.SoftDeletes) && ordered && it.Version == "" { // it holds no later write back
		return verdict
	}
	if ordered && it.Version > s.lowest { // it holds later writes back
		s.columns = 0
	}
	if !it.Is(readback.Deletes | readback.SoftDeletes) {
		verdict.Columns = s.columns
	}
	// Only a write that the database has accepted before may stand in for others.
	reliable := it.role == Repeated
	s.replaced = reliable && ordered && it.Is(readback.Whole)
	s.upTo = it.Version
	s.hasVersion = s.hasVersion || (reliable && it.Version != "" && it.Columns != 0)
	if reliable && it.Columns&^s.columns != 0 {
		if s.columns == 0 || it.Version < s.lowest {
			s.lowest = it.Version
		}
		s.columns |= it.Columns
	}
	return verdict
}
