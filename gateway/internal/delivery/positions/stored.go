package positions

import (
	"cmp"
	"encoding/json"
	"fmt"

	"forebay/internal/record"
	"forebay/internal/selection"
)

// format is the version of the text that destinations store.
const format = 1

// MaxNamed bounds the records that the Pending lists of one text name.
const MaxNamed = 100

// Stored is what a destination keeps with the mark of one lane.
type Stored struct {
	Format int `json:"format"`
	// Lanes is the number of lanes of the log.
	Lanes uint32 `json:"lanes"`
	// Adoption is the first batch after the log's latest adoption, or 0.
	Adoption uint64 `json:"adoption,omitempty"`
	// Clusters holds the id of each receiver's Kafka cluster.
	Clusters map[string]string `json:"clusters,omitempty"`
	// Offsets leaves out posted topics.
	Offsets Offsets   `json:"offsets"`
	Pending []Pending `json:"pending,omitempty"`
	// Rewound says that a rewind has lowered Offsets, and waits for its resume.
	Rewound bool `json:"rewound,omitempty"`
	// Narrowed is set while only some topics are redelivered. Offsets already takes it into account.
	Narrowed selection.Narrowing `json:"narrowed,omitzero"`
	// Reused lists the topics in which older records may lie at or above Offsets.
	Reused Reuse `json:"reused,omitempty"`
	// Omitted is a checksum of the offsets that OmitDeleted has removed, or 0.
	Omitted int64 `json:"omitted,omitempty"`
}

// Pending counts refused records that lie below the offsets, and that only the log holds.
type Pending struct {
	// To is the sink that has yet to get them. It is "" for parked records.
	To string `json:"to,omitempty"`
	// Batch is the last batch that carries some of them to that sink. It is 0 if some still wait
	// for their batch.
	Batch   uint64 `json:"batch,omitempty"`
	Records int64  `json:"records"`
	// First names the first of them: the offsets, by "topic/partition".
	First map[string][]int64 `json:"first,omitempty"`
}

// Parked describes that many parked records, of which the first are named.
func Parked(count int64, first []record.RecordID) Pending {
	p := Pending{Records: count}
	for _, id := range first {
		p.name(id)
	}
	return p
}

func (p *Pending) name(id record.RecordID) {
	if p.First == nil {
		p.First = map[string][]int64{}
	}
	key := Partition{id.Topic, id.Partition}.String()
	p.First[key] = append(p.First[key], id.Offset)
}

// Text returns the line of JSON that a destination stores.
func (s Stored) Text() string {
	s.Format = format
	text, _ := json.Marshal(s) // cannot fail for this type
	return string(text)
}

// Parse reads a result of [Stored.Text].
func Parse(text string) (Stored, error) {
	var s Stored
	var version struct {
		Format int `json:"format"`
	}
	err := json.Unmarshal([]byte(text), &version)
	if err == nil && version.Format != format {
		return s, fmt.Errorf("the stored positions have format %d, which this version does not support; use the version of Forebay that wrote them", version.Format)
	}
	if err := cmp.Or(err, json.Unmarshal([]byte(text), &s)); err != nil {
		return s, fmt.Errorf("the stored positions are damaged: %w", err)
	}
	return s, nil
}
