// Package listen binds a network address, waiting for a previous process to release it if
// necessary, and serves HTTP on it.
package listen

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"syscall"
	"time"

	"forebay/internal/base/retry"
	"forebay/internal/storage/datadir"
)

// On listens on address, and waits up to limit if that is in use. It calls notify once, when
// the wait begins. key names the setting, for errors.
func On(ctx context.Context, key, address string, limit time.Duration, notify func()) (net.Listener, error) {
	deadline := time.Now().Add(limit)
	notify = sync.OnceFunc(notify)
	for {
		l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", address)
		switch {
		case err == nil:
			return l, nil
		case ctx.Err() != nil: // stopped during the name lookup
			return nil, context.Cause(ctx)
		case !errors.Is(err, syscall.EADDRINUSE):
			return nil, fmt.Errorf("listening on %s: %w", key, err)
		case !time.Now().Before(deadline):
			return nil, fmt.Errorf("cannot listen on %s %s: %w; stop that process (another node may already be running), or configure a different address", key, address, datadir.ErrInUse)
		}
		notify()
		if retry.Sleep(ctx, 100*time.Millisecond) != nil {
			return nil, context.Cause(ctx)
		}
	}
}

// ShutdownTimeout bounds the wait for running requests when a server goes down.
const ShutdownTimeout = 2 * time.Second

// Serve runs a server until stop is called. If the server ends sooner, failed gets the reason.
func Serve(server *http.Server, listener net.Listener, failed func(error)) (stop func()) {
	var serving sync.WaitGroup
	serving.Go(func() {
		var err error
		if server.TLSConfig != nil {
			err = server.ServeTLS(listener, "", "")
		} else {
			err = server.Serve(listener)
		}
		if !errors.Is(err, http.ErrServerClosed) {
			failed(err)
		}
	})
	return func() {
		ctx, cancel := context.WithTimeout(context.Background(), ShutdownTimeout)
		defer cancel()
		if err := server.Shutdown(ctx); err != nil {
			_ = server.Close()
		}
		serving.Wait()
	}
}
