package format

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"

	"github.com/klauspost/compress/flate"
)

// A gzip file is one member (RFC 1952), because some readers stop after the first. Its chunks are
// deflated independently, and each ends at a byte's border.
const (
	gzipHeader = "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff"
	// lastBlock is an empty block that ends a deflate stream.
	lastBlock = "\x03\x00"
)

// deflate appends text as blocks that may stand anywhere in a deflate stream.
func (f *Format) deflate(dst, text []byte) (_ []byte, err error) {
	out := bytes.NewBuffer(dst)
	w, ok := f.deflaters.Get()
	if ok {
		w.Reset(out)
	} else if w, err = flate.NewWriter(out, flate.DefaultCompression); err != nil {
		return nil, err
	}
	defer f.deflaters.Put(w)
	if _, err = w.Write(text); err == nil {
		err = w.Flush()
	}
	return out.Bytes(), err
}

// gzipSum is what the end of a member says about its text.
type gzipSum struct{ crc, size uint32 }

func (s *gzipSum) add(text []byte) {
	s.crc, s.size = crc32.Update(s.crc, crc32.IEEETable, text), s.size+uint32(len(text))
}

func (s *gzipSum) appendEnd(dst []byte) []byte {
	return binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(append(dst, lastBlock...), s.crc), s.size)
}
