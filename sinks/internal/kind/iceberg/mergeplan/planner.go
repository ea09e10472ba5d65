package mergeplan

import (
	"cmp"
	"time"
)

const (
	// abandonedAfter is the time after which a lane merges the files that another lane has not
	// merged.
	abandonedAfter = 5 * time.Minute
	// QuietAfter is the time without a new file after which a partition counts as finished.
	QuietAfter = 30 * time.Minute
	// ForgiveAfter is how long an unreadable file is excluded, and how long merges remain smaller
	// after one was too slow.
	ForgiveAfter = time.Hour
	// maxSkipped bounds the excluded files.
	maxSkipped = 100
	// MaxLosses is the number of consecutive compactions that other writers must overtake before a
	// merge counts as too slow.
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

// Sighting records the sequence number that the table had at some time.
type Sighting struct {
	At       time.Time
	Sequence int64
}

// Observe records the table's current sequence number, and ends the restrictions that have expired.
func (p *Planner) Observe(now time.Time, sequence int64) {
	if len(p.Seen) == 0 || now.Sub(p.Seen[len(p.Seen)-1].At) >= time.Minute {
		p.Seen = append(p.Seen, Sighting{now, sequence})
	}
	for len(p.Seen) > 1 && now.Sub(p.Seen[1].At) >= QuietAfter+abandonedAfter {
		p.Seen = p.Seen[1:]
	}
	if now.After(p.forgiveAt) {
		p.skipped = nil
		p.limit = 0
	}
}

// sequenceAt returns a sequence number that the table had reached by the given time, or 0.
func (p *Planner) sequenceAt(then time.Time) (sequence int64) {
	for _, s := range p.Seen {
		if !s.At.After(then) {
			sequence = s.Sequence
		}
	}
	return sequence
}

// Rule returns the rule for a lane's next compaction. fileBytes is the table's target file size.
func (p *Planner) Rule(now time.Time, lane uint32, fileBytes int64) Rule {
	// Each lane waits for a different time, so that the lanes do not all start on a partition at
	// once.
	turn := time.Duration(lane) * time.Minute % abandonedAfter
	return Rule{
		Lane:      lane,
		Target:    min(fileBytes, cmp.Or(p.limit, MaxMergeBytes)),
		Abandoned: p.sequenceAt(now.Add(-abandonedAfter - turn)),
		Quiet:     p.sequenceAt(now.Add(-QuietAfter - turn)),
		Skipped:   p.skipped,
	}
}

// Overtaken records the outcome of a compaction. size is the size of the largest merge that had to
// be dropped because another writer changed its files, or 0.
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

// Halve temporarily limits merges to half the size of one that was too slow.
func (p *Planner) Halve(now time.Time, size int64) {
	p.limit = max(size/2, CheapBytes)
	p.losses = 0
	p.forgiveAt = now.Add(ForgiveAfter)
}

// Skip temporarily excludes a file that could not be read.
func (p *Planner) Skip(now time.Time, location string) {
	if p.skipped == nil || len(p.skipped) == maxSkipped {
		p.skipped = map[string]bool{}
	}
	p.skipped[location] = true
	p.forgiveAt = now.Add(ForgiveAfter)
}

// SkipsFiles reports whether any unreadable file is currently excluded.
func (p *Planner) SkipsFiles() bool { return len(p.skipped) > 0 }
