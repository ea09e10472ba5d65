package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"forebay/internal/base/advice"
	"forebay/internal/storage/datadir"
	"forebay/internal/storage/repair/mend"
	"forebay/replicate"
)

const (
	// mendPatience is how long a repair waits for a node that may have the missing entries.
	mendPatience = time.Minute
	// mendRate bounds what this node sends for the repairs of others, in bytes per second.
	mendRate = 64 << 20
)

// mends reports whether this node repairs damage from other nodes. Otherwise damage ends it.
func (n *Node) mends() bool { return !n.standalone() && n.config.WAL.OnCorruption == "repair" }

// unmended adds advice to damage that ends a node of a cluster: other nodes could repair it.
func (n *Node) unmended(err error) error {
	log, beyond := mend.Classify(err)
	if n.standalone() || n.mends() || (!log && !beyond) {
		return err
	}
	return fmt.Errorf(`%w; alternatively, start the node with wal.onCorruption = "repair" to restore the damaged data from the other nodes`, err)
}

// mend prepares a lane that has failed for being opened again. It returns a *mend.RebuildError if
// the lane needs a new copy, and another error if nothing helps.
func (local *localLane) mend(ctx context.Context, damaged error) error {
	if errors.Is(damaged, replicate.ErrOpenAgain) {
		local.node.logger.Info("reopening the lane", "lane", local.Number, "reason", damaged)
		return nil
	}
	log, beyond := mend.Classify(damaged)
	if !local.node.mends() || (!log && !beyond) {
		return local.node.unmended(damaged)
	}
	local.node.logger.Error("the lane's log is damaged", "lane", local.Number, "error", damaged)
	local.node.damagedAt.Store(time.Now().Unix())
	if beyond {
		return local.leaveCluster(ctx, damaged)
	}
	local.setStage("the log is damaged and is being repaired from the other nodes: " + advice.Summary(damaged))
	defer local.setStage("")
	needsCopy, err := mend.Lane(ctx, mend.Config{
		Dir: local.dir.LanePath(local.Number), Lane: local.Number, Hub: local.node.hub(),
		Damage: damaged, Patience: mendPatience, Logger: local.node.logger,
	}, local.node.peerNames)
	if needsCopy {
		return local.leaveCluster(ctx, err)
	}
	if failed, ok := errors.AsType[*mend.Error](err); ok && len(failed.Lacking) > 0 {
		return fmt.Errorf("%w; %w", err, damaged) // the node ends, so say where the damage is
	}
	return err
}

// peerNames lists the other nodes that this node knows.
func (n *Node) peerNames() (names []string) {
	for _, p := range n.hub().Peers() {
		names = append(names, p.Node)
	}
	return names
}

// logFailed handles the first failure of the lane's log. Damage that can be repaired closes the
// lane. Any other failure ends the node.
func (local *localLane) logFailed(err error) {
	if log, _ := mend.Classify(err); log && local.node.mends() {
		local.closeForRepair(err)
		return
	}
	local.node.logFailed(local.CompleteError(local.node.unmended(err)))
}

// lost handles an error that keeps this node from going on with the lane.
func (local *localLane) lost(err error) {
	if (errors.Is(err, replicate.ErrDiverged) && local.node.mends()) || errors.Is(err, replicate.ErrOpenAgain) {
		local.closeForRepair(err)
		return
	}
	local.fail(err)
}

// closeForRepair asks for the lane to be closed, repaired and opened again. It never blocks.
func (local *localLane) closeForRepair(err error) {
	select {
	case local.damaged <- err:
	default: // a repair is requested already
	}
}

// quarantineLanes puts all lanes that could not be repaired into quarantine, before the node
// restarts. Otherwise the node would rejoin the cluster after the first lane. It would then lose
// the second lane while it is a member.
func (n *Node) quarantineLanes(dir *datadir.Dir, lost *mend.RebuildError) error {
	for {
		if err := mend.QuarantineLane(dir, lost); err != nil {
			return err
		}
		n.logger.Warn("quarantined this node's copy of a lane; the node will rejoin the cluster without it", "lane", lost.Lane, "reason", lost.Cause)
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
	l, lead := local.View()
	if l == nil {
		newest, err := replicate.NewestSnapshot(c.Dir)
		c.Committed = newest.Index
		return c, err == nil
	}
	at := l.Status()
	c.Open, c.Committed, c.Last = true, max(at.Applied, at.Snapshot), at.Last
	c.Leads = func(ctx context.Context) bool { return lead != nil && lead.Term.Verify(ctx) == nil }
	return c, true
}
