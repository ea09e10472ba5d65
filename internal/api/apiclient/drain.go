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

// Drain takes one step of a drain, or undoes it.
func (c *Client) Drain(ctx context.Context, order api.DrainOrder) (api.Drain, error) {
	return call[api.Drain](ctx, c, http.MethodPost, "/api/v1/drain", order)
}

// DrainAndAwait holds the intake, and returns when the gateway is drained or the drain has
// obstacles. Once the intake is held, it waits through restarts and elections. It calls report
// every few seconds. If ctx ends, the error matches ErrWaitEnded.
func (c *Client) DrainAndAwait(ctx context.Context, report func(api.Drain)) (api.Drain, error) {
	now, err := c.Drain(ctx, api.DrainOrder{})
	var reportedAt time.Time
	for err == nil && !now.Drained {
		if time.Since(reportedAt) >= repeatInterval && len(now.Obstacles) == 0 {
			report(now)
			reportedAt = time.Now()
		}
		_ = retry.Sleep(ctx, pollInterval) // the request reports an ended ctx
		before := now
		now, err = c.Drain(ctx, api.DrainOrder{Continue: true})
		switch {
		case ctx.Err() == nil && passing(err):
			now = before
			now.Delays, now.Obstacles, err = []string{err.Error()}, nil, nil
		case len(now.Obstacles) > 0 && len(before.Obstacles) > 0:
			// One sight is not enough: a sink that was just resumed still shows its old state.
			return now, nil
		}
	}
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("%w. Run `forebay drain` to wait for the drain again, or `forebay drain --undo` to resume ingestion", ErrWaitEnded)
	}
	return now, err
}

// passing tells whether an error is that of a restart or an election.
func passing(err error) bool {
	refused, answered := errors.AsType[*AnswerError](err)
	return errors.Is(err, ErrUnavailable) || (answered && refused.Status == http.StatusServiceUnavailable)
}
