package positions

import (
	"slices"

	"forebay/internal/record"
)

// WhyReused says, as a clause, why an offset of some partitions, from those given on, may also name
// another record. It returns "" if no reason is known.
func WhyReused(l History, from Offsets) string {
	reuse := ReuseIn(partialHistory{l, from}, from)
	for _, p := range from.Partitions() {
		switch adopted := Reused(l, p.Topic); {
		case adopted != "":
			return adopted
		case reuse[p.Topic] == Recreated:
			return "topic " + p.Topic + " was recreated and reuses its offsets"
		case reuse[p.Topic] != "":
			return "the offsets of topic " + p.Topic + " moved backward"
		}
	}
	return ""
}

// Include lowers or adds a partition's position, so that it is at most offset.
func (o Offsets) Include(p Partition, offset int64) {
	if known, has := o[p]; !has || offset < known.Next {
		o[p] = record.Position{Next: offset}
	}
}

// partialHistory hides the other partitions, which ReuseIn would judge from offset 0 on.
type partialHistory struct {
	History
	of Offsets
}

func (h partialHistory) hides(topic string, partition int32) bool {
	_, has := h.of[Partition{topic, partition}]
	return !has
}

func (h partialHistory) Gaps() []record.Gap {
	gaps := slices.Clone(h.History.Gaps())
	return slices.DeleteFunc(gaps, func(g record.Gap) bool { return h.hides(g.Topic, g.Partition) })
}

func (h partialHistory) RewoundAfter(n uint64, limit int) []record.Rewound {
	moves := slices.Clone(h.History.RewoundAfter(n, limit))
	return slices.DeleteFunc(moves, func(r record.Rewound) bool { return h.hides(r.Topic, r.Partition) })
}
