// Package backfill delivers records to one sink directly from Kafka, until the sink has caught up
// and can join the log.
//
// Such a sink is detached: it does not keep any batch in the log, and it receives chunks of older
// records as ordinary batches. The only durable state is the sink's [Progress], which is stored in
// the lane's state together with the sink's cursor. Only the sink's worker modifies the progress,
// except that a command may modify it while the worker is stopped. DESIGN.md describes the
// invariants and the crash points.
package backfill

import (
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
	"forebay/replicate"
	"forebay/replicate/state"
)

// format is the version of a stored Progress.
const format = 1

// Cause says what has begun a backfill. The words are stored.
type Cause string

// The causes.
const (
	// NewSink is the key backfill.
	NewSink Cause = "new"
	// Ordered is `forebay sinks backfill`.
	Ordered Cause = "ordered"
	// Detached is `forebay sinks detach`.
	Detached Cause = "detached"
)

// Progress is a sink's last backfill in one lane. It stays when the sink has joined the log.
type Progress struct {
	Format int       `json:"format"`
	Cause  Cause     `json:"cause"`
	Began  time.Time `json:"began"`
	// From is the time that was asked for. It is zero for the oldest record, and after a detachment.
	From time.Time `json:"from,omitzero"`
	// Topics are the sink's selectors, sorted.
	Topics []string `json:"topics,omitempty"`
	// Start has each partition's first offset. It is nil until Kafka has answered for a new sink.
	Start positions.Offsets `json:"start,omitzero"`
	// Had is where the sink stood before an operator ordered its records again.
	Had positions.Offsets `json:"had,omitempty"`
	// At has each partition's first offset that the sink lacks.
	At positions.Offsets `json:"at,omitzero"`
	// Chunk is the delivery at the cursor. It is nil until that is fixed.
	Chunk *Chunk `json:"chunk,omitempty"`
	// CutAt is the time that the newest chunk carries, in Unix milliseconds.
	CutAt int64 `json:"cutAt"`
	// MovesSeen is the time of the last move back of an offset that needs no attention.
	MovesSeen int64 `json:"movesSeen,omitempty"`
	// WithoutPosts says that an operator has given up the posts until the sink joins.
	WithoutPosts bool `json:"withoutPosts,omitempty"`
	// Split blocks the backfill of an upsert. Unordered says that an operator has accepted that risk.
	Split     *Split `json:"split,omitempty"`
	Unordered bool   `json:"unordered,omitempty"`
	// Gaps outlast later backfills, except for what those bring.
	Gaps Gaps `json:"gaps,omitzero"`
}

// Chunk is the records from Progress.At on and below Ends, as one batch.
type Chunk struct {
	Seq uint64 `json:"seq"`
	// Ends leaves out the partitions that do not move.
	Ends positions.Offsets `json:"ends"`
}

// Of reads a sink's progress, which is zero if it never had a backfill. A delivered chunk counts in At.
func Of(sink record.SinkState) (p Progress, _ error) {
	if sink.Backfill == "" {
		return p, nil
	}
	if err := json.Unmarshal([]byte(sink.Backfill), &p); err != nil {
		return Progress{}, fmt.Errorf("reading the backfill state of sink %s: %w", sink.Name, err)
	}
	if p.Format != format {
		return Progress{}, fmt.Errorf("the backfill state of sink %s has format %d, which this version does not support; upgrade this node", sink.Name, p.Format)
	}
	if p.Chunk != nil && p.Chunk.Seq < sink.Cursor {
		p.At = p.AfterChunk()
		p.Chunk = nil
	}
	return p, nil
}

// AfterChunk returns a copy of At, as it will be once the chunk is delivered.
func (p *Progress) AfterChunk() positions.Offsets {
	at := positions.Offsets{}
	maps.Copy(at, p.At)
	if p.Chunk != nil {
		maps.Copy(at, p.Chunk.Ends)
	}
	return at
}

// Gets returns the filter of the sink's topics.
func (p *Progress) Gets() func(topic string) bool {
	if gets := record.SelectTopics(p.Topics); gets != nil {
		return gets
	}
	return func(string) bool { return true }
}

// Positions returns where in Kafka the sink stands. A partition that the log has got since then
// begins at 0. Posted topics are left out. The result is empty while Start is nil.
func (p *Progress) Positions(logged []state.PartitionPosition) positions.Offsets {
	at := positions.Offsets{}
	if p.Start == nil {
		return at
	}
	maps.Copy(at, p.At)
	addNew(at, offsetsOf(logged, p.Gets()))
	maps.DeleteFunc(at, isPosted)
	return at
}

func isPosted(_ positions.Partition, at record.Position) bool {
	return at.TopicID == record.PostedTopicID()
}

func offsetsOf(logged []state.PartitionPosition, gets func(topic string) bool) positions.Offsets {
	all := positions.Offsets{}
	for _, at := range logged {
		if gets(at.Topic) {
			all[positions.Partition{Topic: at.Topic, Number: at.Partition}] = at.Position
		}
	}
	return all
}

// addNew begins the partitions that only the log knows at offset 0. They get the topic id of their
// siblings, because the stored form has one for each topic.
func addNew(at, logged positions.Offsets) {
	ids := map[string]record.TopicID{}
	for p, known := range at {
		ids[p.Topic] = known.TopicID
	}
	for p, end := range logged {
		if _, known := at[p]; known {
			continue
		}
		id, hasSiblings := ids[p.Topic]
		if !hasSiblings {
			id = end.TopicID
		}
		at[p] = record.Position{TopicID: id}
	}
}

// entry returns the entry that stores the progress of a detached sink, and changes nothing else.
func (p *Progress) entry(sink record.SinkState) state.Backfill {
	p.Format = format
	text, _ := json.Marshal(p) // cannot fail for this type
	return state.Backfill{Sink: sink.Name, Cursor: sink.Cursor, Next: sink.Cursor, Detached: true, Joined: sink.Joined, Progress: string(text)}
}

// Begin detaches a sink, or gives a detached one another start. The sink must be closed. next
// numbers its first chunk: Term.LastSeq()+1 is above all that the destination may have.
//
// The caller sets Cause and Topics, and what it knows of From, Start, Had, WithoutPosts and Unordered.
func Begin(term *replicate.Term, name string, next uint64, p Progress) error {
	sink, _ := term.Sink(name)
	earlier, err := Of(sink)
	if err != nil {
		return err
	}
	p.Topics = sorted(p.Topics)
	p.Began = time.Now().UTC()
	p.CutAt = term.Open().LastCutAt
	p.MovesSeen = lastMove(term)
	if sink.Detached { // it has yet to meet the later ones
		p.MovesSeen = earlier.MovesSeen
	}
	p.Gaps = earlier.Gaps
	if p.Start != nil && p.At == nil {
		p.startAt(p.Start, term.Positions())
	}
	e := p.entry(sink)
	e.Next, e.Joined = next, 0
	return term.Backfill(e)
}

// ForgetRefusals takes the records that a detached sink is about to receive again off its list of gaps.
// The sink must be closed.
func ForgetRefusals(term *replicate.Term, name string) error {
	sink, _ := term.Sink(name)
	p, err := Of(sink)
	if err != nil {
		return err
	}
	p.Gaps.forgetFrom(p.At)
	return term.Backfill(p.entry(sink))
}

// startAt sets Start and At. A partition without a start goes on where the sink stood, or else where
// the log does.
func (p *Progress) startAt(start positions.Offsets, logged []state.PartitionPosition) {
	p.Start = start
	p.At = offsetsOf(logged, p.Gets())
	for partition := range p.At {
		if had, known := p.Had[partition]; known {
			p.At[partition] = had
		}
	}
	maps.Copy(p.At, start)
}
