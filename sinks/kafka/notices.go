package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"forebay/sinks"
)

const (
	// maxWatched bounds the topics with old records, and the flows. maxNotices bounds the texts.
	maxWatched = 10_000
	maxNotices = 8
	// noticeAge is how long the last old record of a topic is reported.
	noticeAge = 24 * time.Hour
	// reviewTimeout bounds the time for which a batch waits for facts that it can do without.
	reviewTimeout = 3 * time.Second
)

// flow says that records of a topic of the log have gone to a topic of the sink.
type flow struct{ from, to string }

// oldRecords describes the records that were older than their topic's retention when written.
type oldRecords struct {
	// age is that of the oldest. Both are milliseconds.
	age, retention int64
	last           time.Time
}

// lookout collects the signs that a topic will not keep what the sink writes.
type lookout struct {
	old map[string]oldRecords
	// flows is empty without Settings.Like. A value says how the topics differ, or is "".
	flows map[flow]string
	// due is the time of the next review. failed is true if the last one got no answer.
	due    time.Time
	failed bool
	shown  atomic.Pointer[[]string]
}

// noteAge notes a message that is written at the time now.
func (l *lookout) noteAge(t *topic, m *message, now time.Time) {
	stamp := m.Timestamp.UnixMilli()
	age := now.UnixMilli() - stamp
	if age <= t.maxAge || stamp < 0 {
		return
	}
	if was, known := l.old[t.name]; known || len(l.old) < maxWatched {
		l.old[t.name] = oldRecords{age: max(age, was.age), retention: t.maxAge, last: now}
	}
}

func (l *lookout) noteFlow(from string, to *topic) {
	if _, known := l.flows[flow{from, to.name}]; known || len(l.flows) == maxWatched {
		return
	}
	l.flows[flow{strings.Clone(from), to.name}] = ""
	if !l.failed {
		l.due = time.Time{}
	}
}

// Notices implements [sinks.Notifier].
func (s *Sink) Notices() []string {
	if shown := s.lookout.shown.Load(); shown != nil {
		return *shown
	}
	return nil
}

// publish words the notices, and logs the new ones.
func (s *Sink) publish() {
	var texts []string
	advice := "To keep those records, change the topic's retention.ms or cleanup.policy"
	if s.cfg.Like == "" {
		advice += `. With like = "source", new topics copy these settings from their source`
	}
	for name, old := range s.lookout.old {
		texts = append(texts, fmt.Sprintf("topic %s retains records for %s but has received older records, which Kafka may delete immediately. %s",
			s.quoted(name), spanText(old.retention), advice))
	}
	for f, difference := range s.lookout.flows {
		if difference != "" {
			texts = append(texts, "topic "+s.quoted(f.to)+" "+difference)
		}
	}
	slices.Sort(texts)
	if more := len(texts) - maxNotices; more > 0 {
		texts = append(texts[:maxNotices], fmt.Sprintf("%d more topic warnings are not shown", more))
	}
	for _, text := range texts {
		if !slices.Contains(s.Notices(), text) {
			s.env.Logger.Warn("a destination topic's settings do not suit its records", "reason", text)
		}
	}
	s.lookout.shown.Store(&texts)
}

// review brings the notices up to date, once in topicAge. What cannot be asked stays as it is,
// because no delivery depends on it.
func (s *Sink) review(ctx context.Context) {
	l := &s.lookout
	if s.producer == nil || len(l.old)+len(l.flows) == 0 || time.Now().Before(l.due) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, reviewTimeout)
	defer cancel()
	asked := map[string]*topic{}
	current := func(name string) *topic {
		if _, known := asked[name]; !known && ctx.Err() == nil {
			asked[name] = nil
			if t, err := s.producer.describe(ctx, name, false); err == nil && s.producer.readRules(ctx, t) == nil {
				asked[name] = t
			}
		}
		return asked[name]
	}
	for name, old := range l.old {
		if t := current(name); time.Since(old.last) > noticeAge || (t != nil && old.age <= t.maxAge) {
			delete(l.old, name)
		} else if t != nil {
			old.retention = t.maxAge
			l.old[name] = old
		}
	}
	err := s.reviewFlows(ctx, current)
	if err != nil && !l.failed {
		s.env.Logger.Warn("failed to compare the sink's topics with their source topics", "error", err)
	}
	l.due, l.failed = time.Now().Add(topicAge), err != nil
	s.publish()
}

func (s *Sink) reviewFlows(ctx context.Context, current func(name string) *topic) error {
	flows, sources := s.lookout.flows, map[string]*sinks.Origin{}
	if len(flows) == 0 {
		return nil
	}
	for f := range flows {
		sources[f.from] = nil
	}
	found, err := s.findOrigins(ctx, slices.Sorted(maps.Keys(sources)), likeKeys())
	if err != nil {
		return err
	}
	for i := range found {
		sources[found[i].Topic] = &found[i]
	}
	for f := range flows {
		if source := sources[f.from]; source == nil {
			flows[f] = ""
		} else if t := current(f.to); t != nil {
			flows[f] = s.cfg.unlike(t, *source)
		}
	}
	return nil
}

// Warnings implements [sinks.Warner].
func (s *Sink) Warnings() []string {
	if _, chosen := s.cfg.TopicConfig[cleanupPolicy]; s.cfg.Like == "" || s.builder.key < 0 || chosen {
		return nil
	}
	return []string{`the mapping sets column "key", so the copy of a compacted source topic keeps only one record for each new key: ` +
		"set cleanup.policy explicitly in topicConfig"}
}
