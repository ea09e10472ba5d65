package receiver

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"runtime"
	"testing"

	"github.com/klauspost/compress/gzip"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
	"forebay/receiver/internal/rate"
	"forebay/receiver/recordset"
)

// gzipBatch is a compressed batch at offset 0. Each body is a record without its length.
func gzipBatch(bodies ...[]byte) []byte {
	var packed bytes.Buffer
	w, _ := gzip.NewWriterLevel(&packed, gzip.BestSpeed)
	for _, body := range bodies {
		_, _ = w.Write(binary.AppendVarint(nil, int64(len(body))))
		_, _ = w.Write(body)
	}
	_ = w.Close()
	set := (&kmsg.RecordBatch{
		Magic: 2, Attributes: 1, ProducerID: -1, PartitionLeaderEpoch: -1,
		NumRecords: int32(len(bodies)), LastOffsetDelta: int32(len(bodies) - 1),
		Records: packed.Bytes(), Length: int32(49 + packed.Len()),
	}).AppendTo(nil)
	binary.BigEndian.PutUint32(set[17:], crc32.Checksum(set[21:], crc32.MakeTable(crc32.Castagnoli)))
	return set
}

// withHeaders is the body of a record with n copies of an encoded header.
func withHeaders(offset int64, n int, header string) []byte {
	body := append(binary.AppendVarint([]byte{0, 0}, offset), 1, 1) // no key, no value
	return append(binary.AppendVarint(body, int64(n)), bytes.Repeat([]byte(header), n)...)
}

// allocatedBy returns the bytes allocated while f runs. It counts the whole process, so a test
// that uses it cannot be parallel.
func allocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// An empty header takes 2 bytes in a batch and 48 in memory.
func TestTooManyHeadersTakeNoMemory(t *testing.T) {
	const headers = record.MaxHeaders + 1
	set := gzipBatch(withHeaders(0, headers, "\x00\x00"), withHeaders(1, 0, ""))
	c, ctx := loneClaim(t)
	used := allocatedBy(func() {
		var beyond *record.LimitError
		if err := c.takeChunk(ctx, chunk{set: set}); !errors.As(err, &beyond) || beyond.Offset != 0 {
			t.Errorf("taking the record: %v", err)
		}
		if g, _, ok := firstRecord(ctx, set, 0); !ok || g.timestamp != 0 {
			t.Errorf("peeking at the record: %+v, %v", g, ok)
		}
	})
	if used > 40*headers {
		t.Errorf("it took %d MiB", used>>20)
	}
	c.rebase(1) // as after a skip
	if err := c.takeChunk(ctx, chunk{set: set}); err != nil || c.next != 2 {
		t.Errorf("after the record: next is %d, %v", c.next, err)
	}
}

// All claims may wait at once for the rate limit or the log. Each then holds its next record in
// memory.
func TestAWaitingRecordKeepsItsHeadersEncoded(t *testing.T) {
	t.Parallel()
	const headers = 5000
	set := gzipBatch(withHeaders(0, headers, "\x02k\x02v"), withHeaders(1, 1, "\x02k\x02v"))
	h, err := recordset.Next(set)
	if err != nil {
		t.Fatal(err)
	}
	c, _ := loneClaim(t)
	if err := errors.Join(c.reader.Open(set, h, 1<<20), c.nextRecord()); err != nil {
		t.Fatal(err)
	}
	if n := cap(c.rec.Headers); n >= headers {
		t.Errorf("the claim holds %d headers", n)
	}
	if records, size, err := c.fill(rate.Grant{Records: 1, Bytes: 1 << 20}); err != nil || records != 1 || size != 2*headers {
		t.Errorf("%d records of %d bytes, %v", records, size, err)
	}
	if records, size, err := c.fill(rate.Grant{Records: 1, Bytes: 1 << 20}); err != nil || records != 1 || size != 2 {
		t.Errorf("then %d records of %d bytes, %v", records, size, err)
	}
}

func TestManyHeadersReachTheLog(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "a")
	b.write("a", 0, gzipBatch(withHeaders(0, 5000, "\x02k\x02v"), withHeaders(1, 1, "\x02l\x01")))
	l := newMemLog(t)
	start(t, b.config("a"), l)
	l.await("the records", func() bool { return l.total() == 2 })
	l.mu.Lock()
	defer l.mu.Unlock()
	got := l.records[partKey("a", 0)]
	if many, one := got[0].Headers, got[1].Headers; len(many) != 5000 || string(many[4999].Value) != "v" || len(one) != 1 {
		t.Errorf("%d and %d headers", len(many), len(one))
	}
}
