package e2e_test

import (
	"context"
	"fmt"
	"sync"
	"time"

	"forebay/internal/api"
	"forebay/internal/test/await"
)

// forbidDifferences fails the test if any node reports a sink as differing, until stop is called.
func (c *cluster) forbidDifferences() (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var watching sync.WaitGroup
	watching.Go(func() {
		for turn, pace := 0, time.Tick(500*time.Millisecond); ctx.Err() == nil; turn++ {
			<-pace
			for sink, a := range c.nodes[turn%nodes].auditStates() {
				if a.State == api.AuditDiffers {
					c.t.Errorf("the healthy sink %s differs: %s", sink, a.DifferencesText())
					return
				}
			}
		}
	})
	stop = func() { cancel(); watching.Wait() }
	c.t.Cleanup(stop)
	return stop
}

// findsDeletedRow starts a stopped cluster, and waits until its audit misses a row that was deleted. The
// finding must then survive the loss of the node that made it.
func (c *cluster) findsDeletedRow(st store) {
	c.t.Helper()
	sink := st.deleteRow()
	for _, n := range c.nodes {
		n.start()
	}
	found := c.awaitOneDifference(sink, c.g)
	c.awaitHealthy(2 * time.Minute)
	leader := c.leaders()[0]
	c.nodes[leader].kill9()
	if again := c.awaitOneDifference(sink, c.nodes[(leader+1)%nodes]); !again.FoundAt.Equal(*found.FoundAt) {
		c.t.Errorf("the difference was found at %v, and after the failover at %v", found.FoundAt, again.FoundAt)
	}
	c.up()
	c.stop()
}

func (c *cluster) awaitOneDifference(sink string, asked *gateway) (audit api.SinkAudit) {
	c.t.Helper()
	poll := time.NewTicker(250 * time.Millisecond) // each status takes CPU time from the nodes
	defer poll.Stop()
	await.That(c.t, "the audit of "+sink+" to miss one row", func() bool {
		<-poll.C
		audit = asked.auditStates()[sink]
		return audit.State == api.AuditDiffers && audit.DifferentRecords() == 1
	}, func() string { return fmt.Sprintf("%+v", audit) })
	return audit
}
