package control

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/node/inforce"
	"forebay/gateway/internal/node/lanes"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/receiver"
)

// Intake changes what the gateway reads: it skips gaps, moves offsets, accepts another Kafka cluster,
// and drains. All fields are required.
type Intake struct {
	Lanes   *lanes.Set
	InForce *inforce.Config
	// SinksOf tells what the sinks of a lane that this node leads are doing. A drain waits for them.
	SinksOf func(*lanes.Lane, *lanes.Lead) []api.Sink
	Logger  *slog.Logger
}

// intakeLane runs the operations of [Intake] on the leader of one lane.
type intakeLane struct {
	*lanes.Lane
	ops *Intake
}

var (
	skipGap     = forward.New("skipGap", intakeLane.skipGap)
	previewSkip = forward.New("previewSkip", intakeLane.previewSkip)
)

func (ops *Intake) router() lanes.Router[intakeLane] {
	return lanes.NewRouter(ops.Lanes, func(l *lanes.Lane) intakeLane { return intakeLane{l, ops} })
}

// Serve offers the operations to the other nodes.
func (ops *Intake) Serve() {
	ops.router().Serve(skipGap, previewSkip, acceptCluster, planOffsets, setOffsets, drainLane)
}

// topicPartition names a partition.
type topicPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// SkipGap unblocks a partition that is out of range or blocked by a record. A preview only reports
// what would be skipped.
func (ops *Intake) SkipGap(ctx context.Context, topic string, partition int32, preview bool) (api.Gap, error) {
	do := skipGap
	if preview {
		// A separate operation, because an older leader would ignore a flag and skip.
		do = previewSkip
	}
	_, inKafka := record.SplitTopic(topic)
	return do.Call(ctx, ops.router(), receiver.Lane(inKafka, partition, uint32(len(ops.Lanes.All()))), topicPartition{topic, partition})
}

func (local intakeLane) skipGap(ctx context.Context, p topicPartition) (api.Gap, error) {
	gap, err := local.skip(ctx, p, (*receiver.Receiver).Skip)
	if err == nil {
		local.ops.Logger.Warn("gap skipped by an operator", "topic", p.Topic, "partition", p.Partition, "first", gap.First, "last", gap.Last)
	}
	return gap, err
}

func (local intakeLane) previewSkip(ctx context.Context, p topicPartition) (api.Gap, error) {
	return local.skip(ctx, p, (*receiver.Receiver).PreviewSkip)
}

func (local intakeLane) skip(ctx context.Context, p topicPartition, do func(*receiver.Receiver, context.Context, string, int32) (record.Advance, error)) (api.Gap, error) {
	_, lead, err := local.Leading()
	if err != nil {
		return api.Gap{}, err
	}
	from, topic, err := lead.Intake.ReaderOf(p.Topic)
	if err != nil {
		return api.Gap{}, err
	}
	a, err := do(from.Receiver, ctx, topic, p.Partition)
	read := from.Status().Partitions
	isAsked := func(q receiver.PartitionStatus) bool { return q.Topic == topic && q.Partition == p.Partition }
	if err != nil && len(read) > 0 && !slices.ContainsFunc(read, isAsked) {
		return api.Gap{}, forward.Refuse(api.ErrNotFound, "partition %s/%d is not being consumed; run `forebay status` to list the partitions that are", p.Topic, p.Partition)
	}
	if errors.Is(err, receiver.ErrNotOutOfRange) {
		return api.Gap{}, forward.Refuse(api.ErrConflict, "%w; there is nothing to skip (run `forebay gaps list` to see which partitions are waiting)", err)
	}
	if errors.Is(err, receiver.ErrNotYet) {
		return api.Gap{}, forward.Refuse(api.ErrConflict, "%w; try again in a moment", err)
	}
	if err != nil {
		return api.Gap{}, err
	}
	gap := api.Gap{Lane: local.Number, Topic: record.LogTopic(from.Prefix(), topic), Partition: a.Partition, First: a.Base, Last: a.Next - 1, Reason: a.Reason.String()}
	if a.Reason == record.AdvanceTruncated {
		gap.First, gap.Last = a.Next, a.Base-1
	}
	return gap, nil
}
