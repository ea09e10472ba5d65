package receiver

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"forebay/internal/record"
)

// Keys of the log's values that name the Kafka cluster.
const (
	clusterKey = "receiver.kafka.cluster" // the id of the cluster that the records came from
	acceptKey  = "receiver.kafka.accept"  // the id of another cluster that an operator accepted
)

// ClusterKey names the log's value with the id of the Kafka cluster that the records come from.
const ClusterKey = clusterKey

// ErrNoOtherCluster is returned by AcceptCluster when there is nothing to accept.
var ErrNoOtherCluster = errors.New("the brokers belong to the cluster that the log knows")

// clusterError means that the brokers are of another Kafka cluster than the log's records.
type clusterError struct{ known, found string }

func (e *clusterError) Error() string {
	what := fmt.Sprintf("the brokers belong to Kafka cluster %s, and the log holds records of cluster %s",
		e.found, e.known)
	if e.found == e.known {
		what = fmt.Sprintf("all topics have other ids than those in the log, as in another Kafka cluster with the same id, %s",
			e.found)
	}
	return what + ": nothing is taken in. Set receiver.kafka.brokers to the right cluster; or, to go on with this one, `forebay receiver accept-cluster " + e.found + "`"
}

// otherCluster returns an error if the brokers are of another cluster than the log's records. Two
// clusters can share an id that was copied from a sample file. So it also counts as another
// cluster when two or more known topics all have new ids.
func (r *Receiver) otherCluster(topo topology) *clusterError {
	known, _ := r.valueLog.Value(clusterKey)
	if topo.cluster == "" {
		return nil
	}
	if known != "" && known != topo.cluster {
		return &clusterError{known: known, found: topo.cluster}
	}
	same := 0
	for name, m := range topo.topics {
		if id, ok := r.topicLog.TopicID(name); ok && id == m.id {
			same++
		}
	}
	if changed := r.changedTopics(topo); same == 0 && len(changed) > 1 {
		return &clusterError{known: topo.cluster, found: topo.cluster}
	}
	return nil
}

// checkCluster refuses another cluster until an operator has accepted it.
func (r *Receiver) checkCluster(ctx context.Context, k *kafka, topo *topology) error {
	other := r.otherCluster(*topo)
	accepted, _ := r.valueLog.Value(acceptKey)
	if accepted != "" && accepted == topo.cluster {
		return r.adoptCluster(ctx, k, topo)
	}
	if other != nil {
		r.problem(problemCluster, other.Error())
		return other
	}
	r.problem(problemCluster, "")
	if known, _ := r.valueLog.Value(clusterKey); known == "" && topo.cluster != "" {
		if err := r.valueLog.Set(ctx, clusterKey, topo.cluster); err != nil {
			return fmt.Errorf("recording Kafka's cluster: %w", err)
		}
	}
	return nil
}

// adoptCluster switches to a cluster that an operator has accepted. Topics with a new id start as
// at the formation: at the group's committed offset, or else at StartFrom. Each step can be
// repeated, so a crash between two steps does no harm.
func (r *Receiver) adoptCluster(ctx context.Context, k *kafka, topo *topology) error {
	for _, c := range r.changedTopics(*topo) {
		if err := r.topicLog.ReplaceTopic(ctx, c, 0); err != nil && !errors.Is(err, record.ErrRefused) {
			return fmt.Errorf("taking up topic %s of the other cluster: %w", c.Topic, err)
		}
		r.reportReplaced(c)
	}
	var begin []key // partitions of which nothing was read
	for _, p := range topo.lane(r.cfg.Lane, r.cfg.Lanes) {
		if pos, known := r.offsetLog.Position(p.topic, p.partition); known && pos.Next == 0 {
			begin = append(begin, p)
		}
	}
	oldest, newest, err := r.ranges(ctx, k, begin)
	if err != nil {
		return err
	}
	committed, err := k.committed(ctx, begin)
	if err != nil {
		return err
	}
	timed, err := r.offsetsAtStart(ctx, k, newest, slices.DeleteFunc(slices.Clone(begin), func(p key) bool {
		_, ok := committed[p]
		return ok
	}))
	if err != nil {
		return err
	}
	for _, p := range begin {
		at, ok := committed[p]
		if !ok {
			at = -1
		}
		if _, led := oldest[p]; !led && !ok {
			return fmt.Errorf("no broker leads %s: where it begins must be known before the other cluster is gone on with", p)
		}
		pos, _ := r.offsetLog.Position(p.topic, p.partition)
		next, ok := timed[p]
		if !ok {
			next = firstOffset(true, false, at, oldest[p], newest[p], r.cfg.StartFrom)
		}
		if next == 0 {
			continue
		}
		a := record.Advance{
			Topic: p.topic, TopicID: pos.TopicID, Partition: p.partition, Base: 0, Next: next,
			Reason: record.AdvanceControl,
		}
		if err := r.offsetLog.Advance(ctx, a); err != nil {
			return fmt.Errorf("beginning %s in the other cluster: %w", p, err)
		}
	}
	if err := r.valueLog.Set(ctx, clusterKey, topo.cluster); err != nil {
		return fmt.Errorf("recording Kafka's cluster: %w", err)
	}
	if err := r.valueLog.Set(ctx, acceptKey, ""); err != nil {
		return fmt.Errorf("recording Kafka's cluster: %w", err)
	}
	r.problem(problemCluster, "")
	r.note("reading goes on in Kafka cluster " + topo.cluster)
	return nil
}

// AcceptCluster lets this lane switch to the Kafka cluster that its brokers belong to. id must
// name that cluster. If the log already knows it, the error is ErrNoOtherCluster.
func (r *Receiver) AcceptCluster(ctx context.Context, id string) error {
	r.mu.Lock()
	k := r.kafka
	r.mu.Unlock()
	if k == nil {
		return errors.New("no broker answers: the cluster's id cannot be compared")
	}
	topo, err := r.checkedTopics(ctx, k)
	var other *clusterError
	switch {
	case errors.As(err, &other):
	case err != nil:
		return err
	default:
		return fmt.Errorf("%w, %s", ErrNoOtherCluster, topo.cluster)
	}
	if other.found != id {
		return fmt.Errorf("the brokers belong to cluster %s and not to %s", other.found, id)
	}
	if err := r.valueLog.Set(ctx, acceptKey, id); err != nil {
		return err
	}
	r.rejoin(nil, "")
	return nil
}
