package receiver

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"forebay/internal/base/retry"
	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
)

// firstOffset decides where a partition starts if the log does not know it. committed is -1 if the
// group has no offset.
func firstOffset(formation, topicKnown bool, committed, oldest, latest int64, startFrom string) int64 {
	switch {
	case topicKnown:
		return 0 // the partition was added, so all its records are new
	case formation && committed >= 0:
		return committed
	case formation && startFrom == Latest:
		return latest
	default:
		return oldest
	}
}

// formedKey is set in the log of a lane that had no partition at the formation. It marks the
// formation as over, so the lane's first partition starts at its oldest record.
const formedKey = "receiver.formed"

// The values of formedKey.
const (
	withoutPartition = "without a partition" // there were topics
	withoutTopic     = "without a topic"     // the pattern has never matched
)

// awaitedKey lists the partitions that had no leader when their topic was first seen. They start
// at their oldest record once they have a leader. Without the list they would count as added, and
// start at 0.
const awaitedKey = "receiver.awaited"

// unplacedKey lists the partitions that had no leader when another cluster was accepted. The log
// has them at offset 0. They move to their oldest record once they have a leader.
const unplacedKey = "receiver.unplaced"

// partitionList returns the partitions that a value lists, by topic.
func (r *Receiver) partitionList(name string) map[string][]int32 {
	list := make(map[string][]int32)
	if text, ok := r.valueLog.Value(name); ok {
		_ = json.Unmarshal([]byte(text), &list) // we wrote it
	}
	return list
}

// maxValue is the size of the largest value that the log takes.
const maxValue = 64 << 10

// setPartitionList stores such a list. An empty one removes the value. Topics that do not fit are
// left out, because a refused value would stop the lane. The argument otherwise tells the operator
// what happens to those topics.
func (r *Receiver) setPartitionList(ctx context.Context, name string, list map[string][]int32, otherwise string) error {
	maps.DeleteFunc(list, func(_ string, partitions []int32) bool { return len(partitions) == 0 })
	var unlisted []string
	size := len("{}")
	for _, topic := range sortedKeys(list) {
		entry, _ := json.Marshal(map[string][]int32{topic: list[topic]})
		if size+len(entry) > maxValue {
			delete(list, topic)
			unlisted = append(unlisted, topic)
			continue
		}
		size += len(entry)
	}
	if len(unlisted) > 0 {
		r.logger.Warn("too many partitions to list in the log", "topics", shortList(unlisted), "result", otherwise)
		r.note(fmt.Sprintf("there are too many partitions to list in the log. In the topics %s, %s", shortList(unlisted), otherwise))
	}
	var text []byte
	if len(list) > 0 {
		text, _ = json.Marshal(list) // cannot fail for this type
	}
	if was, _ := r.valueLog.Value(name); was == string(text) {
		return nil
	}
	if err := r.valueLog.Set(ctx, name, string(text)); err != nil {
		return fmt.Errorf("recording where partitions will start: %w", err)
	}
	return nil
}

// unlistedLeaderless says what becomes of partitions that do not fit into their list.
const unlistedLeaderless = "partitions without a leader may start at offset 0, in which case expired offsets are recorded as a gap"

// awaited returns the list stored under awaitedKey.
func (r *Receiver) awaited() map[string][]int32 { return r.partitionList(awaitedKey) }

// recordAwaited adds the leaderless partitions of new topics to the awaited list. It must run
// before the log learns of those topics. It drops the partitions that have begun, because a value
// is bounded.
func (r *Receiver) recordAwaited(ctx context.Context, lane []key, leaderless map[key]bool) error {
	list := r.awaited()
	var more []key
	for _, p := range lane {
		if _, known := r.topicLog.TopicID(p.Topic); !known && leaderless[p] &&
			!slices.Contains(list[p.Topic], p.Partition) {
			list[p.Topic], more = append(list[p.Topic], p.Partition), append(more, p)
		}
	}
	if len(more) == 0 {
		return nil
	}
	for topic, partitions := range list {
		list[topic] = slices.DeleteFunc(partitions, func(p int32) bool {
			_, begun := r.offsetLog.Position(topic, p)
			return begun
		})
	}
	if err := r.setPartitionList(ctx, awaitedKey, list, unlistedLeaderless); err != nil {
		return err
	}
	r.reportLeaderless(more)
	return nil
}

// reportLeaderless tells the operator where the leaderless partitions will begin.
func (r *Receiver) reportLeaderless(keys []key) {
	if len(keys) == 0 {
		return
	}
	var names []string
	for _, p := range keys {
		names = append(names, p.String())
	}
	where := "its oldest record"
	switch {
	case !r.cfg.StartAt.IsZero():
		where = "the time in startFrom"
	case r.cfg.StartFrom == Latest:
		where += `, although startFrom is "latest"`
	}
	r.logger.Warn("some partitions have no leader and will start once they have one; other partitions are not affected",
		"partitions", shortList(names), "begin_at", where)
	r.note(fmt.Sprintf("no leader is available for %s; once it has a leader, each partition will start at %s", shortList(names), where))
}

// placeUnplaced begins the partitions of unplacedKey that have a leader. They leave the list
// before their first fetch, so that offsets which expire later count as a gap.
func (r *Receiver) placeUnplaced(
	ctx context.Context, k *kafkaconn.Client, lane []key, leaderless map[key]bool, ranges kafkaconn.Ranges,
) error {
	list := r.partitionList(unplacedKey)
	var back []key
	for _, p := range lane {
		if i := slices.Index(list[p.Topic], p.Partition); i >= 0 && !leaderless[p] {
			list[p.Topic], back = slices.Delete(list[p.Topic], i, i+1), append(back, p)
		}
	}
	timed, err := r.cfg.offsetsAtStart(ctx, k, ranges, back)
	if err != nil {
		return err
	}
	for _, p := range back {
		next, ok := timed[p]
		if !ok {
			next = ranges[p].Oldest
		}
		if err := r.beginAt(ctx, p, next); err != nil {
			return err
		}
	}
	return r.setPartitionList(ctx, unplacedKey, list, unlistedLeaderless)
}

// recordBases records the first offsets of partitions that the log does not know. It runs before
// their first fetch, because retention could otherwise move the start unnoticed.
//
// At the formation this includes partitions without a leader, if the group has their offsets. Any
// other such partition starts at its oldest record later, even with Latest. Its end would by then
// include records that were written after the gateway began.
func (r *Receiver) recordBases(
	ctx context.Context, k *kafkaconn.Client, topo topology, lane []key, leaderless map[key]bool,
	ranges kafkaconn.Ranges,
) error {
	formation := r.forming()
	if len(lane) == 0 {
		return r.recordEmptyLane(ctx, topo, formation)
	}
	if err := r.placeUnplaced(ctx, k, lane, leaderless, ranges); err != nil {
		return err
	}
	fresh := slices.DeleteFunc(slices.Clone(lane), func(p key) bool {
		_, known := r.offsetLog.Position(p.Topic, p.Partition)
		return known || (leaderless[p] && !formation)
	})
	var committed map[key]int64
	if formation {
		var err error
		if committed, err = r.inherited(ctx, k, fresh); err != nil {
			return err
		}
	}
	uncommitted := slices.DeleteFunc(slices.Clone(lane), func(p key) bool {
		_, ok := committed[p]
		return ok
	})
	if err := r.recordAwaited(ctx, uncommitted, leaderless); err != nil || len(fresh) == 0 {
		return err
	}
	awaited := r.awaited()
	added := func(p key) bool {
		_, known := r.topicLog.TopicID(p.Topic)
		_, inherited := committed[p] // only a resumed formation has both
		return known && !inherited && !slices.Contains(awaited[p.Topic], p.Partition)
	}
	// A resumed formation cannot tell its own partitions from those that were added after the
	// crash. So it starts none at its end.
	startFrom := r.cfg.StartFrom
	if !r.unformed() {
		startFrom = Earliest
	}
	timed, err := r.cfg.offsetsAtStart(ctx, k, ranges, slices.DeleteFunc(slices.Clone(fresh), func(p key) bool {
		_, ok := committed[p]
		return ok || leaderless[p] || added(p)
	}))
	if err != nil {
		return err
	}
	bases := make([]record.Base, 0, len(fresh))
	for _, p := range fresh {
		id, known := r.topicLog.TopicID(p.Topic)
		if !known {
			id = topo.Topics[p.Topic].ID
		}
		at, ok := committed[p]
		switch {
		case ok:
		case leaderless[p]:
			continue // it starts at its oldest record once it has a leader
		case slices.Contains(awaited[p.Topic], p.Partition):
			at = ranges[p].Oldest // the formation goes on while no partition has a leader
		default:
			at = -1
		}
		next, ok := timed[p]
		if !ok {
			next = firstOffset(formation, added(p), at, ranges[p].Oldest, ranges[p].Latest, startFrom)
		}
		bases = append(bases, record.Base{Topic: p.Topic, TopicID: id, Partition: p.Partition, Next: next})
	}
	if len(bases) == 0 {
		return nil
	}
	if formation {
		if err := r.markUnfinished(ctx, bases); err != nil {
			return err
		}
	}
	if err := r.offsetLog.SetBases(ctx, bases); err != nil {
		return fmt.Errorf("recording start offsets: %w", err)
	}
	r.logger.Info("recorded the start offsets of new partitions", "partitions", len(bases),
		"first", fmt.Sprintf("%s/%d at %d", bases[0].Topic, bases[0].Partition, bases[0].Next),
		"formation", formation)
	r.logInherited(bases, committed, ranges)
	return nil
}

// recordEmptyLane ends the formation of a lane without a partition. If there is no topic at all,
// the formation goes on, except for a pattern with Latest. Its first topic would lose the records
// that were written before it was found.
func (r *Receiver) recordEmptyLane(ctx context.Context, topo topology, formation bool) error {
	how := withoutPartition
	switch formed, _ := r.valueLog.Value(formedKey); {
	case len(topo.Topics) > 0 && (formation || formed == withoutTopic):
	case formation && r.cfg.Pattern != nil && r.cfg.StartFrom == Latest:
		how = withoutTopic
	default:
		return nil
	}
	if err := r.valueLog.Set(ctx, formedKey, how); err != nil {
		return fmt.Errorf("recording that no partition of the topics belongs to this lane: %w", err)
	}
	return nil
}

// offsetsAtStart returns each partition's first offset at StartAt or later, or nothing without
// StartAt. A partition without such a record starts at its end. ranges must have been queried
// before this call, or a record that came in between would be passed.
func (c *Config) offsetsAtStart(ctx context.Context, k *kafkaconn.Client, ranges kafkaconn.Ranges, keys []key) (map[key]int64, error) {
	if c.StartAt.IsZero() || len(keys) == 0 {
		return nil, nil //nolint:nilnil // no partition starts at a time
	}
	found, err := k.Offsets(ctx, keys, c.StartAt.UnixMilli())
	if err != nil {
		return nil, err
	}
	for _, p := range keys {
		at, answered := found[p]
		in, ended := ranges[p]
		switch {
		case !answered || !ended:
			return nil, fmt.Errorf("the leader of %s did not return an offset for the time %s", p, c.StartAt.Format(time.RFC3339))
		case at < 0:
			found[p] = in.Latest
		}
	}
	return found, nil
}

// The receiver waits up to electionWait for an election, and checks every electionPause.
const (
	electionWait  = 1500 * time.Millisecond
	electionPause = 50 * time.Millisecond
)

// firstRanges is like ranges, for partitions that begin as StartFrom says. With Latest, a
// partition without an answer would be read whole. So the query is repeated for those that have a
// leader. A leader refuses it for a moment during an election.
func (r *Receiver) firstRanges(ctx context.Context, k *kafkaconn.Client, lane []key) (kafkaconn.Ranges, error) {
	ranges, err := r.ranges(ctx, k, lane)
	if err != nil || r.cfg.StartFrom != Latest {
		return ranges, err
	}
	wait, cancel := context.WithTimeout(ctx, electionWait)
	defer cancel()
	for open := slices.Clone(lane); ; {
		open = slices.DeleteFunc(open, func(p key) bool {
			_, answered := ranges[p]
			_, led := k.Leader(p)
			return answered || !led
		})
		if len(open) == 0 || retry.Sleep(wait, electionPause) != nil {
			return ranges, ctx.Err()
		}
		if _, err := r.checkedTopics(wait, k); err != nil { // the leader may have changed
			continue
		}
		more, _ := r.ranges(wait, k, open) // the next round retries after a failure
		maps.Copy(ranges, more)
	}
}

// forming reports whether the log has yet to record some of the formation's first offsets.
func (r *Receiver) forming() bool { return r.unformed() || r.unfinished() }

// unformed reports whether the formation has recorded nothing yet.
func (r *Receiver) unformed() bool {
	_, formed := r.valueLog.Value(formedKey)
	return !formed && len(r.topicLog.Topics()) == 0
}

// readAllAgain tells the operator how to read the records before a group's committed offsets. The
// sinks need new destinations because the old ones belong to this log.
func (c Config) readAllAgain() string {
	return fmt.Sprintf(`stop the gateway, set %s to a new name and %s to "earliest", point node.dataDir and each sink's dir or path to a new, empty location, `+
		"and start the gateway again",
		c.fullKey("group"), c.fullKey("startFrom"))
}

// logInherited warns, in one line, that a new log does not start at Kafka's oldest records.
func (r *Receiver) logInherited(bases []record.Base, committed map[key]int64, ranges kafkaconn.Ranges) {
	var first []string
	var passed int64
	for _, b := range bases {
		p := key{Topic: b.Topic, Partition: b.Partition}
		if at, ok := committed[p]; ok && at != ranges[p].Oldest {
			first = append(first, fmt.Sprintf("%s at %d", p, at))
			passed += max(0, at-ranges[p].Oldest)
		}
	}
	if len(first) > 0 {
		r.logger.Warn("the new data directory starts at offsets that a previous gateway or consumer committed; older records will not be consumed",
			"group", r.cfg.Group, "begins", shortList(first), "offsets_not_read", passed, "to_read_all", r.cfg.readAllAgain())
	}
}
