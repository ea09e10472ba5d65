package parquet

import (
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
	"github.com/parquet-go/parquet-go/compress/snappy"
	pqzstd "github.com/parquet-go/parquet-go/compress/zstd"

	"forebay/sinks/internal/spare"
)

// Codec compresses the pages of a file. It is safe for concurrent use.
type Codec = compress.Codec

// NewCodec returns the codec "zstd", "snappy" or "gzip". Any other name gives no compression.
func NewCodec(name string) Codec {
	switch name {
	case "zstd":
		return &fastZstd{}
	case "snappy":
		return &fastSnappy{}
	case "gzip":
		return &pq.Gzip
	}
	return &pq.Uncompressed
}

// fastSnappy uses the fast level. The library's level takes about twice the time.
type fastSnappy struct{ snappy.Codec }

// Encode implements [Codec].
func (*fastSnappy) Encode(dst, src []byte) ([]byte, error) {
	return s2.EncodeSnappy(dst[:cap(dst)], src), nil
}

// fastZstd uses the fastest level. Unlike the library's, it also compresses blocks in which
// nothing repeats, such as hexadecimal ids and the numbers of a dictionary.
type fastZstd struct {
	pqzstd.Codec
	idle spare.Pool[zstd.Encoder]
}

// Encode implements [Codec].
func (z *fastZstd) Encode(dst, src []byte) (_ []byte, err error) {
	e, ok := z.idle.Get()
	if !ok {
		e, err = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithAllLitEntropyCompression(true),
			zstd.WithWindowSize(PagesBytes), zstd.WithEncoderConcurrency(1), zstd.WithZeroFrames(true), zstd.WithEncoderCRC(false))
		if err != nil {
			return nil, err
		}
	}
	defer z.idle.Put(e)
	return e.EncodeAll(src, dst[:0]), nil
}
