package httpin

import (
	"context"
	"net"
	"runtime"
	"testing"
	"testing/synctest"
)

// silentNode sees a leader that never completes a connection.
type silentNode struct{ rigNode }

func (silentNode) Dial(ctx context.Context, _ string) (net.Conn, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestAPostThatWaitsForItsLinkIsNotCopied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 8 << 20
		r := newRig(t)
		r.routers["far"] = NewRouter(silentNode{rigNode{r, "far"}}, size, r.metrics)
		p := post("", string(make([]byte, size)))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		r.want(r.send("far", p), NoLeader, 0)
		runtime.ReadMemStats(&after)
		if took := after.TotalAlloc - before.TotalAlloc; took >= size {
			t.Errorf("the wait took %d bytes", took)
		}
	})
}
