package awake_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/base/awake"
	"forebay/internal/test/paused"
)

func TestATimeoutIsExactWhileTheProcessRuns(t *testing.T) {
	for _, limit := range []time.Duration{0, time.Millisecond, 1234 * time.Millisecond, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			ctx, cancel := awake.WithTimeout(t.Context(), limit)
			defer cancel()
			<-ctx.Done()
			if took := time.Since(began); took != limit || !errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
				t.Errorf("a timeout of %s ended after %s, with %v", limit, took, context.Cause(ctx))
			}
		})
	}
}

func TestAStoppedTimerDoesNotFire(t *testing.T) {
	for _, after := range []time.Duration{0, 100 * time.Millisecond, 999 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			timer := awake.AfterFunc(time.Second, func() { t.Errorf("it fired, although it was stopped after %s", after) })
			time.Sleep(after)
			timer.Stop()
			time.Sleep(time.Hour)
		})
	}
}

func TestATimeoutLeavesOutPausesAndStillEnds(t *testing.T) {
	if !paused.InChild(t) {
		return
	}
	ctx, cancel := awake.WithTimeout(t.Context(), time.Second)
	defer cancel()
	paused.Starve(t)
	if ctx.Err() != nil {
		t.Fatal("the pauses were counted")
	}
	<-ctx.Done()
}
