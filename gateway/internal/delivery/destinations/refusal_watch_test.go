package destinations

import (
	"slices"
	"testing"

	"forebay/internal/record"
)

func TestASinkRefusesMostOfItsRecords(t *testing.T) {
	type deliveries = []record.Acceptance
	times := func(n int, accepted, refused int64) deliveries {
		return slices.Repeat(deliveries{{Accepted: accepted, Refused: refused}}, n)
	}
	healthy, broken := times(50, 100_000, 0), times(1, 0, 500)
	for name, c := range map[string]struct {
		deliveries deliveries
		want       bool
	}{
		"one bad record of a new sink":          {times(1, 0, 1), false},
		"the first five records":                {times(5, 0, 1), true},
		"one batch after a long history":        {slices.Concat(healthy, broken), true},
		"ten single records on a quiet topic":   {slices.Concat(healthy, times(10, 0, 1)), false},
		"eleven single records":                 {slices.Concat(healthy, times(11, 0, 1)), true},
		"half of every batch":                   {times(30, 50, 50), false},
		"most of every batch":                   {times(30, 49, 51), true},
		"batches without records for the sink":  {slices.Concat(broken, times(100, 0, 0)), true},
		"one good record after the refusals":    {slices.Concat(broken, times(1, 1, 0)), true},
		"ten good records after the refusals":   {slices.Concat(broken, times(10, 1, 0)), false},
		"a good batch after a larger bad batch": {slices.Concat(broken, times(1, 20, 0)), false},
	} {
		w := new(refusalWatch)
		for _, d := range c.deliveries {
			w.add(d)
		}
		restored := new(refusalWatch)
		restored.add(w.evidence())
		if got, next := isMostlyRefused(w.recent()), isMostlyRefused(restored.recent()); got != c.want || next != c.want {
			t.Errorf("%s: the leader warns: %v, the next leader: %v", name, got, next)
		}
	}
}
