package audit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/sinks"
)

// kafkaSource supplies every record that Kafka has below a sink's position. The sink may not have
// got all of them, and may have got others that Kafka no longer has.
type kafkaSource struct {
	*sinkCheck
	// readers has the reader of each share, by the share's number.
	readers []*partitionReader
	// inRange holds the batches of the log with which the sink got compared records.
	inRange map[record.BatchID]bool
	// getsMore is true if the sink also gets posts or dead letters.
	getsMore bool
	// lostTopic is true if Kafka no longer has one of its topics.
	lostTopic bool
	// skippedFiles is true once a file in another format was passed over.
	skippedFiles bool
	lack         lack
}

var errNoKafka = errors.New("the sink does not receive any Kafka topic: to compare dead letters and records received over HTTP, run the audit without --from-kafka")

func newKafkaSource(ctx context.Context, kafka *kafkaTopics, name string) *kafkaSource {
	s := &kafkaSource{sinkCheck: newSinkCheck(kafka.audit, name), inRange: map[record.BatchID]bool{}}
	s.source = s
	s.premises = premises{empty: true, whyRefused: lackedRefusal, whyRepeated: sharedOffset}
	err := s.connect(ctx, kafka)
	if err != nil {
		s.abandon(err)
	}
	if errors.Is(err, errNoKafka) {
		s.Unproved = nil
	}
	return s
}

func (s *kafkaSource) connect(ctx context.Context, kafka *kafkaTopics) error {
	topics, err := s.topicsInKafka()
	if err != nil {
		return err
	}
	if s.detached() && s.audit.settingsOf(s.Sink).Delivery == sinks.AtMostOnce.String() {
		return errors.New("the sink's backfill is not finished, and with at-most-once delivery the log does not record which records have arrived")
	}
	if err := s.openDestination(ctx); err != nil {
		return err
	}
	if s.hasKeys() && s.getsMore {
		return errors.New("the sink's keys are also written by dead letters or by records received over HTTP, which are not in Kafka")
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

// topicsInKafka lists the topics that the sink gets from Kafka today.
func (s *kafkaSource) topicsInKafka() (topics []string, err error) {
	file := s.audit.File
	gets := file.SinkGets(s.Sink)
	s.getsMore = file.LettersOnly(s.Sink) || routesTo(file, s.Sink) > 1
	for _, topic := range slices.DeleteFunc(s.topicsInLog(), func(topic string) bool { return !gets(topic) }) {
		if file.ReadsFromKafka(topic) {
			topics = append(topics, topic)
		} else {
			s.getsMore = true
		}
	}
	if len(topics) == 0 && s.getsMore {
		return nil, errNoKafka
	}
	slices.Sort(topics)
	return topics, nil
}

func (s *kafkaSource) addTopic(ctx context.Context, kafka *kafkaTopics, topic string) error {
	partitions, err := kafka.topic(ctx, topic)
	if err != nil {
		return fmt.Errorf("cannot read topic %s from Kafka: %w", topic, err)
	}
	if len(partitions) == 0 {
		s.lostTopic = true
		s.Notes = append(s.Notes, "Kafka no longer has topic "+topic+", so its rows were not compared.")
	}
	for _, from := range partitions {
		s.addShare(&share{partition: from.partition, first: from.first, began: never, skipped: slices.Clone(from.gaps)})
		s.readers = append(s.readers, from)
	}
	return nil
}

// give returns only an error that ends the whole audit.
func (s *kafkaSource) give(ctx context.Context, sh *share, rec *record.Record) error {
	if !s.pending() || rec.Offset >= sh.end {
		return nil
	}
	s.empty = false
	return s.failed(ctx, s.supply(ctx, given{Record: rec, share: sh}))
}

func (s *kafkaSource) prepare(ctx context.Context) error {
	if s.rewinding() { // no offset says which rows the rewind has deleted
		return errRewinding
	}
	s.past = s.lostTopic
	for i, sh := range s.shares {
		from := s.readers[i]
		sh.first = from.first
		sh.unread = from.unread
		s.past = s.past || sh.first > 0 || sh.reused
		s.holes = s.holes || from.cleanup != deletesOnly
	}
	s.remapped = s.usedOtherMapping()
	return s.noteTakeover(ctx)
}

// noteTakeover leaves out the records that another writer has delivered before the sink, if the log
// shows exactly where the sink began.
func (s *kafkaSource) noteTakeover(ctx context.Context) (err error) {
	hasEarlyRecords := slices.ContainsFunc(s.shares, func(sh *share) bool { return sh.first < min(sh.began, sh.end) })
	if s.empty || (!hasEarlyRecords && !s.hasKeys()) {
		return nil
	}
	if s.takenOver, err = s.hasOlderRows(ctx); err != nil || !s.takenOver {
		return err
	}
	if s.missing != nil { // a backfill could restore a deleted row from the other writer's records
		return nil
	}
	if !hasEarlyRecords || s.traits.Totals || !logIsWhole(s.audit.views) || s.backfilled() || s.detached() {
		return nil
	}
	for _, sh := range s.shares {
		sh.first = max(sh.first, min(sh.began, sh.end))
	}
	s.past, s.Older = true, true
	s.Notes = append(s.Notes, "The table had rows before the sink took it over. The records from before that takeover are outside the range, and were not compared.")
	return nil
}

// deliveredBy asks the log at which offsets the marks stand.
func (s *kafkaSource) deliveredBy(ctx context.Context, marks []sinks.Mark) (func(given) bool, error) {
	views, err := s.currentViews(ctx)
	if err != nil {
		return nil, err
	}
	ends := positions.Offsets{}
	for _, m := range marks {
		if int(m.Lane) >= len(views) {
			continue // an earlier log had more lanes
		}
		v := views[m.Lane]
		at, err := positions.Before(ctx, rangedView{v}, max(m.Next, v.FirstSeq()))
		if err != nil {
			return nil, fmt.Errorf("determining the destination's position: %w", err)
		}
		maps.Copy(ends, at)
	}
	return func(g given) bool { return g.Offset < ends[g.share.partition].Next }, nil
}

// usedOtherMapping reports whether a compared record may have met another mapping than today's.
// The log dates mappings by time and not by offset, so this relies on the records' timestamps.
func (s *kafkaSource) usedOtherMapping() bool {
	settings := s.audit.settingsOf(s.Sink)
	oldest := int64(never)
	for _, from := range s.readers {
		oldest = min(oldest, from.firstTimestamp)
	}
	changedSince := func(m destinations.Mapped) bool { return m.At > max(oldest, 0) }
	return slices.ContainsFunc(s.audit.views, func(v *view) bool {
		used := destinations.MappingsOf(v, s.Sink)
		return len(used) > 0 && (!used[len(used)-1].Is(&settings) || slices.ContainsFunc(used, changedSince))
	})
}

func (s *kafkaSource) scope(streams []stream) readback.Scope {
	scope := readback.Scope{
		Spans: map[readback.Stream]readback.Span{},
		// Rows without offsets do not show that they came during the audit, so their files are left out.
		Has:  func(id record.BatchID) bool { return !s.traits.Anonymous || s.wasDelivered(id) },
		Skip: func(record.BatchID) { s.skippedFiles = true },
	}
	for _, st := range streams {
		scope.Spans[st.name] = readback.Span{First: st.first, Last: st.end - 1}
	}
	return scope
}

// wasDelivered reports whether a batch precedes the audit. An earlier log may have had more lanes.
func (s *kafkaSource) wasDelivered(id record.BatchID) bool {
	return int(id.Lane) >= len(s.undelivered) || id.Seq < s.undelivered[id.Lane]
}

// hasOtherRecords reports whether the sink may have records from outside the compared offsets.
func (s *kafkaSource) hasOtherRecords() bool { return s.past || s.getsMore || s.detached() }

// holdsComparedRecords reports whether the files of a batch are certain to be within the range.
func (s *kafkaSource) holdsComparedRecords(id record.BatchID) bool {
	return s.inRange[id] || (s.wasDelivered(id) && !s.hasOtherRecords())
}

func (s *kafkaSource) whyStray(rows stray) reason {
	switch {
	case rows.garbled && s.holdsComparedRecords(rows.batch):
		return noReason
	case rows.garbled:
		return undecodable
	case s.traits.Anonymous && (s.hasOtherRecords() || s.holes):
		return beyondKafka
	case s.traits.Anonymous:
		return noReason
	case rows.share == nil:
		return outsideRange
	}
	switch cleanup := s.readers[rows.share.number].cleanup; {
	case cleanup == compacts:
		return compactedAway
	case rows.share.reused:
		return sharedOffset
	case cleanup == unknownCleanup:
		return maybeCompacted
	}
	return noReason
}

func (s *kafkaSource) originOf(sh *share, named *readback.Origin) origin {
	switch {
	case sh == nil && named.Stream.Topic == "":
		return unnamed
	case sh == nil, named.Offset < sh.first:
		return outside
	case !sh.covers(named.Offset), sh.reused, s.readers[sh.number].cleanup != deletesOnly:
		return doubtful
	case s.excused.has(lackedRefusal): // the row may be right, and its record refused only by today's mapping
		return doubtful
	}
	return audited
}

// readLater reads on to Kafka's end, because whatever the sink has written during the scan is there by now.
func (s *kafkaSource) readLater(ctx context.Context, each func(given) error) error {
	step := s.audit.counter("reading newer records for sink " + s.Sink)
	for i, sh := range s.shares {
		err := s.readers[i].readToEnd(ctx, max(sh.end, sh.first), func(rec *record.Record) error {
			step()
			return each(given{Record: rec, share: sh, later: true})
		})
		if err != nil {
			return fmt.Errorf("reading the records that arrived during the audit: %w", err)
		}
	}
	return nil
}

// finish says what lies outside the compared offsets.
func (s *kafkaSource) finish(ctx context.Context) error {
	if s.skippedFiles && (s.has(Absent) || s.excused.has(beforeFirstRows)) {
		return errors.New("records are absent, but some files have a different format: use --since to start the audit after the format change")
	}
	var ahead, overtaken int64
	for i, sh := range s.shares {
		extent := s.readers[i].extent
		ahead += max(0, extent.End-max(sh.end, sh.first))
		overtaken += s.readers[i].first - extent.AtTime
		s.countUnproved("recorded gaps that cannot be read", int64(len(sh.unread)))
	}
	s.noteCount("Offsets in Kafka that the sink has not reached yet, not compared", ahead)
	s.noteCount("Offsets that were skipped because they expired from Kafka during the audit", overtaken)
	if !s.audit.Since.Oldest {
		s.countUnproved("offsets that expired during the audit", overtaken)
	}
	if s.getsMore {
		s.Notes = append(s.Notes, "The sink's dead letters and records received over HTTP were not compared, because they are not in Kafka.")
	}
	return s.addKnownLosses(ctx)
}
