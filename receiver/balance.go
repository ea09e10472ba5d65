package receiver

import (
	"cmp"
	"encoding/json"
	"hash/fnv"
	"maps"
	"slices"

	"github.com/IBM/sarama"
)

// strategyName is the assignment strategy of a gateway's group. Its name keeps other kinds of
// consumers from joining the group.
const strategyName = "forebay-lanes"

// Lane returns the lane of a partition. The result never changes.
func Lane(topic string, partition int32, lanes uint32) uint32 {
	h := fnv.New32a()
	_, _ = h.Write([]byte(topic)) // a hash never fails
	return uint32((uint64(h.Sum32()) + uint64(partition)) % uint64(max(lanes, 1)))
}

// memberData is what a member tells the group's leader when it joins.
type memberData struct {
	Lane  uint32 `json:"lane"`
	Lanes uint32 `json:"lanes"`
	// Skip lists partitions that the lane must not get at the moment. A claim that starts out of
	// range would end the whole session.
	Skip map[string][]int32 `json:"skip,omitempty"`
	// Seen is a fingerprint of the topics as the member last saw them. Nonce counts incomplete and
	// rejected assignments. If either differs at the next join, Kafka rebalances, whoever leads
	// the group.
	Seen  string `json:"seen,omitempty"`
	Nonce uint64 `json:"nonce,omitempty"`
	identity
}

// parseMemberData returns false for data that does not come from a gateway.
func parseMemberData(data []byte) (memberData, bool) {
	var d memberData
	if json.Unmarshal(data, &d) != nil || d.Lanes == 0 {
		return memberData{}, false
	}
	return d, true
}

// assignmentData is what the group's leader tells each member with its partitions.
type assignmentData struct {
	// Of counts the partitions assigned to all members. Each member derives its share of the
	// gateway's rate limits from it.
	Of int `json:"of"`
	// Unread names some topics that other members subscribe to and this member does not.
	Unread []string `json:"unread,omitempty"`
}

// maxUnread bounds assignmentData.Unread.
const maxUnread = 5

// unreadBy lists the group's topics that a member does not subscribe to, up to maxUnread.
func unreadBy(member sarama.ConsumerGroupMemberMetadata, topics map[string][]int32) []string {
	others := maps.Clone(topics)
	for _, name := range member.Topics {
		delete(others, name)
	}
	return sortedKeys(others)[:min(len(others), maxUnread)]
}

// balancer remembers the data that came with the last assignment.
type balancer struct {
	assigned assignmentData
}

// setAssignment stores the data that the group's leader sent with the partitions.
func (b *balancer) setAssignment(data []byte) {
	b.assigned = assignmentData{}
	_ = json.Unmarshal(data, &b.assigned) // missing data reads as 0
}

// share returns a lane's share of the gateway's rate limits, by its number of partitions. known is
// the total to use if the assignment names none. DESIGN.md shows why the shares never add up to
// more than 1.
func (b *balancer) share(partitions, known int) float64 {
	return float64(partitions) / float64(max(1, partitions, cmp.Or(b.assigned.Of, known)))
}

// distribute assigns each lane's partitions to the lane's member. It returns them by member id and
// topic, and their count. Partitions of a lane without a member stay unassigned. The result
// depends only on the arguments. If two members name one lane, the lower id gets it.
func distribute(
	members map[string]sarama.ConsumerGroupMemberMetadata, topics map[string][]int32,
) (plan map[string]map[string][]int32, planned int) {
	type owner struct {
		id     string
		topics []string
		skip   map[string][]int32
	}
	var lanes uint32
	data := make(map[string]memberData, len(members))
	var first identity
	for id, meta := range members {
		d, ok := parseMemberData(meta.UserData)
		if !ok {
			continue // not one of ours: it gets nothing
		}
		data[id] = d
		if d.Log != "" && (first.Log == "" || d.before(first)) {
			first = d.identity
		}
	}
	// If two gateways are in the group, the younger one gets nothing. It is about to leave.
	maps.DeleteFunc(data, func(_ string, d memberData) bool { return d.Log != "" && d.Log != first.Log })
	for _, d := range data {
		lanes = max(lanes, d.Lanes)
	}
	owners := make(map[uint32]owner, len(data))
	for _, id := range sortedKeys(data) {
		d := data[id]
		if _, taken := owners[d.Lane]; !taken && d.Lanes == lanes {
			owners[d.Lane] = owner{id: id, topics: members[id].Topics, skip: d.Skip}
		}
	}
	plan = make(map[string]map[string][]int32, len(members))
	for topic, partitions := range topics {
		for _, p := range partitions {
			o, ok := owners[Lane(topic, p, lanes)]
			if !ok || !slices.Contains(o.topics, topic) || slices.Contains(o.skip[topic], p) {
				continue
			}
			if plan[o.id] == nil {
				plan[o.id] = make(map[string][]int32)
			}
			plan[o.id][topic] = append(plan[o.id][topic], p)
			planned++
		}
	}
	return plan, planned
}
