package peer

import (
	"context"
	"slices"
	"time"

	"forebay/internal/base/retry"
)

// Formation asks the listed nodes in rounds, until Decide returns anything but Wait or ctx ends.
// It calls self before each decision. It logs one line whenever the reason for waiting changes.
func (h *Hub) Formation(ctx context.Context, self func() Description) (Decision, error) {
	var before map[string]Answer
	said := ""
	for {
		me := Self{Member{h.cfg.ID.Node, h.cfg.ID.Incarnation}, self(), h.cfg.Address}
		now := map[string]Answer{}
		if !me.Formed() {
			now = h.Survey(ctx, me.Listed)
		}
		if err := context.Cause(ctx); err != nil {
			return Decision{}, err
		}
		d := Decide(me, before, now)
		if d.Action != Wait {
			h.cfg.Logger.Info("cluster formation decided", "action", d.Action.String(), "lanes", d.Lanes, "reason", d.Words)
			return d, nil
		}
		again := before == nil || !slices.ContainsFunc(me.Listed, func(node string) bool {
			a, asked := now[node]
			return node != me.Node && (!asked || a.Err != nil)
		})
		before = now
		if d.Words != said {
			said = d.Words
			if h.cfg.Waits != nil {
				h.cfg.Waits(d.Words)
			}
			h.cfg.Logger.Info("waiting to form a cluster", "nodes", d.For, "reason", d.Words)
		}
		wait := formationPause
		if again {
			wait = formationSoon
		}
		_ = retry.Sleep(ctx, wait)
	}
}

const (
	// formationPause is the wait between two rounds while a node does not answer. formationSoon is
	// the wait after the first round, and whenever all nodes answered.
	formationPause = 500 * time.Millisecond
	formationSoon  = 50 * time.Millisecond
)
