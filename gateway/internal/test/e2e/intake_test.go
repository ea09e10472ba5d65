package e2e_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"forebay/internal/test/await"
)

// intakeMonitor polls every running node for each partition's next offset. It thereby records when
// each lane took in records.
type intakeMonitor struct {
	c *cluster

	mu       sync.Mutex
	lane     map[partitionID]uint32
	advances map[partitionID][]advance // in order
}

// advance is a moment at which a partition's next offset was seen to have grown.
type advance struct {
	at   time.Time
	next int64
}

const monitorInterval = 30 * time.Millisecond

// newIntakeMonitor polls until the test ends.
func newIntakeMonitor(c *cluster) *intakeMonitor {
	p := &intakeMonitor{c: c, lane: map[partitionID]uint32{}, advances: map[partitionID][]advance{}}
	ctx, cancel := context.WithCancel(context.Background())
	var watchers sync.WaitGroup
	for _, n := range c.nodes {
		watchers.Go(func() {
			tick := time.NewTicker(monitorInterval)
			defer tick.Stop()
			for ctx.Err() == nil {
				if status, err := n.localStatus(ctx); err == nil {
					for _, lane := range status.Lanes {
						for _, at := range lane.Partitions {
							p.record(partitionID{at.Topic, at.Partition}, lane.Lane, at.Next)
						}
					}
				}
				select {
				case <-tick.C:
				case <-ctx.Done():
				}
			}
		})
	}
	c.t.Cleanup(func() { cancel(); watchers.Wait() })
	return p
}

func (p *intakeMonitor) record(at partitionID, lane uint32, next int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lane[at] = lane
	advances := p.advances[at]
	if next > 0 && (len(advances) == 0 || next > advances[len(advances)-1].next) {
		p.advances[at] = append(advances, advance{time.Now(), next})
	}
}

// passed returns when the last partition of a lane passed its mark, or zero if one has not.
func (p *intakeMonitor) passed(lane uint32, marks map[partitionID]int64) (last time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for at, mark := range marks {
		if p.lane[at] != lane {
			continue
		}
		advances := p.advances[at]
		if len(advances) == 0 || advances[len(advances)-1].next <= mark {
			return time.Time{}
		}
		first := len(advances) - 1
		for first > 0 && advances[first-1].next > mark {
			first--
		}
		if advances[first].at.After(last) {
			last = advances[first].at
		}
	}
	return last
}

// taken lists the times after from at which a lane was seen to take in records, in order.
func (p *intakeMonitor) taken(lane uint32, from time.Time) (all []time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for at, advances := range p.advances {
		for i := len(advances) - 1; p.lane[at] == lane && i >= 0 && advances[i].at.After(from); i-- {
			all = append(all, advances[i].at)
		}
	}
	slices.SortFunc(all, time.Time.Compare)
	return all
}

// pause returns a lane's longest span without intake since from.
func (p *intakeMonitor) pause(lane uint32, from time.Time) (longest span) {
	for _, at := range append(p.taken(lane, from), time.Now()) {
		if s := (span{from, at}); s.took() > longest.took() {
			longest = s
		}
		from = at
	}
	return longest
}

// pause returns the longest pause of any lane since from.
func (c *cluster) pause(from time.Time) (longest span) {
	for lane := range uint32(nodes) {
		if s := c.monitor.pause(lane, from); s.took() > longest.took() {
			longest = s
		}
	}
	return longest
}

// intake waits until the lanes take in records that Kafka got after this call. It returns how long
// after since the last lane did. It needs a running load.
func (c *cluster) intake(lanes []uint32, since time.Time, within time.Duration) (longest time.Duration) {
	c.t.Helper()
	marks := c.b.ends(c.expected.topics...)
	for _, lane := range lanes {
		longest = max(longest, c.intakeBeyond(marks, lane, within).Sub(since))
	}
	return longest
}

// intakeBeyond waits until all partitions of a lane have passed their marks, and returns when they
// did.
func (c *cluster) intakeBeyond(marks map[partitionID]int64, lane uint32, within time.Duration) (at time.Time) {
	c.t.Helper()
	await.Within(c.t, fmt.Sprintf("the intake of lane %d to go on", lane), within, func() bool {
		at = c.monitor.passed(lane, marks)
		return !at.IsZero()
	}, c.show)
	return at
}
