package redrive

import (
	"context"
	"slices"

	"forebay/internal/readback"
	"forebay/internal/record"
)

// otherTopics lists the topics of all lanes that the sink receives, except one.
func (s *scan) otherTopics(except string) (topics []string) {
	receives := record.SelectTopics(s.sink.Topics)
	for _, l := range s.lanes {
		topics = append(topics, l.lane.Topics()...)
	}
	slices.Sort(topics)
	return slices.DeleteFunc(slices.Compact(topics), func(topic string) bool {
		return topic == except || (receives != nil && !receives(topic))
	})
}

// topicsSharing returns the other topics that the sink writes to the table of a candidate. rec is the
// candidate's record.
//
// It evaluates a record without content in each topic. If the table's name comes from the content, as
// with {source.table}, it therefore finds no topic, because a scan would have to read all of them.
func (s *scan) topicsSharing(ctx context.Context, c *candidate, rec *record.Record) (sharing []string, _ error) {
	isSameRow := func(w readback.Write) bool { return w.Key.Digest == c.rows[0].digest }
	for _, topic := range s.otherTopics(c.Topic) {
		probe := record.Record{}
		if c.table == "" { // the evaluator names no tables, so only the row's key can show the table
			probe = *rec
		}
		probe.Topic = topic
		if err := s.evaluate(ctx, &probe); err != nil {
			return nil, err
		}
		if (c.table != "" && s.outcome.Table == c.table) || slices.ContainsFunc(s.outcome.Writes, isSameRow) {
			sharing = append(sharing, topic)
		}
	}
	return sharing, nil
}
