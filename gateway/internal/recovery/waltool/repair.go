package waltool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"forebay/internal/storage/datadir"
	"forebay/internal/storage/lanefile"
	"forebay/internal/storage/repair"
	"forebay/internal/storage/repair/stopped"
)

// Repair is one run of `forebay wal repair`.
type Repair struct {
	Target
	Console
	// Lose allows giving up acknowledged entries, after confirmation.
	Lose bool
	// OthersLost says that all other voters of this log are lost for good.
	OthersLost bool
	// Has is what the operator says that the sinks have of this lane.
	Has SinkHas
	// OpenLog opens the log, to cut a torn tail.
	OpenLog LogOpener
	// Render returns the text of a Loss, which is printed and written to a file.
	Render func(*Loss) ([]byte, error)
}

// Run repairs node.json, the log, and Raft's term and vote, as far as each needs it.
func (r *Repair) Run(ctx context.Context) (err error) {
	defer func() { err = errors.Join(err, datadir.GiveBack(r.dataDir())) }()
	unread := r.restoreIdentity(ctx)
	if unread != nil && !errors.Is(unread, errUnreadLane) {
		return unread
	}
	if err := r.lane(ctx); err != nil || unread == nil {
		return err
	}
	return r.restoreIdentity(ctx) // this lane is readable now; another one may not be
}

// lane repairs the lane's directory.
func (r *Repair) lane(ctx context.Context) error {
	held, err := holdLog(r.Dir)
	if err != nil {
		return err
	}
	defer func() { _ = held.Close() }()
	if err := r.finish(held, r.Dir); err != nil {
		return err
	}
	lane, err := OpenLane(r.Dir)
	if err != nil {
		return err
	}
	stable, ownerErr := r.stable()
	stable.OthersLost = stable.OthersLost || r.OthersLost
	report, facts, err := lane.gather(ctx, stable)
	if err != nil {
		return err
	}
	vote := judgeVote(facts.stable, ownerErr)
	if len(report.Damage) == 0 && len(r.Has) == 0 {
		return r.lossless(held, lane, report, vote)
	}
	plan, err := planRepair(lane, report, facts, r.Has)
	if !r.Lose && len(report.Damage) > 0 {
		return cmp.Or(err, r.refuse(report, vote))
	}
	if err = cmp.Or(err, vote.refused()); err != nil {
		return err
	}
	return r.lose(held, plan, vote)
}

// refuse lists the damage, and returns the error of a repair that may not give anything up.
func (r *Repair) refuse(report *repair.Report, vote *vote) error {
	for _, d := range report.Damage {
		fmt.Fprintf(r.Out, "damaged: %s\n", d.Describe())
	}
	if vote.bad != "" {
		fmt.Fprintf(r.Out, "damaged: %s\n", vote.bad)
	}
	typed := r.Has.flags(fmt.Sprint(r.Lane))
	if r.OthersLost {
		typed += " --others-lost"
	}
	return fmt.Errorf("acknowledged entries are damaged; nothing was changed. Restore them from a copy with `forebay wal import %s FILE`. "+
		"If you have no copy, run `forebay wal repair %s --lose-acknowledged%s`, which shows what would be lost and asks for confirmation", r.Flags, r.Flags, typed)
}

// lossless repairs what costs nothing: a torn tail, and Raft's term and vote.
func (r *Repair) lossless(held *repair.Held, lane *Lane, report *repair.Report, vote *vote) error {
	// A trimmed log needs a snapshot. Without one no node starts, and the voters are unknown.
	_, err := lane.State()
	if errors.Is(err, stopped.ErrNoBase) {
		return fmt.Errorf("%w: %w. Restore the snapshots from a copy. Alternatively, %s",
			ErrNotRepairable, err, lanefile.RestoreAdvice)
	}
	if err = cmp.Or(err, vote.refused()); err != nil {
		return err
	}
	if vote.bad != "" {
		fmt.Fprintf(r.Out, "damaged: %s\nthis node, %s, is the only voter of this log, so the Raft term and vote will be recreated with term %d, "+
			"which is higher than any term that the node can have used\n",
			vote.bad, vote.stable.Node, vote.term)
		if err := vote.renew(r.Err, time.Now()); err != nil {
			return err
		}
	}
	_ = held.Close() // cutTorn takes the lock itself
	if err := r.cutTorn(report); err != nil || vote.bad == "" {
		return err
	}
	fmt.Fprintln(r.Err, r.next(true))
	return nil
}

// cutTorn opens and closes the log. That cuts a torn tail, as a start does.
func (r *Repair) cutTorn(report *repair.Report) error {
	log, err := r.OpenLog(r.Dir, lockWait)
	if err != nil {
		return fmt.Errorf("%w; `forebay wal repair` can repair only the log itself. To recover: %s", err, lanefile.RestoreAdvice)
	}
	if err := log.Close(); err != nil {
		return err
	}
	if t := report.Torn; t != nil {
		fmt.Fprintf(r.Out, "truncated a torn tail of %d bytes in %s at byte %d; that data was never acknowledged. The log is intact up to entry %d\n",
			t.Bytes, t.Segment, t.Offset, report.Last)
		return nil
	}
	fmt.Fprintf(r.Out, "nothing to repair: the log is intact, with entries %s\n",
		RunText(report.First, report.Last))
	return nil
}

// lose carries out a plan, once the operator has approved its cost.
func (r *Repair) lose(held *repair.Held, plan *repairPlan, vote *vote) error {
	now := time.Now()
	loss := plan.loss(now)
	if vote.bad != "" {
		loss.Damage, loss.NewTerm = append(loss.Damage, vote.bad), vote.term
	}
	text, err := r.Render(loss)
	if err != nil {
		return err
	}
	file := filepath.Join(r.Dir, repair.LossReportName(repair.Stamp(now)))
	if err := r.approve(file, text, loss.Gateway); err != nil {
		return err
	}
	if err := vote.renew(r.Err, now); err != nil {
		return err
	}
	place, err := held.Amend(repair.Amendment{
		First: plan.first, Last: plan.last, PrevTerm: plan.prevTerm,
		Append: plan.appended, Remove: plan.remove, At: now,
	})
	if err != nil {
		return fmt.Errorf("repairing the log: %w (if the repair had already started, run `forebay wal repair %s` to complete it)",
			err, r.Flags)
	}
	fmt.Fprintf(r.Err, "repair complete; the files that it removed are in %s\n%s\n",
		filepath.Join(r.Dir, place), r.next(len(plan.voters) == 0))
	return nil
}

// next names the step after a repair. alone says that the log now names this node as its only
// voter. Lost nodes may have led since, so sinks may have batch numbers that this disk never saw.
func (r *Repair) next(alone bool) string {
	if r.OthersLost || !alone {
		return "next: run `forebay operator recover -c FILE`, and then start the node. " +
			"Without that recovery, the node would wait for the other nodes, or reuse batch numbers that sinks have already received from them"
	}
	return fmt.Sprintf("next: run `forebay wal verify %s`, and then start the node", r.Flags)
}
