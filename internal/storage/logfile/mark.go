package logfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"forebay/internal/base/dirs"
)

// formatVersion is the version of everything in the directory. A reader that does not know the
// version touches nothing.
const formatVersion = 1

const (
	markMagic = "FBWLMARK"
	markSize  = 64
)

// Mark names the last synced entry. Entry Index has the checksum CRC, and ends at byte Offset of
// the segment that begins with entry Segment. A mark is valid only in its Epoch of the manifest.
type Mark struct {
	seq     uint64
	Epoch   uint64
	Index   uint64
	Segment uint64
	Offset  int64
	CRC     uint32
}

func (m *Mark) encode(b []byte) {
	le := binary.LittleEndian
	copy(b, markMagic)
	le.PutUint32(b[8:], formatVersion)
	le.PutUint64(b[12:], m.seq)
	le.PutUint64(b[20:], m.Epoch)
	le.PutUint64(b[28:], m.Index)
	le.PutUint64(b[36:], m.Segment)
	le.PutUint64(b[44:], uint64(m.Offset))
	le.PutUint32(b[52:], m.CRC)
	putSlot(b[:markSize])
}

// decodeMarks returns the newest whole mark in the bytes of a mark file.
func decodeMarks(b []byte, path string) (Mark, error) {
	slot, err := newestSlot(b, markSize, markMagic, path)
	if err != nil {
		return Mark{}, err
	}
	if slot == nil {
		return Mark{}, fmt.Errorf("neither of its two marks is intact")
	}
	le := binary.LittleEndian
	return Mark{
		seq: le.Uint64(slot[12:]), Epoch: le.Uint64(slot[20:]), Index: le.Uint64(slot[28:]),
		Segment: le.Uint64(slot[36:]), Offset: int64(le.Uint64(slot[44:])), CRC: le.Uint32(slot[52:]),
	}, nil
}

// emptyMarks returns the bytes of a new mark file. Its one mark has epoch 0, which no log uses.
func emptyMarks() []byte {
	b := make([]byte, slotArea)
	(&Mark{seq: 1}).encode(b[slotSize:])
	return b
}

// EncodeMarks returns the bytes of a new mark file that holds m.
func EncodeMarks(m Mark) []byte {
	b := emptyMarks()
	m.seq = 2
	m.encode(b)
	return b
}

// SalvageMark returns the newest whole mark of a file that may be lost or damaged, or the zero
// Mark. current is false if a newer mark may be lost: the file, or one of its two slots, is not
// whole.
func SalvageMark(files Files, p Paths) (m Mark, current bool, err error) {
	b, err := readSmall(files, p.Mark, slotArea)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !dirs.Unreadable(err) {
		return Mark{}, false, err
	}
	m, undecodable := decodeMarks(b, p.Mark)
	whole := func(at int) bool {
		return slotVersion(b[min(at, len(b)):], markSize, markMagic) == formatVersion
	}
	return m, undecodable == nil && (m.seq <= 1 || (whole(0) && whole(slotSize))), nil
}

// MarkFile is the open mark file. It is not safe for concurrent use.
type MarkFile struct {
	f   File
	seq uint64
	buf [markSize]byte
}

// CreateMark creates the mark file, durably.
func CreateMark(files Files, p Paths) (*MarkFile, error) {
	f, err := WriteFile(files, p.Dir, p.Mark, emptyMarks())
	if err != nil {
		return nil, err
	}
	return &MarkFile{f: f, seq: 1}, nil
}

// OpenMark opens the mark file and continues its sequence.
func OpenMark(files Files, p Paths) (*MarkFile, error) {
	f, err := files.Open(p.Mark, os.O_RDWR)
	if err != nil {
		return nil, err
	}
	b, err := readUpTo(f, slotArea)
	if err != nil {
		return nil, errors.Join(p.ReadError(MarkName, int64(len(b)), 0, err), f.Close())
	}
	// The survey has reported a damaged mark already, unless the log is being reset.
	m, _ := decodeMarks(b, p.Mark)
	return &MarkFile{f: f, seq: m.seq}, nil
}

// Close closes the file.
func (mf *MarkFile) Close() error { return mf.f.Close() }

// Write puts m into the older slot. It does not sync.
func (mf *MarkFile) Write(m Mark) error {
	mf.seq++
	m.seq = mf.seq
	m.encode(mf.buf[:])
	_, err := mf.f.WriteAt(mf.buf[:], int64(m.seq%2)*slotSize)
	return err
}
