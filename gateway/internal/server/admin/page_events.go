package admin

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"forebay/internal/api"
)

// eventType is the content type of server-sent events. Their data is JSON, and may quote a record.
const eventType = "text/event-stream"

const (
	// maxStreams bounds the open event streams. They also take at most a quarter of a Gate.
	maxStreams = 64
	// streamLife ends a stream, so that the token of its viewer is checked again.
	streamLife = time.Minute
	// eventWait is how long an update may take to come, and how long a viewer may take to read it.
	eventWait = 10 * time.Second
)

// eventStreams serves the updates of the page. A Gate never evicts a connection that is being
// answered, so only some viewers get an open stream. The others get one event, and ask again.
type eventStreams struct {
	page PageUpdates
	open atomic.Int64
}

// ServeHTTP implements http.Handler.
func (s *eventStreams) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	stays := s.open.Add(1) <= streamsAllowed(r) && r.Method != http.MethodHead
	if stays {
		defer s.open.Add(-1)
	} else {
		s.open.Add(-1)
	}
	number, update, err := s.next(r.Context(), 0)
	if err != nil {
		answer(w, http.StatusServiceUnavailable, api.Problem{Error: "the node cannot report its state: " + api.OneLine(err)})
		return
	}
	w.Header().Set("Content-Type", eventType)
	w.Header().Set("X-Accel-Buffering", "no") // nginx would hold the events back
	out := http.NewResponseController(w)
	defer unblockAtStop(s.page.Stopped(), out)()
	for began := time.Now(); err == nil; number, update, err = s.next(r.Context(), number) {
		_ = out.SetWriteDeadline(time.Now().Add(eventWait)) // replaces the server's WriteTimeout
		select {
		case <-s.page.Stopped(): // the line above may have undone the deadline of unblockAtStop
			return
		default:
		}
		if _, err := w.Write(slices.Concat([]byte("retry: 1000\ndata: "), update, []byte("\n\n"))); err != nil {
			return
		}
		if out.Flush() != nil || !stays || time.Since(began) > streamLife {
			return
		}
	}
}

func (s *eventStreams) next(ctx context.Context, after uint64) (uint64, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, eventWait)
	defer cancel()
	return s.page.Next(ctx, after)
}

// unblockAtStop ends a write to a viewer who does not read, when the node stops. The handler must
// call end before it returns.
func unblockAtStop(stopped <-chan struct{}, out *http.ResponseController) (end func()) {
	return atStop(stopped, func() { _ = out.SetWriteDeadline(time.Now()) })
}

// atStop calls do when the node stops, but not after end has returned.
func atStop(stopped <-chan struct{}, do func()) (end func()) {
	var watching sync.WaitGroup
	ended := make(chan struct{})
	watching.Go(func() {
		select {
		case <-stopped:
			do()
		case <-ended:
		}
	})
	return func() {
		close(ended)
		watching.Wait()
	}
}

func streamsAllowed(r *http.Request) int64 {
	if conn, ok := r.Context().Value(connKey{}).(*gatedConn); ok {
		return int64(min(conn.gate.limit/4, maxStreams))
	}
	return maxStreams
}
