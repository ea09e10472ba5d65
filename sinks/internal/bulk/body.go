package bulk

import (
	"bytes"
	"io"
	"net/http"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// smallBody fits the transport's buffer. A copy of it leaves in one packet with the headers.
const smallBody = 3 << 10

// lend gives a request its body until takeBack is called. The transport may go on reading after an
// early answer, and must not then send what the buffer holds next.
func lend(r *http.Request, body []byte) (takeBack func()) {
	if len(body) == 0 {
		return func() {}
	}
	l := &loan{body: body}
	r.GetBody = func() (io.ReadCloser, error) {
		if len(body) <= smallBody {
			return io.NopCloser(bytes.NewReader(bytes.Clone(body))), nil
		}
		return io.NopCloser(io.NewSectionReader(l, 0, int64(len(body)))), nil
	}
	r.Body, _ = r.GetBody()
	return l.end
}

type loan struct {
	mu   sync.Mutex
	body []byte
}

func (l *loan) ReadAt(p []byte, at int64) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.body == nil {
		return 0, io.ErrClosedPipe
	}
	return copy(p, l.body[at:]), nil
}

func (l *loan) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.body = nil
}

// packer compresses bodies, always in the same way.
type packer struct{ idle sync.Pool }

// packed is a compressed body.
type packed struct {
	bytes.Buffer
	writer interface {
		io.WriteCloser
		Reset(io.Writer)
	}
}

// pack meets no error: the options are constant, and a buffer takes every write.
func (p *packer) pack(how Compression, body []byte) *packed {
	out, _ := p.idle.Get().(*packed)
	if out == nil {
		out = new(packed)
		if how == Zstd {
			out.writer, _ = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20))
		} else {
			out.writer, _ = gzip.NewWriterLevel(nil, gzip.BestSpeed)
		}
	}
	out.Reset()
	out.writer.Reset(&out.Buffer)
	_, _ = out.writer.Write(body)
	_ = out.writer.Close()
	return out
}

func (p *packer) put(out *packed) { p.idle.Put(out) }
