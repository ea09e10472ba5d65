package httpclient

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"

	"forebay/internal/base/retry"
)

const (
	// maxPause bounds what Retry-After can demand.
	maxPause = time.Hour
	// quietPause is the longest that is spent within an attempt. A longer one shows as an error.
	quietPause = 10 * time.Second
)

// IsBusy tells whether a status means that the same request may succeed in a moment.
func IsBusy(status int) bool {
	return status == http.StatusRequestTimeout || status == http.StatusTooManyRequests || status/100 == 5
}

// Backoff sleeps after the n-th failed try. Each wait is three times the last, less up to a
// quarter at random, so that lanes do not come back together.
func Backoff(ctx context.Context, first time.Duration, n int) error {
	waits := retry.Schedule{Initial: first, Max: quietPause, Multiplier: 3, Jitter: 0.25}
	return retry.Sleep(ctx, waits.Delay(n))
}

// ErrPaused means that a request was not sent, because the server has asked for a long pause.
var ErrPaused = errors.New("the server requested a pause with Retry-After")

// Pause holds requests back for as long as Retry-After has demanded, also across attempts.
type Pause struct {
	mu    sync.Mutex
	until time.Time
	cause error
}

// ByRetryAfter extends the pause as a response demands. cause describes that response.
func (p *Pause) ByRetryAfter(header http.Header, cause error) {
	until := time.Now().Add(retryAfter(header))
	p.mu.Lock()
	defer p.mu.Unlock()
	if until.After(p.until) {
		p.until, p.cause = until, cause
	}
}

// Wait sleeps through a short pause, and returns [ErrPaused] for a long one.
func (p *Pause) Wait(ctx context.Context) error {
	p.mu.Lock()
	until, cause := p.until, p.cause
	p.mu.Unlock()
	wait := time.Until(until)
	switch {
	case wait <= 0:
		return nil
	case wait > quietPause:
		// The cause is not wrapped, because it says nothing about this request.
		return fmt.Errorf("not sending requests until %s: %w: %s", until.UTC().Format(time.RFC3339), ErrPaused, cause.Error())
	}
	return retry.Sleep(ctx, wait)
}

// retryAfter reads seconds or a date (RFC 9110, section 10.2.3).
func retryAfter(header http.Header) time.Duration {
	text := header.Get("Retry-After")
	if seconds, err := strconv.ParseFloat(text, 64); err == nil && seconds > 0 {
		return time.Duration(min(seconds, maxPause.Seconds()) * float64(time.Second))
	}
	if at, err := http.ParseTime(text); err == nil {
		return min(time.Until(at), maxPause)
	}
	return 0
}
