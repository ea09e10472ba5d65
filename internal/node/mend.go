package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"forebay/internal/advice"
	"forebay/internal/datadir"
	"forebay/internal/repair/mend"
	"forebay/replicate"
)

const (
	// mendPatience is how long a repair waits for a node that may have the missing entries.
	mendPatience = time.Minute
	// mendRate bounds what this node sends for the repairs of others, in bytes per second.
	mendRate = 64 << 20
)

// rebuild says that a lane cannot be mended. The node puts it into quarantine, and rejoins like a
// node with an empty disk.
type rebuild struct {
	lane  uint32
	cause error
}

func (r *rebuild) Error() string {
	return fmt.Sprintf("lane %d cannot be mended and is to be brought up anew by the other nodes: %v", r.lane, r.cause)
}

func (r *rebuild) Unwrap() error { return r.cause }

// mends reports whether this node repairs damage from other nodes. Otherwise damage ends it.
func (n *Node) mends() bool { return !n.standalone() && n.config.WAL.OnCorruption == "repair" }

// unmended adds advice to damage that ends a node of a cluster: other nodes could repair it.
func (n *Node) unmended(err error) error {
	log, beyond := damage(err)
	if n.standalone() || n.mends() || !log && !beyond {
		return err
	}
	return fmt.Errorf("%w; or start the node with wal.onCorruption = \"repair\": it then takes what is bad from the other nodes", err)
}

// damage is like mend.Classify. It also reports that a lane whose directory is gone needs a new
// copy.
func damage(err error) (log, beyond bool) {
	log, beyond = mend.Classify(err)
	return log, beyond || errors.Is(err, datadir.ErrLaneGone)
}

// mend prepares a lane that has failed for being opened again. It returns a *rebuild if the lane
// needs a new copy, and another error if nothing helps.
func (local *localLane) mend(ctx context.Context, damaged error) error {
	if errors.Is(damaged, replicate.ErrOpenAgain) {
		local.logger.Info("the lane is opened again", "lane", local.number, "reason", damaged)
		return nil
	}
	log, beyond := damage(damaged)
	if !local.mends() || !log && !beyond {
		return local.unmended(damaged)
	}
	local.logger.Error("the lane's log is damaged", "lane", local.number, "error", damaged)
	local.damagedAt.Store(time.Now().Unix())
	if beyond {
		return local.leaveCluster(ctx, damaged)
	}
	local.setStage("the log is damaged, and is being mended from the other nodes: " + advice.Summary(damaged))
	defer local.setStage("")
	path := local.dir.LanePath(local.number)
	newest, err := replicate.NewestSnapshot(path)
	if _, lost := damage(err); lost {
		return local.leaveCluster(ctx, errors.Join(damaged, err))
	}
	if err != nil {
		return fmt.Errorf("looking for the newest snapshot in %s, to mend the log: %w", path, err)
	}
	var others []string
	for _, p := range local.hub().Peers() {
		others = append(others, p.Node)
	}
	_, err = mend.Mend(ctx, mend.Config{
		Dir: path, Lane: local.number, Hub: local.hub(), Peers: others, Damage: damaged, Patience: mendPatience, Logger: local.logger,
		SnapshotIndex: newest.Index, SnapshotTerm: newest.Term, SnapshotTaken: newest.TakenHere,
	})
	var failed *mend.Error
	switch {
	case err == nil || ctx.Err() != nil:
		return nil // mended, or the node is stopping
	case errors.As(err, &failed) && !failed.Rebuild:
		return err // a new copy would fail in the same way
	}
	return local.leaveCluster(ctx, err)
}

// logFailed handles the first failure of the lane's log. Damage that can be mended closes the
// lane. Any other failure ends the node.
func (local *localLane) logFailed(err error) {
	if log, _ := damage(err); log && local.mends() {
		local.closeForRepair(err)
		return
	}
	local.Node.logFailed(local.completed(local.unmended(err)))
}

// lost handles an error that keeps this node from going on with the lane.
func (local *localLane) lost(err error) {
	if errors.Is(err, replicate.ErrDiverged) && local.mends() || errors.Is(err, replicate.ErrOpenAgain) {
		local.closeForRepair(err)
		return
	}
	local.fail(err)
}

// closeForRepair asks for the lane to be closed, mended and opened again. It never blocks.
func (local *localLane) closeForRepair(err error) {
	select {
	case local.damaged <- err:
	default: // a repair is requested already
	}
}

// quarantineLane takes a new incarnation, and puts a lane that could not be mended into
// quarantine. The node has then forgotten what it acknowledged there. So it votes in no lane until
// the leaders have added it again. Only an operator removes the quarantine, because it may hold
// the only copy.
func quarantineLane(d *datadir.Dir, r *rebuild) error {
	if err := d.DropLane(r.lane); err != nil {
		return err
	}
	if errors.Is(r.cause, datadir.ErrLaneGone) {
		return nil
	}
	if _, err := mend.Quarantine(d.LanePath(r.lane), time.Now()); err != nil {
		return fmt.Errorf("putting the damaged lane aside: %w", err)
	}
	return nil
}

// quarantineLanes puts every lane that could not be mended into quarantine, in one step. If it
// restarted after the first lane, the leaders would add the node again. The second lane would then
// make it forget that, without having left.
func (n *Node) quarantineLanes(dir *datadir.Dir, lost *rebuild) error {
	for {
		if err := quarantineLane(dir, lost); err != nil {
			return err
		}
		n.logger.Warn("the node comes back without what it had of a lane", "lane", lost.lane, "reason", lost.cause)
		select {
		case err := <-n.fatal:
			if lost = nil; !errors.As(err, &lost) {
				return err
			}
		default:
			return nil
		}
	}
}

// copies implements mend.Copies.
func (n *Node) copies(lane uint32) (mend.Copy, bool) {
	local, err := n.laneAt(lane)
	if err != nil {
		return mend.Copy{}, false
	}
	c := mend.Copy{Dir: local.dir.LanePath(lane)}
	l, lead := local.view()
	if l == nil {
		newest, err := replicate.NewestSnapshot(c.Dir)
		c.Committed = newest.Index
		return c, err == nil
	}
	at := l.Status()
	c.Open, c.Committed, c.Last = true, max(at.Applied, at.Snapshot), at.Last
	c.Leads = func(ctx context.Context) bool { return lead != nil && lead.term.Verify(ctx) == nil }
	return c, true
}
