package node

import (
	"context"
	"errors"
	"slices"
	"strings"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/receiver"
	"forebay/replicate"
	"forebay/replicate/peer"
)

// operations carries out an operator's changes, on the leaders that they concern.
type operations struct {
	n         *Node
	fileToken fileToken
}

// These operations run on the leader of the lane that they concern.
var (
	pauseSink     = forward.New("pauseSink", (*localLane).pauseSink)
	removeSink    = forward.New("removeSink", (*localLane).removeSink)
	discardParked = forward.New("discard", (*localLane).discard)
	skipGap       = forward.New("skipGap", (*localLane).skipGap)
	previewSkip   = forward.New("previewSkip", (*localLane).previewSkip)
	laneGaps      = forward.New("gaps", (*localLane).allGaps)
	laneParked    = forward.New("parked", func(local *localLane, _ context.Context, _ struct{}) ([]api.Parked, error) {
		return local.parked(), nil
	})
	parkedRecord = forward.New("parkedRecord", (*localLane).parkedRecord)
	laneStatus   = forward.New("status", func(local *localLane, _ context.Context, _ struct{}) (api.Lane, error) { return local.status(), nil })
)

// serveOperations offers the node's operations to the other nodes.
func (ops *operations) serveOperations(hub *peer.Hub) {
	type served interface {
		Serve(forward.Router[*localLane])
	}
	for _, op := range []served{
		pauseSink, rewindSink, removeSink, discardParked, redriveParked, skipGap, previewSkip, acceptCluster,
		oneBatch, filledColumns, skipRecord, discardAllParked, detachSink,
		laneLag, planOffsets, setOffsets, drainLane,
		laneGaps, gapList.led, laneParked, parkedList.led, parkedRecord, laneStatus, decideRate, storeCSV,
	} {
		op.Serve(ports{ops.n})
	}
	ops.serveReread(hub)
	ops.serveReloads(hub)
	ops.n.views.serveRefusedPosts(hub)
}

// onAllLanes runs an operation on the leader of each lane in turn, and stops at the first error.
// The operation must be safe to run twice, because a repetition starts at lane 0 again.
func onAllLanes[A, R any](ctx context.Context, n *Node, op forward.Op[*localLane, A, R], args A) ([]R, error) {
	if _, err := n.laneAt(0); err != nil {
		return nil, err
	}
	var results []R
	for k := range n.localLanes() {
		r, err := op.Retry(ctx, ports{n}, uint32(k), args)
		if err != nil {
			return results, err
		}
		results = append(results, r)
	}
	return results, nil
}

func unknownSink(lane *replicate.Lane, name string) error {
	var known []string
	for _, s := range lane.Sinks() {
		known = append(known, s.Name)
	}
	if len(known) == 0 {
		known = []string{"none yet"}
	}
	return forward.Refuse(api.ErrNotFound, "there is no sink %q; the log knows: %s", name, strings.Join(known, ", "))
}

type sinkRemoval struct {
	Name          string `json:"name"`
	From          uint64 `json:"from"`
	AcceptRepeats bool   `json:"acceptRepeats,omitempty"`
}

// RemoveSink forgets a sink in one lane.
func (ops *operations) RemoveSink(ctx context.Context, name string, from record.BatchID, acceptRepeats bool) error {
	_, err := removeSink.Call(ctx, ports{ops.n}, from.Lane, sinkRemoval{name, from.Seq, acceptRepeats})
	return err
}

func (local *localLane) removeSink(ctx context.Context, r sinkRemoval) (none struct{}, err error) {
	lane, lead, err := local.leading()
	if err != nil {
		return none, err
	}
	state, ok := lane.Sink(r.Name)
	if !ok {
		return none, unknownSink(lane, r.Name)
	}
	if _, configured := local.current().Sinks[r.Name]; configured {
		return none, forward.Refuse(api.ErrConflict, "sink %q is configured: take it out of the configuration and reload that, then remove it", r.Name)
	}
	from := record.BatchID{Lane: local.number, Seq: r.From}
	if state.Cursor != from.Seq {
		return none, forward.Refuse(api.ErrConflict, "sink %q stands at batch %s, not at %s: it would give up other batches than you looked at",
			r.Name, record.BatchID{Lane: local.number, Seq: state.Cursor}, from)
	}
	if destinations.ModeOf(lane, state) == destinations.Rewound && !r.AcceptRepeats {
		return none, forward.Refuse(api.ErrConflict, "sink %q is rewound, so a later sink at its destination would repeat the rows that are left there. "+
			"Configure it again and type `forebay sinks rewind %[1]s --undo`, or add --accept-repeats", r.Name)
	}
	if err := lead.term.RemoveSink(ctx, r.Name, from.Seq); err != nil {
		return none, err
	}
	local.logger.Warn("sink removed by an operator", "sink", r.Name, "gives_up_from", from.String())
	return none, sinkstate.Forget(ctx, lead.term, r.Name)
}

// DiscardParked forgets parked records.
func (ops *operations) DiscardParked(ctx context.Context, lane uint32, ids []uint64) error {
	_, err := discardParked.Call(ctx, ports{ops.n}, lane, ids)
	return err
}

func (local *localLane) discard(ctx context.Context, ids []uint64) (none struct{}, err error) {
	l, lead, err := local.leading()
	if err != nil {
		return none, err
	}
	if len(ids) == 0 {
		return none, forward.Refuse(api.ErrInvalid, "say which parked records to discard by their IDs")
	}
	for _, id := range ids {
		if _, ok := l.ParkedRecord(id); !ok {
			return none, forward.Refuse(api.ErrNotFound, "no parked record has the ID %s; nothing was discarded", local.parkedID(id))
		}
	}
	if err := lead.term.Discard(ctx, ids); err != nil {
		return none, err
	}
	local.logger.Warn("parked records discarded by an operator", "records", len(ids))
	return none, nil
}

// topicPartition names a partition.
type topicPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// SkipGap unblocks a partition that is out of range or blocked by a record. A preview only reports
// what would be skipped.
func (ops *operations) SkipGap(ctx context.Context, topic string, partition int32, preview bool) (api.Gap, error) {
	do := skipGap
	if preview {
		// A separate operation, because an older leader would ignore a flag and skip.
		do = previewSkip
	}
	_, inKafka := record.SplitTopic(topic)
	return do.Call(ctx, ports{ops.n}, receiver.Lane(inKafka, partition, uint32(len(ops.n.localLanes()))), topicPartition{topic, partition})
}

func (local *localLane) skipGap(ctx context.Context, p topicPartition) (api.Gap, error) {
	gap, err := local.skip(ctx, p, (*receiver.Receiver).Skip)
	if err == nil {
		local.logger.Warn("gap skipped by an operator", "topic", p.Topic, "partition", p.Partition, "first", gap.First, "last", gap.Last)
	}
	return gap, err
}

func (local *localLane) previewSkip(ctx context.Context, p topicPartition) (api.Gap, error) {
	return local.skip(ctx, p, (*receiver.Receiver).PreviewSkip)
}

func (local *localLane) skip(ctx context.Context, p topicPartition, do func(*receiver.Receiver, context.Context, string, int32) (record.Advance, error)) (api.Gap, error) {
	_, lead, err := local.leading()
	if err != nil {
		return api.Gap{}, err
	}
	from, topic, err := lead.receiver.readerOf(p.Topic)
	if err != nil {
		return api.Gap{}, err
	}
	a, err := do(from.Receiver, ctx, topic, p.Partition)
	read := from.Status().Partitions
	if err != nil && len(read) > 0 && !slices.ContainsFunc(read, func(q receiver.PartitionStatus) bool { return q.Topic == topic && q.Partition == p.Partition }) {
		return api.Gap{}, forward.Refuse(api.ErrNotFound, "%s/%d is no partition that is read (`forebay status` lists them)", p.Topic, p.Partition)
	}
	if errors.Is(err, receiver.ErrNotOutOfRange) {
		return api.Gap{}, forward.Refuse(api.ErrConflict, "%w: there is nothing to skip (`forebay gaps list` shows what waits)", err)
	}
	if errors.Is(err, receiver.ErrNotYet) {
		return api.Gap{}, forward.Refuse(api.ErrConflict, "%w: ask again in a moment", err)
	}
	if err != nil {
		return api.Gap{}, err
	}
	gap := api.Gap{Lane: local.number, Topic: record.LogTopic(from.Prefix(), topic), Partition: a.Partition, First: a.Base, Last: a.Next - 1, Reason: a.Reason.String()}
	if a.Reason == record.AdvanceTruncated {
		gap.First, gap.Last = a.Next, a.Base-1
	}
	return gap, nil
}
