package lanefile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"forebay/internal/base/system"
)

var testName = SnapshotID(3, 42) + SnapshotSuffix

// testSnapshot returns the content of a whole file called testName.
func testSnapshot() []byte {
	meta := &raft.SnapshotMeta{
		Index: 42, Term: 3, ConfigurationIndex: 1,
		Configuration: raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: "a"}}},
	}
	var frame SnapshotFrame
	header, data := frame.Header(meta, true), []byte("the state")
	frame.Add(data[:3])
	frame.Add(data[3:])
	return slices.Concat(header, data, frame.Trailer())
}

// TestSnapshotBytesAreThoseOfRelease02: the constant is a file that release 0.2 wrote.
func TestSnapshotBytesAreThoseOfRelease02(t *testing.T) {
	const want = "4642534e415001012a000000000000000300000000000000010000000000000025000000" +
		"81a7536572766572739183a741646472657373a161a24944a26e31a8537566667261676500" +
		"7468652073746174650900000000000000fb32bae7"
	whole := testSnapshot()
	if got := fmt.Sprintf("%x", whole); got != want {
		t.Errorf("the file is %s", got)
	}
	path := filepath.Join(t.TempDir(), testName)
	if err := os.WriteFile(path, whole, 0o600); err != nil {
		t.Fatal(err)
	}
	meta, r, err := OpenSnapshot(path)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if data, err := io.ReadAll(r); err != nil || string(data) != "the state" || meta.Index != 42 {
		t.Errorf("read %q at index %d, %v", data, meta.Index, err)
	}
}

// TestSnapshotDamageIsFound flips and cuts every byte of a file.
func TestSnapshotDamageIsFound(t *testing.T) {
	path, whole := filepath.Join(t.TempDir(), testName), testSnapshot()
	check := func(what string, at int, content []byte) {
		t.Helper()
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := ReadSnapshot(path)
		if _, ok := errors.AsType[*SnapshotError](err); !ok {
			t.Errorf("%s at %d: error is %v", what, at, err)
		}
	}
	for i := range whole {
		flipped := append([]byte{}, whole...)
		flipped[i] ^= 0x20
		check("flip", i, flipped)
		check("cut", i, whole[:i])
	}
	check("extra byte", len(whole), append(append([]byte{}, whole...), 0))
}

// badSector is a file that cannot be read at one byte.
type badSector struct {
	io.ReaderAt
	at  int64
	err error
}

func (b badSector) ReadAt(p []byte, off int64) (int, error) {
	if n := b.at - off; n >= 0 && n < int64(len(p)) {
		return int(n), b.err
	}
	return b.ReaderAt.ReadAt(p, off)
}

// TestSnapshotThatCannotBeRead: a snapshot is damaged if the disk has lost it. After other errors,
// such as a lack of memory, it may be whole.
func TestSnapshotThatCannotBeRead(t *testing.T) {
	path, whole := filepath.Join(t.TempDir(), testName), testSnapshot()
	for at := range whole {
		for errno, damaged := range map[error]bool{syscall.EIO: true, system.ErrBadStructure: true, syscall.ENOMEM: false} {
			_, err := decodeSnapshot(path, badSector{bytes.NewReader(whole), int64(at), errno}, int64(len(whole)), true)
			err = readError(path, err)
			var bad *SnapshotError
			if errors.As(err, &bad) != damaged || !errors.Is(err, errno) || !strings.Contains(err.Error(), fmt.Sprintf("byte %d: ", at)) {
				t.Errorf("%v at byte %d: %v", errno, at, err)
			}
		}
	}
}

func FuzzReadSnapshot(f *testing.F) {
	whole := testSnapshot()
	f.Add(whole)
	f.Add(whole[:len(whole)/2])
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, content []byte) {
		path := filepath.Join(t.TempDir(), testName)
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		info, err := ReadSnapshot(path)
		var bad *SnapshotError
		if err != nil && !errors.As(err, &bad) {
			t.Fatalf("untyped error %v", err)
		}
		if err == nil && info.dataAt+info.Meta.Size+int64(snapshotTrailer) != int64(len(content)) {
			t.Fatalf("%+v of %d bytes", info, len(content))
		}
	})
}
