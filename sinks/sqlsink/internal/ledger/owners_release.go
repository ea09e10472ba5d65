package ledger

import (
	"context"
	"maps"
	"slices"
	"time"

	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// releaseEvery is how often a sink that is delivering looks for topics to release.
const releaseEvery = time.Second

// IsReleaseDue reports whether it is time to call Release. It returns true at most once per
// releaseEvery.
func (o *OwnedTables) IsReleaseDue() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if time.Since(o.checked) < releaseEvery {
		return false
	}
	o.checked = time.Now()
	return true
}

// Release records in the database which topics the lane has finished or resumed. It calls transact
// only if there is a change to record. transact must begin a transaction and pass it to commit.
func (o *OwnedTables) Release(ctx context.Context, transact func(commit OwnerCommit) error) error {
	if o.lane.id.Topics == nil {
		return nil
	}
	return o.change(ctx, func() error {
		change := o.planRelease(ctx, o.lane.id.Topics)
		if len(change.finished)+len(change.resumed) == 0 {
			return nil
		}
		err := transact(func(ctx context.Context, tx sqlmodel.Tx, known Progress) error {
			return o.lane.commitRelease(ctx, tx, known, change)
		})
		if err == nil {
			o.noteReleased(change)
		}
		return err
	})
}

// releaseChange is the difference between the log and the lane's releases in the database.
type releaseChange struct {
	finished map[string]sinks.TopicEnds
	resumed  []string
}

// planRelease determines which topics to release and which to resume. It also removes the tables of
// the topics to release from the cache. A topic that the log does not list, as happens after an
// adoption, stays released.
func (o *OwnedTables) planRelease(ctx context.Context, log *sinks.LaneTopics) releaseChange {
	current, former := log.List()
	change := releaseChange{
		finished: map[string]sinks.TopicEnds{},
		resumed:  slices.DeleteFunc(current, func(topic string) bool { return !o.hasReleased(topic) }),
	}
	for _, topic := range slices.DeleteFunc(former, o.hasReleased) {
		if _, finished := log.Finished(ctx, topic); !finished {
			continue
		}
		// Until forget has run, a concurrent batch may still find its table in the cache. The
		// second call of Finished accounts for that batch's records, and any later batch must claim
		// the table again.
		o.forget(topic)
		if ends, finished := log.Finished(ctx, topic); finished {
			change.finished[topic] = ends
		}
	}
	return change
}

func (o *OwnedTables) hasReleased(topic string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.released[topic]
}

func (o *OwnedTables) forget(topic string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.topics, func(_, ofTable string) bool { return ofTable == topic })
}

func (o *OwnedTables) noteReleased(change releaseChange) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, topic := range change.resumed {
		delete(o.released, topic)
	}
	for topic := range change.finished {
		o.released[topic] = true
		o.lane.layout.Logger.Info("released the tables of a topic that is no longer consumed; another gateway can take them over", "topic", topic, "lane", o.lane.id.Lane)
	}
}

func (lg *Lane) commitRelease(ctx context.Context, tx sqlmodel.Tx, known Progress, change releaseChange) error {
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
	return CommitFlushed(ctx, tx)
}
