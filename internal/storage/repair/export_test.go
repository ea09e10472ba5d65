package repair

import (
	"io"

	"forebay/internal/storage/logfile"
)

// This file exposes internals to the tests. The tests are in package repair_test because they
// import wal.

const (
	ExportMagic    = exportMagic
	ExportOverhead = exportHeader + exportTrailer
)

// HoldWith is Hold on another file layer.
var HoldWith = hold

// NewReader returns a Reader of a survey, whose file layer a test may have replaced.
func NewReader(s *logfile.Survey) *Reader { return &Reader{s: s} }

// Frame returns the bytes of an entry, with its length prefix.
func (x *Export) Frame(index uint64) ([]byte, error) {
	ref := x.index[index]
	return io.ReadAll(io.NewSectionReader(x.f, ref.off, int64(ref.size)))
}

// Bytes returns the whole file.
func (x *Export) Bytes() ([]byte, error) {
	size, err := x.f.Size()
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.NewSectionReader(x.f, 0, size))
}
