package e2e_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/test/await"
)

const reloads = 50

// reloadRound returns the settings of a round. Each round changes a rate, the interval, the log
// level and the sink "files". The sink "extra" is taken out in every fourth round.
func reloadRound(s settings, round int, sink func(name string) string) settings {
	s.receiver = fmt.Sprintf("maxRate = %d", 100_000+round)
	s.batch = fmt.Sprintf(`interval = "%dms"`, 500+round%2)
	s.node += fmt.Sprintf("\nlogLevel = %q", []string{"info", "warn"}[round%2])
	s.sinks = strings.Replace(sink("files"), "[sinks.files]", fmt.Sprintf("[sinks.files]\ntimeout = \"%ds\"", 200+round), 1)
	if round%4 != 3 {
		s.sinks += sink("extra")
	}
	return s
}

// reload runs the command as the unit does. It asks again during an election.
func (g *gateway) reload() {
	g.t.Helper()
	var errs string
	await.That(g.t, "a reload", func() bool {
		var code int
		_, errs, code = g.command("config", "reload", "-c", g.path("forebay.toml"))
		if code != 0 && code != 75 {
			g.t.Fatalf("the reload exits with %d: %s", code, errs)
		}
		return code == 0
	}, func() string { return errs })
}

// awaitDelivery waits until the sink "files" has moved on in some lane.
func (g *gateway) awaitDelivery() {
	g.t.Helper()
	cursors := func() (all []string) {
		for _, l := range g.status().Lanes {
			if at := slices.IndexFunc(l.Sinks, func(s api.Sink) bool { return s.Name == "files" }); at >= 0 {
				all = append(all, l.Sinks[at].Cursor)
			}
		}
		return all
	}
	before := cursors()
	await.That(g.t, "a delivery", func() bool { return !slices.Equal(cursors(), before) }, g.show)
}

// paced waits for a delivery after some of the rounds, so that the reloads meet batches in all
// their stages. The soak waits after each.
func (g *gateway) paced(round int) {
	g.t.Helper()
	if round%size(7, 1) == 0 {
		g.awaitDelivery()
	}
}

// logDelays logs the time from cut to done of the sink "files", before and during the reloads.
func (o *oracle) logDelays(lane uint32, from, to time.Time) {
	var before, during []time.Duration
	for _, b := range o.batches(lane) {
		for _, s := range b.Sinks {
			switch {
			case s.Name != "files" || s.DoneAt == nil || b.CutAt.After(to):
			case b.CutAt.Before(from):
				before = append(before, s.DoneAt.Sub(b.CutAt))
			default:
				during = append(during, s.DoneAt.Sub(b.CutAt))
			}
		}
	}
	for i, delays := range [][]time.Duration{before, during} {
		slices.Sort(delays)
		if len(delays) > 0 {
			o.t.Logf("lane %d, %s the reloads: %d batches, from cut to done: median %s, longest %s",
				lane, []string{"before", "during"}[i], len(delays), delays[len(delays)/2], delays[len(delays)-1])
		}
	}
}

// checkExtra checks the sink that came and went: it has every record once, too.
func (o *oracle) checkExtra(dir string) {
	o.t.Helper()
	extra := *o
	extra.output = newSinkDir(dir)
	extra.expected.update()
	extra.complete(2 * time.Minute)
	extra.verify()
}

// Fifty reloads while records flow lose and repeat nothing. The intake never stops for them: the
// receiver stays in its session, and no attempt of a sink fails.
func TestFiftyReloads(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("t", 3)
	base := b.settings(topic)
	base.node = `token = "hunter2-token"`
	g := newNode(t, base)
	g.client = apiclient.New(g.http, "hunter2-token")
	sink := func(name string) string { return fileSink(name, g.path(name), "") }
	g.write(reloadRound(base, 0, sink))
	g.up()
	o, p := newOracle(g, b, topic), b.producer(topic, 58)
	flowing, stop := context.WithCancel(t.Context())
	wait := p.stream(flowing, size(200, 2000), mixed)
	defer func() { stop(); wait() }()
	for range size(2, reloads) {
		g.awaitDelivery()
	}
	counts := func() (sessions, failures float64) {
		sessions, err1 := g.metric(t.Context(), "forebay_receiver_sessions_total")
		failures, err2 := g.metric(t.Context(), "forebay_sink_failures_total")
		if err1 != nil || err2 != nil {
			t.Fatal(err1, err2)
		}
		return sessions, failures
	}
	sessions, _ := counts()
	began := time.Now()
	for round := 1; round <= reloads; round++ {
		g.write(reloadRound(base, round, sink))
		g.reload()
		g.paced(round)
	}
	o.logDelays(0, began, time.Now())
	if now, failures := counts(); now != sessions || failures > 0 {
		t.Errorf("the reloads cost %v sessions of the group, and %v attempts failed", now-sessions, failures)
	}
	stop()
	wait()
	o.delivered(time.Minute)
	o.acknowledged(p)
	o.checkExtra(g.path("extra"))
	var history []api.ConfigEvent
	g.ask(&history, "config", "history")
	if len(history) != reloads {
		t.Errorf("the history has %d entries", len(history))
	}
	g.stop()
}

// HARD-CASES 58: fifty reloads while a node is dead. It comes back with its old file, takes no
// lead and says why. Once its file agrees, it adopts the change and leads again.
func TestClusterFiftyReloadsWithANodeAway(t *testing.T) {
	c := newCluster(t, 158, clusterOptions{})
	files := c.nodes[0].files()
	sink := func(name string) string { return sharedSink(name, strings.TrimSuffix(files, "files")+name) }
	write := func(round int, nodes ...*gateway) {
		for _, n := range nodes {
			n.write(reloadRound(n.settings, round, sink))
		}
	}
	write(0, c.nodes...)
	c.up()
	c.load(size(200, 2000))
	write(1, c.nodes...)
	c.nodes[1].reload()
	away := c.nodes[2]
	c.failNode(2, away.kill9)
	began := time.Now()
	for round := 2; round < 2+reloads; round++ {
		write(round+1, c.nodes[:2]...)
		c.nodes[round%2].reload()
		c.nodes[0].paced(round)
	}
	for _, lane := range c.lanes() {
		c.logDelays(lane, began, time.Now())
		t.Logf("lane %d: the longest pause of the intake was %s", lane, c.monitor.pause(lane, began))
	}

	away.start()
	var reasons []string
	await.That(t, "the node to say why it leads nothing", func() bool {
		reasons, _ = away.client.Ready(t.Context())
		return len(reasons) == 1 && strings.Contains(reasons[0], "missed the configuration reload") && strings.Contains(reasons[0], away.path("forebay.toml"))
	}, func() string { return lines(reasons) })
	if out, errs, code := c.nodes[0].command("operator", "transfer", "2", "n3"); code == 0 || !strings.Contains(errs, "missed the configuration reload") {
		t.Errorf("handing a lane to the node exits with %d: %s%s", code, out, errs)
	}
	write(2+reloads, away)
	c.awaitHealthy(time.Minute)
	c.awaitBalanced(time.Minute)
	if config, _ := away.client.Config(t.Context()); !strings.Contains(config, fmt.Sprint(100_000+2+reloads)) {
		t.Errorf("the node has not adopted the last reload:\n%s", config)
	}
	c.stopLoad()
	c.checkExtra(strings.TrimSuffix(files, "files") + "extra")
	c.finish()
}
