package mergeplan

import (
	"cmp"
	"time"
)

const (
	// After abandonedAfter, a lane takes on the files that another has not merged.
	abandonedAfter = 5 * time.Minute
	// A partition without a new file for quietAfter counts as finished.
	QuietAfter = 30 * time.Minute
	// ForgiveAfter is how long a file that could not be read is left out, and how long merges stay
	// smaller after one was too slow.
	ForgiveAfter = time.Hour
	// maxSkipped bounds those files.
	maxSkipped = 100
	// A merge counts as too slow once other writers have overtaken maxLosses compactions in a row.
	MaxLosses = 3
)

// Planner remembers what a lane has learned from earlier compactions, and derives the [Rule] for the
// next one. The zero value is ready to use.
type Planner struct {
	// Seen has about one entry per minute, oldest first. It lets the planner date files by their
	// sequence numbers, because manifests do not record a file's age.
	Seen []Sighting
	// losses counts the consecutive compactions in which another writer overtook a large merge.
	losses int
	// skipped and limit apply until forgiveAt. Unless it is 0, limit replaces MaxMergeBytes.
	skipped   map[string]bool
	limit     int64
	forgiveAt time.Time
}

// Sighting says that the table had a sequence number at some time.
type Sighting struct {
	At       time.Time
	Sequence int64
}

// Observe lets time pass.
func (p *Planner) Observe(now time.Time, sequence int64) {
	if len(p.Seen) == 0 || now.Sub(p.Seen[len(p.Seen)-1].At) >= time.Minute {
		p.Seen = append(p.Seen, Sighting{now, sequence})
	}
	for len(p.Seen) > 1 && now.Sub(p.Seen[1].At) >= QuietAfter+abandonedAfter {
		p.Seen = p.Seen[1:]
	}
	if now.After(p.forgiveAt) {
		p.skipped, p.limit = nil, 0
	}
}

// sequenceAt returns a sequence number that the table had reached by some time, or 0.
func (p *Planner) sequenceAt(then time.Time) (sequence int64) {
	for _, s := range p.Seen {
		if !s.At.After(then) {
			sequence = s.Sequence
		}
	}
	return sequence
}

func (p *Planner) Rule(now time.Time, lane uint32, fileBytes int64) Rule {
	// Lanes find a partition quiet one after the other.
	turn := time.Duration(lane) * time.Minute % abandonedAfter
	return Rule{
		Lane:      lane,
		Target:    min(fileBytes, cmp.Or(p.limit, MaxMergeBytes)),
		Abandoned: p.sequenceAt(now.Add(-abandonedAfter - turn)),
		Quiet:     p.sequenceAt(now.Add(-QuietAfter - turn)),
		Skipped:   p.skipped,
	}
}

// Overtaken takes the bytes of the largest merge that a compaction had to drop, or 0.
func (p *Planner) Overtaken(now time.Time, size int64) {
	if size <= CheapBytes {
		p.losses = 0
		return
	}
	p.losses++
	if p.losses >= MaxLosses {
		p.Halve(now, size)
	}
}

// Halve takes the bytes of a merge that was too slow.
func (p *Planner) Halve(now time.Time, size int64) {
	p.limit, p.losses = max(size/2, CheapBytes), 0
	p.forgiveAt = now.Add(ForgiveAfter)
}

func (p *Planner) Skip(now time.Time, location string) {
	if p.skipped == nil || len(p.skipped) == maxSkipped {
		p.skipped = map[string]bool{}
	}
	p.skipped[location] = true
	p.forgiveAt = now.Add(ForgiveAfter)
}

// SkipsFiles reports whether any unreadable file is currently excluded.
func (p *Planner) SkipsFiles() bool { return len(p.skipped) > 0 }
