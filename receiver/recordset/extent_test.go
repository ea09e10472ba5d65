package recordset

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/record"
)

// TestAnExtentPassesNoOtherBatch flips each bit of a batch's header in turn. The extent must never
// reach into the next batch. The first record is damaged too, so the checksum fails even if it
// does not cover the flipped bit.
func TestAnExtentPassesNoOtherBatch(t *testing.T) {
	t.Parallel()
	good := batch(t, 10, 0, kgo.CodecNone, 0, record.Record{Offset: 10}, record.Record{Offset: 11}, record.Record{Offset: 12})
	after := batch(t, 13, 0, kgo.CodecNone, 0, record.Record{Offset: 13})
	for bit := range 8 * atRecords {
		bad := slices.Clone(good)
		bad[atRecords] ^= 1
		bad[bit/8] ^= 1 << (bit % 8)
		if e := ExtentOf(bad, 10); e.First != 10 || e.Last < 10 || e.Last > 12 {
			t.Errorf("bit %d, alone: %+v", bit, e)
		}
		e := ExtentOf(append(bad, after...), 10)
		if e.First != 10 || e.Last < 10 || e.Last > 12 || (bit/8 >= atCRC && e != (Extent{First: 10, Last: 12})) {
			t.Errorf("bit %d, before another batch: %+v", bit, e)
		}
	}
}
