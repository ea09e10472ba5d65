package receiver

import (
	"context"
	"errors"
	"maps"

	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
	"forebay/receiver/recordset"
)

// peeked describes the first record at or after an offset.
type peeked struct{ timestamp int64 }

const (
	// peekBytes is what a peek first asks of each partition. Most batches are smaller.
	peekBytes = 32 << 10
	// peekAgainBytes is what it asks of the partitions whose first batch was larger. A broker
	// gives the first partition of a request a whole batch of any size.
	peekAgainBytes = 1 << 20
	// peekUnpackedBytes bounds one unpacked batch. It is separate from Config.Unpacking, so that a
	// peek and the claims never wait for each other.
	peekUnpackedBytes = 32 << 20
)

// peek reads one record of each partition, from the given offsets. It sees open transactions too.
// Partitions without a record or an answer are left out. It ends with ctx at the latest.
func peek(ctx context.Context, k *kafkaconn.Client, from map[key]int64) map[key]peeked {
	found, left := make(map[key]peeked, len(from)), maps.Clone(from)
	for each := int32(peekBytes); len(left) > 0 && ctx.Err() == nil; each = peekAgainBytes {
		progress := each == peekBytes
		// A failed request leaves its partitions out.
		_ = k.FetchOnce(ctx, left, each, func(p key, part *kmsg.FetchResponseTopicPartition) {
			at, asked := left[p]
			if !asked {
				return
			}
			g, next, ok := firstRecord(ctx, part.RecordBatches, at)
			switch {
			case ok:
				found[p] = g
				delete(left, p)
			case part.ErrorCode != 0 || next >= part.HighWatermark:
				delete(left, p)
			case next > at:
				left[p] = next
			default:
				return
			}
			progress = true
		})
		if !progress {
			break
		}
	}
	return found
}

// firstRecord looks for the first record at or after an offset. If the set has none, next is the
// offset at which to continue. A batch that cannot be unpacked has the timestamp -1.
func firstRecord(ctx context.Context, set []byte, from int64) (g peeked, next int64, ok bool) {
	var reader recordset.Reader
	var rec record.Record
	for next = from; len(set) > 0; {
		h, err := recordset.Next(set)
		wanted := h.Last >= from && !h.Control
		if err == nil && !wanted {
			err = h.Check(set)
		}
		if errors.Is(err, recordset.ErrCorrupt) && recordset.ExtentOf(set, from).Last < from {
			set = set[h.Size:]
			continue
		}
		if err != nil {
			break
		}
		if wanted {
			release, err := NewUnpacking(peekUnpackedBytes).open(ctx, &reader, set, h)
			if err != nil {
				return peeked{-1}, next, true
			}
			more := true
			for rec.Offset = -1; more && err == nil && rec.Offset < from; {
				more, err = reader.Next(&rec)
			}
			reader.Drop(0)
			release()
			if err != nil {
				return peeked{-1}, next, true
			}
			if more {
				return peeked{rec.Timestamp}, next, true
			}
		}
		next, set = max(next, h.Last+1), set[h.Size:]
	}
	return peeked{}, next, false
}
