package kafka

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"forebay/internal/notice"
	"forebay/sinks"
)

const (
	// maxFlows bounds the flows that a sink compares.
	maxFlows = 10_000
	// noticeAge is how long a notice lasts after its last evidence, because the sink cannot see that a
	// topic receives no further records.
	noticeAge = 24 * time.Hour
	// reviewTimeout bounds the time for which a batch waits for facts that it can do without.
	reviewTimeout = 3 * time.Second
)

// flow says that records of a topic of the log have gone to a topic of the sink.
type flow struct{ from, to string }

// lookout schedules the comparison of the sink's topics with its notices and their sources.
type lookout struct {
	// flows is empty without Settings.Like.
	flows map[flow]bool
	// due is the time of the next review. failed is true if the last one got no answer.
	due    time.Time
	failed bool
}

func (l *lookout) noteFlow(from string, to *topic) {
	if l.flows[flow{from, to.name}] || len(l.flows) == maxFlows {
		return
	}
	l.flows[flow{strings.Clone(from), to.name}] = true
	if !l.failed {
		l.due = time.Time{}
	}
}

// NoticeSet returns the notices that the gateway shows and saves.
func (s *Sink) NoticeSet() *notice.Set { return &s.notices }

// Notices implements [sinks.Notifier].
func (s *Sink) Notices() []string { return notice.Texts(s.notices.List()) }

// subjectOf treats a topic that the mapping has chosen like a field, because its name may quote a record.
func (s *Sink) subjectOf(topic string) notice.Subject {
	if topic == s.cfg.Topic {
		return notice.Subject{Table: topic}
	}
	return notice.Subject{Field: topic}
}

func topicOf(n notice.Lasting) string { return cmp.Or(n.Subject.Table, n.Subject.Field) }

func (s *Sink) raise(n notice.Lasting) {
	if s.notices.Raise(n) {
		s.env.Logger.Warn("a destination topic's settings do not suit its records", "reason", n.Text())
	}
}

// noteAge warns about a message that is older than its topic's retention, once for each attempt.
func (s *Sink) noteAge(t *topic, m *message, began time.Time) {
	stamp := m.Timestamp.UnixMilli()
	isOld := stamp >= 0 && began.UnixMilli()-stamp > t.maxAge
	if isOld && !t.warnedAt.Equal(began) {
		t.warnedAt = began
		s.raise(s.retentionNotice(t, began.Add(noticeAge)))
	}
}

// retentionNotice has the topic's retention as its basis. The age of the records would keep changing.
func (s *Sink) retentionNotice(t *topic, until time.Time) notice.Lasting {
	next := "To keep those records, change the topic's retention.ms or cleanup.policy"
	if s.cfg.Like == "" {
		next += `. With like = "source", new topics copy these settings from their source`
	}
	return notice.Lasting{Basis: strconv.FormatInt(t.maxAge, 10), Until: until, Notice: notice.Notice{
		Code: notice.TopicRetention, Subject: s.subjectOf(t.name), Next: next,
		Message: fmt.Sprintf("topic %s retains records for %s but has received older records, which Kafka may delete immediately",
			s.quoted(t.name), spanText(t.maxAge)),
	}}
}

// reviewRestored ends the notices that the settings have resolved, and compares the others with their topics.
func (s *Sink) reviewRestored(ctx context.Context) {
	s.notices.End(func(n notice.Lasting) bool {
		isOfFormerTopic := n.Subject != s.subjectOf(topicOf(n))
		return isOfFormerTopic || (n.Code == notice.TopicSettings && s.cfg.Like == "")
	})
	s.lookout.due = time.Time{}
	s.review(ctx)
}

// review brings the notices up to date, once in topicAge. What cannot be asked stays as it is,
// because no delivery depends on it.
func (s *Sink) review(ctx context.Context) {
	l := &s.lookout
	if s.producer == nil || time.Now().Before(l.due) || len(l.flows)+len(s.notices.Lasting()) == 0 {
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
	for _, n := range s.notices.Lasting(notice.TopicRetention) {
		if t := current(topicOf(n)); t != nil {
			s.reviewRetention(n, t)
		}
	}
	err := s.reviewFlows(ctx, current)
	if err != nil && !l.failed {
		s.env.Logger.Warn("failed to compare the sink's topics with their source topics", "error", err)
	}
	l.due, l.failed = time.Now().Add(topicAge), err != nil
}

func (s *Sink) reviewRetention(n notice.Lasting, t *topic) {
	if before, err := strconv.ParseInt(n.Basis, 10, 64); err == nil && t.maxAge <= before {
		s.raise(s.retentionNotice(t, n.Until))
		return
	}
	s.end(n)
}

func (s *Sink) end(n notice.Lasting) {
	s.notices.End(func(other notice.Lasting) bool { return other.Notice == n.Notice })
}

// reviewFlows keeps one notice for each topic that falls short of a source. Its basis is that source, so
// that a new leader can compare the two without having seen their records.
func (s *Sink) reviewFlows(ctx context.Context, current func(name string) *topic) error {
	flows := maps.Clone(s.lookout.flows)
	for _, n := range s.notices.Lasting(notice.TopicSettings) {
		flows[flow{n.Basis, topicOf(n)}] = true
	}
	if len(flows) == 0 {
		return nil
	}
	var names []string
	for f := range flows {
		names = append(names, f.from)
	}
	slices.Sort(names)
	found, err := s.findOrigins(ctx, slices.Compact(names), likeKeys())
	if err != nil {
		return err
	}
	origins := map[string]sinks.Origin{}
	for _, o := range found {
		origins[o.Topic] = o
	}
	sources := map[string][]sinks.Origin{}
	for f := range flows {
		if o, exists := origins[f.from]; exists {
			sources[f.to] = append(sources[f.to], o)
		}
	}
	s.notices.End(func(n notice.Lasting) bool { return n.Code == notice.TopicSettings && sources[topicOf(n)] == nil })
	for name, ofTopic := range sources {
		if t := current(name); t != nil {
			s.compareWithSources(t, ofTopic)
		}
	}
	return nil
}

func (s *Sink) compareWithSources(t *topic, sources []sinks.Origin) {
	known, isKnown := s.notices.Find(notice.TopicSettings, s.subjectOf(t.name))
	slices.SortFunc(sources, func(a, b sinks.Origin) int { return cmp.Compare(a.Topic, b.Topic) })
	for _, source := range sources {
		difference, next := s.cfg.unlike(t, source)
		if difference == "" {
			continue
		}
		until := time.Now().Add(noticeAge)
		if isKnown && !s.lookout.flows[flow{source.Topic, t.name}] { // the source may no longer feed the topic
			until = known.Until
		}
		s.raise(notice.Lasting{Basis: source.Topic, Until: until, Notice: notice.Notice{
			Code: notice.TopicSettings, Subject: s.subjectOf(t.name), Message: "topic " + s.quoted(t.name) + " " + difference, Next: next,
		}})
		return
	}
	if isKnown {
		s.end(known)
	}
}

// Warnings implements [sinks.Warner].
func (s *Sink) Warnings() []string {
	if _, chosen := s.cfg.TopicConfig[cleanupPolicy]; s.cfg.Like == "" || s.builder.key < 0 || chosen {
		return nil
	}
	return []string{`the mapping sets column "key", so the copy of a compacted source topic keeps only one record for each new key: ` +
		"set cleanup.policy explicitly in topicConfig"}
}
