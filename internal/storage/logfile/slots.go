package logfile

import (
	"encoding/binary"
	"math"
)

// Manifest and mark each keep one value in two slots. The slots are written in turn, so a torn
// write leaves the previous value.
const (
	slotSize  = 512
	slotArea  = 2 * slotSize
	noVersion = math.MaxUint32
)

// putSlot writes the checksum of a slot's value into its last four bytes.
func putSlot(b []byte) {
	n := len(b) - 4
	binary.LittleEndian.PutUint32(b[n:], Checksum(b[:n]))
}

// slotVersion returns the format version of a slot. It returns 0 if the magic is wrong, and
// noVersion for a damaged slot of our version.
func slotVersion(b []byte, size int, magic string) uint32 {
	if len(b) < size || string(b[:len(magic)]) != magic {
		return 0
	}
	v := binary.LittleEndian.Uint32(b[len(magic):])
	ours := append([]byte(nil), b[:size]...)
	binary.LittleEndian.PutUint32(ours[len(magic):], formatVersion)
	whole := Checksum(ours[:size-4]) == binary.LittleEndian.Uint32(b[size-4:])
	switch {
	case v == formatVersion && whole:
		return v
	case v == formatVersion || whole: // the version field itself may be damaged
		return noVersion
	}
	return v
}

// newestSlot returns the whole slot with the highest sequence number. If no slot is whole, it
// returns a *VersionError if one has a newer version, and otherwise nil, nil.
func newestSlot(b []byte, size int, magic, path string) ([]byte, error) {
	var best []byte
	var newer uint32
	for at := 0; at < slotArea && at+size <= len(b); at += slotSize {
		slot := b[at : at+size]
		v := slotVersion(slot, size, magic)
		switch {
		case v == formatVersion:
			if best == nil || slotSeq(slot, magic) > slotSeq(best, magic) {
				best = slot
			}
		case v > formatVersion && v != noVersion:
			newer = v
		}
	}
	if best == nil && newer > 0 {
		return nil, &VersionError{File: path, Version: newer, Known: formatVersion}
	}
	return best, nil
}

func slotSeq(b []byte, magic string) uint64 {
	return binary.LittleEndian.Uint64(b[len(magic)+4:])
}
