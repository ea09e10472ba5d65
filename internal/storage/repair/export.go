package repair

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/hashicorp/raft"

	"forebay/internal/storage/logfile"
)

// An export is a file with entries of one log. Indexes rise, and may have gaps. All integers are
// little endian:
//
//	"FBWLEXPT" | version u32 = 1 | log id 16 bytes | CRC-32C of these 28 bytes u32
//	frames as in a segment: uvarint(length) frame …
//	0x00 | "FBWLXEND" | entries u64 | chain u32 | CRC-32C of these 20 bytes u32
//
// The chain is computed as in a seal: a running CRC over the CRCs of the entries.
const (
	exportMagic   = "FBWLEXPT"
	exportEnd     = "FBWLXEND"
	exportVersion = 1
	exportHeader  = 8 + 4 + 16 + 4
	exportTrailer = 1 + 8 + 8 + 4 + 4
)

// ErrExport says that a file is cut short, damaged, or not an export at all.
var ErrExport = errors.New("not an intact log export")

// ExportWriter writes an export. It is not safe for concurrent use.
type ExportWriter struct {
	w       *bufio.Writer
	frame   []byte
	entries uint64
	last    uint64
	chain   uint32
}

// NewExport begins an export of the log logID. An unknown logID is zero.
func NewExport(w io.Writer, logID [16]byte) (*ExportWriter, error) {
	x := &ExportWriter{w: bufio.NewWriterSize(w, logfile.ScanWindow)}
	b := binary.LittleEndian.AppendUint32([]byte(exportMagic), exportVersion)
	b = append(b, logID[:]...)
	_, err := x.w.Write(binary.LittleEndian.AppendUint32(b, logfile.Checksum(b)))
	return x, err
}

// Add appends an entry. Indexes must rise.
func (x *ExportWriter) Add(e *Entry) error {
	if e.Index <= x.last {
		return fmt.Errorf("entry %d cannot follow entry %d", e.Index, x.last)
	}
	l := raft.Log{Index: e.Index, Term: e.Term, Type: e.Type, Data: e.Data, Extensions: e.Extensions}
	var crc uint32
	x.frame, crc = logfile.AppendFrame(x.frame[:0], &l, logfile.SyncMark{})
	if crc != e.CRC {
		return fmt.Errorf("entry %d has changed since it was read", e.Index)
	}
	var prefix [binary.MaxVarintLen64]byte
	if _, err := x.w.Write(prefix[:binary.PutUvarint(prefix[:], uint64(len(x.frame)))]); err != nil {
		return err
	}
	x.entries, x.last, x.chain = x.entries+1, e.Index, logfile.Chain(x.chain, crc)
	_, err := x.w.Write(x.frame)
	return err
}

// Close writes the trailer. It neither syncs nor closes the underlying writer.
func (x *ExportWriter) Close() error {
	b := binary.LittleEndian.AppendUint64([]byte(exportEnd), x.entries)
	b = binary.LittleEndian.AppendUint32(b, x.chain)
	b = binary.LittleEndian.AppendUint32(b, logfile.Checksum(b))
	if _, err := x.w.Write(append([]byte{0}, b...)); err != nil {
		return err
	}
	return x.w.Flush()
}

// Export is an export that was read and found whole. Close it.
type Export struct {
	// LogID names the exported log. It is zero if that was unknown.
	LogID [16]byte
	// Runs are the entries that it holds.
	Runs []Run
	// Entries is their number.
	Entries uint64

	f     logfile.File
	index map[uint64]frameRef
}

// OpenExport reads and checks the whole export in path. It returns a wrapped ErrExport, a
// *logfile.VersionError, or an error of the system.
func OpenExport(path string) (*Export, error) {
	f, err := logfile.OS{}.Open(path, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	x := &Export{f: f, index: map[uint64]frameRef{}}
	if err := x.read(path); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return x, nil
}

// Close closes the file.
func (x *Export) Close() error { return x.f.Close() }

func (x *Export) read(path string) error {
	bad := func(what string, args ...any) error {
		return fmt.Errorf("%w: %s: %s", ErrExport, path, fmt.Sprintf(what, args...))
	}
	head := make([]byte, exportHeader)
	size, err := x.f.Size()
	if err != nil {
		return err
	}
	if size < exportHeader+exportTrailer {
		return bad("the file is too short (%d bytes)", size)
	}
	if _, err := x.f.ReadAt(head, 0); err != nil {
		return err
	}
	le := binary.LittleEndian
	if string(head[:8]) != exportMagic {
		return bad("the file does not start with an export header")
	}
	if v := le.Uint32(head[8:]); v != exportVersion {
		return &logfile.VersionError{File: path, Version: v, Known: exportVersion}
	}
	if logfile.Checksum(head[:28]) != le.Uint32(head[28:]) {
		return bad("checksum mismatch in the header")
	}
	copy(x.LogID[:], head[12:])
	tail := make([]byte, exportTrailer)
	if _, err := x.f.ReadAt(tail, size-exportTrailer); err != nil {
		return err
	}
	zero := tail[0]
	if tail = tail[1:]; zero != 0 || string(tail[:8]) != exportEnd || logfile.Checksum(tail[:20]) != le.Uint32(tail[20:]) {
		return bad("the trailer is missing, probably because the export was interrupted")
	}
	sc := logfile.NewScanner(x.f, size-exportTrailer, 0)
	chain, err := x.frames(sc)
	if sc.SystemErr != nil {
		return sc.SystemErr
	}
	if err != nil {
		return bad("%v", err)
	}
	if n, sum := le.Uint64(tail[8:]), le.Uint32(tail[16:]); n != x.Entries || sum != chain {
		return bad("found %d entries with checksum chain %08x, expected %d with %08x", x.Entries, chain, n, sum)
	}
	return nil
}

// frames checks and indexes the entries, and returns their chain.
func (x *Export) frames(sc *logfile.Scanner) (chain uint32, err error) {
	sc.Off = exportHeader
	for !sc.Done() {
		at := sc.Off
		if err := sc.SkipGap(); err != nil {
			return 0, err
		}
		h, _, bad := sc.Frame()
		if bad != nil {
			return 0, fmt.Errorf("byte %d: expected %s, found %s", bad.Offset, bad.Expected, bad.Found)
		}
		x.index[h.Index] = frameRef{off: at, size: int(sc.Off - at), term: h.Term, crc: h.CRC, from: x}
		x.Runs = extend(x.Runs, h.Index)
		x.Entries++
	}
	return sc.Chain, nil
}
