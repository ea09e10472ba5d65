package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"forebay/gateway/internal/server/admin"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/sinks"
)

// awaitProblem waits until the status has a problem of this kind with all these words.
func (r *running) awaitProblem(kind string, words ...string) {
	r.t.Helper()
	var node admin.Reporter = r.API
	if r.config.Cluster != nil {
		node = r.inCluster()
	}
	var found []api.Finding
	await.That(r.t, fmt.Sprintf("a problem %s with %q", kind, words), func() bool {
		found = admin.FullStatus(r.t.Context(), node).Problems
		return slices.ContainsFunc(found, func(f api.Finding) bool {
			return f.Kind == kind && !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(f.Text, w) })
		})
	}, func() string { return fmt.Sprintf("%+v", found) })
}

func (r *running) topicsRead() (topics []string) {
	for _, p := range r.lane0().Partitions {
		topics = append(topics, p.Topic)
	}
	return topics
}

// A sink hangs in its attempt, and holds up a reload that also changes the topics.
func TestTheCommonTopicsAreReadWhileTheSinksChange(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ before, after string }{
		"a wider pattern":     {`topicsPattern = "kept"`, `topicsPattern = "kept|new"`},
		"another exclusion":   {"topicsPattern = \".*\"\ntopicsExclude = [\"new\"]", "topicsPattern = \".*\"\ntopicsExclude = [\"old\"]"},
		"a pattern for names": {`topics = ["kept", "old"]`, `topicsPattern = "kept|new"`},
		"names for a pattern": {`topicsPattern = "kept|old"`, `topics = ["kept", "new"]`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBroker(t, 1, "kept", "old", "new")
			p := reloadablePlace(t, b)
			var busy atomic.Bool
			release := make(chan struct{})
			p.with(&fakeSink{name: "slow", deliver: func(ctx context.Context, _ record.Batch) error {
				busy.Store(true)
				select {
				case <-release:
				case <-ctx.Done():
				}
				return ctx.Err()
			}})
			p.sinks += "[sinks.slow]\ntimeout = \"1h\"\n[sinks.slow.stdout]\n"
			p.kafka = `topicsPattern = "kept"`
			r := p.up()
			p.kafka = ""
			p.save("topics = []", c.before)
			r.reload()
			b.produce("kept", 0, "first")
			await.That(t, "the slow sink's attempt", busy.Load)

			b.produce("new", 0, "third")
			p.save("topics = []", c.after, `timeout = "1h"`, `timeout = "2h"`)
			_, before := r.view()
			reloaded := make(chan error, 1)
			go func() {
				_, err := r.Reload(t.Context(), "ada", false)
				reloaded <- err
			}()
			await.That(t, "the intake to be narrowed", func() bool { _, now := r.view(); return now != before })
			b.produce("kept", 0, "second")
			r.awaitDelivered("files", 2)
			r.awaitProblem("intake", "ingestion is limited", "slow")
			if got := r.topicsRead(); !slices.Equal(got, []string{"kept"}) {
				t.Errorf("the topics %q are read", got)
			}
			close(release)
			if err := <-reloaded; err != nil {
				t.Fatal(err)
			}
			r.awaitDelivered("files", 3)
			await.That(t, "the problem to end", func() bool { return r.lane0().Intake.Problem == "" }, func() string { return fmt.Sprintf("%+v", r.lane0()) })
			r.stop()
			p.wantValues("files", []string{"first", "second", "third"})
		})
	}
}

// No topic is common to both selections, and the claim of an added sink keeps failing.
func TestAnIntakeThatWaitsForASinkSaysWhy(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks", "orders")
	p := reloadablePlace(t, b, "clicks")
	var opened atomic.Int32
	p.with(&fakeSink{name: "ahead", open: func(context.Context, sinks.Identity) error {
		if opened.Add(1) == 1 {
			return nil // the reload's own check
		}
		return sinks.Permanent(sinks.ErrAhead)
	}})
	r := p.up()
	p.topics = []string{"orders"}
	p.save("[sinks.files]", "[sinks.ahead.stdout]\n[sinks.files]")
	if _, err := r.tryReload(); err != nil {
		t.Fatal(err)
	}
	r.awaitProblem("intake", "ingestion is limited", "sink ahead", sinks.ErrAhead.Error())
	r.awaitProblem("sinkFailed", sinks.ErrAhead.Error())

	p.save()
	r.reload()
	b.produce("orders", 0, "order")
	r.awaitDelivered("files", 1)
	if problem := r.lane0().Intake.Problem; problem != "" {
		t.Errorf("without the sink the problem is %q", problem)
	}
}
