package lanefile

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/hashicorp/raft"
)

// SnapshotFrame encodes the bytes around a snapshot's data. It writes nothing itself. The caller
// writes the result of Header, then the data, then the result of Trailer.
type SnapshotFrame struct {
	sum  uint32
	size uint64
}

// Header encodes everything before the data.
func (f *SnapshotFrame) Header(meta *raft.SnapshotMeta, takenHere bool) []byte {
	var flags byte
	if takenHere {
		flags |= flagTakenHere
	}
	conf := raft.EncodeConfiguration(meta.Configuration)
	dst := append([]byte(snapshotMagic), snapshotFormat, flags)
	dst = binary.LittleEndian.AppendUint64(dst, meta.Index)
	dst = binary.LittleEndian.AppendUint64(dst, meta.Term)
	dst = binary.LittleEndian.AppendUint64(dst, meta.ConfigurationIndex)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(conf)))
	dst = append(dst, conf...)
	f.sum = crc32.Checksum(dst, castagnoli)
	return dst
}

// Add counts the next piece of the data.
func (f *SnapshotFrame) Add(data []byte) {
	f.sum = crc32.Update(f.sum, castagnoli, data)
	f.size += uint64(len(data))
}

// Trailer encodes everything after the data.
func (f *SnapshotFrame) Trailer() []byte {
	size := binary.LittleEndian.AppendUint64(nil, f.size)
	return binary.LittleEndian.AppendUint32(size, crc32.Update(f.sum, castagnoli, size))
}
