package sinks

import (
	"context"
	"fmt"
)

// Stubborn runs calls that cannot be interrupted, such as an fsync on a disk that hangs. When the
// context is canceled, Stubborn abandons the call so that the caller can return.
//
// At most one call is abandoned at any time. The next call waits for the abandoned call to finish,
// so a delayed write never interleaves with later work. The zero value is ready to use. A Stubborn
// is not safe for concurrent use.
type Stubborn struct {
	// abandoned is closed when the abandoned call has ended. It is nil if there is none.
	abandoned chan struct{}
}

// Do runs op in a separate goroutine and returns its error. If ctx is canceled first, Do returns an
// error that wraps the context's cause while op continues to run, so op must have exclusive use of
// all data that it accesses. Do does not start op if ctx is already canceled.
func (s *Stubborn) Do(ctx context.Context, op func() error) error {
	if err := s.Wait(ctx); err != nil {
		return err
	}
	done := make(chan struct{})
	var err error
	go func() {
		defer close(done)
		err = op()
	}()
	select {
	case <-done:
		return err
	case <-ctx.Done():
		s.abandoned = done
		return fmt.Errorf("the destination did not respond: %w", context.Cause(ctx))
	}
}

// Wait waits for the abandoned call to finish, if there is one, and discards its result. It returns
// an error if ctx is canceled.
func (s *Stubborn) Wait(ctx context.Context) error {
	if s.abandoned != nil {
		select {
		case <-s.abandoned:
			s.abandoned = nil
		case <-ctx.Done():
			return fmt.Errorf("the destination has still not responded to an earlier call: %w", context.Cause(ctx))
		}
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return nil
}

// Hung reports whether an abandoned call is still running.
func (s *Stubborn) Hung() bool {
	if s.abandoned == nil {
		return false
	}
	select {
	case <-s.abandoned:
		s.abandoned = nil
		return false
	default:
		return true
	}
}
