package audit

import (
	"context"
	"errors"
	"fmt"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/base/retry"
	"forebay/internal/storage/datadir"
)

const (
	// startWait is how long a running node is given to create its log and to register its sinks.
	startWait = 30 * time.Second
	// launchWait is how long a process that was launched together with the audit is given to lock the data
	// directory.
	launchWait     = 2 * time.Second
	startPollEvery = 100 * time.Millisecond
)

// AwaitStart waits while the node is starting for the first time, or with a new sink, because its log
// would not describe the sinks yet. sink selects one sink, or all if it is "". If AwaitStart has to wait, it
// calls notify once with the reason. It leaves all other problems of the log to the audit.
func AwaitStart(ctx context.Context, file *config.File, sink string, notify func(string)) error {
	c := &Config{File: file, Sink: sink}
	began, hasNotified := time.Now(), false
	for {
		reason, deadline := c.startObstacle(began)
		left := time.Until(deadline)
		if reason == "" || (left <= 0 && reason != reasonNoLog) {
			return nil
		}
		if left <= 0 {
			return fmt.Errorf("cannot audit, because the node has not created its log within %v. "+
				"A new cluster waits for all of its nodes, so run `forebay status` to see what is missing", startWait)
		}
		if !hasNotified && reason != reasonNoProcess {
			hasNotified = true
			notify(fmt.Sprintf("waiting up to %v for the node to start: %s", left.Round(time.Second), reason))
		}
		if retry.Sleep(ctx, startPollEvery) != nil {
			return context.Cause(ctx)
		}
	}
}

const (
	reasonNoProcess = "it is not running"
	reasonNoLog     = "it has not created its log yet"
)

// startObstacle returns what the node has yet to do, or "", and the time at which to stop waiting for that.
func (c *Config) startObstacle(began time.Time) (reason string, deadline time.Time) {
	started, isRunning := datadir.HeldSince(c.File.Node.DataDir)
	views, err := c.openViews()
	switch hasNoLog := errors.Is(err, waltool.ErrNoLog); {
	case hasNoLog && isRunning:
		return reasonNoLog, began.Add(startWait)
	case hasNoLog:
		return reasonNoProcess, began.Add(launchWait)
	case !isRunning:
		return "", began
	}
	for k, v := range views {
		for _, sink := range c.sinkNames() {
			// A node that has run for longer is not about to add the sink: the file may not have been reloaded.
			if _, known := v.Sink(sink); !known {
				return fmt.Sprintf("the leader of lane %d has not opened sink %s yet", k, sink), earlier(started, began).Add(startWait)
			}
		}
	}
	return "", began
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}
