package logfile

import (
	"encoding/binary"
	"fmt"
	"os"
	"slices"
	"sync"
)

const (
	manifestMagic = "FBWLSEGS"
	manifestSize  = 72
	sealSize      = 32
	// sealSyncEvery is the number of seals per sync. A power cut loses at most this many, and the
	// next open scans their segments.
	sealSyncEvery = 16
	// deadSeals is how many seals the file may hold before it is worth compacting.
	deadSeals = 4096
)

// Seal describes a finished segment.
type Seal struct {
	First, Last uint64
	Size        int64
	Chain       uint32
}

// Manifest is the header of the manifest file.
type Manifest struct {
	Seq       uint64
	Epoch     uint64 // rises with each cut of the end and each reset
	First     uint64 // name of the first segment
	PrevIndex uint64 // with PrevTerm, the entry before the beginning
	PrevTerm  uint64
	Synced    uint64 // the log's last entry when the epoch began
	Resetting bool   // a reset has begun, and all segments must go
}

func (c *Manifest) encode(b []byte) {
	le := binary.LittleEndian
	copy(b, manifestMagic)
	le.PutUint32(b[8:], formatVersion)
	le.PutUint64(b[12:], c.Seq)
	le.PutUint32(b[20:], 0)
	if c.Resetting {
		le.PutUint32(b[20:], 1)
	}
	le.PutUint64(b[24:], c.Epoch)
	le.PutUint64(b[32:], c.First)
	le.PutUint64(b[40:], c.PrevIndex)
	le.PutUint64(b[48:], c.PrevTerm)
	le.PutUint64(b[56:], c.Synced)
	putSlot(b[:manifestSize])
}

func (s *Seal) encode(b []byte) {
	le := binary.LittleEndian
	le.PutUint64(b, s.First)
	le.PutUint64(b[8:], s.Last)
	le.PutUint64(b[16:], uint64(s.Size))
	le.PutUint32(b[24:], s.Chain)
	le.PutUint32(b[28:], Checksum(b[:28]))
}

// EncodeManifest returns the bytes of a new manifest file.
func EncodeManifest(c Manifest, seals []Seal) []byte {
	b := make([]byte, slotArea+len(seals)*sealSize)
	c.encode(b[c.Seq%2*slotSize:])
	for i := range seals {
		seals[i].encode(b[slotArea+i*sealSize:])
	}
	return b
}

// decodeManifest returns the newest header, and the whole seals in the order of the file. lost
// counts the other seals. A scan can make those again.
func decodeManifest(b []byte, path string) (c Manifest, seals []Seal, lost int, err error) {
	slot, err := newestSlot(b, manifestSize, manifestMagic, path)
	if err != nil {
		return Manifest{}, nil, 0, err
	}
	if slot == nil {
		return Manifest{}, nil, 0, fmt.Errorf("neither of its two headers is intact")
	}
	le := binary.LittleEndian
	c = Manifest{
		Seq: le.Uint64(slot[12:]), Resetting: le.Uint32(slot[20:])&1 != 0, Epoch: le.Uint64(slot[24:]),
		First: le.Uint64(slot[32:]), PrevIndex: le.Uint64(slot[40:]), PrevTerm: le.Uint64(slot[48:]), Synced: le.Uint64(slot[56:]),
	}
	if c.First == 0 || c.Epoch == 0 {
		return Manifest{}, nil, 0, fmt.Errorf("its header specifies an invalid log start (entry %d in epoch %d)", c.First, c.Epoch)
	}
	for at := slotArea; at < len(b); at += sealSize {
		if at+sealSize > len(b) {
			lost++
			break
		}
		rec := b[at : at+sealSize]
		if Checksum(rec[:28]) != le.Uint32(rec[28:]) {
			lost++
			continue
		}
		seals = append(seals, Seal{le.Uint64(rec), le.Uint64(rec[8:]), int64(le.Uint64(rec[16:])), le.Uint32(rec[24:])})
	}
	return c, seals, lost, nil
}

// ManifestFile is the open manifest. It is safe for concurrent use, because a segment may end
// during a trim.
type ManifestFile struct {
	files Files
	p     Paths

	mu       sync.Mutex
	f        File
	header   Manifest
	seals    []Seal // of the live segments, ascending
	records  int    // seals in the file, dead ones included
	unsynced int    // seals appended since the last sync
}

// NewManifest returns a ManifestFile that has no file yet. The first Replace writes one.
func NewManifest(s *Survey) *ManifestFile {
	return &ManifestFile{files: s.Files, p: s.Paths, header: s.Manifest}
}

// OpenManifest opens the manifest that the survey has read. seals are those of the finished
// segments.
func OpenManifest(s *Survey, seals []Seal) (*ManifestFile, error) {
	f, err := s.Files.Open(s.Paths.Manifest, os.O_RDWR)
	if err != nil {
		return nil, err
	}
	m := NewManifest(s)
	m.f, m.seals, m.records = f, seals, s.sealRecords
	return m, nil
}

// AppendSeal records a finished segment. The seal may not be durable yet.
func (m *ManifestFile) AppendSeal(s Seal) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	var b [sealSize]byte
	s.encode(b[:])
	if _, err := m.f.WriteAt(b[:], slotArea+int64(m.records)*sealSize); err != nil {
		return err
	}
	m.records++
	m.seals = append(m.seals, s)
	m.unsynced++
	if m.unsynced < sealSyncEvery {
		return nil
	}
	m.unsynced = 0
	return m.f.Sync()
}

// SetFirst durably changes the log's first segment. It writes in place, so it needs no space.
func (m *ManifestFile) SetFirst(first uint64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := m.header
	c.First = first
	c.PrevIndex, c.PrevTerm = 0, 0
	c.Seq++
	b := make([]byte, manifestSize)
	c.encode(b)
	if _, err := m.f.WriteAt(b, int64(c.Seq%2)*slotSize); err != nil {
		return err
	}
	if err := m.f.Sync(); err != nil {
		return err
	}
	m.header, m.unsynced = c, 0
	m.seals = slices.DeleteFunc(m.seals, func(s Seal) bool { return s.First < first })
	return nil
}

// Bloated reports whether most seals in the file belong to removed segments.
func (m *ManifestFile) Bloated() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.records > deadSeals && m.records > 2*len(m.seals)
}

// Replace writes a new manifest, atomically and durably. change edits copies of header and seals.
func (m *ManifestFile) Replace(change func(c *Manifest, seals []Seal) []Seal) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := m.header
	seals := change(&c, slices.Clone(m.seals))
	c.Seq++
	f, err := WriteFile(m.files, m.p.Dir, m.p.Manifest, EncodeManifest(c, seals))
	if err != nil {
		return err
	}
	old := m.f
	m.f, m.header, m.seals, m.records, m.unsynced = f, c, seals, len(seals), 0
	if old != nil {
		return old.Close()
	}
	return nil
}

// Compact writes the manifest again, durably, with only the seals of live segments.
func (m *ManifestFile) Compact() error {
	return m.Replace(func(_ *Manifest, seals []Seal) []Seal { return seals })
}

// Close closes the file.
func (m *ManifestFile) Close() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.f == nil {
		return nil
	}
	return m.f.Close()
}
