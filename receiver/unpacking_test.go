package receiver

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"testing"
	"testing/synctest"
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

// opening is a batch that is being opened, or is open.
type opening struct {
	done    bool
	release func()
	err     error
}

// beginOpening opens a batch of size zeros, and returns when that is done or has to wait.
func beginOpening(ctx context.Context, u *Unpacking, size int) *opening {
	set, o := gzipBatch(make([]byte, size)), new(opening)
	h, _ := recordset.Next(set)
	go func() {
		o.release, o.err = u.open(ctx, new(recordset.Reader), set, h)
		o.done = true
	}()
	synctest.Wait()
	return o
}

func TestAnOversizedBatchIsRefusedWithoutAWait(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		u := NewUnpacking(2 << 20)
		slow := beginOpening(t.Context(), u, 1000)
		defer slow.release()
		var large *recordset.LargeError
		if o := beginOpening(t.Context(), u, 3<<20); !o.done || !errors.As(o.err, &large) || large.Limit != 2<<20 {
			t.Errorf("%+v", o)
		}
	})
}

// A batch that needs nearly all memory waits only for the batches that were open before it.
func TestALargeBatchNeitherBlocksSmallOnesNorStarves(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const nearlyAll = 2<<20 - 100
		u := NewUnpacking(2 << 20)
		slow := beginOpening(t.Context(), u, 1000)
		ctx, cancel := context.WithCancel(t.Context())
		ended := beginOpening(ctx, u, nearlyAll)
		large := beginOpening(t.Context(), u, nearlyAll)
		cancel()
		small := beginOpening(t.Context(), u, 1000)
		if !errors.Is(ended.err, context.Canceled) || large.done || !small.done || small.err != nil {
			t.Fatalf("ended %+v, large %+v, small %+v", ended, large, small)
		}
		slow.release()
		synctest.Wait()
		if !large.done || large.err != nil {
			t.Fatalf("large %+v", large)
		}
		small.release()
		large.release()
		if again := beginOpening(t.Context(), u, nearlyAll); !again.done || again.err != nil {
			t.Errorf("after all have ended: %+v", again)
		}
	})
}
