package sqlsink

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"forebay/internal/record"
	"forebay/sinks"
)

// releaseEvery is how often a sink that is delivering looks for topics to release.
const releaseEvery = time.Second

func (s *Sink) releaseTablesIfDue(ctx context.Context) error {
	if s.owned == nil || !s.owned.checkIsDue() {
		return nil
	}
	return s.ReleaseTables(ctx)
}

func (o *ownedTables) checkIsDue() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if time.Since(o.checked) < releaseEvery {
		return false
	}
	o.checked = time.Now()
	return true
}

// ReleaseTables records in the database which topics the lane has finished, so that another gateway
// can take over their tables. It uses no connection unless that has changed.
func (s *Sink) ReleaseTables(ctx context.Context) error {
	if s.owned == nil || s.ledger == nil || s.ledger.id.Topics == nil {
		return nil
	}
	err := s.owned.change(ctx, func() error {
		change := s.owned.planRelease(ctx, s.ledger.id.Topics)
		if len(change.finished)+len(change.resumed) == 0 {
			return nil
		}
		return s.storeRelease(ctx, change)
	})
	if err != nil {
		return fmt.Errorf("releasing the tables of topics that are no longer consumed, in %s: %w", s.layout.Traits.Where, s.layout.Explain(err))
	}
	return nil
}

// releaseChange is the difference between the log and the lane's releases in the database.
type releaseChange struct {
	finished map[string]sinks.TopicEnds
	resumed  []string
}

// planRelease also forgets the tables of the topics that are to be released. A topic that the log
// does not list, as after an adoption, stays released.
func (o *ownedTables) planRelease(ctx context.Context, log *sinks.LaneTopics) releaseChange {
	current, former := log.List()
	change := releaseChange{
		finished: map[string]sinks.TopicEnds{},
		resumed:  slices.DeleteFunc(current, func(topic string) bool { return !o.hasReleased(topic) }),
	}
	for _, topic := range slices.DeleteFunc(former, o.hasReleased) {
		if _, finished := log.Finished(ctx, topic); !finished {
			continue
		}
		// A concurrent batch may find its table owned until it is forgotten. The second call knows
		// that batch's records, and any later batch must claim the table again.
		o.forget(topic)
		if ends, finished := log.Finished(ctx, topic); finished {
			change.finished[topic] = ends
		}
	}
	return change
}

func (o *ownedTables) hasReleased(topic string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.released[topic]
}

func (o *ownedTables) forget(topic string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.topics, func(_, ofTable string) bool { return ofTable == topic })
}

func (s *Sink) storeRelease(ctx context.Context, change releaseChange) error {
	lg, known := s.ledger, s.known()
	n, err := s.start(ctx, func(n *session) error {
		if err := n.conn.Begin(ctx); err != nil {
			return err
		}
		return n.conn.Step(ctx, "release", func(ctx context.Context, tx Tx) error { return lg.commitRelease(ctx, tx, known, change) })
	})
	if err != nil {
		return err
	}
	s.release(n)
	s.owned.mu.Lock()
	defer s.owned.mu.Unlock()
	for _, topic := range change.resumed {
		delete(s.owned.released, topic)
	}
	for topic := range change.finished {
		s.owned.released[topic] = true
		s.layout.Logger.Info("released the tables of a topic that is no longer consumed; another gateway can take them over", "topic", topic, "lane", lg.id.Lane)
	}
	return nil
}

func (lg *ledger) commitRelease(ctx context.Context, tx Tx, known progress, change releaseChange) error {
	if _, err := lg.checkLane(ctx, tx, known, locked); err != nil {
		return err
	}
	if err := lockOwners(ctx, tx); err != nil {
		return err
	}
	for _, topic := range change.resumed {
		if err := lg.Notes().deleteRelease(ctx, tx, topic); err != nil {
			return err
		}
	}
	for topic, ends := range change.finished {
		if err := lg.Notes().putRelease(ctx, tx, topicNote{Topic: topic, Lanes: lg.id.Topics.Lanes, Ends: ends}); err != nil {
			return err
		}
	}
	return commitFlushed(ctx, tx)
}

// retainTables withdraws the release of the topics whose rows a rewind deletes, in all lanes.
// Otherwise another gateway could take over a table before its rows are redelivered.
func (lg *ledger) retainTables(ctx context.Context, tx Tx, tables map[string][]string) error {
	if lg.layout.Pattern == nil || lg.configuredGateway() == "" {
		return nil
	}
	if err := lockOwners(ctx, tx); err != nil {
		return err
	}
	if err := lg.refuseForeignTables(ctx, tx, tables); err != nil {
		return err
	}
	own := share{key: lg.key, gateway: lg.configuredGateway()}
	for _, logged := range slices.Concat(slices.Collect(maps.Values(tables))...) {
		_, topic := record.SplitTopic(logged)
		if err := lg.Notes().deleteReleases(ctx, tx, own, topic); err != nil {
			return err
		}
	}
	return nil
}
