package validate

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"forebay/internal/base/preflight"
	"forebay/internal/record"
)

// checks runs checks side by side under one deadline, and keeps their results in the order in
// which the checks were started.
type checks struct {
	// ctx ends shortly before the limit, so that a check can still say which server hangs.
	ctx    context.Context //nolint:containedctx // all checks share it
	cancel context.CancelFunc
	// limit is the time for all checks, and ends at deadline.
	limit    time.Duration
	deadline time.Time
	running  sync.WaitGroup

	mu  sync.Mutex
	all []*check
}

// check holds the results for one table of the configuration.
type check struct {
	key string
	// awaited is the subject of a check that is still running, or "".
	awaited string
	results []preflight.Result
}

func newChecks(ctx context.Context, limit time.Duration) *checks {
	c := &checks{limit: limit, deadline: time.Now().Add(limit)}
	c.ctx, c.cancel = context.WithTimeout(ctx, limit-limit/13)
	return c
}

// add returns the report of a check that the caller runs.
func (c *checks) add(key string) preflight.Report { return c.reportOf(c.register(key, "")) }

// start runs a check. subject names it if it never returns; if it is "", that is no failure.
func (c *checks) start(key, subject string, run func(context.Context, preflight.Report)) {
	own := c.register(key, subject)
	c.running.Go(func() {
		run(c.ctx, blamingSilence(c.ctx, c.reportOf(own)))
		c.mu.Lock()
		defer c.mu.Unlock()
		own.awaited = ""
	})
}

func (c *checks) register(key, awaited string) *check {
	c.mu.Lock()
	defer c.mu.Unlock()
	own := &check{key: key, awaited: awaited}
	c.all = append(c.all, own)
	return own
}

func (c *checks) reportOf(own *check) preflight.Report {
	return func(r preflight.Result) {
		c.mu.Lock()
		defer c.mu.Unlock()
		own.results = append(own.results, r)
	}
}

// blamingSilence rewords the problems that come once ctx has ended. Each library has its own words
// for that, and most advise on something else.
func blamingSilence(ctx context.Context, report preflight.Report) preflight.Report {
	deadline, _ := ctx.Deadline()
	text := silence(time.Until(deadline))
	return func(r preflight.Result) {
		// A connection's own deadline may pass just before ctx ends.
		if !time.Now().Before(deadline) && (r.Status == preflight.Failed || r.Status == preflight.Warning) {
			r.Message = text
		}
		report(r)
	}
}

func silence(within time.Duration) string {
	return fmt.Sprintf("no response within %v: check the address, the port and the firewall, and that the server is running", within.Round(time.Second))
}

// wait returns the findings. It abandons the checks that outlast the limit, as on a hanging disk.
func (c *checks) wait(scrub func(string) string) (findings []Finding) {
	defer c.cancel()
	done := make(chan struct{})
	go func() {
		c.running.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(time.Until(c.deadline)):
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, own := range c.all {
		for _, r := range own.results {
			message := strings.ReplaceAll(record.Reveal(r.Message), "\n", "; ")
			findings = append(findings, Finding{r.Status, own.key, scrub(r.Subject), scrub(message)})
		}
		if own.awaited != "" {
			message := fmt.Sprintf("the check timed out after %v: a disk or a server is not responding", c.limit.Round(time.Second))
			findings = append(findings, Finding{preflight.Failed, own.key, own.awaited, message})
		}
	}
	return findings
}

// within returns a context that ends after a share of the time that ctx has left.
func within(ctx context.Context, share float64) (context.Context, context.CancelFunc) {
	deadline, _ := ctx.Deadline()
	return context.WithTimeout(ctx, time.Duration(share*float64(time.Until(deadline))))
}
