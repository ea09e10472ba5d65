package receiver

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"forebay/internal/base/hint"
	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
)

// Keys of the log's values that name the Kafka cluster.
const (
	clusterKey = "receiver.kafka.cluster" // the id of the cluster that the records came from
	acceptKey  = "receiver.kafka.accept"  // the id of another cluster that an operator accepted
)

// unchangedKey lists the partitions at offset 0 whose topic has the same id in an accepted
// cluster. They stay at 0. Each AcceptCluster rewrites the list before any topic is replaced.
// Afterwards the ids no longer show which topics were unchanged.
const unchangedKey = "receiver.kafka.unchanged"

// ClusterKey names the log's value with the id of the Kafka cluster that the records come from.
const ClusterKey = clusterKey

// ErrNoOtherCluster is returned by AcceptCluster when there is nothing to accept.
var ErrNoOtherCluster = errors.New("the brokers belong to the Kafka cluster that is already recorded in the log")

// clusterError means that the brokers are of another Kafka cluster than the log's records.
type clusterError struct {
	known, found string
	// brokersKey is the key of the configuration that names the brokers.
	brokersKey string
}

func (e *clusterError) Error() string {
	what := fmt.Sprintf("Kafka cluster mismatch: the brokers belong to cluster %s, but the log contains records from cluster %s",
		e.found, e.known)
	if e.found == e.known {
		what = fmt.Sprintf("Kafka cluster mismatch: every topic ID differs from the one recorded in the log, which suggests a different cluster with the same cluster ID, %s",
			e.found)
	}
	return what + ". The receiver is not consuming. Point " + e.brokersKey + " to the correct cluster or, to switch to this cluster, run " + acceptCommand(e.found)
}

func acceptCommand(id string) string { return hint.Command("receiver accept-cluster", []string{id}) }

// otherCluster returns an error if the brokers are of another cluster than the log's records. Two
// clusters can share an id that was copied from a sample file. So it also counts as another
// cluster when two or more known topics all have new ids.
func (r *Receiver) otherCluster(topo topology) *clusterError {
	known, _ := r.valueLog.Value(clusterKey)
	if topo.Cluster == "" {
		return nil
	}
	if known != "" && known != topo.Cluster {
		return &clusterError{known: known, found: topo.Cluster, brokersKey: r.cfg.fullKey("brokers")}
	}
	same := 0
	for name, m := range topo.Topics {
		if id, ok := r.topicLog.TopicID(name); ok && id == m.ID {
			same++
		}
	}
	changed := slices.DeleteFunc(r.changedTopics(topo), func(c record.TopicChange) bool {
		return c.Old == placeholderID()
	})
	if same == 0 && len(changed) > 1 {
		return &clusterError{known: topo.Cluster, found: topo.Cluster, brokersKey: r.cfg.fullKey("brokers")}
	}
	return nil
}

// checkCluster refuses another cluster until an operator has accepted it.
func (r *Receiver) checkCluster(ctx context.Context, k *kafkaconn.Client, topo *topology) error {
	other := r.otherCluster(*topo)
	accepted, _ := r.valueLog.Value(acceptKey)
	if accepted != "" && accepted == topo.Cluster {
		return r.adoptCluster(ctx, k, topo)
	}
	if other != nil {
		r.problemAsking(problemCluster, other.Error(), other.found)
		return other
	}
	r.problem(problemCluster, "")
	if accepted != "" { // an unused acceptance could let a mistyped address through later
		if err := r.valueLog.Set(ctx, acceptKey, ""); err != nil {
			return fmt.Errorf("recording the Kafka cluster ID: %w", err)
		}
	}
	if known, _ := r.valueLog.Value(clusterKey); known == "" && topo.Cluster != "" {
		if err := r.valueLog.Set(ctx, clusterKey, topo.Cluster); err != nil {
			return fmt.Errorf("recording the Kafka cluster ID: %w", err)
		}
	}
	return nil
}

// adoptCluster switches to a cluster that an operator has accepted. A topic goes on where it was
// only if both clusters give it the same id. The others start as at the formation: at the group's
// committed offset, or else at StartFrom.
//
// Each step can be repeated after a crash. The log names the new cluster before it takes any
// offset of it, so such an offset is never used in the old cluster.
func (r *Receiver) adoptCluster(ctx context.Context, k *kafkaconn.Client, topo *topology) error {
	id := topo.Cluster
	if known, _ := r.valueLog.Value(clusterKey); known != id {
		if err := r.resetTopicsWithoutID(ctx, *topo); err != nil {
			return err
		}
		if err := r.valueLog.Set(ctx, clusterKey, id); err != nil {
			return fmt.Errorf("recording the Kafka cluster ID: %w", err)
		}
	}
	r.problem(problemCluster, "")
	// topo may predate the operator's acceptance. It then lacks topics and leaders.
	again, err := r.queryTopics(ctx, k)
	if err != nil {
		return fmt.Errorf("fetching topic metadata: %w", err)
	}
	if again.Cluster != id {
		return fmt.Errorf("the brokers report different Kafka cluster IDs: first %s, then %s", id, again.Cluster)
	}
	*topo = again
	for _, c := range r.changedTopics(*topo) {
		if err := r.topicLog.ReplaceTopic(ctx, c, 0); err != nil {
			return fmt.Errorf("switching topic %s to the accepted cluster: %w", c.Topic, err)
		}
		r.retire(c)
		r.logger.Warn("restarting a topic in the accepted Kafka cluster", "topic", c.Topic, "cluster", id)
		r.note(fmt.Sprintf("topic %s restarts in Kafka cluster %s at the consumer group's offsets, or at startFrom if the group has none; "+
			"records that were already consumed may be redelivered",
			c.Topic, id))
	}
	if err := r.beginInCluster(ctx, k, *topo); err != nil {
		return err
	}
	if err := r.valueLog.Set(ctx, acceptKey, ""); err != nil {
		return fmt.Errorf("recording the Kafka cluster ID: %w", err)
	}
	r.note("consumption continues in Kafka cluster " + id)
	return nil
}

// resetTopicsWithoutID sets a topic to offset 0 if it has no id in the log or in the new cluster.
// No later check could distinguish such a topic from the old cluster's. This also applies to
// topics that the new cluster does not have yet.
func (r *Receiver) resetTopicsWithoutID(ctx context.Context, topo topology) error {
	none, hasIDs := record.TopicID{}, false
	for _, m := range topo.Topics {
		hasIDs = hasIDs || m.ID != none
	}
	for _, name := range r.topicLog.Topics() {
		old, _ := r.topicLog.TopicID(name)
		m, listed := topo.Topics[name]
		if old == placeholderID() || (old != none && (m.ID != none || (!listed && hasIDs))) {
			continue
		}
		c := record.TopicChange{Topic: name, Old: old, New: placeholderID()}
		if err := r.topicLog.ReplaceTopic(ctx, c, 0); err != nil {
			return fmt.Errorf("discarding the previous cluster's offsets for topic %s: %w", name, err)
		}
		r.retire(c)
	}
	r.countBlocked() // drop the blockages of those topics now, while their ids differ
	return nil
}

// beginInCluster sets the first offsets in an accepted cluster. A partition with neither a leader
// nor a committed offset is left to placeUnplaced.
func (r *Receiver) beginInCluster(ctx context.Context, k *kafkaconn.Client, topo topology) error {
	lane := topo.lane(r.cfg.Lane, r.cfg.Lanes)
	unchanged := r.partitionList(unchangedKey)
	if err := r.addPartitions(ctx, topo, lane, unchanged); err != nil {
		return err
	}
	begin := slices.DeleteFunc(slices.Clone(lane), func(p key) bool {
		pos, known := r.offsetLog.Position(p.Topic, p.Partition)
		return !known || pos.Next > 0 || slices.Contains(unchanged[p.Topic], p.Partition)
	})
	ranges, err := r.firstRanges(ctx, k, lane)
	if err != nil {
		return err
	}
	committed, err := k.Committed(ctx, begin)
	if err != nil {
		return err
	}
	first := make(map[key]int64, len(begin))
	var led, leaderless []key // those without a committed offset
	unplaced := make(map[string][]int32)
	for _, p := range begin {
		at, ok := committed[p]
		in, answered := ranges[p]
		switch {
		case ok:
			first[p] = at
		case answered:
			first[p], led = firstOffset(true, false, -1, in.Oldest, in.Latest, r.cfg.StartFrom), append(led, p)
		default:
			unplaced[p.Topic], leaderless = append(unplaced[p.Topic], p.Partition), append(leaderless, p)
		}
	}
	timed, err := r.cfg.offsetsAtStart(ctx, k, ranges, led)
	if err != nil {
		return err
	}
	maps.Copy(first, timed)
	for _, p := range begin {
		if err := r.beginAt(ctx, p, first[p]); err != nil {
			return err
		}
	}
	if err := r.setPartitionList(ctx, unplacedKey, unplaced, unlistedLeaderless); err != nil {
		return err
	}
	r.reportLeaderless(leaderless)
	return nil
}

// addPartitions records the partitions that only the accepted cluster has, at offset 0. They then
// begin like those of a replaced topic. A log without topics leaves that to recordBases.
func (r *Receiver) addPartitions(ctx context.Context, topo topology, lane []key, unchanged map[string][]int32) error {
	var bases []record.Base
	var names []string
	for _, p := range lane {
		if _, known := r.offsetLog.Position(p.Topic, p.Partition); known || slices.Contains(unchanged[p.Topic], p.Partition) {
			continue
		}
		id, known := r.topicLog.TopicID(p.Topic)
		if !known {
			id = topo.Topics[p.Topic].ID
		}
		bases, names = append(bases, record.Base{Topic: p.Topic, TopicID: id, Partition: p.Partition}), append(names, p.String())
	}
	if len(bases) == 0 || len(r.topicLog.Topics()) == 0 {
		return nil
	}
	if err := r.offsetLog.SetBases(ctx, bases); err != nil {
		return fmt.Errorf("recording the partitions of the accepted cluster: %w", err)
	}
	r.logger.Warn("new partitions start at the consumer group's offsets, or at startFrom if the group has none",
		"partitions", shortList(names), "cluster", topo.Cluster)
	r.note(fmt.Sprintf("Kafka cluster %s has additional partitions (%s); each starts at the consumer group's offset, or at startFrom if the group has none",
		topo.Cluster, shortList(names)))
	return nil
}

// beginAt moves a partition from offset 0 to its first offset. It does nothing if the partition
// has already moved.
func (r *Receiver) beginAt(ctx context.Context, p key, next int64) error {
	pos, known := r.offsetLog.Position(p.Topic, p.Partition)
	if !known || pos.Next > 0 || next == 0 {
		return nil
	}
	a := record.Advance{
		Topic: p.Topic, TopicID: pos.TopicID, Partition: p.Partition, Base: 0, Next: next,
		Reason: record.AdvanceControl,
	}
	if err := r.offsetLog.Advance(ctx, a); err != nil {
		return fmt.Errorf("setting the start offset of %s in the accepted cluster: %w", p, err)
	}
	return nil
}

// AcceptCluster lets this lane switch to the Kafka cluster that its brokers belong to. id must
// name that cluster. If the log already knows it, and no topic has an id that the log has
// replaced, the error is ErrNoOtherCluster.
func (r *Receiver) AcceptCluster(ctx context.Context, id string) error {
	r.mu.Lock()
	k := r.kafka
	r.mu.Unlock()
	if k == nil {
		return errors.New("cannot verify the cluster ID because no broker is reachable")
	}
	topo, err := r.checkedTopics(ctx, k)
	var other *clusterError
	switch {
	case errors.As(err, &other):
	case err != nil:
		return err
	case !topo.hasRetired():
		return fmt.Errorf("%w (%s)", ErrNoOtherCluster, topo.Cluster)
	}
	if topo.Cluster != id {
		return fmt.Errorf("the brokers belong to cluster %s, not %s", topo.Cluster, id)
	}
	if err := r.recordUnchanged(ctx, topo); err != nil {
		return err
	}
	if err := r.valueLog.Set(ctx, acceptKey, id); err != nil {
		return err
	}
	_, session := r.current() // other topics may be read meanwhile
	r.rejoin(session, "an operator accepted Kafka cluster "+id)
	return nil
}

// recordUnchanged writes the list of unchangedKey.
func (r *Receiver) recordUnchanged(ctx context.Context, topo topology) error {
	list := make(map[string][]int32)
	for _, p := range topo.lane(r.cfg.Lane, r.cfg.Lanes) {
		id, _ := r.topicLog.TopicID(p.Topic)
		pos, _ := r.offsetLog.Position(p.Topic, p.Partition)
		if id != (record.TopicID{}) && id == topo.Topics[p.Topic].ID && pos.Next == 0 {
			list[p.Topic] = append(list[p.Topic], p.Partition)
		}
	}
	return r.setPartitionList(ctx, unchangedKey, list,
		"partitions that are at offset 0 will start at the consumer group's offsets, or at startFrom if the group has none, "+
			"so their older records will not be consumed")
}

// WaitsForCluster reports whether the receiver has asked an operator to accept this cluster. That
// stays true while its brokers do not answer.
func (r *Receiver) WaitsForCluster(id string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Contains(slices.Collect(maps.Values(r.toAccept)), id)
}
