package lanefile

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
)

// A snapshot file, all integers little endian:
//
//	magic "FBSNAP" | format u8 = 1 | flags u8
//	index u64 | term u64 | configuration index u64 | length u32 | configuration
//	data …
//	length of data u64 | CRC-32C of all before u32
//
// Flag bit 0 says that this node took the snapshot, so its log held every entry up to index.
// Without the flag, a leader installed the snapshot.
const (
	snapshotMagic   = "FBSNAP"
	snapshotFormat  = 1
	flagTakenHere   = 1 << 0
	snapshotFixed   = len(snapshotMagic) + 2 + 3*8 + 4
	snapshotTrailer = 8 + 4
	// maxConfiguration bounds the encoded configuration. A voter takes a few hundred bytes.
	maxConfiguration = 1 << 20
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Snapshot is one snapshot on disk.
type Snapshot struct {
	Meta raft.SnapshotMeta
	Path string
	// TakenHere is set if this node took the snapshot. Otherwise a leader installed it.
	TakenHere bool
	// dataAt is where the data begins in the file.
	dataAt int64
}

// ReadSnapshot reads a file's header and verifies the whole file.
func ReadSnapshot(path string) (*Snapshot, error) { return readSnapshotFile(path, true) }

// ReadSnapshotHead reads a file's header, and checks it against the file's size and name. It does
// not verify the checksum or decode the configuration.
func ReadSnapshotHead(path string) (*Snapshot, error) { return readSnapshotFile(path, false) }

// OpenSnapshot verifies the whole file, and returns a reader of its data. The caller closes it.
func OpenSnapshot(path string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	info, err := ReadSnapshot(path)
	if err != nil {
		return nil, nil, fmt.Errorf("opening a snapshot: %w", err)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, nil, fmt.Errorf("opening a snapshot: %w", err)
	}
	return &info.Meta, struct {
		io.Reader
		io.Closer
	}{io.NewSectionReader(f, info.dataAt, info.Meta.Size), f}, nil
}

func readSnapshotFile(path string, whole bool) (*Snapshot, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, readError(path, err)
	}
	defer f.Close()
	stat, err := f.Stat()
	if err != nil {
		return nil, readError(path, err)
	}
	info, err := decodeSnapshot(path, f, stat.Size(), whole)
	return info, readError(path, err)
}

// readAt fills b. Its error names the offset that failed.
func readAt(r io.ReaderAt, b []byte, off int64) error {
	if n, err := r.ReadAt(b, off); n < len(b) {
		return fmt.Errorf("byte %d: %w", off+int64(n), err)
	}
	return nil
}

// decodeSnapshot is readSnapshotFile of an open file.
func decodeSnapshot(path string, f io.ReaderAt, size int64, whole bool) (*Snapshot, error) {
	bad := func(format string, args ...any) (*Snapshot, error) {
		return nil, &SnapshotError{Path: path, What: fmt.Sprintf(format, args...)}
	}
	if size < int64(snapshotFixed+snapshotTrailer) {
		return bad("the file is too short (%d bytes)", size)
	}
	fixed := make([]byte, snapshotFixed)
	if err := readAt(f, fixed, 0); err != nil {
		return nil, err
	}
	if string(fixed[:len(snapshotMagic)]) != snapshotMagic {
		return bad("the file does not start with a snapshot header")
	}
	fields := fixed[len(snapshotMagic):]
	if fields[0] != snapshotFormat {
		what := fmt.Sprintf("the file has format %d, but this version of Forebay reads format %d: it was written by a newer version", fields[0], snapshotFormat)
		return nil, &SnapshotError{Path: path, What: what, Newer: true}
	}
	confLen := int64(binary.LittleEndian.Uint32(fields[26:]))
	dataAt := int64(snapshotFixed) + confLen
	dataLen := size - dataAt - int64(snapshotTrailer)
	if confLen > maxConfiguration || dataLen < 0 {
		return bad("the file is truncated")
	}
	trailer := make([]byte, snapshotTrailer)
	if err := readAt(f, trailer, size-int64(snapshotTrailer)); err != nil {
		return nil, err
	}
	if got := binary.LittleEndian.Uint64(trailer); got != uint64(dataLen) {
		return bad("the trailer specifies %d bytes of data, but the file contains %d", got, dataLen)
	}
	info := &Snapshot{Path: path, TakenHere: fields[1]&flagTakenHere != 0, dataAt: dataAt}
	info.Meta = raft.SnapshotMeta{
		Version:            raft.SnapshotVersionMax,
		Index:              binary.LittleEndian.Uint64(fields[2:]),
		Term:               binary.LittleEndian.Uint64(fields[10:]),
		ConfigurationIndex: binary.LittleEndian.Uint64(fields[18:]),
		Size:               dataLen,
	}
	info.Meta.ID = SnapshotID(info.Meta.Term, info.Meta.Index)
	if whole {
		conf, sum, err := checksum(f, fixed, confLen, size-4)
		if err != nil {
			return nil, err
		}
		if binary.LittleEndian.Uint32(trailer[8:]) != sum {
			return bad("checksum mismatch")
		}
		// Raft's decoder panics on bad input, so it runs only after the checksum has matched.
		info.Meta.Configuration = raft.DecodeConfiguration(conf)
	}
	if want := info.Meta.ID + SnapshotSuffix; filepath.Base(path) != want {
		return bad("the file name does not match the content: expected %s", want)
	}
	return info, nil
}

// checksum returns the CRC of the file up to byte end. It also returns the encoded configuration,
// which follows the fixed fields.
func checksum(r io.ReaderAt, fixed []byte, confLen, end int64) (conf []byte, sum uint32, err error) {
	at := int64(len(fixed))
	conf = make([]byte, confLen)
	if err := readAt(r, conf, at); err != nil {
		return nil, 0, err
	}
	sum = crc32.Update(crc32.Checksum(fixed, castagnoli), castagnoli, conf)
	buf := make([]byte, 32<<10)
	for at += confLen; at < end; at += int64(len(buf)) {
		buf = buf[:min(int64(len(buf)), end-at)]
		if err := readAt(r, buf, at); err != nil {
			return nil, 0, err
		}
		sum = crc32.Update(sum, castagnoli, buf)
	}
	return conf, sum, nil
}
