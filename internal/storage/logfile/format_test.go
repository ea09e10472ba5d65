package logfile

import (
	"bytes"
	"encoding/binary"
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/hashicorp/raft"
)

// FuzzScan gives arbitrary bytes to the scanner. It must not panic, read beyond the end, or return
// a frame with a wrong checksum. Resync must terminate.
func FuzzScan(f *testing.F) {
	segment := func(logs ...*raft.Log) []byte {
		var b []byte
		for _, e := range logs {
			frame, _ := AppendFrame(nil, e, SyncMark{Index: e.Index - 1, Offset: int64(len(b))})
			b = binary.AppendUvarint(b, uint64(len(frame)))
			b = append(b, frame...)
		}
		return b
	}
	var entries []*raft.Log
	for index := uint64(5); index <= 9; index++ {
		entries = append(entries, &raft.Log{Index: index, Term: 3, Data: fmt.Appendf(nil, "%50d", index)})
	}
	whole := segment(entries...)
	f.Add(whole, uint64(5), false)
	f.Add(whole[:len(whole)-7], uint64(5), true)
	f.Add(append(bytes.Clone(whole), make([]byte, 100)...), uint64(5), false)
	f.Add(whole, uint64(4), false)
	f.Add([]byte{}, uint64(1), true)
	f.Add([]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1}, uint64(1), false)
	f.Fuzz(func(t *testing.T, b []byte, first uint64, hop bool) {
		if first == 0 {
			first = 1
		}
		sc := NewScanner(bytes.NewReader(b), int64(len(b)), first)
		sc.HeadersOnly = hop
		next := first
		for !sc.Done() {
			at := sc.Off
			h, body, bad := sc.Frame()
			if bad != nil {
				if bad.Expected == "" || bad.Found == "" || bad.Index != next || bad.Offset < at || bad.Offset > int64(len(b)) {
					t.Fatalf("flaw %+v", bad)
				}
				for was := sc.Off; ; was = sc.Off {
					if _, _, ok := sc.Resync(); !ok {
						break
					}
					if sc.Off <= was {
						t.Fatalf("looking ahead went from %d to %d", was, sc.Off)
					}
				}
				return
			}
			if h.Index != next || sc.Off <= at || sc.Off > int64(len(b)) {
				t.Fatalf("frame %+v at %d to %d", h, at, sc.Off)
			}
			if !hop {
				var e raft.Log
				h.Entry(body, &e)
				frame, crc := AppendFrame(nil, &e, h.Mark)
				if crc != h.CRC || !bytes.Equal(frame[HeaderSize:], body) {
					t.Fatalf("frame %+v does not encode to itself", h)
				}
			}
			next++
		}
	})
}

// FuzzSmallFiles gives any bytes to the decoders of manifest and mark.
func FuzzSmallFiles(f *testing.F) {
	b := make([]byte, slotArea+3*sealSize)
	(&Manifest{Seq: 4, Epoch: 2, First: 7, Synced: 6}).encode(b)
	(&Seal{7, 9, 400, 1}).encode(b[slotArea:])
	f.Add(b)
	m := emptyMarks()
	(&Mark{seq: 9, Epoch: 2, Index: 8, Segment: 7, Offset: 300, CRC: 5}).encode(m)
	f.Add(m)
	f.Add([]byte(manifestMagic))
	f.Fuzz(func(t *testing.T, b []byte) {
		c, seals, lost, err := decodeManifest(b, "manifest")
		if err == nil && (c.First == 0 || c.Epoch == 0 || len(seals)+lost > len(b)/sealSize) {
			t.Fatalf("manifest %+v with %d seals, %d lost", c, len(seals), lost)
		}
		m, err := decodeMarks(b, "mark")
		if err != nil {
			return
		}
		// An accepted value must be the same after it is encoded and decoded again.
		out := make([]byte, slotArea)
		m.encode(out)
		if again, err := decodeMarks(out, "mark"); err != nil || again != m {
			t.Fatalf("mark %+v reads back as %+v, %v", m, again, err)
		}
	})
}

// TestFormatIsPinned compares the bytes on disk with those of version 1.
func TestFormatIsPinned(t *testing.T) {
	e := &raft.Log{Index: 7, Term: 3, Type: raft.LogConfiguration, Extensions: []byte("ext"), Data: []byte("data")}
	frame, crc := AppendFrame(nil, e, SyncMark{Index: 6, Offset: 400, CRC: 0xAABBCCDD})
	manifest := make([]byte, manifestSize+sealSize)
	(&Manifest{Seq: 5, Epoch: 2, First: 7, PrevIndex: 6, PrevTerm: 3, Synced: 6, Resetting: true}).encode(manifest)
	(&Seal{First: 7, Last: 9, Size: 1234, Chain: 0x01020304}).encode(manifest[manifestSize:])
	markBytes := make([]byte, markSize)
	(&Mark{seq: 5, Epoch: 2, Index: 6, Segment: 1, Offset: 400, CRC: crc}).encode(markBytes)
	got := append(append(frame, manifest...), markBytes...)
	const golden = "testdata/format.v1"
	if *update {
		if err := os.MkdirAll("testdata", 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(golden, got, 0o640); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Fatalf("the format has changed without a new version:\n got %x\nwant %x", got, want)
	}
}

var update = flag.Bool("update", false, "write the golden files")
