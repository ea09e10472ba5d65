package receiver

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"hash/crc32"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/receiver/recordset"
)

// A receiver with a low rate keeps its batch open for long. Others must not wait for that.
func TestAWellPackedBatchDoesNotWaitForOthers(t *testing.T) {
	rec := kmsg.Record{Value: make([]byte, 1<<20)}
	rec.Length = int32(len(rec.AppendTo(nil)) - 1)
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = w.Write(rec.AppendTo(nil))
	_ = w.Close()
	set := (&kmsg.RecordBatch{Magic: 2, Attributes: 1, NumRecords: 1, Records: packed.Bytes(), Length: int32(49 + packed.Len())}).AppendTo(nil)
	binary.BigEndian.PutUint32(set[17:], crc32.Checksum(set[21:], crc32.MakeTable(crc32.Castagnoli)))
	h, err := recordset.Next(set)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	u := NewUnpacking(64 << 20)
	for i := range 2 {
		release, err := u.open(ctx, new(recordset.Reader), set, h)
		if err != nil {
			t.Fatalf("opening batch %d: %v", i, err)
		}
		defer release()
	}
}
