package auth

import (
	"context"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func hang(ctx context.Context) (int, time.Time, error) {
	<-ctx.Done()
	return 0, time.Time{}, ctx.Err()
}

func TestATokenServesHalfOfItsLifeAndThroughAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Cache[int]
		for hour, step := range []struct {
			outage error
			want   int
		}{{nil, 100}, {nil, 100}, {nil, 102}, {io.EOF, 102}, {io.EOF, 102}, {io.EOF, 102}, {io.EOF, 0}, {nil, 107}} {
			fetches := 0
			for range 3 {
				got, err := c.Get(t.Context(), func(context.Context) (int, time.Time, error) {
					fetches++
					return 100 + hour, time.Now().Add(4 * time.Hour), step.outage
				})
				if got != step.want || (err != nil) != (got == 0) || fetches > 1 {
					t.Errorf("hour %d: got %d, %v by %d fetches; want %d", hour, got, err, fetches, step.want)
				}
			}
			<-time.After(time.Hour)
		}
	})
}

func TestAHangingRenewalFailsNoCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Cache[int]
		c.Set(1, time.Now().Add(time.Hour))
		c.MarkStale()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var callers sync.WaitGroup
		for range 3 {
			callers.Go(func() {
				if got, err := c.Get(ctx, hang); got != 1 || err != nil || ctx.Err() != nil {
					t.Errorf("got %d, %v, and the context has %v", got, err, ctx.Err())
				}
			})
		}
		callers.Wait()
	})
}

func TestACallerThatGivesUpFailsNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Cache[int]
		c.Set(1, time.Time{})
		c.Forget()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		go func() { _, _ = c.Get(ctx, hang) }()
		synctest.Wait()
		got, err := c.Get(t.Context(), func(context.Context) (int, time.Time, error) { return 2, time.Time{}, nil })
		if got != 2 || err != nil {
			t.Errorf("got %d, %v", got, err)
		}
	})
}
