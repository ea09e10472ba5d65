package format

import (
	"context"
	"io"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/parquet"
)

// compressor compresses a file of lines.
type compressor interface {
	io.WriteCloser
	Reset(w io.Writer)
}

// tools holds the resources that one call of Write uses exclusively. Later calls reuse them.
type tools struct {
	mapper sinks.Mapper
	// shared guards a mapper that cannot be cloned. It is nil for any other.
	shared      *sync.Mutex
	buffers     [][]byte
	compressors []compressor
}

func (f *Format) takeTools() *tools {
	f.mu.Lock()
	defer f.mu.Unlock()
	if t, ok := pop(&f.idle); ok {
		return t
	}
	switch m := f.cfg.Mapper.(type) {
	case nil:
		return &tools{}
	case *mapping.Program:
		return &tools{mapper: m.Clone()}
	}
	return &tools{mapper: f.cfg.Mapper, shared: &f.mapping}
}

func (f *Format) giveTools(t *tools) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.idle = append(f.idle, t)
}

// apply is [sinks.Apply] with the mapper.
func (t *tools) apply(ctx context.Context, rec *record.Record, row *sinks.Row) (keep bool, refused, err error) {
	if t.shared != nil {
		t.shared.Lock()
		defer t.shared.Unlock()
	}
	return sinks.Apply(ctx, t.mapper, rec, row)
}

func pop[T any](stack *[]T) (top T, ok bool) {
	n := len(*stack)
	if n == 0 {
		return top, false
	}
	top, (*stack)[n-1] = (*stack)[n-1], top
	*stack = (*stack)[:n-1]
	return top, true
}

// keep stores a buffer for the next file, unless it is too small or too large to be worth it.
func (t *tools) keep(buffer []byte) {
	if cap(buffer) >= ChunkBytes && cap(buffer) <= keepBytes && len(t.buffers) < 2*maxOpen {
		t.buffers = append(t.buffers, buffer[:0])
	}
}

func (t *tools) compressor(c Compression) (compressor, error) {
	if idle, ok := pop(&t.compressors); ok {
		return idle, nil
	}
	if c == Gzip {
		return gzip.NewWriterLevel(io.Discard, gzip.DefaultCompression)
	}
	// One goroutine and this window keep the writer within about 10 MiB.
	return zstd.NewWriter(io.Discard, zstd.WithEncoderConcurrency(1),
		zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(1<<20))
}

// output is an open file. Encoded rows pass through a compressor or a Parquet writer, if any, and
// reach the destination in chunks.
type output struct {
	file    io.WriteCloser
	chunks  chunker
	zip     compressor
	parquet *parquet.Writer
	// rows takes the encoded rows. It is the Parquet writer or the compressor, if there is one.
	rows io.Writer
}

func (f *Format) newOutput(file io.WriteCloser, t *tools) (o *output, err error) {
	o = &output{file: file, rows: file, chunks: chunker{out: file}}
	switch {
	case f.schema != nil:
		o.parquet = f.schema.NewWriter(&o.chunks, f.codec)
		o.rows = o.parquet
	case f.cfg.Compression != None:
		if o.zip, err = t.compressor(f.cfg.Compression); err != nil {
			return nil, err
		}
		o.zip.Reset(&o.chunks)
		o.rows = o.zip
	default:
		return o, nil
	}
	o.chunks.buffer, _ = pop(&t.buffers)
	return o, nil
}

// held returns the bytes of the unwritten row group.
func (o *output) held() int {
	if o.parquet == nil {
		return 0
	}
	return o.parquet.Held()
}

func (o *output) close(t *tools) (err error) {
	switch {
	case o.parquet != nil:
		err = o.parquet.Close()
	case o.zip != nil:
		err = o.zip.Close()
	}
	if err != nil {
		return err
	}
	if err := o.chunks.flush(); err != nil {
		return err
	}
	t.keep(o.chunks.buffer)
	if o.zip != nil {
		t.compressors = append(t.compressors, o.zip)
	}
	return o.file.Close()
}

// chunker gathers small writes. Unlike bufio, it never passes on its caller's memory, which a hung
// write might still read after the caller has used it again.
type chunker struct {
	out    io.Writer
	buffer []byte
}

func (c *chunker) Write(p []byte) (int, error) {
	c.buffer = append(c.buffer, p...)
	if len(c.buffer) < ChunkBytes {
		return len(p), nil
	}
	return len(p), c.flush()
}

func (c *chunker) flush() error {
	if len(c.buffer) == 0 {
		return nil
	}
	if _, err := c.out.Write(c.buffer); err != nil {
		c.buffer = nil
		return err
	}
	c.buffer = c.buffer[:0]
	return nil
}
