package recordset

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"runtime"
	"sync"
	"weak"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kgo"
)

// LargeError means that a batch unpacks to more than the limit.
type LargeError struct {
	First, Last int64
	Limit       int
}

func (e *LargeError) Error() string {
	return fmt.Sprintf("the record batch at offsets %d to %d is larger than %d MiB when decompressed", e.First, e.Last, e.Limit>>20)
}

var errLarge = errors.New("the decompressed size exceeds the limit")

// Measure returns the least limit with which Reader.Open opens a batch. It keeps none of the
// unpacked bytes. Its errors are those of Open.
func Measure(batch []byte, h Header, limit int) (size int, err error) {
	if err := h.Check(batch); err != nil {
		return 0, err
	}
	var src []byte
	codec := kgo.CodecNone
	if h.magic == 2 && !h.Control {
		src, codec = batch[atRecords:h.Size], kgo.CompressionCodecType(h.attributes&codecBits)
	} else if m, ok := readMessage(batch); ok {
		src, codec = m.value, m.codec
	}
	switch codec {
	case kgo.CodecNone:
	case kgo.CodecSnappy:
		size, err = snappySize(src)
	default:
		err = stream(src, codec, func(r io.Reader) error {
			n, err := io.Copy(io.Discard, io.LimitReader(r, int64(limit)+1))
			size = int(n)
			return err
		})
	}
	if err == nil && size > limit {
		err = errLarge
	}
	if err != nil {
		return 0, h.failed(err, limit)
	}
	return size, nil
}

// unpack decompresses src into dst, up to limit bytes.
func unpack(dst, src []byte, codec kgo.CompressionCodecType, limit int) (out []byte, err error) {
	if codec == kgo.CodecSnappy {
		return unpackSnappy(dst, src, limit)
	}
	err = stream(src, codec, func(r io.Reader) (err error) {
		out, err = drain(dst, r, len(src), limit)
		return err
	})
	return out, err
}

// A zstd decoder allocates the window that a frame asks for, however small the frame is.
const (
	// usualWindow is the most that producers ask for up to compression level 19.
	usualWindow = 8 << 20
	// largestWindow is what they ask for at the highest level.
	largestWindow = 128 << 20
)

// Decompressors are pooled, because each holds from several hundred KiB to a usualWindow.
var (
	gzips = sync.Pool{New: func() any { return new(gzip.Reader) }}
	lz4s  = sync.Pool{New: func() any { return lz4.NewReader(nil) }}
	zstds = sync.Pool{New: func() any { return newZstd(usualWindow) }}

	// inUse bounds the pooled decompressors at work. They only compute, so more would not be
	// faster.
	inUse = make(chan struct{}, max(4, runtime.GOMAXPROCS(0)))

	// wide is the only decoder for windows above usualWindow. It is freed when it is idle.
	wide struct {
		sync.Mutex
		decoder weak.Pointer[zstd.Decoder]
	}
)

// newZstd returns a decoder that works on the caller's goroutine.
func newZstd(window uint64) *zstd.Decoder {
	z, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
		zstd.WithDecoderMaxWindow(window))
	if err != nil {
		panic(err) // the options are constants
	}
	return z
}

// stream calls read with the decompressed bytes of src. It may call read again, from the start.
func stream(src []byte, codec kgo.CompressionCodecType, read func(io.Reader) error) error {
	err := streamPooled(src, codec, read)
	if !errors.Is(err, zstd.ErrWindowSizeExceeded) && !errors.Is(err, zstd.ErrDecoderSizeExceeded) {
		return err
	}
	wide.Lock()
	defer wide.Unlock()
	z := wide.decoder.Value()
	if z == nil {
		z = newZstd(largestWindow)
		wide.decoder = weak.Make(z)
	}
	if err := z.Reset(bytes.NewReader(src)); err != nil {
		return err
	}
	return read(z)
}

func streamPooled(src []byte, codec kgo.CompressionCodecType, read func(io.Reader) error) error {
	inUse <- struct{}{}
	defer func() { <-inUse }()
	switch codec {
	case kgo.CodecGzip:
		z, _ := gzips.Get().(*gzip.Reader)
		defer gzips.Put(z)
		members := &gzipMembers{z: z, rest: *bytes.NewBuffer(src)}
		if err := members.nextMember(); err != nil {
			return err
		}
		return read(members)
	case kgo.CodecLz4:
		z, _ := lz4s.Get().(*lz4.Reader)
		defer lz4s.Put(z)
		z.Reset(bytes.NewReader(lz4Frames(src)))
		return read(z)
	case kgo.CodecZstd:
		z, _ := zstds.Get().(*zstd.Decoder)
		defer zstds.Put(z)
		if err := z.Reset(bytes.NewReader(src)); err != nil {
			return err
		}
		return read(z)
	}
	return fmt.Errorf("unknown compression codec %d", codec)
}

// drain reads all of r into dst, up to limit bytes.
func drain(dst []byte, r io.Reader, packed, limit int) ([]byte, error) {
	if want := min(limit, 4*packed); cap(dst) < want {
		dst = make([]byte, 0, want)
	}
	for {
		if len(dst) == cap(dst) {
			if len(dst) > limit {
				return nil, errLarge
			}
			dst = grow(dst, limit+1) // one more byte proves that the limit is exceeded
		}
		n, err := r.Read(dst[len(dst):cap(dst)])
		dst = dst[:len(dst)+n]
		switch {
		case len(dst) > limit:
			return nil, errLarge
		case errors.Is(err, io.EOF):
			return dst, nil
		case err != nil:
			return nil, err
		}
	}
}

// grow doubles a buffer up to most.
func grow(b []byte, most int) []byte {
	larger := make([]byte, len(b), min(most, max(4096, 2*cap(b))))
	copy(larger, b)
	return larger
}

// unpackSnappy checks the size before it unpacks, because each snappy block declares its size.
func unpackSnappy(dst, src []byte, limit int) ([]byte, error) {
	size, err := snappySize(src)
	switch {
	case err != nil:
		return nil, err
	case size > limit:
		return nil, errLarge
	case cap(dst) < size:
		dst = make([]byte, 0, size)
	}
	err = eachSnappyBlock(src, func(block []byte) error {
		one, err := s2.Decode(dst[len(dst):size], block) // it fits, so it is decoded in place
		dst = dst[:len(dst)+len(one)]
		return err
	})
	return dst, err
}

// snappySize returns the unpacked size.
func snappySize(src []byte) (size int, err error) {
	err = eachSnappyBlock(src, func(block []byte) error {
		one, err := s2.DecodedLen(block)
		size += one
		return err
	})
	return size, err
}
