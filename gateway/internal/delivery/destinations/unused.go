package destinations

import (
	"context"
	"fmt"
	"slices"

	"forebay/gateway/internal/delivery/sinkstate"
)

// unused tells whether a lane's log proves that the sink has written no batch of that lane.
func unused(l laneFacts, name string) bool {
	h, recorded := holdersOf(l, name)
	_, renamed := sinkstate.FormerName.Of(l, name)
	return recorded && h.Unused && h.By == "" && !renamed
}

// copies returns this node's copies of the lanes. Those that it does not lead may lag.
func (r *Registry) copies() []logState {
	all := slices.Clone(r.fromFiles)
	for l := range r.node.OpenLanes() {
		all = append(all, l)
	}
	return all
}

// mayRedirect tells whether a sink is unused in a lane, and no other lane is known to tie it to
// another place. checkAgreed covers what this node does not know yet.
func (r *Registry) mayRedirect(l laneFacts, name, place string) bool {
	return unused(l, name) && !slices.ContainsFunc(r.copies(), func(other logState) bool {
		known, there := other.Sink(name)
		return there && known.Destination != place && !unused(other, name)
	})
}

// redirect records another place for an unused sink, which keeps its cursor.
func (cl *claimer) redirect(ctx context.Context, name, place string) error {
	known, _ := cl.lane.Sink(name)
	if !cl.allRun(version04) {
		return fmt.Errorf("switching the sink to a different destination requires version %v on every node; upgrade the other nodes", version04)
	}
	cl.logger.Info("switching the sink to a different destination, because it never opened the previous one",
		"sink", name, "lane", cl.number, "from", known.Destination, "to", place)
	return cl.recordGeneration(ctx, name, place, known.Generation+1)
}

// checkAgreed holds back the first opening of a redirected sink while another lane could still
// open another place. DESIGN.md says why a lagging copy cannot mislead it.
func (cl *claimer) checkAgreed(name string) error {
	own, _ := cl.lane.Sink(name)
	if own.Generation == 0 || !cl.exactlyOnce(name) || !unused(cl.lane, name) {
		return nil
	}
	identity, _ := cl.lane.Identity()
	missing := int(identity.Lanes)
	for _, l := range cl.copies() {
		tied := !unused(l, name) // read first: the place can change until the lane is tied
		if known, _ := l.Sink(name); known.Destination == own.Destination && (tied || known.Generation >= own.Generation) {
			missing--
		}
	}
	if missing > 0 {
		return fmt.Errorf("waiting for all lanes to switch to destination %s; configure that destination on every node", own.Destination)
	}
	return nil
}
