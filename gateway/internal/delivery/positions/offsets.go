// Package positions computes a sink's positions in Kafka: for each partition, the first offset that
// has not been delivered to the sink. Destinations store these positions with their marks, and the
// receivers commit the lowest position of all sinks to Kafka. Both copies survive the loss of the
// log.
//
// recovery/adopt/DESIGN.md describes the formats and the reasoning behind them.
package positions

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"forebay/internal/record"
)

// Partition names a partition. Topic is the log's name, with the receiver's prefix.
type Partition struct {
	Topic  string
	Number int32
}

func (p Partition) String() string { return fmt.Sprintf("%s/%d", p.Topic, p.Number) }

// Compare orders partitions by topic, and then by number.
func (p Partition) Compare(other Partition) int {
	return cmp.Or(cmp.Compare(p.Topic, other.Topic), cmp.Compare(p.Number, other.Number))
}

// Offsets holds a position for each partition. All partitions of a topic have the same topic id.
type Offsets map[Partition]record.Position

// Partitions lists the keys, by topic and number.
func (o Offsets) Partitions() []Partition {
	return slices.SortedFunc(maps.Keys(o), Partition.Compare)
}

// storedTopic is the stored form of one topic's offsets. The two lists have the same length.
type storedTopic struct {
	Topic      string  `json:"topic"`
	ID         string  `json:"id"`
	Partitions []int32 `json:"partitions"`
	Next       []int64 `json:"next"`
}

// MarshalJSON names each topic once.
func (o Offsets) MarshalJSON() ([]byte, error) {
	topics := []storedTopic{}
	for _, p := range o.Partitions() {
		at := o[p]
		if len(topics) == 0 || topics[len(topics)-1].Topic != p.Topic {
			topics = append(topics, storedTopic{Topic: p.Topic, ID: hex.EncodeToString(at.TopicID[:])})
		}
		t := &topics[len(topics)-1]
		t.Partitions, t.Next = append(t.Partitions, p.Number), append(t.Next, at.Next)
	}
	return json.Marshal(topics)
}

// UnmarshalJSON reads what MarshalJSON writes.
func (o *Offsets) UnmarshalJSON(text []byte) error {
	var topics []storedTopic
	if err := json.Unmarshal(text, &topics); err != nil {
		return err
	}
	*o = Offsets{}
	for _, t := range topics {
		id, err := hex.DecodeString(t.ID)
		if err != nil || len(id) != len(record.TopicID{}) || len(t.Partitions) != len(t.Next) {
			return fmt.Errorf("the offsets of topic %q are damaged", t.Topic)
		}
		for i, number := range t.Partitions {
			(*o)[Partition{t.Topic, number}] = record.Position{TopicID: record.TopicID(id), Next: t.Next[i]}
		}
	}
	return nil
}
