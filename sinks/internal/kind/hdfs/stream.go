package hdfs

import (
	"cmp"
	"context"
	"io"
	"sync"
)

// stream joins the parts of an upload, in order, into the body of one request. APPEND would not
// do: it cannot ask for a sync, and a repeated one doubles its bytes.
type stream struct {
	body *io.PipeWriter
	// done is closed when the request has ended, with err as its result.
	done chan struct{}
	err  error

	mu sync.Mutex
	// sent holds a channel for each part, which is closed when the part is in the body.
	sent map[int]chan struct{}
}

// startStream runs request, which must end with ctx.
func startStream(ctx context.Context, request func(payload) error) *stream {
	from, to := io.Pipe()
	s := &stream{body: to, done: make(chan struct{}), sent: map[int]chan struct{}{}}
	close(s.whenSent(0))
	go func() {
		defer close(s.done)
		// The transport does not return while it waits for more of the body.
		defer context.AfterFunc(ctx, func() { _ = from.Close() })()
		s.err = request(payload{largeChunks{from}, -1})
		_ = from.Close()
	}()
	return s
}

func (s *stream) whenSent(number int) chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sent[number] == nil {
		s.sent[number] = make(chan struct{})
	}
	return s.sent[number]
}

// put adds a part after its predecessor. Each number comes once.
func (s *stream) put(number int, content []byte) error {
	select {
	case <-s.whenSent(number - 1):
		if _, err := s.body.Write(content); err == nil {
			close(s.whenSent(number))
			return nil
		}
		<-s.done
	case <-s.done:
	}
	return cmp.Or(s.err, errBrokeOff)
}

// finish ends the body, and waits until the file is closed.
func (s *stream) finish() error {
	_ = s.body.Close()
	<-s.done
	return s.err
}

// chunkBytes saves system calls: the transport makes three for each chunk, by default of 32 KiB.
const chunkBytes = 256 << 10

type largeChunks struct{ io.Reader }

func (c largeChunks) WriteTo(w io.Writer) (int64, error) {
	return io.CopyBuffer(w, c.Reader, make([]byte, chunkBytes))
}
