package apiclient

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"forebay/internal/api"
	"forebay/internal/base/retry"
)

const (
	// pollInterval is how often a waiting client asks.
	pollInterval = 250 * time.Millisecond
	// repeatInterval is how often it reports figures that have changed within one stage.
	repeatInterval = 5 * time.Second
	// levelWithin is how many entries a node may lack in a lane and still count as caught up.
	// Under load some entries are always in transit.
	levelWithin = 100
)

// ErrWaitEnded reports that the context of a wait ended. The cluster goes on with its change.
var ErrWaitEnded = errors.New("stopped waiting; the operation continues in the background")

// Goal is a state of the cluster to wait for. The zero value only waits until the node knows
// the members.
type Goal struct {
	// In is a node that must have caught up, and must vote in every lane.
	In string
	// Out is a node that must have left.
	Out string
	// AllWell asks the same of every member as In does. No member may be leaving or have a
	// problem, and every lane must have a leader.
	AllWell bool
}

// remaining describes the next thing that must happen. The stage is "" once the goal is reached.
// The figures may change while the stage stays the same.
func (g Goal) remaining(c api.Cluster) (stage, figures string) {
	if len(c.Members) == 0 {
		return "the node has not yet learned the cluster's membership", ""
	}
	if g.In != "" {
		m, err := c.Member(g.In)
		if err != nil {
			return err.Error(), ""
		}
		if stage, figures := joining(m, c.Lanes); stage != "" {
			return stage, figures
		}
	}
	for _, m := range c.Members {
		if m.Node == g.Out || (g.AllWell && !m.Wanted) {
			return m.Node + " is leaving", problemsWith(c, m.Node)
		}
		if !g.AllWell {
			continue
		}
		if stage, figures := joining(m, c.Lanes); stage != "" {
			return stage, figures
		}
		if m.Problem != "" {
			return m.Node + ": " + m.Problem, ""
		}
	}
	for lane := range c.Lanes {
		if g.AllWell && c.Leader(lane) == "" {
			return fmt.Sprintf("lane %d has no leader", lane), ""
		}
	}
	return "", ""
}

// problemsWith returns the cluster's problems about a node, each after "; ". They tell why a
// leaving node has to stay for now.
func problemsWith(c api.Cluster, node string) string {
	words := ""
	for _, problem := range c.ProblemsBeginningWith(node) {
		words += "; " + problem
	}
	return words
}

// joining describes what a member still lacks. The stage is "" for a full member.
func joining(m api.Member, lanes uint32) (stage, figures string) {
	if !m.Reachable {
		return fmt.Sprintf("%s is not responding at %s; start the node there, or check its log output", m.Node, m.Address), ""
	}
	for _, l := range m.Closed() {
		return fmt.Sprintf("lane %[2]d is not open on %[1]s: %[3]s", m.Node, l.Lane, l.Closed), ""
	}
	votes, behind, level := m.Votes(), uint64(0), true
	for _, l := range m.Lanes {
		behind += l.Behind
		level = level && l.Behind <= levelWithin
	}
	if votes >= int(lanes) && level {
		return "", ""
	}
	unit := "lanes"
	if lanes == 1 {
		unit = "lane"
	}
	stage = fmt.Sprintf("%s is catching up: it is a voter in %d of %d %s", m.Node, votes, lanes, unit)
	return stage, fmt.Sprintf(", with %d log entries remaining", behind)
}

// Await polls the cluster until the goal is reached. It calls report when the stage changes.
// It goes on waiting while the node does not answer. If ctx ends, it returns ErrWaitEnded.
func (c *Client) Await(ctx context.Context, goal Goal, report func(progress string)) (api.Cluster, error) {
	var (
		lastStage, lastFigures string
		reportedAt             time.Time
	)
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		cluster, err := c.Cluster(ctx)
		stage, figures := goal.remaining(cluster)
		var refused *AnswerError
		switch {
		case ctx.Err() != nil:
			return cluster, ErrWaitEnded
		case errors.Is(err, ErrTarget), errors.As(err, &refused) && refused.Status != http.StatusServiceUnavailable:
			return cluster, err
		case err != nil:
			stage, figures = err.Error(), ""
		case stage == "":
			return cluster, nil
		case cluster.Outside && len(cluster.Problems) > 0: // the first says why it is outside
			stage += "; " + cluster.Problems[0]
		}
		if stage != lastStage || (figures != lastFigures && time.Since(reportedAt) >= repeatInterval) {
			report(stage + figures)
			lastStage, lastFigures, reportedAt = stage, figures, time.Now()
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

// Wait says what ChangeAndAwait waits for, and whom it tells.
type Wait struct {
	Goal Goal
	// Progress is called as Await calls report.
	Progress func(progress string)
	// Accepted gets the answer to the change, before the wait for Goal begins. That wait may last
	// until someone acts on the answer's warning.
	Accepted func(api.Change)
}

// ChangeAndAwait makes a change, and waits until the cluster has reached the goal. If the change
// is made but the wait fails, the error says what was done.
func (c *Client) ChangeAndAwait(ctx context.Context, change func() (api.Change, error), w Wait) (api.Change, error) {
	done, err := c.retryChange(ctx, change, w.Progress)
	if err != nil {
		return done, err
	}
	w.Accepted(done)
	if _, err := c.Await(ctx, w.Goal, w.Progress); err != nil {
		return done, fmt.Errorf("%s, but the change could not be confirmed as complete: %w", done.Did, err)
	}
	return done, nil
}

// retryChange makes a change, and waits out a node's start or an election. It repeats the change
// only after a 503, because that answer means that nothing was changed.
func (c *Client) retryChange(ctx context.Context, change func() (api.Change, error), report func(progress string)) (api.Change, error) {
	for {
		if _, err := c.Await(ctx, Goal{}, report); err != nil {
			return api.Change{}, err
		}
		done, err := change()
		var refused *AnswerError
		again := errors.As(err, &refused) && refused.Status == http.StatusServiceUnavailable
		if !again || retry.Sleep(ctx, pollInterval) != nil {
			return done, err
		}
	}
}
