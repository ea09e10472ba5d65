package avrorows

import (
	"bufio"
	"bytes"
	"compress/flate"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"
)

const (
	magic     = "Obj\x01"
	syncBytes = 16
	// blockBytes is the size from which a block ends. A codec finds repetitions only within a block.
	blockBytes = 256 << 10
	// maxBlockBytes bounds a block that is read, before and after decompression.
	maxBlockBytes = 1 << 30
)

// newCodec takes the name that a file's header has. It returns nil for a file without compression.
func newCodec(name string) (ocf.Codec, error) {
	switch name {
	case "", "null":
		return nil, nil //nolint:nilnil // the library takes nil for no codec
	case "deflate":
		return ocf.DeflateCodec(flate.BestSpeed), nil
	case "snappy":
		return ocf.SnappyCodec(), nil
	case "zstandard":
		return ocf.ZstdCodec([]zstd.EOption{zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(2 * blockBytes)}, nil)
	}
	return nil, fmt.Errorf("the Avro codec %.20q is not supported", name)
}

// NewWriter begins a file. Each call of its Write takes one datum. codec is a name from Avro's specification.
func (s *Schema) NewWriter(out io.Writer, codec string) (io.WriteCloser, error) {
	c, err := newCodec(codec)
	if err != nil {
		return nil, err
	}
	return ocf.NewWriter(out, s.parsed, ocf.WithCodec(c), ocf.WithBlockBytes(blockBytes))
}

// Read passes on each datum of a file that any program has written. A datum is valid only during the
// call. The library's reader is of no use here, because it does not give the bytes of a datum.
func Read(from io.Reader, each func(s *Schema, datum []byte) error) error {
	r := &fileReader{in: bufio.NewReader(from)}
	metadata, sync := r.header()
	if r.err != nil {
		return r.err
	}
	parsed, err := avro.Parse(metadata["avro.schema"], laxNames)
	if err != nil {
		return fmt.Errorf("parsing the file's schema: %w", err)
	}
	if r.codec, err = newCodec(metadata["avro.codec"]); err != nil {
		return err
	} else if r.codec != nil {
		defer func() { _ = r.codec.Close() }()
	}
	for schema := newSchema(parsed); !r.atEnd(); {
		count, data := r.block(sync)
		c := cursor{data: data, err: r.err}
		for ; count > 0 && c.err == nil; count-- {
			if datum := c.cut(schema.root()); c.err == nil {
				c.err = each(schema, datum)
			}
		}
		if c.err == nil && (count < 0 || len(c.data) > 0) {
			c.fail()
		}
		if c.err != nil {
			return c.err
		}
	}
	return nil
}

// fileReader keeps its first error, and reads nothing after that.
type fileReader struct {
	in     *bufio.Reader
	codec  ocf.Codec
	buffer bytes.Buffer
	err    error
}

func (r *fileReader) fail(err error) {
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	if r.err == nil {
		r.err = err
	}
}

func (r *fileReader) atEnd() bool {
	_, err := r.in.Peek(1)
	return err == io.EOF // a wrapped EOF is a broken connection
}

func (r *fileReader) long() (n int64) {
	if r.err == nil {
		var err error
		n, err = binary.ReadVarint(r.in)
		r.fail(err)
	}
	return n
}

// bytes returns memory that the next call uses again. It allocates only for bytes that the file really has.
func (r *fileReader) bytes(size int64) []byte {
	r.buffer.Reset()
	if size < 0 || size > maxBlockBytes {
		r.fail(errors.New("a length is out of range"))
	}
	if r.err == nil {
		_, err := io.CopyN(&r.buffer, r.in, size)
		r.fail(err)
	}
	return r.buffer.Bytes()
}

func (r *fileReader) header() (metadata map[string]string, sync string) {
	if string(r.bytes(int64(len(magic)))) != magic {
		r.fail(errors.New("it is not an Avro container file"))
	}
	metadata = map[string]string{}
	for count := r.long(); count != 0 && r.err == nil; count = r.long() {
		if count < 0 { // the size of the block follows
			count = -count
			r.long()
		}
		for ; count > 0 && r.err == nil; count-- {
			key := string(r.bytes(r.long()))
			metadata[key] = string(r.bytes(r.long()))
		}
	}
	return metadata, string(r.bytes(syncBytes))
}

func (r *fileReader) block(sync string) (count int64, data []byte) {
	count = r.long()
	data, isWhole := bytes.CutSuffix(r.bytes(r.long()+syncBytes), []byte(sync))
	if !isWhole {
		r.fail(errors.New("a block does not end with the file's sync marker"))
	}
	if codec, ok := r.codec.(ocf.BoundedDecompressor); ok && r.err == nil {
		data, r.err = codec.DecompressBounded(data, maxBlockBytes)
	}
	return count, data
}
