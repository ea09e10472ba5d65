package positions

import (
	"testing"

	"forebay/internal/record"
	"forebay/replicate/state"
)

type eventfulLane struct{}

func (eventfulLane) Value(string) (string, bool) { return "", false }

func (eventfulLane) TopicChanges() []state.TopicReplaced {
	var change state.TopicReplaced
	change.Topic = "new"
	return []state.TopicReplaced{change}
}

func (eventfulLane) Gaps() []record.Gap {
	return []record.Gap{
		{Topic: "t", Partition: 0, First: 5, Last: 9, Reason: record.AdvanceTruncated},
		{Topic: "t", Partition: 2, First: 5, Last: 9, Reason: record.AdvanceExpired},
	}
}

func (eventfulLane) RewoundAfter(uint64, int) []record.Rewound {
	return []record.Rewound{{Topic: "t", Partition: 1, First: 5, Last: 9}}
}

func TestWhyReused(t *testing.T) {
	for _, c := range []struct {
		partition Partition
		first     int64
		want      string
	}{
		{Partition{"t", 0}, 9, "the offsets of topic t moved backward"},
		{Partition{"t", 0}, 10, ""},
		{Partition{"t", 1}, 0, "the offsets of topic t moved backward"},
		{Partition{"t", 2}, 0, ""},
		{Partition{"new", 0}, 99, "topic new was recreated and reuses its offsets"},
	} {
		from := Offsets{}
		for _, offset := range []int64{100, c.first, 200} {
			from.Include(c.partition, offset)
		}
		if got := WhyReused(eventfulLane{}, from); got != c.want {
			t.Errorf("%v from %d: got %q, want %q", c.partition, c.first, got, c.want)
		}
	}
}
