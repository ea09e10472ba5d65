package demo

import (
	"context"
	"fmt"
	"strings"
	"time"

	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/base/retry"
)

// awaitHealthy waits until every node votes in every lane and every lane has a leader. Only then
// may the next node be killed.
func (f *fleet) awaitHealthy(ctx context.Context) error {
	if len(f.nodes) == 1 {
		return nil
	}
	return f.until(ctx, func() bool {
		c, err := ask(f, func(c *apiclient.Client) (api.Cluster, error) { return c.Cluster(ctx) })
		if err != nil || len(c.Members) < len(f.nodes) {
			return false
		}
		led := 0
		for _, m := range c.Members {
			if !m.Reachable || m.Votes() < int(c.Lanes) {
				return false
			}
			for _, l := range m.Lanes {
				if l.Role == api.RoleLeader {
					led++
				}
			}
		}
		return led == int(c.Lanes)
	})
}

// until waits for a condition. It fails if a process ends by itself.
func (f *fleet) until(ctx context.Context, ok func() bool) error {
	for !ok() {
		if err := f.died(); err != nil {
			return err
		}
		if retry.Sleep(ctx, pollInterval) != nil {
			return context.Cause(ctx)
		}
	}
	return nil
}

// ledBy returns the lanes that a node leads. For "" it returns those without a leader.
func ledBy(s api.Status, node string) []string {
	var lanes []string
	for _, l := range s.Lanes {
		if l.Leader == node {
			lanes = append(lanes, fmt.Sprint(l.Lane))
		}
	}
	return lanes
}

// crash kills a process and starts it again. In a cluster it shows who takes over its lanes, and
// waits until all nodes are healthy. The process is started again even if ctx has ended.
func (c Config) crash(ctx context.Context, v *view, p *producer, f *fleet, g *gateway) error {
	if len(f.nodes) > 1 {
		return c.crashNode(ctx, v, p, f, g)
	}
	g.kill()
	v.say("kill -9: killed the gateway; %d records produced so far", p.confirmed())
	killed := time.Now()
	if err := g.start(); err != nil {
		return err
	}
	if err := g.ready(ctx); err != nil {
		return unlessOver(ctx, err)
	}
	v.say("restarted the gateway: ready after %s, and resuming from its log", time.Since(killed).Round(10*time.Millisecond))
	return nil
}

func (c Config) crashNode(ctx context.Context, v *view, p *producer, f *fleet, g *gateway) error {
	var led []string
	err := f.until(ctx, func() bool {
		s, err := f.status(ctx)
		led = ledBy(s, g.name)
		return err == nil && len(ledBy(s, "")) == 0
	})
	if err != nil {
		return unlessOver(ctx, err)
	}
	g.kill()
	killed := time.Now()
	v.say("kill -9: killed %s, which led %s; %d records produced so far", g.name, laneWords(led), p.confirmed())
	others := f.until(ctx, func() bool {
		s, err := f.status(ctx)
		return err == nil && len(ledBy(s, g.name)) == 0 && len(ledBy(s, "")) == 0
	})
	if others == nil && len(led) > 0 {
		v.say("other nodes took over %s after %s", laneWords(led), time.Since(killed).Round(10*time.Millisecond))
	}
	if err := g.start(); err != nil {
		return err
	}
	if others != nil {
		return unlessOver(ctx, others)
	}
	if err := f.awaitHealthy(ctx); err != nil {
		return unlessOver(ctx, err)
	}
	v.say("restarted %s: voting in every lane again %s after it was killed", g.name, time.Since(killed).Round(10*time.Millisecond))
	return nil
}

// unlessOver drops the error if ctx has ended, because the end of the demo is not a failure.
func unlessOver(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

func laneWords(lanes []string) string {
	switch len(lanes) {
	case 0:
		return "no lanes"
	case 1:
		return "lane " + lanes[0]
	}
	return "lanes " + strings.Join(lanes, " and ")
}
