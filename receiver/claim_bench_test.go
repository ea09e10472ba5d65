package receiver

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
	"forebay/receiver/recordset"
)

// swallow is a log that accepts every block at once.
type swallow struct{ *memLog }

func (swallow) Append(_ context.Context, _ []byte, done func(error)) error {
	done(nil)
	return nil
}

// loneClaim returns a claim without a fetcher. Its log accepts every block.
func loneClaim(tb testing.TB) (*claim, context.Context) {
	tb.Helper()
	r, err := New(Config{Brokers: []string{"x"}, Group: "g", Topics: []string{"a"}}, swallow{newMemLog(tb)})
	if err != nil {
		tb.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	k := partKey("a", 0)
	s := newSession(ctx, r, nil, nil, &plan{})
	s.start = map[key]record.Position{k: {}}
	f := newFeed(k, record.Position{}, recordset.NoEpoch)
	s.intake.feeds = []*feed{f}
	sl := newSealer(s)
	sl.epochs[k] = 1 << 20
	done := make(chan struct{})
	go func() {
		defer close(done)
		sl.run(ctx)
	}()
	tb.Cleanup(func() {
		cancel()
		<-done
	})
	return newClaim(s, k, record.Position{}, f), ctx
}

// BenchmarkClaim moves records of 1 KiB from a fetch response into blocks.
func BenchmarkClaim(b *testing.B) {
	c, ctx := loneClaim(b)
	const records, size = 64, 1024
	set := plainBatch(records, size)
	b.SetBytes(records * size)
	b.ReportAllocs()
	for b.Loop() {
		renumber(set, c.next)
		part := kmsg.NewFetchResponseTopicPartition()
		part.RecordBatches, part.HighWatermark = set, c.next+records
		c.feed.next = c.next
		c.feed.askedLeader = c.feed.leader
		c.feed.add(&part, nil, c.s.began)
		in, ok := c.feed.take()
		if !ok {
			b.Fatal("no chunk")
		}
		if err := c.takeChunk(ctx, in); err != nil {
			b.Fatal(err)
		}
		c.feed.done(in)
	}
}
