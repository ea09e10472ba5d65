package state

import "testing"

func TestRefusalsAreKnownUnlessTheyMayBePruned(t *testing.T) {
	for name, c := range map[string]struct {
		// The sink has refused ever records. Of those, runs lie in batch 2.
		ever, runs int64
		delivered  uint64
		want       bool
	}{
		"none ever, by 0.2":          {want: true},
		"some, by 0.2":               {ever: 1},
		"many, and all kept":         {ever: maxLeftOut, runs: maxLeftOut, delivered: 2, want: true},
		"many, and long released":    {ever: 9 * maxLeftOut, delivered: 2, want: true},
		"a full list":                {ever: maxLeftOut + 1, runs: maxLeftOut, delivered: 2},
		"one batch empties the list": {ever: maxLeftOut + 2, runs: maxLeftOut + 1, delivered: 2},
	} {
		s := New()
		s.sinks = []*sink{{name: "a", cursor: 3, dropped: c.ever, delivered: c.delivered}}
		s.batches, s.lastSeq = []batch{{seq: 1, records: 10}, {seq: 2, records: 2 * c.runs}}, 2
		s.left.put(2, "a", exclusions{records: int(c.runs), partitions: []exclusion{{runs: make([]offsetRange, c.runs)}}})
		s.left.prune(s.isUnderWay)
		if _, known := s.RefusedIn("a", 1); known != c.want {
			t.Errorf("%s: known is %v", name, known)
		}
	}
}
