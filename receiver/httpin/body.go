package httpin

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zlib"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/sync/semaphore"
)

const (
	// MaxBodyBytes is the highest limit that a receiver can have for a body.
	MaxBodyBytes = 64 << 20
	// firstBuffer is what a body may take of the budget before any of it has arrived. The buffer
	// then grows by the factor growth.
	firstBuffer = 16 << 10
	growth      = 8
	// memoryWait bounds a wait for the budget. Bodies that hold a share and wait for more could
	// otherwise wait for each other.
	memoryWait = 2 * time.Second
	// unpackers is how many bodies are decompressed at a time.
	unpackers = 2
	// maxWindow is the largest window of zstd in HTTP (RFC 9659).
	maxWindow = 8 << 20
)

// Memory is the budget for the bodies of all receivers of a node.
type Memory struct {
	bytes     *semaphore.Weighted
	size      int64
	unpackers chan *unpacker
}

// NewMemory returns a budget of that many bytes. A body that needs more takes all of it.
func NewMemory(size int64) *Memory {
	m := &Memory{bytes: semaphore.NewWeighted(size), size: size, unpackers: make(chan *unpacker, unpackers)}
	for range unpackers {
		m.unpackers <- &unpacker{}
	}
	return m
}

// share is what one request holds of the budget.
type share struct {
	of   *Memory
	held int64
	// received is the body as it has arrived, or nil before that.
	received []byte
}

func (s *share) take(ctx context.Context, n int64) *refusal {
	if n = min(n, s.of.size-s.held); n <= 0 {
		return nil
	}
	if !s.of.bytes.TryAcquire(n) {
		ctx, cancel := context.WithTimeout(ctx, memoryWait)
		defer cancel()
		if s.of.bytes.Acquire(ctx, n) != nil {
			return refuse(http.StatusTooManyRequests, "the node has reached the limit that node.memory allows for request bodies: send fewer concurrent requests")
		}
	}
	s.held += n
	return nil
}

func (s *share) release() { s.of.bytes.Release(s.held) }

// errTooLarge ends a read that goes beyond its limit.
var errTooLarge = errors.New("too large")

// readAll reads at most limit bytes, and takes the memory as they arrive.
func (s *share) readAll(ctx context.Context, r io.Reader, limit int64) ([]byte, error) {
	var b []byte
	for {
		if len(b) == cap(b) {
			// One byte beyond the limit tells a body that is too large from one that just fits.
			size := min(max(growth*int64(cap(b)), firstBuffer), int64(cap(b))+maxWindow, limit+1)
			if refused := s.take(ctx, size-int64(cap(b))); refused != nil {
				return nil, refused
			}
			b = append(make([]byte, 0, size), b...)
		}
		n, err := r.Read(b[len(b):cap(b)])
		switch b = b[:len(b)+n]; {
		case int64(len(b)) > limit:
			return nil, errTooLarge
		case err == io.EOF:
			return b, nil
		case err != nil:
			return nil, err
		}
	}
}

// body returns the decompressed body of a request.
func (s *share) body(r *http.Request, limit int64) ([]byte, *refusal) {
	encoding := strings.ToLower(strings.TrimSpace(strings.Join(r.Header.Values("Content-Encoding"), ",")))
	switch encoding {
	case "", "identity", "gzip", "x-gzip", "deflate", "zstd":
	default:
		return nil, refuse(http.StatusUnsupportedMediaType, "unsupported Content-Encoding %.40q: use deflate, gzip or zstd", encoding)
	}
	b, refused := s.receive(r, limit)
	if refused != nil || encoding == "" || encoding == "identity" {
		return b, refused
	}
	return s.unpack(r.Context(), encoding, b, limit)
}

// receive returns the body as it arrives. A second call returns the same bytes.
func (s *share) receive(r *http.Request, limit int64) ([]byte, *refusal) {
	if s.received != nil {
		return s.received, nil
	}
	if r.ContentLength > limit {
		return nil, tooLarge("the request body", limit)
	}
	most := limit
	if r.ContentLength >= 0 {
		most = r.ContentLength
	}
	b, err := s.readAll(r.Context(), r.Body, most)
	if refused, ok := errors.AsType[*refusal](err); ok {
		return nil, refused
	}
	switch {
	case errors.Is(err, errTooLarge):
		return nil, tooLarge("the request body", limit)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, refuse(http.StatusRequestTimeout, "timed out reading the request body: it did not arrive within the receiver's bodyTimeout")
	case err != nil:
		return nil, refuse(http.StatusBadRequest, "the request body is incomplete")
	}
	s.received = b
	return b, nil
}

func tooLarge(what string, limit int64) *refusal {
	return refuse(http.StatusRequestEntityTooLarge, "%s exceeds the receiver's maxBodyBytes (%d): send fewer records per request", what, limit)
}

// unpacker keeps the decoders between bodies.
type unpacker struct {
	gzip gzip.Reader
	zstd *zstd.Decoder
}

// inflate reads zlib, which HTTP means by deflate, or the bare stream that some clients send. No
// encoder begins a bare stream with a valid header of zlib (RFC 1950).
func inflate(packed *bytes.Reader) (io.Reader, error) {
	var head [2]byte
	if _, err := packed.ReadAt(head[:], 0); err == nil && head[0]&0x8f == 8 && binary.BigEndian.Uint16(head[:])%31 == 0 {
		return zlib.NewReader(packed)
	}
	return flate.NewReader(packed), nil
}

func (u *unpacker) open(encoding string, packed *bytes.Reader) (io.Reader, error) {
	if encoding == "deflate" {
		return inflate(packed)
	}
	if encoding != "zstd" {
		return &u.gzip, u.gzip.Reset(packed)
	}
	if u.zstd == nil {
		var err error
		u.zstd, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(maxWindow))
		if err != nil {
			return nil, err
		}
	}
	return u.zstd, u.zstd.Reset(packed)
}

// unpack decompresses a body that has arrived whole. So no slow client holds an unpacker.
func (s *share) unpack(ctx context.Context, encoding string, packed []byte, limit int64) ([]byte, *refusal) {
	waiting, cancel := context.WithTimeout(ctx, AnswerTimeout)
	defer cancel()
	var u *unpacker
	select {
	case u = <-s.of.unpackers:
		defer func() { s.of.unpackers <- u }()
	case <-waiting.Done():
		return nil, refuse(http.StatusTooManyRequests, "too many request bodies are waiting to be decompressed: send fewer concurrent requests")
	}
	source := bytes.NewReader(packed)
	defer source.Reset(nil) // the decoder keeps its source
	var b []byte
	r, err := u.open(encoding, source)
	if err == nil {
		b, err = s.readAll(ctx, r, limit)
	}
	if refused, ok := errors.AsType[*refusal](err); ok {
		return nil, refused
	}
	switch {
	case errors.Is(err, errTooLarge):
		return nil, tooLarge("the decompressed request body", limit)
	case errors.Is(err, zstd.ErrWindowSizeExceeded), errors.Is(err, zstd.ErrDecoderSizeExceeded):
		return nil, refuse(http.StatusRequestEntityTooLarge, "the request body requires a zstd window larger than 8 MiB: compress it without --long or --ultra")
	case err != nil:
		return nil, refuse(http.StatusBadRequest, "the request body is not valid %s, although Content-Encoding declares that encoding: %v", encoding, err)
	case encoding == "deflate" && source.Len() > 0: // the decoder would drop them in silence
		return nil, refuse(http.StatusBadRequest, "%d unexpected bytes after the end of the deflate stream: send one stream per request", source.Len())
	}
	return b, nil
}
