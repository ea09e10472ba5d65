package audit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"forebay/gateway/internal/config"
	"forebay/internal/record"
	"forebay/receiver"
)

// unread is what Kafka had at the start of an audit, and the log does not have.
type unread struct {
	partitions []*partitionEnd
	// unknown has the error of each receiver for whose topics Kafka did not report the ends.
	unknown map[string]error
}

func (u *unread) affects(gets func(topic string) bool) bool {
	return slices.ContainsFunc(u.partitions, func(p *partitionEnd) bool { return gets(p.Topic) })
}

// partitionEnd follows the log on its way to the end that a partition had at the start of the audit.
type partitionEnd struct {
	partition
	brokers *receiver.Rereader
	extent  receiver.Extent
	// next is the log's position when it was last looked at.
	next int64
	// owedAt is the offset of a record that the log did not have, or -1.
	owedAt int64
}

// awaitIntake waits until the log has the records that Kafka has now, and notes those that it lacks.
func (a *audit) awaitIntake(ctx context.Context) (err error) {
	deadline := time.Now().Add(a.Wait)
	a.unread.unknown = map[string]error{}
	for _, source := range a.File.KafkaSources() {
		brokers, err := receiver.NewRereader(ctx, a.Kafka(source), source.Kafka.Topics)
		if err == nil {
			defer brokers.Close()
			err = a.addEnds(ctx, brokers, source)
		}
		if err != nil {
			a.unread.unknown[source.Name] = err
		}
	}
	if a.views, err = a.openViews(); err != nil {
		return err
	}
	a.views, err = a.watch(ctx, a.views, func(views []*view) bool {
		left := time.Until(deadline)
		a.unread.partitions = slices.DeleteFunc(a.unread.partitions, func(p *partitionEnd) bool { return p.isReached(ctx, views, left <= 0) })
		if len(a.unread.partitions) == 0 || left <= 0 {
			return true
		}
		p := a.unread.partitions[0]
		a.Progress("waiting up to %v for the gateway to read %v from offset %d to %d", left.Round(time.Second), p.partition, p.next, p.extent.End-1)
		return false
	})
	return err
}

// addEnds asks Kafka for the ends of those topics of a receiver that an audited sink gets.
func (a *audit) addEnds(ctx context.Context, brokers *receiver.Rereader, source config.Source) error {
	topics := slices.Clone(source.Kafka.Topics)
	if source.Kafka.TopicsPattern != "" {
		all, err := brokers.AllTopics(ctx)
		if err != nil {
			return err
		}
		matches, written := source.Kafka.Matcher(), a.File.SinkTopics(source.Kafka)
		topics = append(topics, slices.DeleteFunc(all, func(topic string) bool {
			return !matches(topic) || slices.Contains(written, topic) || slices.Contains(source.Kafka.Topics, topic)
		})...)
	}
	var audited []func(string) bool
	for _, sink := range a.sinkNames() {
		audited = append(audited, a.File.SinkGets(sink))
	}
	topics = slices.DeleteFunc(topics, func(topic string) bool {
		return !slices.ContainsFunc(audited, func(gets func(string) bool) bool { return gets(record.LogTopic(source.Prefix(), topic)) })
	})
	extents, err := brokers.Extents(ctx, topics, func(string, int32) bool { return true }, time.Time{})
	for _, e := range extents {
		p := partition{Topic: record.LogTopic(source.Prefix(), e.Topic), Number: e.Partition}
		a.unread.partitions = append(a.unread.partitions, &partitionEnd{partition: p, brokers: brokers, extent: e, next: -1, owedAt: -1})
	}
	return err
}

// isReached reports whether the log has all records below the end. The last offsets may have only
// transaction markers, which the log need not pass, so Kafka is asked once the position stops moving.
func (p *partitionEnd) isReached(ctx context.Context, views []*view, isLastLook bool) bool {
	previous := p.next
	p.next = p.positionIn(views)
	switch {
	case p.next >= p.extent.End:
		return true
	case p.next < p.extent.Oldest, p.next <= p.owedAt, p.next != previous && !isLastLook:
		return false
	}
	errFound := errors.New("found a record")
	rest := record.Range{Topic: p.extent.Topic, Partition: p.Number, First: p.next, Last: p.extent.End - 1}
	return p.brokers.Read(ctx, rest, func(rec *record.Record) error {
		p.owedAt = rec.Offset
		return errFound
	}) == nil
}

// positionIn returns Kafka's oldest offset for a partition that the log has not begun to read, or
// knows only from an earlier topic of the same name.
func (p *partitionEnd) positionIn(views []*view) int64 {
	var none record.TopicID
	for _, v := range views {
		id, _ := v.TopicID(p.Topic)
		isSameTopic := id == p.extent.TopicID || id == none || p.extent.TopicID == none
		if at, known := v.Position(p.Topic, p.Number); known && isSameTopic {
			return at.Next
		}
	}
	return p.extent.Oldest
}

// addUnread counts the owed offsets of the sink's topics that have not even reached the log.
func (s *sinkCheck) addUnread() {
	const shown = 4
	gets := s.audit.File.SinkGets(s.Sink)
	var places []string
	for _, p := range s.audit.unread.partitions {
		if gets(p.Topic) {
			s.countUnproved("offsets that the gateway has not read", p.extent.End-p.next)
			places = append(places, fmt.Sprintf("%v offsets %d to %d", p.partition, p.next, p.extent.End-1))
		}
	}
	if len(places) > shown {
		places = append(places[:shown], fmt.Sprintf("%d more partitions", len(places)-shown))
	}
	if len(places) > 0 {
		s.Notes = append(s.Notes, "The gateway has not read these records from Kafka: "+strings.Join(places, "; ")+". "+
			"`forebay status` shows whether ingestion is stopped, blocked or lagging. To verify only the records that the gateway has read, add --delivered.")
	}
	for _, name := range slices.Sorted(maps.Keys(s.audit.unread.unknown)) {
		if s.mayGetTopicsOf(name) {
			s.unproved("the end of its topics in Kafka")
			s.Notes = append(s.Notes, fmt.Sprintf("Kafka may have records that receiver %q has not read, because the ends of its topics are unknown: %v.", name, s.audit.unread.unknown[name]))
		}
	}
}

// mayGetTopicsOf reports whether the sink's settings admit any topic of a receiver.
func (s *sinkCheck) mayGetTopicsOf(name string) bool {
	settings := s.audit.settingsOf(s.Sink)
	source, _ := s.audit.File.Source(name)
	selectors := settings.Selectors()
	return !s.audit.File.LettersOnly(s.Sink) && (len(selectors) == 0 || slices.ContainsFunc(selectors, func(selector string) bool {
		from, topic := record.SplitTopic(selector)
		return (from == "" || from == name) && (topic == record.AllTopics || source.Kafka.Selects(topic))
	}))
}
