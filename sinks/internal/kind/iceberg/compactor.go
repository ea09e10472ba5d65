package iceberg

import (
	"cmp"
	"time"
)

const (
	// After abandonedAfter, a lane takes on the files that another has not merged.
	abandonedAfter = 5 * time.Minute
	// A partition without a new file for quietAfter counts as finished.
	quietAfter = 30 * time.Minute
	// forgiveAfter is how long a file that could not be read is left out, and how long merges stay
	// smaller after one was too slow.
	forgiveAfter = time.Hour
	// maxSkipped bounds those files.
	maxSkipped = 100
	// A merge counts as too slow once other writers have overtaken maxLosses compactions in a row.
	maxLosses = 3
)

// planner remembers what a lane has learned from earlier compactions, and derives the [Rule] for the
// next one. The zero value is ready to use.
type planner struct {
	// seen has about one entry per minute, oldest first. It lets the planner date files by their
	// sequence numbers, because manifests do not record a file's age.
	seen []sighting
	// losses counts the consecutive compactions in which another writer overtook a large merge.
	losses int
	// skipped and limit apply until forgiveAt. Unless it is 0, limit replaces MaxMergeBytes.
	skipped   map[string]bool
	limit     int64
	forgiveAt time.Time
}

// sighting says that the table had a sequence number at some time.
type sighting struct {
	at       time.Time
	sequence int64
}

// observe lets time pass.
func (p *planner) observe(now time.Time, sequence int64) {
	if len(p.seen) == 0 || now.Sub(p.seen[len(p.seen)-1].at) >= time.Minute {
		p.seen = append(p.seen, sighting{now, sequence})
	}
	for len(p.seen) > 1 && now.Sub(p.seen[1].at) >= quietAfter+abandonedAfter {
		p.seen = p.seen[1:]
	}
	if now.After(p.forgiveAt) {
		p.skipped, p.limit = nil, 0
	}
}

// sequenceAt returns a sequence number that the table had reached by some time, or 0.
func (p *planner) sequenceAt(then time.Time) (sequence int64) {
	for _, s := range p.seen {
		if !s.at.After(then) {
			sequence = s.sequence
		}
	}
	return sequence
}

func (p *planner) tiering(now time.Time, lane uint32, fileBytes int64) tiering {
	// Lanes find a partition quiet one after the other.
	turn := time.Duration(lane) * time.Minute % abandonedAfter
	return tiering{
		lane:      lane,
		target:    min(fileBytes, cmp.Or(p.limit, maxMergeBytes)),
		abandoned: p.sequenceAt(now.Add(-abandonedAfter - turn)),
		quiet:     p.sequenceAt(now.Add(-quietAfter - turn)),
		skipped:   p.skipped,
	}
}

// overtaken takes the bytes of the largest merge that a compaction had to drop, or 0.
func (p *planner) overtaken(now time.Time, size int64) {
	if size <= cheapBytes {
		p.losses = 0
		return
	}
	p.losses++
	if p.losses >= maxLosses {
		p.halve(now, size)
	}
}

// halve takes the bytes of a merge that was too slow.
func (p *planner) halve(now time.Time, size int64) {
	p.limit, p.losses = max(size/2, cheapBytes), 0
	p.forgiveAt = now.Add(forgiveAfter)
}

func (p *planner) skip(now time.Time, location string) {
	if p.skipped == nil || len(p.skipped) == maxSkipped {
		p.skipped = map[string]bool{}
	}
	p.skipped[location] = true
	p.forgiveAt = now.Add(forgiveAfter)
}

// SkipsFiles reports whether any unreadable file is currently excluded.
func (p *planner) SkipsFiles() bool { return len(p.skipped) > 0 }
