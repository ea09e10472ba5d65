package rewind

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/delivery/topictables"
	"forebay/internal/record"
	"forebay/internal/selection"
	"forebay/replicate"
	"forebay/sinks"
)

// maxLetters bounds the redriven records that a lane names one by one.
const maxLetters = 1000

// Survey says what comes again in one lane.
type Survey struct {
	Rewind destinations.Rewind `json:"rewind"`
	Cursor uint64              `json:"cursor"`
	// Planned is the rewind as it is or would be stored. Applied is the leader's place in its log.
	// Both are zero from a leader of 0.4.
	Planned destinations.Rewind `json:"planned"`
	Applied uint64              `json:"applied"`
	// From is the first batch that comes again, and Since its cut in Unix milliseconds, or 0.
	From  uint64 `json:"from"`
	Since int64  `json:"since"`
	// Oldest is true if the log has no earlier batch.
	Oldest    bool  `json:"oldest"`
	Batches   int64 `json:"batches"`
	Records   int64 `json:"records"`
	Refused   int64 `json:"refused"`
	RoomBytes int64 `json:"roomBytes"`
	// Retriable counts the refused records that were not redriven.
	Retriable int64 `json:"retriable"`
	// HalfSent is true if the point lies before the end of a delivery that may have begun.
	HalfSent bool `json:"halfSent"`
	// Again has one span for each partition. Letters has the records that lie outside those.
	Again   sinks.Redelivery `json:"again"`
	Letters []sinks.Span     `json:"letters"`
	// Rejected says why the leader has not taken the mapping in its file, or is "".
	Rejected string   `json:"rejected"`
	Warnings []string `json:"warnings"`
	// Kafka is nil if the records come from the log. Otherwise no batch comes again, Records counts
	// offsets, and Oldest says that Kafka has no earlier record.
	Kafka *KafkaRange `json:"kafka,omitempty"`
	// Naming is that of the sink. Obstacle says why the command cannot be limited to its topics, or is "".
	// If it is limited, only Again.Topics includes the other topics.
	Naming   topictables.Naming `json:"naming,omitempty"`
	Obstacle string             `json:"obstacle,omitempty"`

	// isInverted is set by [Survey.ofOthers].
	isInverted bool
}

// until is the first batch that does not come again.
func (s *Survey) until() uint64 { return max(s.Cursor, s.Rewind.Until, s.Planned.Until) }

// after returns the part of the range that an earlier survey did not have.
func (s *Survey) after(earlier *Survey) Survey {
	rest := *s
	rest.From = earlier.until()
	if s.Kafka != nil {
		rest.Kafka = &KafkaRange{Start: maps.Clone(s.Kafka.Start), Had: s.Kafka.Had}
		maps.Copy(rest.Kafka.Start, earlier.Kafka.Had)
	}
	return rest
}

// newSurvey fills in what does not depend on where the records come from.
func (l Leader) newSurvey(w *destinations.Rewinder, q Request) Survey {
	known, _ := l.Lane.Sink(q.Sink)
	s := Survey{Rewind: destinations.RewindOf(l.Lane, q.Sink), Cursor: known.Cursor, From: known.Cursor, RoomBytes: l.RoomBytes}
	s.Planned = w.Planned()
	s.Planned.WithRefused = s.Planned.WithRefused || q.WithRefused
	if !q.Began.IsZero() {
		s.Planned.Expired = q.Expired
	}
	s.Naming, s.Planned.Topics = topictables.NamingOf(new(l.Config.Sinks[q.Sink])), s.Rewind.Topics
	if q.To != nil || q.From != nil {
		s.Planned.Topics = q.Topics
		if err := w.CheckTopics(); err != nil {
			s.Obstacle = err.Error()
		}
	}
	s.warnOfOmitted(l.Lane, q)
	s.Applied = l.Lane.AppliedIndex()
	s.Again.Complete = true
	if w.Missing != nil {
		s.warn("The destination is missing or incomplete, so the progress stored there is reset only when the sink is resumed. This rewind cannot be undone.")
	}
	if err := w.Rejected(); err != nil {
		s.Rejected = err.Error()
	}
	return s
}

func (l Leader) survey(ctx context.Context, w *destinations.Rewinder, q Request) (Survey, error) {
	known, _ := l.Lane.Sink(q.Sink)
	if q.From == nil && (q.To != nil || !known.Detached) {
		return l.surveyLog(ctx, w, q)
	}
	s, err := l.surveyKafka(ctx, w, q)
	if err != nil {
		return Survey{}, err
	}
	return s.Survey, nil
}

// surveyor walks over the batches that come again.
type surveyor struct {
	Survey
	lead    destinations.Lead
	config  *config.Config
	sink    string
	rules   selection.Rules
	adopted positions.Adopted
	feed    *destinations.Feed
	spans   map[positions.Partition]sinks.Span
	// others has the topics of the range that are not redelivered.
	others map[string]bool
}

func (l Leader) surveyLog(ctx context.Context, w *destinations.Rewinder, q Request) (_ Survey, err error) {
	s := &surveyor{Survey: l.newSurvey(w, q), lead: l.Lead, config: l.Config, sink: q.Sink, spans: map[positions.Partition]sinks.Span{}}
	s.others = map[string]bool{}
	topics := destinations.ConfiguredTopics(l.Config, q.Sink)
	s.feed = destinations.NewFeed(l.Lane, q.Sink, topics)
	if q.To != nil {
		first, err := w.First(*q.To)
		if err != nil {
			return Survey{}, err
		}
		if asked, _ := w.Asked(*q.To); first < asked && first < s.Cursor {
			s.warn("That position is inside a group of batches that were gathered into one delivery, so the rewind starts at the first batch of the group.")
		}
		s.From = min(first, s.Cursor)
		s.HalfSent = first <= s.Cursor && s.Cursor < s.until()
		if first > s.Cursor && s.Rewind.Repeats(s.Cursor) {
			s.warn("The sink is already at an earlier position, and a rewind never moves a sink forward.")
		}
	}
	if s.rules, err = destinations.SelectionRules(l.Lane, q.Sink, topics); err != nil {
		return Survey{}, err
	}
	if s.adopted, err = positions.AdoptedBy(l.Lane, q.Sink); err != nil {
		return Survey{}, err
	}
	if err := s.walk(ctx, s.until()); err != nil {
		return Survey{}, err
	}
	s.conclude()
	if s.Oldest && !s.Again.Whole && len(l.Config.KafkaSources()) > 0 {
		s.warn(adviceToBackfill(q.Sink, s.Planned.Topics))
	}
	return s.Survey, nil
}

func (s *Survey) warn(text string) {
	if !slices.Contains(s.Warnings, text) {
		s.Warnings = append(s.Warnings, text)
	}
}

func (s *surveyor) walk(ctx context.Context, until uint64) error {
	s.Refused = s.Planned.RefusedIn(s.lead.Lane, s.sink, s.From, until)
	for b := range destinations.BatchesBetween(s.lead.Lane, s.From, until) {
		if ctx.Err() != nil {
			break
		}
		// Only the rewind itself holds the log, so a preview can see batches vanish.
		if err := s.addBatch(ctx, b); err != nil && !errors.Is(err, record.ErrReleased) {
			return err
		}
	}
	return context.Cause(ctx)
}

func (s *surveyor) addBatch(ctx context.Context, b record.BatchInfo) error {
	ranges, err := s.lead.Lane.RangesOf(ctx, b)
	if err != nil {
		return err
	}
	selected := s.rules.At(b.ID.Seq)
	s.warnOfAdoption(&selected, ranges)
	selects := s.selects()
	var offsets int64
	for _, r := range selected.Ranges(ranges) {
		if !selects(r.Topic) {
			s.others[r.Topic] = true
			continue
		}
		p := positions.Partition{Topic: r.Topic, Number: r.Partition}
		offsets += max(r.Last-r.First+1, 1)
		span := cmp.Or(s.spans[p], sinks.Span(r))
		span.First, span.Last = min(span.First, r.First), max(span.Last, r.Last)
		s.spans[p] = span
	}
	s.Batches++
	s.Records += min(offsets, b.Records)
	s.Since = cmp.Or(s.Since, b.CutAt)
	retriable, err := s.feed.Retriable(ctx, b.ID.Seq)
	if err != nil {
		return err
	}
	s.Retriable += int64(len(slices.DeleteFunc(retriable, func(id record.RecordID) bool { return !selects(id.Topic) })))
	return s.addLetters(ctx, b)
}

// warnOfAdoption names the partitions of which a batch has records that the sink never got from this log.
func (s *surveyor) warnOfAdoption(selected *selection.Selection, ofBatch []record.Range) {
	selects := s.selects()
	for _, r := range ofBatch {
		if selects(r.Topic) && selected.Judge(&record.Record{Topic: r.Topic, Partition: r.Partition, Offset: r.First}) == selection.Adopted {
			p := positions.Partition{Topic: r.Topic, Number: r.Partition}
			s.warn(fmt.Sprintf("%v will be redelivered only from offset %d, where the sink was adopted.", p, s.adopted.Offsets[p].Next))
		}
	}
}

// addLetters notes the records that a batch carries for this sink alone. Their offsets may lie
// before the rewind.
func (s *surveyor) addLetters(ctx context.Context, b record.BatchInfo) error {
	i := slices.IndexFunc(b.Letters, func(c record.LetterCount) bool { return c.Sink == s.sink })
	if i < 0 {
		return nil
	}
	s.Records += b.Letters[i].DeadLetters + b.Letters[i].Redriven
	if b.Letters[i].DeadLetters > 0 {
		s.Again.Unsure = "a dead letter can have the same offset as other rows"
	}
	if !s.Again.Complete {
		return nil
	}
	selects := s.selects()
	return s.lead.Term.ReadLetters(ctx, b.ID.Seq, s.sink, func(r *record.Record) error {
		if !selects(r.Topic) {
			s.Records--
			s.others[strings.Clone(r.Topic)] = true
			return nil
		}
		span, has := s.spans[positions.Partition{Topic: r.Topic, Number: r.Partition}]
		if has && span.First <= r.Offset && r.Offset <= span.Last {
			return nil
		}
		if len(s.Letters) < maxLetters {
			s.Letters = append(s.Letters, sinks.Span{Topic: strings.Clone(r.Topic), Partition: r.Partition, First: r.Offset, Last: r.Offset})
		} else {
			s.Again.Unsure = cmp.Or(s.Again.Unsure, "too many earlier records were redriven")
			s.Again.Complete = false
		}
		return nil
	})
}

// conclude fills in Again.
func (s *surveyor) conclude() {
	lane := s.lead.Lane
	since, whole := lane.Reach()
	form, _ := lane.Identity()
	known, _ := lane.Sink(s.sink)
	oldest := max(lane.FirstSeq(), known.Joined)
	if s.isNarrowed() && s.Planned.Got.From > oldest {
		oldest = s.Planned.Got.From
		if s.From <= oldest {
			s.warn("The log has batches from before the sink's start, which a rewind with --topic does not deliver.")
		}
	}
	s.Oldest = s.From <= oldest
	logHasAll := whole && positions.Adoption(lane) == 0 && known.Joined == 0
	s.Again.Whole = s.Oldest && logHasAll
	switch lacksOlder := s.Oldest && !logHasAll; {
	case lacksOlder && known.Joined >= lane.FirstSeq():
		s.warn(fmt.Sprintf("The sink joined the log at batch %d-%d, after a backfill. Older records will not be redelivered.", form.Lane, known.Joined))
	case lacksOlder:
		s.warn(fmt.Sprintf("Lane %d contains records only back to %s. Older records will not be redelivered.", form.Lane, time.UnixMilli(since).UTC().Format(time.RFC3339)))
	}
	s.Again.Spans = slices.Collect(maps.Values(s.spans))
	s.noteOrigins(lane, s.rules, s.config)
	s.Again.Topics = slices.AppendSeq(s.Again.Topics, maps.Keys(s.others))
}

// noteOrigins says what else the spans could select: other topics, and earlier records at offsets
// that the log has had twice.
func (s *Survey) noteOrigins(lane *replicate.Lane, rules selection.Rules, c *config.Config) {
	topics := map[string]bool{}
	for _, span := range s.Again.Spans {
		topics[span.Topic] = true
	}
	s.Again.Unsure = cmp.Or(s.whyReused(lane), s.Again.Unsure)
	known := lane.Topics()
	if positions.Adoption(lane) > 0 { // the new log knows nothing of what an earlier one has received over HTTP
		for _, source := range c.HTTPSources() {
			for _, topic := range source.PostedTopics() {
				known = append(slices.Clip(known), record.LogTopic(source.Prefix(), topic))
			}
		}
	}
	for _, seq := range []uint64{lane.FirstSeq(), s.From} {
		selected := rules.At(seq)
		for _, topic := range known {
			if selected.HasTopic(topic) {
				topics[topic] = true
			}
		}
	}
	s.Again.Topics = slices.Collect(maps.Keys(topics))
}

func (s *Survey) whyReused(lane *replicate.Lane) string {
	from := positions.Offsets{}
	for _, span := range slices.Concat(s.Again.Spans, s.Letters) {
		from.Include(positions.Partition{Topic: span.Topic, Number: span.Partition}, span.First)
	}
	return positions.WhyReused(lane, from)
}
