// Package demo runs a complete Forebay pipeline on one machine. It starts an embedded Kafka, a
// producer of simulated user activity, and a gateway that consists of one or more processes. The
// gateway consumes the records at a limited rate, and delivers them to files and to running totals
// in SQLite.
//
// If Config.Crashes is set, the demo kills and restarts the gateway's processes while records are
// flowing. At the end, it verifies that the sinks contain exactly what was produced.
package demo

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
)

// Config of a demo.
type Config struct {
	// Program is the forebay executable that runs the gateway.
	Program string
	// Dir gets everything that the demo writes. It must be empty or not exist.
	Dir string
	// Out gets the demo's commentary.
	Out io.Writer
	// For is how long lines are produced once the gateway is ready. It is extended until all
	// Crashes are done. Zero means until the context ends.
	For time.Duration
	// Rate is the lines produced per second. MaxRate limits the lines taken in per second.
	Rate, MaxRate int
	// Nodes is the number of gateway processes. Both 0 and 1 mean one node without a cluster.
	Nodes int
	// Crashes is how often a process is killed while lines are produced. Nodes take turns.
	Crashes int
	// Replay breaks a mapping, and mends the table by a rewind. For and Crashes then do not count.
	Replay bool
	// Listen is the address of the first node's HTTP receiver. "" means DefaultListen, or a free
	// port if that is taken.
	Listen string
}

// drainTimeout bounds the wait for the gateway to be ready, and for all lines to arrive.
const drainTimeout = 2 * time.Minute

// RunInTempDir is Run in a temporary directory. The directory is kept if the demo fails.
func RunInTempDir(ctx context.Context, c Config) error {
	parent, err := os.MkdirTemp("", "forebay-demo-")
	if err != nil {
		return fmt.Errorf("creating a directory for the demo: %w", err)
	}
	c.Dir = filepath.Join(parent, "demo")
	if err := Run(ctx, c); err != nil {
		return fmt.Errorf("%w (the demo's files were kept in %s)", err, c.Dir)
	}
	return os.RemoveAll(parent)
}

// Run plays the demo. It returns nil if the sinks hold every confirmed line exactly once.
func Run(ctx context.Context, c Config) error {
	if err := os.MkdirAll(c.Dir, 0o755); err != nil {
		return err
	}
	entries, err := os.ReadDir(c.Dir)
	if err != nil {
		return err
	}
	if len(entries) > 0 {
		return fmt.Errorf("%s is not empty: the demo requires an empty directory", c.Dir)
	}
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.Ports(0), kfake.SeedTopics(partitions, topic),
		kfake.DataDir(filepath.Join(c.Dir, "kafka")), kfake.GroupMinSessionTimeout(time.Second))
	if err != nil {
		return fmt.Errorf("starting the embedded Kafka: %w", err)
	}
	defer cluster.Close()
	if c.Listen == "" {
		if release, ok := claim(DefaultListen); ok {
			defer release()
			c.Listen = DefaultListen
		}
	}
	f, err := newFleet(c, cluster.ListenAddrs())
	if err != nil {
		return err
	}
	p, err := newProducer(cluster.ListenAddrs(), rand.Uint64())
	if err != nil {
		return err
	}
	defer p.close()
	v := &view{out: c.Out, start: time.Now(), last: map[uint32]uint64{}}
	v.say("started an embedded Kafka at %s; producing %d page activity records/s to topic %q", cluster.ListenAddrs()[0], c.Rate, topic)
	for _, g := range f.nodes {
		v.say("starting: forebay run --config %s (inspect it with: forebay status --addr %s)", g.config(), g.address)
	}
	if err := f.start(); err != nil {
		return err
	}
	return c.play(ctx, v, p, f)
}

// play produces lines, reports, kills, and checks the result. The gateway must be running. It has
// ended when play returns.
func (c Config) play(ctx context.Context, v *view, p *producer, f *fleet) error {
	producing, stop := context.WithCancel(ctx)
	defer stop()
	produced := make(chan error, 1)
	go func() { produced <- p.run(producing, c.Rate) }()
	err := c.watch(producing, v, p, f)
	stop()
	failed := <-produced
	if err == nil {
		err = failed
	}
	if err != nil {
		f.kill()
		return err
	}
	// All produced lines must still arrive, even after Ctrl-C.
	v.say("produced %d records; waiting until all of them are delivered", p.confirmed())
	draining, cancel := context.WithTimeout(context.WithoutCancel(ctx), drainTimeout)
	defer cancel()
	if err := c.drain(draining, v, p, f); err != nil {
		f.kill()
		return err
	}
	if err := f.stop(); err != nil {
		return err
	}
	v.posted(f)
	result, err := prove(draining, p, f)
	if err == nil && c.Replay {
		err = proveVisits(draining, p, f)
	}
	if err != nil {
		return fmt.Errorf("verification of the delivered data FAILED: %w", err)
	}
	v.say("verified: %d records in %d files, each exactly once, in order and unchanged", result.records, result.files)
	v.say("verified: the popularity totals of %d pages match the producer's own totals", result.pages)
	if c.Replay {
		v.say("verified: the visits table contains each record exactly once, with the correct clicks")
	}
	return nil
}

// watch reports until the time is over or ctx ends. It kills the gateway in between.
func (c Config) watch(ctx context.Context, v *view, p *producer, f *fleet) error {
	starting, cancel := context.WithTimeoutCause(ctx, drainTimeout, fmt.Errorf("the gateway was not ready after %s; see its log output in %s", drainTimeout, f.dir))
	defer cancel()
	if err := f.ready(starting); err != nil {
		return unlessOver(ctx, err)
	}
	v.say("ready: consuming at most %d records/s, and cutting a batch every 2 s", c.MaxRate)
	if c.Replay {
		return tellStory(ctx, v, p, f)
	}
	v.say("send your own record: curl --data-binary hello http://%s/topics/%s", f.nodes[0].listen, postedTopic)
	begun, kills, killed := time.Now(), c.killTimes(), 0
	look := time.NewTicker(100 * time.Millisecond)
	defer look.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-look.C:
		}
		switch {
		case killed < len(kills) && time.Since(begun) > kills[killed]:
			next := f.nodes[killed%len(f.nodes)]
			killed++
			if err := c.crash(ctx, v, p, f, next); err != nil {
				return err
			}
		case c.For > 0 && killed == len(kills) && time.Since(begun) > c.For:
			return nil
		}
		if err := f.died(); err != nil {
			return err
		}
		v.look(ctx, p, f, gatherTime)
	}
}

// killTimes returns random moments within c.For, in order.
func (c Config) killTimes() []time.Duration {
	if c.Crashes == 0 {
		return nil
	}
	slot := c.For / time.Duration(c.Crashes)
	times := make([]time.Duration, 0, c.Crashes)
	for i := range c.Crashes {
		times = append(times, slot*time.Duration(i)+time.Duration(rand.Float64()*0.7*float64(slot)))
	}
	return times
}

// drain returns when both sinks have everything that Kafka confirmed.
func (c Config) drain(ctx context.Context, v *view, p *producer, f *fleet) error {
	look := time.NewTicker(100 * time.Millisecond)
	defer look.Stop()
	for {
		arrived, gather := c.arrived(ctx, p, f), gatherTime
		if arrived {
			gather = 0 // no further batch will follow
		}
		if !c.Replay {
			v.look(ctx, p, f, gather)
		}
		if arrived {
			return nil
		}
		if err := f.died(); err != nil {
			return err
		}
		select {
		case <-look.C:
		case <-ctx.Done():
			return fmt.Errorf("some records were still not delivered after %s; see the gateway's log output in %s", drainTimeout, f.dir)
		}
	}
}

// arrived tells whether the log has every line and the sinks have every batch.
func (c Config) arrived(ctx context.Context, p *producer, f *fleet) bool {
	status, err := f.status(ctx)
	if err != nil {
		return false
	}
	var taken, cut int64
	for _, lane := range status.Lanes {
		if lane.Batches.Active > 0 {
			return false
		}
		for _, q := range lane.Partitions {
			if q.Topic == topic {
				taken += max(q.Next, 0)
			}
		}
	}
	if taken != p.confirmed() {
		return false
	}
	// The log has every line, and every cut batch is delivered. Check that every line is cut.
	for _, lane := range status.Lanes {
		for before := uint64(0); ; {
			page, err := f.batches(ctx, lane.Lane, before, 1000)
			if err != nil {
				return false
			}
			for _, b := range page.Batches {
				cut += producedIn(b)
			}
			if page.Next == nil {
				break
			}
			before = *page.Next
		}
	}
	return cut == taken
}
