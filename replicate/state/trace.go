package state

import (
	"slices"

	"forebay/internal/record"
)

// ParkedAs lists the parked records that have a topic, partition and offset.
func (s *State) ParkedAs(id record.RecordID) (parked []record.Parked) {
	for i := range s.parked.refs {
		if r := &s.parked.refs[i]; r.Record == id {
			parked = append(parked, r.Parked)
		}
	}
	return parked
}

// WaitingWith lists the parcels that hold a record, and that no batch has taken yet.
func (s *State) WaitingWith(id record.RecordID) (parcels []Parcel) {
	for i := range s.waiting {
		if p := &s.waiting[i]; slices.Contains(p.ids, id) {
			parcels = append(parcels, p.Parcel)
		}
	}
	return parcels
}

// MayRepeat tells whether a partition may have gone back over an offset. If not, the log has all
// lower offsets before it, and all higher ones after it.
func (s *State) MayRepeat(id record.RecordID) bool {
	covers := func(topic string, partition int32, first, last int64) bool {
		return topic == id.Topic && partition == id.Partition && first <= id.Offset && id.Offset <= last
	}
	return max(len(s.gaps), len(s.rewound), len(s.changes)) >= maxHistory ||
		slices.ContainsFunc(s.changes, func(c TopicReplaced) bool { return c.Topic == id.Topic }) ||
		slices.ContainsFunc(s.rewound, func(r record.Rewound) bool { return covers(r.Topic, r.Partition, r.First, r.Last) }) ||
		slices.ContainsFunc(s.gaps, func(g record.Gap) bool {
			return g.Reason == record.AdvanceTruncated && covers(g.Topic, g.Partition, g.First, g.Last)
		})
}
