package audit

import (
	"math"
	"slices"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
)

type partition = positions.Partition

// move is a range of offsets that reading has jumped over, at a time in Unix milliseconds.
type move struct{ first, last, at int64 }

// history holds the events after which a partition's offsets do not simply go on.
type history struct {
	gaps, backs map[partition][]move
	// recreated has, for each lane and topic, the entries at which the topic began anew.
	recreated []map[string][]uint64
	// restarts counts backs and recreations.
	restarts int
}

func historyOf(views []*view) *history {
	h := &history{gaps: map[partition][]move{}, backs: map[partition][]move{}}
	for _, v := range views {
		for _, g := range v.Gaps() {
			p, list := partition{Topic: g.Topic, Number: g.Partition}, h.gaps
			if g.Reason == record.AdvanceTruncated {
				list = h.backs
				h.restarts++
			}
			list[p] = append(list[p], move{g.First, g.Last, g.At})
		}
		for _, r := range v.RewoundAfter(0, math.MaxInt32) {
			p := partition{Topic: r.Topic, Number: r.Partition}
			h.backs[p] = append(h.backs[p], move{r.First, r.Last, r.At})
			h.restarts++
		}
		changes := map[string][]uint64{}
		for _, c := range v.TopicChanges() {
			changes[c.Topic] = append(changes[c.Topic], c.Index)
			h.restarts++
		}
		h.recreated = append(h.recreated, changes)
	}
	return h
}

// readings is how often the log may have taken an offset in, over all time.
func (h *history) readings(lane uint32, p partition, offset int64) int64 {
	n := int64(1 + len(h.recreated[lane][p.Topic]))
	for _, m := range h.backs[p] {
		if m.first <= offset && offset <= m.last {
			n++
		}
	}
	return n
}

// gapBetween tells whether a recorded gap has an offset between two others.
func (h *history) gapBetween(p partition, after, before int64) bool {
	return before > after+1 && slices.ContainsFunc(h.gaps[p], func(m move) bool { return m.first < before && m.last > after })
}

// predates tells whether a batch may hold records of an earlier topic of this name.
func (h *history) predates(b *record.BatchInfo, topic string) bool {
	changes := h.recreated[b.ID.Lane][topic]
	return len(changes) > 0 && b.FirstIndex < changes[len(changes)-1]
}
