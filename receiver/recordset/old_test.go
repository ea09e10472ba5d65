package recordset

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// With log append time, a broker stamps only the outer message of a compressed set.
func TestTheAppendTimeOfAnOldCompressedSet(t *testing.T) {
	t.Parallel()
	inner := slices.Concat(oldMessage(1, 0, kgo.CodecNone, nil, nil), oldMessage(1, 1, kgo.CodecNone, nil, nil))
	set := (&kmsg.MessageV1{
		Offset: 1, Magic: 1, Attributes: int8(kgo.CodecSnappy) | appendTimeBit, Timestamp: 77,
		Value: pack(t, kgo.CodecSnappy, inner),
	}).AppendTo(nil)
	binary.BigEndian.PutUint32(set[atLength:], uint32(len(set)-frame))
	binary.BigEndian.PutUint32(set[atOldCRC:], crc32.ChecksumIEEE(set[atMagic:]))
	if got := all(t, set, 1<<20); len(got) != 2 || got[0].Timestamp != 77 || got[1].Timestamp != 77 {
		t.Errorf("%+v", got)
	}
}
