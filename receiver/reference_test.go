package receiver

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/record"
	"forebay/receiver/recordset"
)

var partitionSeeds = flag.Uint64("partitions", 100, "how many random partitions are compared with franz-go")

// TestReadingEqualsAnotherConsumers reads random partitions twice: with franz-go's consumer code,
// and with feeds and claims into a log. Each gets responses that are cut at other places.
func TestReadingEqualsAnotherConsumers(t *testing.T) {
	t.Parallel()
	decompressor := kgo.DefaultDecompressor()
	for seed := range *partitionSeeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			m := newModelPartition(rand.New(rand.NewPCG(seed, 0)))
			for _, level := range []string{ReadCommitted, ReadUncommitted} {
				r := reading{m: m, level: level, end: m.high}
				if r.committed() {
					r.end = m.stable
				}
				r.from = m.random.Int64N(r.end+1) * m.random.Int64N(2)
				want, got := r.byFranz(t, decompressor), r.byForebay(t)
				for i := range min(len(want), len(got)) {
					if got[i] != want[i] {
						t.Fatalf("%s from %d, record %d:\nForebay:  %s\nfranz-go: %s", level, r.from, i, got[i], want[i])
					}
				}
				if len(got) != len(want) {
					t.Fatalf("%s from %d: %d records, franz-go has %d", level, r.from, len(got), len(want))
				}
			}
		})
	}
}

// reading is a range of a partition, under an isolation level.
type reading struct {
	m         *modelPartition
	level     string
	from, end int64
}

func (r reading) committed() bool { return r.level == ReadCommitted }

// spelled shows all that is compared of a record. Nil differs from empty.
func spelled(r record.Record) string {
	text := fmt.Sprintf("offset %d at %d: %q %t %q %t", r.Offset, r.Timestamp, r.Key, r.Key == nil, r.Value, r.Value == nil)
	for _, h := range r.Headers {
		text += fmt.Sprintf(", %q=%q %t", h.Key, h.Value, h.Value == nil)
	}
	return text
}

// byFranz also checks the model: franz-go must find the records that the model meant to show.
func (r reading) byFranz(t *testing.T, decompressor kgo.Decompressor) (records []string) {
	t.Helper()
	opts := kgo.ProcessFetchPartitionOpts{Offset: r.from}
	if r.committed() {
		opts.IsolationLevel = kgo.ReadCommitted()
	}
	var offsets []int64
	for opts.Offset < r.end {
		part, next := kgo.ProcessFetchPartition(opts, r.m.fetch(opts.Offset, r.committed()), decompressor, nil)
		if part.Err != nil || next <= opts.Offset {
			t.Fatalf("franz-go stands at %d: %v", opts.Offset, part.Err)
		}
		opts.Offset = next
		for _, k := range part.Records {
			rec := record.Record{Offset: k.Offset, Timestamp: k.Timestamp.UnixMilli(), Key: k.Key, Value: k.Value}
			if k.Attrs.TimestampType() < 0 {
				rec.Timestamp = -1
			}
			for _, h := range k.Headers {
				rec.Headers = append(rec.Headers, record.Header{Key: []byte(h.Key), Value: h.Value})
			}
			records, offsets = append(records, spelled(rec)), append(offsets, k.Offset)
		}
	}
	if meant := r.m.visible(r.from, r.committed()); !slices.Equal(offsets, meant) {
		t.Fatalf("franz-go reads the offsets %v, the model means %v", offsets, meant)
	}
	return records
}

// byForebay runs sessions until the log has reached the end.
func (r reading) byForebay(t *testing.T) (records []string) {
	t.Helper()
	l := newMemLog(t)
	l.set(func() { l.positions[partKey("a", 0)] = record.Position{Next: r.from} })
	receiver, err := New(Config{
		Brokers: []string{"x"}, Group: "g", Topics: []string{"a"}, IsolationLevel: r.level, BlockBytes: 1,
	}, l)
	if err != nil {
		t.Fatal(err)
	}
	for pos, _ := l.Position("a", 0); pos.Next != r.end; {
		r.session(t, receiver, l, pos)
		was := pos
		if pos, _ = l.Position("a", 0); pos.Next <= was.Next {
			t.Fatalf("the log stands at %d, and the partition ends at %d", pos.Next, r.end)
		}
	}
	for _, rec := range recordsOf(l, "a", 0) {
		records = append(records, spelled(rec))
	}
	return records
}

// session takes a few responses. Some sessions cut them down to excerpts.
func (r reading) session(t *testing.T, receiver *Receiver, l *memLog, pos record.Position) {
	t.Helper()
	k, s := partKey("a", 0), newSession(t.Context(), receiver, nil, nil, &plan{})
	s.start[k] = pos
	c := newClaim(s, k, pos, newFeed(k, pos, recordset.NoEpoch))
	receiver.huge = hugeRecord
	if r.m.random.IntN(3) == 0 {
		receiver.huge = 50 // such a record ends a grant, and an excerpt may follow
		c.keep = func(*claim) int { return r.m.random.IntN(2) * r.m.random.IntN(400) }
	}
	sealer, sealed := newSealer(s), make(chan struct{})
	go func() {
		defer close(sealed)
		sealer.run(s.ctx)
	}()
	defer func() {
		s.cancel(context.Canceled)
		<-sealed
	}()
	for i := range 2 + r.m.random.IntN(8) {
		if i%4 == 0 { // no comparison may raise an alarm, or change what is read
			c.feed.askFor(c.lastRead())
		}
		c.feed.askedLeader = c.feed.leader
		c.feed.add(r.m.fetch(c.feed.fetchOffset(), r.committed()), nil, time.Now())
		for len(c.feed.chunks) > 0 {
			if err := c.takeNext(s.ctx); err != nil || c.tries > 0 || receiver.divergenceOf(k) != nil {
				t.Fatalf("the claim fails at offset %d: %v", c.next, err)
			}
		}
	}
	l.await("the records that were taken", func() bool { return l.positions[k].Next == c.next })
	if err := c.advanceOverHoles(s.ctx); err != nil {
		t.Fatal(err)
	}
}
