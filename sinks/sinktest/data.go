package sinktest

import (
	"bytes"
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"

	"forebay/sinks"
)

// The names under which the suite opens sinks.
const (
	gatewayName = "gw"
	logID       = "log-a"
	sinkName    = "pages"
)

// Identity returns the identity that the suite uses: lane 0 on node n1. Its log has cut more
// batches than the suite delivers.
func Identity(term, next uint64) sinks.Identity {
	return sinks.Identity{
		Gateway: gatewayName, LogID: logID, Sink: sinkName, Node: "n1",
		Lane: 0, Term: term, Next: sinks.BatchID{Lane: 0, Seq: next}, Newest: sinks.BatchID{Lane: 0, Seq: 1 << 40},
	}
}

// NewBatch returns a batch of lane 0 that streams recs as the log would. Each record is valid for
// one call only. Its memory is overwritten afterwards.
func NewBatch(term, seq uint64, recs []sinks.Record) sinks.Batch {
	return sinks.Batch{
		ID: sinks.BatchID{Lane: 0, Seq: seq}, Gateway: gatewayName, LogID: logID, Term: term, CutAt: int64(1_700_000_000_000 + seq),
		Read: func(ctx context.Context, fn func(*sinks.Record) error) error {
			for i := range recs {
				if err := ctx.Err(); err != nil {
					return err
				}
				lent := clone(&recs[i])
				err := fn(&lent)
				overwrite(&lent)
				if err != nil {
					return err
				}
			}
			return ctx.Err()
		},
	}
}

// Records returns n plain records of one partition, starting at offset first.
func Records(first int64, n int) []sinks.Record {
	recs := make([]sinks.Record, n)
	for i := range recs {
		off := first + int64(i)
		recs[i] = sinks.Record{
			Topic: "user-behavior-topic", Partition: 3, Offset: off, Timestamp: 1_700_000_000_000 + off,
			Key:   fmt.Appendf(nil, "page-%d", off%7),
			Value: fmt.Appendf(nil, `{"page":"p%d","clicks":%d}`, off%7, off),
		}
	}
	return recs
}

func clone(r *sinks.Record) sinks.Record {
	c := *r
	c.Key, c.Value = bytes.Clone(r.Key), bytes.Clone(r.Value)
	c.Headers = slices.Clone(r.Headers)
	for i, h := range c.Headers {
		c.Headers[i] = sinks.Header{Key: bytes.Clone(h.Key), Value: bytes.Clone(h.Value)}
	}
	return c
}

func overwrite(r *sinks.Record) {
	smear := func(b []byte) {
		for i := range b {
			b[i] = 0xA5
		}
	}
	smear(r.Key)
	smear(r.Value)
	for _, h := range r.Headers {
		smear(h.Key)
		smear(h.Value)
	}
	clear(r.Headers)
	*r = sinks.Record{Topic: "given back", Offset: -1}
}

// settler plays the batcher's side of settle.
type settler struct {
	calls   int
	refused []sinks.Refusal
	fail    error
	// before runs inside each call.
	before func()
}

func (s *settler) settle(ctx context.Context, refused []sinks.Refusal) error {
	s.calls++
	s.refused = slices.Clone(refused)
	if s.before != nil {
		s.before()
	}
	if s.fail != nil {
		return s.fail
	}
	return ctx.Err()
}

// Accept is a Settle that agrees to everything.
func Accept(ctx context.Context, _ []sinks.Refusal) error { return ctx.Err() }

// describe formats a record for comparisons and messages. Nil differs from empty. Long data is
// shown by its length and checksum.
func describe(r *sinks.Record) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s/%d@%d t=%d key=%s value=%s", r.Topic, r.Partition, r.Offset, r.Timestamp, describeBytes(r.Key), describeBytes(r.Value))
	if len(r.Headers) > 3 {
		sum := crc32.NewIEEE()
		for _, h := range r.Headers {
			fmt.Fprintf(sum, "%s=%s;", describeBytes(h.Key), describeBytes(h.Value))
		}
		fmt.Fprintf(&b, " %d headers (%08x)", len(r.Headers), sum.Sum32())
		return b.String()
	}
	for _, h := range r.Headers {
		fmt.Fprintf(&b, " %s=%s", describeBytes(h.Key), describeBytes(h.Value))
	}
	return b.String()
}

func describeBytes(b []byte) string {
	switch {
	case b == nil:
		return "nil"
	case len(b) > 100:
		return fmt.Sprintf("%d bytes (%08x)", len(b), crc32.ChecksumIEEE(b))
	}
	return strconv.Quote(string(b))
}
