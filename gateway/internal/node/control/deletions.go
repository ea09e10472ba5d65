package control

import (
	"context"
	"errors"
	"slices"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/delivery/deletions"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/gateway/internal/node/lanes"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate"
)

var (
	listDeletions  = forward.New("listDeletions", sinkLane.listDeletions)
	acceptDeletion = forward.New("acceptDeletion", sinkLane.acceptDeletion)
	revokeDeletion = forward.New("revokeDeletion", sinkLane.revokeDeletion)
)

// deletionChange accepts a deletion, or revokes the one with its ID.
type deletionChange struct {
	Sink     string       `json:"sink"`
	Deletion api.Deletion `json:"deletion"`
	DryRun   bool         `json:"dryRun,omitempty"`
}

// changedRecords counts one lane's records of a deletion.
type changedRecords struct {
	Found   bool `json:"found"`
	Records int  `json:"records"`
}

// Deletions lists the accepted deletions of all sinks, as the leaders have them.
func (ops *Sinks) Deletions(ctx context.Context) (api.Deletions, error) {
	all := api.Deletions{Format: api.DeletionsFormat, Sinks: []api.SinkDeletions{}}
	if err := ops.awaitAble(ctx, (*destinations.Registry).CanAcceptDeletions); err != nil {
		return all, err
	}
	first, _ := ops.Lanes.At(0) // awaitAble has opened it
	lane, _, err := first.Opened()
	if err != nil {
		return all, err
	}
	for _, sink := range lane.Sinks() {
		byLane, err := lanes.OnAll(ctx, ops.router(), listDeletions, sink.Name)
		if err != nil {
			return all, err
		}
		if merged := deletions.Merge(slices.Concat(byLane...)); len(merged) > 0 {
			all.Sinks = append(all.Sinks, api.SinkDeletions{Sink: sink.Name, Deletions: merged})
		}
	}
	return all, nil
}

func (local sinkLane) listDeletions(_ context.Context, sink string) ([]api.Deletion, error) {
	lane, _, err := local.Leading()
	if err != nil {
		return nil, err
	}
	stored, err := deletions.Read(lane, sink)
	if err != nil {
		return nil, err
	}
	return stored.All(), nil
}

// AcceptDeletion stores a deletion in all lanes, unless one of them would reject it.
func (ops *Sinks) AcceptDeletion(ctx context.Context, sink string, d api.Deletion) (none api.DeletionChanged, _ error) {
	if err := deletions.Validate(d); err != nil {
		return none, forward.Refuse(api.ErrInvalid, "%w", err)
	}
	planned, err := ops.changeDeletion(ctx, acceptDeletion, deletionChange{Sink: sink, Deletion: d, DryRun: true})
	if err != nil {
		return none, err
	}
	if planned.Records != d.Records() {
		return none, forward.Refuse(api.ErrConflict, "the deletion lists partitions that are not in this gateway's log; check that the command contacts the right gateway")
	}
	done, err := ops.changeDeletion(ctx, acceptDeletion, deletionChange{Sink: sink, Deletion: d})
	return api.DeletionChanged{Sink: sink, ID: d.ID, Records: done.Records}, err
}

// RevokeDeletion removes a deletion from all lanes, unless one of them would reject that.
func (ops *Sinks) RevokeDeletion(ctx context.Context, sink, id string) (none api.DeletionChanged, _ error) {
	change := deletionChange{Sink: sink, Deletion: api.Deletion{ID: id}, DryRun: true}
	planned, err := ops.changeDeletion(ctx, revokeDeletion, change)
	if err != nil {
		return none, err
	}
	if !planned.Found {
		return none, forward.Refuse(api.ErrNotFound, "sink %s has no deletion %.32q; `forebay deletions list` shows the IDs", sink, id)
	}
	change.DryRun = false
	_, err = ops.changeDeletion(ctx, revokeDeletion, change)
	return api.DeletionChanged{Sink: sink, ID: id, Records: planned.Records}, err
}

// changeDeletion ends with lane 0, so that a deletion which lane 0 has was stored completely.
func (ops *Sinks) changeDeletion(ctx context.Context, op forward.Op[sinkLane, deletionChange, changedRecords], change deletionChange) (sum changedRecords, _ error) {
	if err := ops.awaitAble(ctx, (*destinations.Registry).CanAcceptDeletions); err != nil {
		return sum, err
	}
	for _, lane := range slices.Backward(ops.Lanes.All()) {
		changed, err := op.Retry(ctx, ops.router(), lane.Number, change)
		if err != nil {
			return sum, err
		}
		sum.Found = sum.Found || changed.Found
		sum.Records += changed.Records
	}
	return sum, nil
}

// editDeletions saves what edit has changed.
func (local sinkLane) editDeletions(ctx context.Context, change deletionChange, edit func(*replicate.Lane, *deletions.Stored) error) error {
	local.ops.deletionsMu.Lock()
	defer local.ops.deletionsMu.Unlock()
	lane, lead, err := local.Leading()
	if err != nil {
		return err
	}
	sink, isKnown := lane.Sink(change.Sink)
	if !isKnown {
		return unknownSink(lane, change.Sink)
	}
	stored, err := deletions.Read(lane, change.Sink)
	if err == nil {
		err = destinations.CheckDeletionsCanChange(lane, sink)
	}
	if err == nil {
		err = edit(lane, stored)
	}
	if err == nil && stored.AddedValues() > max(0, lane.SpareValues()-sinkstate.Reserve(len(lane.Sinks()))) {
		err = errors.New("the lane has no room for further state about its sinks: revoke deletions that are no longer needed, or remove unused sinks")
	}
	if err != nil {
		return forward.Refuse(api.ErrConflict, "sink %s: %w", change.Sink, err)
	}
	if change.DryRun {
		return nil
	}
	return stored.Save(ctx, lead.Term)
}

func (local sinkLane) acceptDeletion(ctx context.Context, change deletionChange) (changed changedRecords, _ error) {
	err := local.editDeletions(ctx, change, func(lane *replicate.Lane, stored *deletions.Stored) error {
		own := deletions.Only(change.Deletion, func(p positions.Partition) bool {
			_, isOwn := lane.Position(p.Topic, p.Number)
			return isOwn
		})
		if changed.Records = own.Records(); changed.Records == 0 && local.Number > 0 {
			return nil
		}
		return stored.AddPruning(own, func() deletions.GoneTest { return local.goneTest(ctx, lane, change.Sink) })
	})
	if err == nil && !change.DryRun && changed.Records > 0 {
		local.ops.Logger.Warn("deletion accepted by an operator", "sink", change.Sink, "lane", local.Number, "id", change.Deletion.ID, "records", changed.Records)
	}
	return changed, err
}

func (local sinkLane) revokeDeletion(ctx context.Context, change deletionChange) (changed changedRecords, _ error) {
	err := local.editDeletions(ctx, change, func(_ *replicate.Lane, stored *deletions.Stored) error {
		removed, isFound := stored.Remove(change.Deletion.ID)
		changed = changedRecords{Found: isFound, Records: removed.Records()}
		return nil
	})
	if err == nil && !change.DryRun && changed.Found {
		local.ops.Logger.Warn("deletion revoked by an operator", "sink", change.Sink, "lane", local.Number, "id", change.Deletion.ID, "records", changed.Records)
	}
	return changed, err
}

// extentsWait bounds the question to Kafka. Without a response, no record of Kafka counts as gone.
const extentsWait = 10 * time.Second

// goneTest finds out which records neither the log, nor Kafka, nor the parked records can supply again.
func (local sinkLane) goneTest(ctx context.Context, lane *replicate.Lane, sink string) deletions.GoneTest {
	ctx, cancel := context.WithTimeout(ctx, extentsWait)
	defer cancel()
	kafka := local.ops.History(sink)
	defer kafka.Close()
	all := positions.Offsets{}
	for _, at := range lane.Positions() {
		all[positions.Partition{Topic: at.Topic, Number: at.Partition}] = at.Position
	}
	extents, _ := kafka.Extents(ctx, all)
	logFrom, isWhole := lane.Reach()
	isParked := func(id record.RecordID) bool {
		return slices.ContainsFunc(lane.ParkedAs(id), func(p record.Parked) bool { return p.Sink == sink })
	}
	return func(accepted time.Time, p positions.Partition, offset int64) bool {
		hasLeftKafka := all[p].TopicID == record.PostedTopicID() || offset < extents[p].Oldest
		hasLeftLog := !isWhole && accepted.UnixMilli() < logFrom
		return hasLeftKafka && hasLeftLog && !isParked(record.RecordID{Topic: p.Topic, Partition: p.Number, Offset: offset})
	}
}
