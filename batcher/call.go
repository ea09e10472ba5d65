package batcher

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"
)

// overdue is how long a call into a sink may outlast its context before that is logged.
const overdue = 10 * time.Second

// callWithTimeout is call with the sink's timeout, for calls that do not use the log.
func (w *worker) callWithTimeout(
	ctx context.Context, what string, f func(context.Context) error,
) error {
	limited, cancel := context.WithTimeout(ctx, w.cfg.Timeout)
	defer cancel()
	return w.call(ctx, limited, what, nil, f)
}

// call runs the sink's code with limited, a child of ctx that ends at the timeout. It waits for f
// however long that takes, because a sink must not be closed or retried during a call. For
// logPanicked see catchPanic.
func (w *worker) call(
	ctx, limited context.Context, what string, logPanicked *bool, f func(context.Context) error,
) (err error) {
	w.calling.Add(1)
	defer w.calling.Add(-1)
	defer w.logIfOverdue(limited, what)()
	defer func() {
		timedOut := ctx.Err() == nil && errors.Is(context.Cause(limited), context.DeadlineExceeded)
		if err != nil && timedOut {
			err = fmt.Errorf("timed out after %v: %w", w.cfg.Timeout, err)
			if what == "deliver" && w.gather.on() {
				err = fmt.Errorf("%w; if the gathered run is too large to deliver in that time, raise sinks.%s.timeout (lowering gather.bytes affects only later runs)", err, w.cfg.Name)
			}
		}
	}()
	defer catchPanic(&err, logPanicked)
	return f(limited)
}

// catchPanic turns a panic into a *PanicError. It must be deferred. If *logPanicked is set, the
// panic came from the log's code and goes on, because the log's invariants are broken.
func catchPanic(err *error, logPanicked *bool) {
	p := recover()
	if p == nil {
		return
	}
	if logPanicked != nil && *logPanicked {
		panic(p)
	}
	stack := debug.Stack()
	if passed, ok := p.(interface{ Stack() []byte }); ok { // from another goroutine of the sink
		stack = passed.Stack()
	}
	*err = &PanicError{Value: p, Stack: stack}
}

// logIfOverdue logs a call that is still running long after ctx has ended. The caller runs the
// result when the call returns.
func (w *worker) logIfOverdue(ctx context.Context, what string) (returned func()) {
	back, over := make(chan struct{}), make(chan struct{})
	unwatch := context.AfterFunc(ctx, func() {
		defer close(over)
		t := time.NewTimer(overdue)
		defer t.Stop()
		select {
		case <-back:
		case <-t.C:
			w.logger.Error("a call to the sink has not returned although it timed out or was canceled; only restarting the node can stop it", "call", what)
		}
	})
	return func() {
		close(back)
		if !unwatch() {
			<-over
		}
	}
}
