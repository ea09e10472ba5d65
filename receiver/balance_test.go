package receiver

import (
	"encoding/json"
	"math"
	"testing"

	"github.com/IBM/sarama"
	"github.com/google/go-cmp/cmp"
)

// TestLaneIsForEver pins the formula. Changing it would move partitions away from the logs that
// hold their offsets.
func TestLaneIsForEver(t *testing.T) {
	for _, c := range []struct {
		topic     string
		partition int32
		lanes     uint32
		want      uint32
	}{
		// fnv1a32("a") = 3826002220
		{"a", 0, 1, 0},
		{"a", 0, 3, 3826002220 % 3},
		{"a", 1, 3, (3826002220 + 1) % 3},
		{"a", 2147483647, 7, uint32((uint64(3826002220) + 2147483647) % 7)},
	} {
		if got := Lane(c.topic, c.partition, c.lanes); got != c.want {
			t.Errorf("Lane(%q, %d, %d) = %d, want %d", c.topic, c.partition, c.lanes, got, c.want)
		}
	}
}

func member(t *testing.T, d memberData, topics ...string) sarama.ConsumerGroupMemberMetadata {
	t.Helper()
	data, err := json.Marshal(d)
	if err != nil {
		t.Fatal(err)
	}
	return sarama.ConsumerGroupMemberMetadata{Topics: topics, UserData: data}
}

func TestPlan(t *testing.T) {
	// With 3 lanes, partitions 0 to 3 of topic "a" are in lanes 1, 2, 0, 1. With 2 lanes, they are
	// in lanes 0, 1, 0, 1.
	topics := map[string][]int32{"a": {0, 1, 2, 3}}
	for name, c := range map[string]struct {
		members map[string]sarama.ConsumerGroupMemberMetadata
		want    map[string]map[string][]int32
	}{
		"one lane has all": {
			map[string]sarama.ConsumerGroupMemberMetadata{"m": member(t, memberData{Lanes: 1}, "a")},
			map[string]map[string][]int32{"m": {"a": {0, 1, 2, 3}}},
		},
		"what is to be skipped stays out": {
			map[string]sarama.ConsumerGroupMemberMetadata{"m": member(t, memberData{Lanes: 1, Skip: map[string][]int32{"a": {1, 2}}}, "a")},
			map[string]map[string][]int32{"m": {"a": {0, 3}}},
		},
		"a lane without a member is nobody's": {
			map[string]sarama.ConsumerGroupMemberMetadata{
				"x": member(t, memberData{Lane: 1, Lanes: 3}, "a"),
				"y": member(t, memberData{Lane: 2, Lanes: 3}, "a"),
			},
			map[string]map[string][]int32{"x": {"a": {0, 3}}, "y": {"a": {1}}},
		},
		"of two members of a lane the first has it": {
			map[string]sarama.ConsumerGroupMemberMetadata{
				"x": member(t, memberData{Lanes: 1}, "a"), "y": member(t, memberData{Lanes: 1}, "a"),
			},
			map[string]map[string][]int32{"x": {"a": {0, 1, 2, 3}}},
		},
		"a foreign member gets nothing": {
			map[string]sarama.ConsumerGroupMemberMetadata{"x": {Topics: []string{"a"}, UserData: []byte("?")}},
			map[string]map[string][]int32{},
		},
		"a topic that a lane did not ask for": {
			map[string]sarama.ConsumerGroupMemberMetadata{"x": member(t, memberData{Lanes: 1}, "b")},
			map[string]map[string][]int32{},
		},
	} {
		t.Run(name, func(t *testing.T) {
			got, planned := distribute(c.members, topics)
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Error(diff)
			}
			if sum := shares(t, planned, got); len(got) > 0 && math.Abs(sum-1) > 1e-9 {
				t.Errorf("the shares are %v in all", sum)
			}
		})
	}
}

// shares adds up the rate shares of all members. Each member derives its share from its
// assignment.
func shares(t *testing.T, planned int, plan map[string]map[string][]int32) (sum float64) {
	t.Helper()
	for _, topics := range plan {
		data, err := json.Marshal(assignmentData{Of: planned})
		if err != nil {
			t.Fatal(err)
		}
		member, partitions := &balancer{}, 0
		member.setAssignment(data)
		for _, p := range topics {
			partitions += len(p)
		}
		sum += member.share(partitions, 100)
	}
	return sum
}

func TestShareOfAnAssignmentThatDoesNotSay(t *testing.T) {
	b := &balancer{}
	b.setAssignment([]byte("?"))
	for _, c := range []struct {
		partitions, known int
		want              float64
	}{{0, 0, 0}, {2, 8, 0.25}, {3, 2, 1}} {
		if got := b.share(c.partitions, c.known); got != c.want {
			t.Errorf("share of %d of %d partitions: %v, want %v", c.partitions, c.known, got, c.want)
		}
	}
}
