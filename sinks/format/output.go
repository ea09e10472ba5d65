package format

import (
	"io"

	"github.com/klauspost/compress/zstd"

	"forebay/sinks/internal/avrorows"
	"forebay/sinks/parquet"
)

// tools holds the resources that one call of Write uses exclusively. Later calls reuse them.
type tools struct {
	encoder     *encoder
	buffers     [][]byte
	compressors []*zstd.Encoder
	// sawLarge is true once the encoder and its mapper may hold buffers of a large record's size.
	sawLarge bool
}

func (f *Format) takeTools() *tools {
	f.mu.Lock()
	defer f.mu.Unlock()
	if t, ok := pop(&f.idle); ok {
		return t
	}
	return &tools{encoder: f.newEncoder()}
}

func (f *Format) giveTools(t *tools) {
	if t.sawLarge {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.idle = append(f.idle, t)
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

func (t *tools) compressor() (*zstd.Encoder, error) {
	if idle, ok := pop(&t.compressors); ok {
		return idle, nil
	}
	// One goroutine and this window keep the writer within about 10 MiB.
	return zstd.NewWriter(io.Discard, zstd.WithEncoderConcurrency(1),
		zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(1<<20))
}

// mostSealBytes keeps a job small enough that the default budget has five.
const mostSealBytes = 3 * parquet.PagesBytes

// sealBytesOf returns a good size for one page of each column together. A codec finds repeated
// values only within a page. Gathering rows for larger pages costs a copy, so snappy, which is
// chosen for its speed, gets smaller ones.
func sealBytesOf(compression Compression, columns int) int {
	page := map[Compression]int{Snappy: 40 << 10, Gzip: 160 << 10, Zstd: 160 << 10}[compression]
	return min(max(columns*page, parquet.PagesBytes), mostSealBytes)
}

// seals tells whether [Format.seal] has any work.
func (f *Format) seals() bool { return f.cfg.Format == Parquet || f.cfg.Compression == Gzip }

// seal does the work on a chunk that needs no file, and so can be done by any goroutine.
func (f *Format) seal(c *chunk) (err error) {
	switch {
	case c.sealed:
	case f.cfg.Format == Parquet:
		if c.columns == nil {
			c.columns = f.schema.NewColumns()
			c.columns.AddPacked(c.bytes)
		}
		c.pages, err = c.columns.Seal(f.codec)
	case f.cfg.Compression == Gzip:
		c.deflated, err = f.deflate(c.deflated[:0], c.bytes)
	}
	c.sealed, c.columns = true, nil
	return err
}

// output is an open file. At most one of parquet, avro, zip and gzip is set.
type output struct {
	file    io.WriteCloser
	chunks  chunker
	parquet *parquet.Writer
	avro    io.WriteCloser
	zip     *zstd.Encoder
	gzip    *gzipSum
	// spool takes the place of file and chunks in a table.
	spool *spool
	// groups counts the row groups that are written.
	groups int
}

// newOutput begins a file, with its header if the format has one. schema is that of the part.
func (f *Format) newOutput(file io.WriteCloser, schema *avrorows.Schema, t *tools) (o *output, err error) {
	o = &output{file: file, chunks: chunker{out: file}}
	o.chunks.buffer, _ = pop(&t.buffers)
	if f.avroColumns != nil {
		schema = f.avroColumns.Schema
	}
	if schema != nil {
		o.avro, err = schema.NewWriter(&o.chunks, avroCodecs[f.cfg.Compression])
		return o, err
	}
	if f.schema != nil {
		o.parquet = f.schema.NewWriter(&o.chunks, f.codec)
		return o, nil
	}
	header := f.lines.Header(nil)
	switch f.cfg.Compression {
	case Gzip:
		o.gzip, o.chunks.buffer = &gzipSum{}, append(o.chunks.buffer, gzipHeader...)
		o.gzip.add(header)
		if len(header) > 0 {
			o.chunks.buffer, err = f.deflate(o.chunks.buffer, header)
		}
	case Zstd:
		if o.zip, err = t.compressor(); err == nil {
			o.zip.Reset(&o.chunks)
			_, err = o.zip.Write(header)
		}
	default:
		_, err = o.chunks.Write(header)
	}
	return o, err
}

// write takes a sealed chunk. After an error the file may still read its bytes.
func (o *output) write(c *chunk) (err error) {
	switch {
	case o.parquet != nil:
		err = o.parquet.WritePages(c.pages)
	case o.avro != nil:
		err = writeDatums(o.avro, c.bytes)
	case o.zip != nil:
		_, err = o.zip.Write(c.bytes)
	case o.gzip != nil:
		o.gzip.add(c.bytes)
		_, err = o.chunks.Write(c.deflated)
	case len(o.chunks.buffer) > 0: // the header
		_, err = o.chunks.Write(c.bytes)
	default:
		_, err = o.file.Write(c.bytes)
	}
	return err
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
	case o.spool != nil:
		return o.spool.all.complete(o)
	case o.parquet != nil:
		err = o.parquet.Close()
	case o.avro != nil:
		err = o.avro.Close()
	case o.zip != nil:
		err = o.zip.Close()
	case o.gzip != nil:
		o.chunks.buffer = o.gzip.appendEnd(o.chunks.buffer)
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
	size := len(p)
	for len(p) > keepBytes { // a large row passes in pieces, so that it is not held once more
		c.buffer, p = append(c.buffer, p[:keepBytes/2]...), p[keepBytes/2:]
		if err := c.flush(); err != nil {
			return size, err
		}
	}
	c.buffer = append(c.buffer, p...)
	if len(c.buffer) < ChunkBytes {
		return size, nil
	}
	return size, c.flush()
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
