package seeds

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"forebay/internal/base/retry"
	"forebay/internal/record"
	"forebay/replicate"
)

const (
	topic = "a"
	sink  = "s"
)

var topicID = record.TopicID{1}

// work does a leader's jobs: it receives, cuts, delivers and reconciles the members.
func (c *cluster) work(ctx context.Context, n *node, generation int64, t *replicate.Term) {
	c.note("%s leads in term %d", n.id, t.Number())
	for next := (&batch{}); ctx.Err() == nil; {
		err := c.turn(ctx, n, generation, t, next)
		if err != nil && !errors.Is(err, record.ErrLeadLost) && !errors.Is(err, record.ErrRefused) &&
			ctx.Err() == nil && n.generation.Load() == generation {
			c.note("%s: %v", n.id, err)
		}
		_ = retry.Sleep(ctx, 20*time.Millisecond)
	}
}

func (c *cluster) turn(ctx context.Context, n *node, generation int64, t *replicate.Term, next *batch) error {
	if _, known := t.Sink(sink); !known {
		if err := t.AddSink(ctx, sink, "here", false); err != nil {
			return err
		}
	}
	if _, known := t.Position(topic, 0); !known {
		if err := t.SetBases(ctx, []record.Base{{Topic: topic, TopicID: topicID}}); err != nil {
			return err
		}
	}
	c.reconcileMembers(ctx, n)
	if !c.draining.Load() {
		if err := c.receive(ctx, n, generation, t); err != nil {
			return err
		}
	}
	if o := t.Open(); o.Records > 20 || (o.Records > 0 && c.draining.Load()) {
		if err := t.Cut(ctx, o.Seq, time.Now().UnixMilli()); err != nil {
			return err
		}
	}
	return c.deliver(ctx, t, next)
}

// receive appends a few blocks without waiting in between.
func (c *cluster) receive(ctx context.Context, n *node, generation int64, t *replicate.Term) error {
	position, _ := t.Position(topic, 0)
	next := position.Next
	outcomes := make(chan error, 4)
	sent := 0
	var failed error
	for range cap(outcomes) {
		upTo := next + 1 + next%5
		err := t.Append(ctx, seal(next, upTo), func(err error) {
			if err == nil && n.generation.Load() == generation {
				c.acked(upTo)
			}
			outcomes <- err
		})
		if err != nil {
			failed = err
			break
		}
		sent++
		next = upTo
	}
	for range sent {
		failed = errors.Join(failed, <-outcomes)
	}
	return failed
}

func (c *cluster) acked(upTo int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ackedUpTo = max(c.ackedUpTo, upTo)
}

// batch holds the records read so far from a batch, which may still be open.
type batch struct {
	seq     uint64
	begun   record.ReadSoFar
	offsets []int64
}

func (b *batch) take(r *record.Record) error {
	if !bytes.Equal(r.Value, value(r.Offset)) {
		return fmt.Errorf("offset %d has another record's value", r.Offset)
	}
	b.offsets = append(b.offsets, r.Offset)
	return nil
}

// deliver gives the sink its next batch. Reading begins while the batch is still open. The sink
// knows batches by their numbers.
func (c *cluster) deliver(ctx context.Context, t *replicate.Term, next *batch) (err error) {
	defer func() {
		if err != nil {
			*next = batch{} // start over
		}
	}()
	k, _ := t.Sink(sink)
	if c.lost(k.Cursor) {
		if err := t.SetSinkBack(ctx, sink, k.Cursor, k.Cursor-3); err != nil {
			return err
		}
		k, _ = t.Sink(sink)
	}
	if next.seq != k.Cursor {
		*next = batch{seq: k.Cursor}
	}
	if k.Behind == 0 {
		next.begun, err = t.ReadOpen(ctx, k.Cursor, next.begun, nil, next.take)
		return err
	}
	if err := t.Verify(ctx); err != nil {
		return err
	}
	if err := t.Read(ctx, k.Cursor, next.begun, nil, next.take); err != nil {
		return err
	}
	c.mu.Lock()
	if had, there := c.delivered[k.Cursor]; there && fmt.Sprint(had) != fmt.Sprint(next.offsets) {
		c.failed = fmt.Errorf("batch %d was %v and is %v", k.Cursor, had, next.offsets)
	}
	c.delivered[k.Cursor] = next.offsets
	c.mu.Unlock()
	return t.Done(ctx, record.Done{Sink: sink, Seq: k.Cursor, Attempts: 1})
}

// lost reports, once for every tenth batch, that the sink has lost the preceding batches. They
// must be delivered again unchanged.
func (c *cluster) lost(cursor uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if cursor%10 != 0 || c.back[cursor] {
		return false
	}
	c.back[cursor] = true
	return true
}

func value(offset int64) []byte {
	return bytes.Repeat(binary.BigEndian.AppendUint64(nil, uint64(offset)), 1+int(offset%20))
}

func seal(from, to int64) []byte {
	var run record.Buffer
	run.Reset(topic, topicID, 0, from)
	for o := from; o < to; o++ {
		if err := run.Append(&record.Record{Offset: o, Timestamp: 1, Value: value(o)}); err != nil {
			panic(err)
		}
	}
	return record.NewSealer(record.None).Seal([]*record.Buffer{&run}, nil)
}

// reconcileMembers adds emptied nodes again, as the real node does.
func (c *cluster) reconcileMembers(ctx context.Context, leader *node) {
	members := map[string]replicate.Member{}
	for _, m := range leader.lane.Members() {
		members[m.Node] = m
	}
	for _, n := range c.nodes {
		at, who, running := c.look(n)
		if !running || n == leader {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		switch m, known := members[n.id]; {
		case !known || m.Identity != who:
			_ = leader.lane.Learn(ctx, who)
		case !m.Voter && at+10 >= leader.lane.AppliedIndex():
			_ = leader.lane.Promote(ctx, who)
		}
		cancel()
	}
}
