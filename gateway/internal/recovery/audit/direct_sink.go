package audit

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/sinks"
)

// directCheck compares one sink's destination with Kafka.
type directCheck struct {
	subject
	// shares has the sink's partitions, by their numbers in items.
	shares      []*share
	byPartition map[partition]*share
	// comparison is nil if the destination cannot be read.
	comparison directComparison
	// getsMore is true if the sink also gets posts or dead letters.
	getsMore bool
	// lostTopic is true if Kafka no longer has one of its topics.
	lostTopic bool
	lack      lack
}

// directComparison matches Kafka's records with a sink's rows, by offsets or by keys.
type directComparison interface {
	// expect notes what the destination should have of a record. A partition's come in order.
	expect(ctx context.Context, sh *share, rec *record.Record) error
	// compare reads the destination, and counts what is equal, differs or is unproved.
	compare(ctx context.Context) error
	close()
}

var errNoKafka = errors.New("it gets no topic of Kafka: the audit without --from-kafka compares posts and dead letters")

func newDirectCheck(ctx context.Context, kafka *sources, name string) *directCheck {
	s := &directCheck{subject: newSubject(kafka.audit, name), byPartition: map[partition]*share{}}
	err := s.connect(ctx, kafka)
	if err != nil {
		s.giveUp("%v", err)
	}
	if errors.Is(err, errNoKafka) {
		s.Unproved = nil
	}
	return s
}

func (s *directCheck) connect(ctx context.Context, kafka *sources) error {
	topics, err := s.kafkaTopics()
	if err != nil {
		return err
	}
	if s.detached() && s.audit.File.Sinks[s.Sink].Delivery == sinks.AtMostOnce.String() {
		return errors.New("its backfill is not finished, and under at-most-once the log does not say what has arrived")
	}
	if err := s.openReader(ctx); err != nil {
		return err
	}
	keyed, hasKeys := s.reader.(readback.KeyedReader)
	if hasKeys {
		s.comparison = newDirectKeys(s, keyed)
	} else {
		s.comparison = newDirectOffsets(s)
	}
	if hasKeys && s.getsMore {
		return errors.New("posts or dead letters also write its keys, and Kafka does not have those")
	}
	if err := s.checkTopics(); err != nil {
		return err
	}
	for _, topic := range topics {
		if err := s.addTopic(ctx, kafka, topic); err != nil {
			return err
		}
	}
	for _, v := range s.audit.views {
		if err := s.placeShares(ctx, v); err != nil {
			return err
		}
	}
	return nil
}

// kafkaTopics lists the topics that the sink gets from Kafka today.
func (s *directCheck) kafkaTopics() (topics []string, err error) {
	file := s.audit.File
	gets := file.SinkGets(s.Sink)
	s.getsMore = file.LettersOnly(s.Sink) || routesTo(file, s.Sink) > 1
	for _, topic := range s.topicsInLog() {
		switch {
		case !gets(topic):
		case file.ReadsFromKafka(topic):
			topics = append(topics, topic)
		default:
			s.getsMore = true
		}
	}
	if len(topics) == 0 && s.getsMore {
		return nil, errNoKafka
	}
	slices.Sort(topics)
	return topics, nil
}

func (s *directCheck) addTopic(ctx context.Context, kafka *sources, topic string) error {
	partitions, err := kafka.topic(ctx, topic)
	if err == nil && len(partitions) == 0 {
		s.lostTopic = true
		s.Notes = append(s.Notes, "Kafka no longer has the topic "+topic+", so its rows were not compared.")
		return nil
	}
	if err != nil {
		return fmt.Errorf("topic %s cannot be read from Kafka: %w", topic, err)
	}
	for _, from := range partitions {
		sh := &share{source: from, of: s, number: uint32(len(s.shares)), began: never, logged: never}
		s.shares = append(s.shares, sh)
		s.byPartition[from.partition] = sh
	}
	return nil
}

func (s *directCheck) close() {
	if s.comparison != nil {
		s.comparison.close()
		s.reader.Close()
	}
}

// take returns only an error that ends the whole audit.
func (s *directCheck) take(ctx context.Context, sh *share, rec *record.Record) error {
	if !s.pending() || rec.Offset >= sh.end {
		return nil
	}
	return s.failed(ctx, s.comparison.expect(ctx, sh, rec))
}

// compare reads the destination, and gives the verdict.
func (s *directCheck) compare(ctx context.Context) error {
	if !s.pending() {
		return nil
	}
	if s.rewinding() && !s.detached() {
		return errRewinding
	}
	if err := s.comparison.compare(ctx); err != nil {
		return err
	}
	if err := s.checkMismatch(ctx); err != nil {
		return err
	}
	s.traits = s.currentTraits()
	s.Notes = slices.Concat(s.traits.Notes, s.Notes)
	for _, what := range s.traits.Unproved {
		s.unproved(what)
	}
	s.noteRange()
	s.addUndelivered()
	s.conclude("it has no rows of Kafka's records that can be compared")
	s.advise()
	return nil
}

// noteRange says what lies outside the compared offsets.
func (s *directCheck) noteRange() {
	var ahead, overtaken int64
	for _, sh := range s.shares {
		ahead += max(0, sh.extent.End-max(sh.end, sh.first))
		overtaken += sh.first - sh.extent.AtTime
		s.countUnproved("recorded gaps that cannot be read", int64(len(sh.unread)))
	}
	s.noteCount("Offsets in Kafka that it has yet to reach, not compared", ahead)
	s.noteCount("Offsets left out because Kafka's retention overtook the audit", overtaken)
	if !s.audit.Since.Oldest {
		s.countUnproved("offsets that expired during the audit", overtaken)
	}
	if s.getsMore {
		s.Notes = append(s.Notes, "Its posts and dead letters were not compared, because Kafka does not have them.")
	}
}

// hasPast tells whether the sink may have got records from before the compared offsets.
func (s *directCheck) hasPast() bool {
	return s.lostTopic || slices.ContainsFunc(s.shares, func(sh *share) bool { return sh.first > 0 || sh.reused })
}

// mayBeCompacted tells whether Kafka may have removed records from among the compared offsets.
func (s *directCheck) mayBeCompacted() bool {
	return slices.ContainsFunc(s.shares, func(sh *share) bool { return sh.cleanup != deletesOnly })
}
