package node

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"forebay/internal/test/await"
	"forebay/sinks"
)

// A node that declines a lane stays Raft's leader if no other node takes over.
func TestALeaderThatDeclinesCountsAsNoLeader(t *testing.T) {
	t.Parallel()
	p := newClusterOfOne(t, newBroker(t, 1, "clicks"))
	p.machine.retryLead = 20 * time.Millisecond
	var mended atomic.Bool
	p.with(&fakeSink{name: "ahead", open: func(context.Context, sinks.Identity) error {
		if mended.Load() {
			return nil
		}
		return sinks.Permanent(sinks.ErrAhead)
	}})
	p.sinks += "[sinks.ahead.stdout]\n"
	r := p.start()
	gauge := func(name string) float64 {
		families, _ := r.services.metrics.Gatherer().Gather()
		for _, family := range families {
			if family.GetName() == name {
				return family.GetMetric()[0].GetGauge().GetValue()
			}
		}
		return -1
	}
	await.That(t, "the lane to be declined", func() bool { return r.lane0().Problem != "" })
	if has, leading := gauge("forebay_lane_has_leader"), gauge("forebay_lane_leading"); has != 0 || leading != 1 {
		t.Errorf("forebay_lane_has_leader is %v, and forebay_lane_leading is %v", has, leading)
	}
	mended.Store(true)
	await.That(t, "the lane to have a leader", func() bool { return gauge("forebay_lane_has_leader") == 1 })
}
