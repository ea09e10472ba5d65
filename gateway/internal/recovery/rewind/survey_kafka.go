package rewind

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/selection"
	"forebay/receiver"
	"forebay/sinks"
)

// kafkaWait bounds one lane's questions to Kafka.
const kafkaWait = 30 * time.Second

// KafkaRange is the part of a Survey that only a backfill has.
type KafkaRange struct {
	// From, Start and Had are as in backfill.Progress.
	From  time.Time         `json:"from,omitzero"`
	Start positions.Offsets `json:"start"`
	Had   positions.Offsets `json:"had"`
	// OthersStart has the offsets at the same time in the topics that are not redelivered.
	OthersStart positions.Offsets `json:"othersStart,omitempty"`
	// Thinned says in a clause why Kafka may lack records within the range, or is "".
	Thinned string `json:"thinned,omitempty"`
	// Expires is when Kafka may delete the first record of the range for its age, or zero.
	Expires time.Time `json:"expires,omitzero"`
	// Edge says whether Kafka is about to delete some records of the range.
	Edge backfill.Edge `json:"edge,omitzero"`
	// Split is true if keys in several partitions block the backfill that is under way.
	Split bool `json:"split,omitempty"`
	// Parked counts the parked records of the range that stay out.
	Parked int64  `json:"parked,omitempty"`
	Losses Losses `json:"losses,omitzero"`
}

// kafkaSurveyor finds what comes again from Kafka in one lane.
type kafkaSurveyor struct {
	Survey
	leader Leader
	sink   record.SinkState
	// earlier is the backfill under way, or zero. planned is the one that is surveyed.
	earlier, planned backfill.Progress
	standing         destinations.Standing
	rules            selection.Rules
	feed             destinations.KafkaFeed
	extents          backfill.Extents
	// tombstones is the deadline of the planned backfill, or nil.
	tombstones *api.TombstoneDeadline
}

// surveyKafka describes the backfill that a request orders, or else the one under way.
func (l Leader) surveyKafka(ctx context.Context, w *destinations.Rewinder, q Request) (_ *kafkaSurveyor, err error) {
	s := &kafkaSurveyor{Survey: l.newSurvey(w, q), leader: l}
	s.feed = destinations.KafkaFeed{Kafka: l.Kafka(q.Sink), Omissions: backfill.OmissionsOf(l.Lane, q.Sink)}
	defer s.feed.Kafka.Close()
	s.sink, _ = l.Lane.Sink(q.Sink)
	if s.sink.Detached {
		if s.earlier, err = backfill.Of(s.sink); err != nil {
			return nil, err
		}
	}
	if s.rules, err = destinations.SelectionRules(l.Lane, q.Sink, destinations.ConfiguredTopics(l.Config, q.Sink)); err != nil {
		return nil, err
	}
	if s.standing, err = w.Standing(ctx); err != nil {
		return nil, err
	}
	s.planned = backfill.Progress{
		Cause: backfill.Ordered, From: s.earlier.From, Topics: l.Config.Sinks[q.Sink].Selectors(),
		Start: maps.Clone(s.standing.Next), Had: s.standing.Had, WithoutPosts: l.Config.TakesPosts(q.Sink), Unordered: q.Unordered,
	}
	s.Kafka = &KafkaRange{From: s.planned.From, Start: s.planned.Start, Had: s.planned.Had, Split: s.earlier.Split != nil}
	if q.From == nil {
		s.lookAtStored(ctx)
		return s, nil
	}
	if err := s.lookAtOrdered(ctx, *q.From); err != nil {
		return nil, err
	}
	s.Kafka.Losses, err = s.countLosses(ctx)
	return s, err
}

// lookAtStored takes Kafka to have everything if it does not answer. So an undo works without it,
// and a resume looks for more repeats, never for fewer.
func (s *kafkaSurveyor) lookAtStored(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, commitWait)
	defer cancel()
	var err error
	if s.extents, err = s.feed.Kafka.Extents(ctx, s.planned.Start); err != nil {
		s.extents = backfill.Extents{}
		for p, at := range s.planned.Start {
			if at.TopicID != record.PostedTopicID() {
				s.extents[p] = receiver.Extent{}
			}
		}
	}
	s.addSpans()
}

func (s *kafkaSurveyor) lookAtOrdered(ctx context.Context, from time.Time) (err error) {
	if senders := s.leader.Config.LetterSenders(s.sink.Name); len(senders) > 0 {
		return fmt.Errorf("cannot backfill sink %s, because it receives the dead letters of sink %s, which are not in Kafka. "+
			"To redeliver the records that are still in the log, run `forebay sinks rewind %[1]s --to oldest`",
			s.sink.Name, senders[0])
	}
	ctx, cancel := context.WithTimeout(ctx, kafkaWait)
	defer cancel()
	if s.extents, err = s.feed.Kafka.Survey(ctx, s.planned.Gets(), from); err != nil {
		return err
	}
	form, _ := s.leader.Lane.Identity()
	maps.DeleteFunc(s.extents, func(p positions.Partition, _ receiver.Extent) bool {
		return backfill.LaneOf(p, form.Lanes) != form.Lane
	})
	s.planned.From = from
	s.Kafka.From = from
	s.Kafka.OthersStart = positions.Offsets{}
	for p, has := range s.extents {
		if err := s.lower(p, has); err != nil {
			return err
		}
	}
	s.addSpans()
	return s.askRetention(ctx)
}

// lower sets a partition's start, which never lies above where the sink stands.
func (s *kafkaSurveyor) lower(p positions.Partition, has receiver.Extent) error {
	at, known := s.planned.Start[p]
	if !known { // the log has not met the partition yet
		at = record.Position{TopicID: has.TopicID, Next: has.Oldest}
		s.planned.Had[p] = at
	}
	prefix, _ := record.SplitTopic(p.Topic)
	cluster, _ := s.leader.Lane.Value(receiver.ValueKey(prefix, receiver.ClusterKey))
	const first = "Resolve that first by following the advice in `forebay status`"
	switch {
	case differ(cluster, has.Cluster), differ(at.TopicID, has.TopicID):
		return fmt.Errorf("topic %s is not the topic that sink %s was receiving: it was recreated, or it is in a different cluster. %s", p.Topic, s.sink.Name, first)
	case has.End < at.Next:
		return fmt.Errorf("%v ends at offset %d in Kafka, but sink %s is already at offset %d. %s", p, has.End, s.sink.Name, at.Next, first)
	case !s.selects()(p.Topic):
		s.planned.Start[p] = at
		s.Kafka.OthersStart[p] = record.Position{TopicID: at.TopicID, Next: has.AtTime}
		return nil
	case at.Next < min(has.AtTime, s.planned.Had[p].Next):
		s.warn("The sink is already at an earlier position, and a backfill never moves a sink forward.")
	}
	at.Next = min(at.Next, has.AtTime)
	s.planned.Start[p] = at
	return nil
}

// differ is false if one of two ids is unknown.
func differ[ID comparable](a, b ID) bool {
	var unknown ID
	return a != b && a != unknown && b != unknown
}

// addSpans fills in Again, with only the offsets that Kafka has.
func (s *kafkaSurveyor) addSpans() {
	s.Oldest = true
	s.Again.Whole = true
	s.Again.Renumbered = true
	for _, p := range s.only(s.planned.Start).Partitions() {
		has, inKafka := s.extents[p]
		first, had := max(s.planned.Start[p].Next, has.Oldest), s.planned.Had[p].Next
		if had > 0 && (first > 0 || !inKafka) {
			s.Again.Whole = false
		}
		if !inKafka {
			continue
		}
		s.Oldest = s.Oldest && first == has.Oldest
		for r := range s.feed.Ranges(p, first, had) {
			s.Again.Spans = append(s.Again.Spans, sinks.Span(r))
			s.Records += r.Last - r.First + 1
		}
	}
	if !s.Planned.WithRefused {
		s.Kafka.Parked = int64(len(backfill.OmissionsOf(s.leader.Lane, s.sink.Name).Unpark(s.planned.Start)))
	}
	s.noteOrigins(s.leader.Lane, s.rules, s.leader.Config)
	gets := s.planned.Gets()
	mayHaveOlderPosts := s.planned.WithoutPosts && positions.Adoption(s.leader.Lane) > 0
	isLeftOut := func(topic string) bool { return !gets(topic) && s.selects()(topic) }
	if mayHaveOlderPosts || s.Again.Unsure != "" || slices.ContainsFunc(s.Again.Topics, isLeftOut) {
		s.Again.Whole = false
	}
}

// askRetention finds out what Kafka has removed from the range, and when it will remove more.
func (s *kafkaSurveyor) askRetention(ctx context.Context) (err error) {
	first := positions.Offsets{}
	for p, has := range s.extents {
		if from := max(s.planned.Start[p].Next, has.Oldest); from < has.End {
			first.Include(p, from)
		}
	}
	retentions, _ := s.feed.Kafka.Retentions(ctx, s.extents.Starts()) // a topic without an answer counts as compacted
	timestamps := s.feed.Kafka.Timestamps(ctx, first)
	s.Kafka.Expires = retentions.Expiry(timestamps)
	s.tombstones = retentions.TombstoneDeadline(s.planned.Start, time.Now(), nil)
	first = s.only(first) // the other topics lose no rows
	if s.Kafka.Edge, err = s.feed.Kafka.EdgeOf(ctx, first, retentions); err != nil {
		return err
	}
	for _, p := range first.Partitions() {
		switch r, known := retentions[p.Topic]; {
		case !known:
			s.Kafka.Thinned = cmp.Or(s.Kafka.Thinned, "topic "+p.Topic+" may be compacted (checking this requires the DescribeConfigs permission)")
		case r.Compacted:
			s.Kafka.Thinned = cmp.Or(s.Kafka.Thinned, "topic "+p.Topic+" is compacted")
		case r.BySize:
			s.warn("Topic " + p.Topic + " sets retention.bytes, so Kafka may delete its oldest records at any time.")
		}
		if oldest := s.extents[p].Oldest; oldest > 0 && first[p].Next == oldest {
			s.warnOfReach(p, timestamps[p])
		}
	}
	if s.Kafka.Thinned != "" {
		s.warn("Records that compaction has removed cannot be redelivered, and " + s.Kafka.Thinned + ".")
	}
	return nil
}

func (s *kafkaSurveyor) warnOfReach(p positions.Partition, timestamp int64) {
	reach := fmt.Sprintf("offset %d", s.extents[p].Oldest)
	if timestamp > 0 {
		reach += ", with timestamp " + time.UnixMilli(timestamp).UTC().Format(time.RFC3339)
	}
	s.warn(fmt.Sprintf("In Kafka, %v starts at %s. Older records will not be redelivered.", p, reach))
}

// staysParked counts the parked records that a backfill leaves out.
func staysParked(lanes []Answer) (n int64) {
	for _, l := range lanes {
		if l.Kafka != nil {
			n += l.Kafka.Parked
		}
	}
	return n
}
