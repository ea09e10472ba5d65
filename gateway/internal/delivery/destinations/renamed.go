package destinations

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/record"
)

// renameHasBegun tells whether the log has recorded a sink as the new name of a sink that still has
// a cursor. That record is written before the log has the new name, and removed once the
// destination has it.
func (cl *claimer) renameHasBegun(name string) bool {
	was, recorded := sinkstate.FormerName.Of(cl.lane, name)
	_, hasCursor := cl.lane.Sink(was)
	return recorded && hasCursor
}

// isReused tells whether the former name of a renamed sink now belongs to another sink. The log
// keeps the former name until the renamed sink is opened, which a pause can delay indefinitely.
func (cl *claimer) isReused(was, name string) bool {
	_, configured := cl.config.Sinks[was]
	h, _ := cl.holders(name)
	return configured && h.Renamed
}

// formerName returns the old name of a renamed sink, or "". The old sink is known to the log, is
// no longer configured, and has the same destination.
func (cl *claimer) formerName(ctx context.Context, name string, sink *sinkbuild.Sink) string {
	if was, begun := sinkstate.FormerName.Of(cl.lane, name); begun && !cl.isReused(was, name) {
		return was
	}
	isUnconfigured := func(old record.SinkState) bool {
		_, configured := cl.config.Sinks[old.Name]
		return !configured
	}
	if _, known := cl.lane.Sink(name); known || !slices.ContainsFunc(cl.lane.Sinks(), isUnconfigured) {
		return ""
	}
	if sink.Ownership.Claimant == nil {
		return cl.formerNameByPlace(ctx, name, sink)
	}
	claim, err := sink.Ownership.Claimant.Claim(ctx)
	ofThisLog := claim.Gateway == cl.config.Node.Gateway && claim.LogID == cl.logID
	ofAnotherNode := claim.Node != "" && claim.Node != cl.config.Node.ID
	if err != nil || !ofThisLog || ofAnotherNode {
		return "" // opening the sink will report the fault
	}
	place, err := Find(ctx, sink)
	if err != nil {
		return ""
	}
	for _, old := range cl.lane.Sinks() {
		renamedByAnotherLane := claim.Sink == name && !claim.NeverRenamed && old.Destination == place
		if isUnconfigured(old) && (claim.Sink == old.Name || renamedByAnotherLane) {
			return old.Name
		}
	}
	return ""
}

// formerNameByPlace is formerName for a server that stores no owner. A stream begins anew, because
// its place says nothing about its reader.
func (cl *claimer) formerNameByPlace(ctx context.Context, name string, sink *sinkbuild.Sink) string {
	if !cl.config.Sinks[name].Place().Shared {
		return ""
	}
	place, err := Find(ctx, sink)
	for _, old := range cl.lane.Sinks() {
		_, configured := cl.config.Sinks[old.Name]
		if h, _ := cl.holders(old.Name); err == nil && !configured && h.By == cl.holder(name, place) {
			return old.Name
		}
	}
	return ""
}

// checkRenamable refuses to rename a sink whose cursor does not say where it continues in the log.
func (cl *claimer) checkRenamable(was string) error {
	old, known := cl.lane.Sink(was)
	until := sinkstate.RenameWaitsFor(cl.lane, was)
	if old.Detached {
		until = "its backfill has finished"
	}
	if known && until != "" {
		return fmt.Errorf("sink %q cannot be renamed until %s; restore the old name", was, until)
	}
	return nil
}

// rename continues a sink under a new name, at the old cursor. Each step is an entry. After a
// crash the next start repeats all steps. Nothing is delivered before the last one.
func (cl *claimer) rename(ctx context.Context, name, was string, sink *sinkbuild.Sink) error {
	if !cl.allRun(version03) {
		return fmt.Errorf("renaming sink %q requires version %v on every node; upgrade the other nodes, or restore the old name", was, version03)
	}
	if err := cl.checkRenamable(was); err != nil {
		return err
	}
	if err := cl.term.Set(ctx, sinkstate.FormerName.Key(name), was); err != nil {
		return err
	}
	if _, known := cl.lane.Sink(name); !known {
		if err := cl.add(ctx, name, sink, true); err != nil {
			return err
		}
	}
	old, there := cl.lane.Sink(was)
	if !there {
		return nil // only the destination still has the old name
	}
	now, _ := cl.lane.Sink(name)
	if now.Cursor > old.Cursor {
		if err := cl.term.SetSinkBack(ctx, name, now.Cursor, old.Cursor); err != nil {
			return fmt.Errorf("moving the cursor to the position of sink %q: %w", was, err)
		}
	}
	if err := cl.term.Readdress(ctx, was, name); err != nil {
		return fmt.Errorf("taking over the dead letters, redriven records and parked records of sink %q: %w", was, err)
	}
	if err := cl.inherit(ctx, name, &old, now.Destination); err != nil {
		return fmt.Errorf("taking over the stored state of sink %q: %w", was, err)
	}
	cl.logger.Info("sink renamed; delivery continues under the new name", "sink", name, "was", was, "lane", cl.number, "next", record.BatchID{Lane: cl.number, Seq: old.Cursor}.String())
	if err := cl.term.RemoveSink(ctx, was, old.Cursor); err != nil {
		return err
	}
	return sinkstate.Forget(ctx, cl.term, was)
}

// inherit copies the old sink's state: its values, generation and pause, and the records
// left out of its current batch.
func (cl *claimer) inherit(ctx context.Context, name string, old *record.SinkState, place string) error {
	h, _ := cl.holders(old.Name)
	if old.Delivered > 0 {
		h.Below = max(h.Below, old.Delivered+1)
	}
	h.By, h.Unused = cl.holder(name, place), false
	h.Renamed = true
	err := errors.Join(cl.setHolders(ctx, name, h), sinkstate.Inherit(ctx, cl.term, old.Name, name))
	if old.Generation > 0 {
		err = errors.Join(err, cl.recordGeneration(ctx, name, place, old.Generation))
	}
	if old.Paused {
		err = errors.Join(err, cl.term.PauseSink(ctx, name, true))
	}
	if old.Cursor > cl.lane.LastSeq() || err != nil {
		return err
	}
	var refusals []record.Refusal
	for _, id := range cl.lane.Excluded(old.Name, old.Cursor) {
		// This reason is stored unmarked, and record.MarkedReason recognizes it by its exact wording.
		refusals = append(refusals, record.Refusal{RecordID: id, Reason: fmt.Sprintf("left out for sink %s, as it was named before", old.Name)})
	}
	return cl.term.Refuse(ctx, name, old.Cursor, true, refusals)
}
