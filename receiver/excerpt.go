package receiver

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
	"forebay/receiver/internal/rate"
)

// A broker sends only whole batches. Under a cap on each partition, one batch can last for
// minutes, while other partitions wait for its memory. Its claim then keeps an excerpt, drops the
// rest, and fetches that again later.

// maxExcerpts is about the most excerpts of one batch. Each costs a fetch of the whole batch.
const maxExcerpts = 16

// excerpt is a claim's next records. As an error, it ends the taking of their chunk.
type excerpt struct {
	batch []byte
	next  int64 // the offset after its last record
}

func (*excerpt) Error() string { return "the claim continues with an excerpt" }

// excerptSize returns how many bytes of its open batch a claim should keep, or 0 for all that it
// has.
func excerptSize(c *claim) int {
	in, r := c.s.intake, c.s.r
	ration := int(in.ration.Load())
	if ration == 0 {
		return 0
	}
	unpacked, contested := 0, 0
	if c.batch.Compressed() {
		unpacked = c.reader.Unpacked()
	}
	if in.budget.awaited() {
		contested = c.feed.size()
	}
	if unpacked > contested && r.cfg.Unpacking.awaited() {
		contested = unpacked
	}
	if contested <= ration {
		return 0
	}
	c.largest = max(c.largest, c.batch.Size, unpacked)
	second := int(min(kafkaconn.MaxResponse, max(1, r.partitionCap())*float64(c.recordSize())))
	keep := max(ration, second, c.largest/maxExcerpts)
	if contested <= keep+keep/2 || r.limiter.HeldBy() != rate.HeldMaxRatePerPartition {
		return 0
	}
	return keep
}

// cutExcerpt copies the next records of the open batch, up to about size bytes. It stops before a
// record that is damaged or has deferred headers. It returns nil if it has copied none.
func (c *claim) cutExcerpt(size int) *excerpt {
	if size == 0 || c.rec.Offset < c.cutFrom {
		return nil
	}
	c.cutFrom = c.rec.Offset + 1 // so the claim takes a record between two excerpts
	b := kmsg.RecordBatch{
		Magic: 2, FirstOffset: c.rec.Offset, PartitionLeaderEpoch: c.batch.Epoch,
		FirstTimestamp: c.rec.Timestamp, ProducerID: -1,
	}
	var one []byte
	for more := true; more && len(b.Records) < size; more, _ = c.reader.Next(&c.rec) {
		if deferred, _ := c.reader.Deferred(); deferred > 0 {
			break
		}
		b.NumRecords, b.LastOffsetDelta = b.NumRecords+1, int32(c.rec.Offset-b.FirstOffset)
		one = appendLastRecord(one[:0], &b, &c.rec)
		b.Records = kbin.AppendVarintBytes(b.Records, one)
	}
	if b.NumRecords == 0 {
		return nil
	}
	return &excerpt{batch: wireBatch(b), next: b.FirstOffset + int64(b.LastOffsetDelta) + 1}
}

// appendLastRecord encodes the record at b's last offset, without its length.
func appendLastRecord(dst []byte, b *kmsg.RecordBatch, r *record.Record) []byte {
	dst = append(dst, 0) // attributes
	dst = kbin.AppendVarlong(dst, r.Timestamp-b.FirstTimestamp)
	dst = kbin.AppendVarint(dst, b.LastOffsetDelta)
	dst = kbin.AppendVarintBytes(kbin.AppendVarintBytes(dst, r.Key), r.Value)
	dst = kbin.AppendVarint(dst, int32(len(r.Headers)))
	for _, h := range r.Headers {
		dst = kbin.AppendVarintBytes(kbin.AppendVarintBytes(dst, h.Key), h.Value)
	}
	return dst
}

// wireBatch encodes a batch with its length and checksum. Each covers the bytes after it.
func wireBatch(b kmsg.RecordBatch) []byte {
	const atLength, atChecksum = 8, 17
	out := b.AppendTo(nil)
	binary.BigEndian.PutUint32(out[atLength:], uint32(len(out[atLength+4:])))
	binary.BigEndian.PutUint32(out[atChecksum:], crc32.Checksum(out[atChecksum+4:], crc32.MakeTable(crc32.Castagnoli)))
	return out
}
