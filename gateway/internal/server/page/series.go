package page

import "time"

// tier is one resolution of the history. Times in this package are Unix milliseconds.
type tier struct{ step, points int64 }

// tiers cover 5 minutes, an hour and 24 hours.
var tiers = [...]tier{{1_000, 300}, {5_000, 720}, {120_000, 720}}

// ahead is how many steps a ring has for times after now, because the nodes' clocks differ.
const ahead = 8

// tierFor returns the finest tier that covers a span.
func tierFor(span time.Duration) int {
	for i, t := range tiers {
		if t.step*t.points >= span.Milliseconds() {
			return i
		}
	}
	return len(tiers) - 1
}

// cell is one step of a series.
type cell struct {
	// slot is the time divided by the step. It tells a cell from an older one in the same place.
	slot uint32
	// weight is the time for which values were added, in seconds. sum is each value times its
	// time.
	weight, sum, max float32
}

// series is one quantity over time. It has a ring of cells for each tier, 28 KB in all.
type series [len(tiers)][]cell

// add records the quantity's value over a time span. Each ring drops the parts of the span that it
// does not cover.
func (s *series) add(now, from, to int64, value float64) {
	for i, t := range tiers {
		if s[i] == nil {
			s[i] = make([]cell, t.points+1+ahead)
		}
		first, last := max(from/t.step, now/t.step-t.points, 0), min((to-1)/t.step, now/t.step+ahead)
		for slot := first; slot <= last && from < to; slot++ {
			c := &s[i][slot%int64(len(s[i]))]
			if c.slot != uint32(slot) {
				*c = cell{slot: uint32(slot)}
			}
			seconds := float32(min(to, (slot+1)*t.step)-max(from, slot*t.step)) / 1000
			c.weight, c.sum, c.max = c.weight+seconds, c.sum+float32(value)*seconds, max(c.max, float32(value))
		}
	}
}

// spread distributes a count evenly over a time span. The sum of a cell is then a count too.
func (s *series) spread(now, from, to, things int64) {
	from = min(from, to-1)
	s.add(now, from, to, float64(things)*1000/float64(to-from))
}

// at returns a cell. Its weight is 0 if nothing is known of that time.
func (s *series) at(tier int, slot int64) cell {
	if ring := s[tier]; ring != nil && slot >= 0 {
		if c := ring[slot%int64(len(ring))]; c.slot == uint32(slot) {
			return c
		}
	}
	return cell{}
}
