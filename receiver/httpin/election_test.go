package httpin

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/base/retry"
)

type electingNode struct{ rigNode }

func (electingNode) Leader(uint32) (*Writer, string) { return nil, "" }

func TestAPostWaitsForALongElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const extra = 20 * time.Second
		r := newRig(t)
		r.routers["far"] = NewRouter(electingNode{rigNode{r, "far"}}, 1<<20, r.metrics)
		r.routers["far"].ExtraElectionTime = extra
		began := time.Now()
		r.want(r.send("far", post("", "a")), NoLeader, 0)
		if took := time.Since(began); took < leaderWait+extra {
			t.Errorf("it gave up after %s", took)
		}
	})
}

// pausedNode completes a dial only after a pause.
type pausedNode struct {
	rigNode
	pause time.Duration
}

func (n pausedNode) Dial(ctx context.Context, node string) (net.Conn, error) {
	if err := retry.Sleep(ctx, n.pause); err != nil {
		return nil, err
	}
	return n.rigNode.Dial(ctx, node)
}

func TestALinkWaitsForAPausedLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.routers["far"] = NewRouter(pausedNode{rigNode{r, "far"}, dialTimeout + time.Second}, 1<<20, r.metrics)
		r.routers["far"].ExtraElectionTime = 20 * time.Second
		r.want(r.send("far", post("", "a")), Stored, 0)
	})
}
