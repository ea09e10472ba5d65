package batcher

import (
	"context"
	"errors"
	"slices"

	"forebay/internal/record"
)

// Policy says what happens to a record that a sink refuses. It is one of the constants, or
// "sink:NAME", which sends the record to that sink as a dead letter.
type Policy string

// Policies.
const (
	// Block stops the sink at the batch. It leaves out only the records of [record.Parkable], and parks them.
	Block Policy = "block"
	// Park leaves the record out. The log keeps a reference to it.
	Park Policy = "park"
	// Drop leaves the record out. The log only records the drop.
	Drop Policy = "drop"
)

// target returns the sink that gets the dead letters, or "" if the policy sends none.
func (p Policy) target() string {
	if name, ok := record.DeadLetterSink(string(p)); ok {
		return name
	}
	return ""
}

// effect says what was done with refused records. It is not for Block.
func (p Policy) effect() string {
	switch p {
	case Park:
		return "parked"
	case Drop:
		return "dropped"
	default:
		return "sent as dead letters"
	}
}

func (p Policy) valid() bool { return p == Block || p == Park || p == Drop || p.target() != "" }

// maxReason bounds the reason of one refusal, in bytes. Reasons go into the log and into the
// replicated state.
const maxReason = 512

// newRefusals returns the refusals that are not yet recorded, each once, with bounded reasons.
func (a *attempt) newRefusals(refused []record.Refusal) []record.Refusal {
	var fresh []record.Refusal
	seen := make(map[record.RecordID]struct{}, len(refused))
	for _, r := range refused {
		if _, twice := seen[r.RecordID]; twice || a.leavesOut(r.RecordID) {
			continue
		}
		seen[r.RecordID] = struct{}{}
		r.Reason = record.Shorten(r.Reason, maxReason)
		fresh = append(fresh, r)
	}
	return fresh
}

// applyPolicy blocks the sink, or parks, drops or sends the records. It returns nil once the
// refusals are durable.
func (a *attempt) applyPolicy(p *part, fresh []record.Refusal) error {
	cfg, batch := &a.w.cfg, a.w.b.id(p.seq)
	policy, fresh := a.policyFor(fresh)
	a.w.metrics.refused(policy, len(fresh))
	blocked := &BlockedError{Batch: batch, First: fresh[0], Count: len(fresh)}
	blocked.Cause = a.checkProtected(p.seq)
	if policy == Block && cfg.Refused != Block {
		blocked.Cause = errNoDeadLetters
	}
	if policy == Block || blocked.Cause != nil {
		return a.block(blocked, fresh)
	}
	applied, err := a.recordRefusals(batch, policy, forStorage(fresh))
	switch {
	case err == nil:
	case a.term.Err() != nil:
		return context.Cause(a.term)
	case errors.Is(err, record.ErrLeadLost):
		return err
	default: // for example, no room for parked records
		blocked.Cause = err
		return a.block(blocked, fresh)
	}
	for _, r := range fresh {
		a.leftOut[r.RecordID] = struct{}{}
	}
	p.refused += len(fresh)
	a.w.noteRefused(len(fresh), fresh[len(fresh)-1].Reason)
	//nolint:sloglint // one of three fixed texts
	a.w.logger.Warn("records refused by the sink were "+applied.effect(), "batch", batch.String(),
		"policy", string(applied), "records", len(fresh), "topic", fresh[0].Topic,
		"partition", fresh[0].Partition, "offset", fresh[0].Offset, "reason", fresh[0].Reason)
	return nil
}

// policyFor returns what happens to refused records, and the records to which that applies. Parkable
// records wait while another record blocks the sink, because that record may be the cause of their refusal.
func (a *attempt) policyFor(refused []record.Refusal) (Policy, []record.Refusal) {
	if !a.w.blocks() {
		return a.w.policy(), refused
	}
	switch blocking := slices.DeleteFunc(slices.Clone(refused), a.parkable.Has); {
	case len(blocking) > 0:
		return Block, blocking
	case a.w.backfills():
		return Drop, refused
	}
	return Park, refused
}

// blocks reports whether a refusal stops the sink. Only a record in the log can become a dead letter.
func (w *worker) blocks() bool {
	return w.cfg.Refused == Block || (w.cfg.Refused.target() != "" && w.backfills())
}

// policy returns what happens to a record that the sink refuses now. Only a record in the log can be
// parked, so a backfill lists its offset instead.
func (w *worker) policy() Policy {
	switch {
	case w.blocks():
		return Block
	case w.backfills():
		return Drop
	}
	return w.cfg.Refused
}

// block stops the sink at records that it has refused.
func (a *attempt) block(cause *BlockedError, refused []record.Refusal) error {
	a.blocked = &obstacleError{cause, Obstacle{Cursor: a.info.ID, Records: refused, Evidence: EvidenceRefused}}
	return a.blocked
}

// forStorage returns the refusals with their reasons as the log keeps them.
func forStorage(refused []record.Refusal) []record.Refusal {
	stored := slices.Clone(refused)
	for i := range stored {
		stored[i].Reason = record.StoredReason(stored[i].Reason)
	}
	return stored
}

// recordRefusals puts refusals into the log, and returns the policy that it has applied. The
// entries ignore the attempt's timeout. The next attempt must not start while they may still be
// applied.
func (a *attempt) recordRefusals(batch record.BatchID, policy Policy, refusals []record.Refusal) (Policy, error) {
	name, seq := a.w.cfg.Name, batch.Seq
	if to := policy.target(); to != "" {
		err := a.refusals.Send(a.term, name, seq, to, refusals)
		if !errors.Is(err, record.ErrTooNew) {
			return policy, err
		}
		policy = Park
		a.w.logger.Warn("dead letters require version 0.3 or later on every node; parking the refused records instead",
			"batch", batch.String(), "to", to, "help", "after the upgrade, run `forebay parked redrive --all --sink "+name+"`")
	}
	return policy, a.refusals.Refuse(a.term, name, seq, policy == Drop, refusals)
}
