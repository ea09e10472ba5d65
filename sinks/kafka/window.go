package kafka

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/semaphore"
)

const (
	// slabBytes and slabRecords bound one slab. A larger record has a slab of its own.
	slabBytes   = 512 << 10
	slabRecords = 1024
	// windowSlabs bounds the slabs whose records wait for the brokers' answer: 16 MiB.
	windowSlabs = 32
	// headerBytes is what a header takes in memory besides its key and value.
	headerBytes = 40
)

// slab holds copies of records until the brokers have answered for all of them.
type slab struct {
	data    []byte
	records []kgo.Record
	headers []kgo.RecordHeader
	// room is the number of bytes that are left.
	room int
	// weight is the slab's share of the window, in slabs of the usual size.
	weight int64
	// holders is a reference count. Each unanswered record holds one reference. The window holds
	// one while it fills the slab.
	holders atomic.Int32
}

// window hands the records of one transaction to the library, in bounded memory.
type window struct {
	s *Sink
	p *producer
	// ctx ends at the first record that fails.
	ctx    context.Context //nolint:containedctx // the library's callbacks end it
	cancel context.CancelCauseFunc
	failed atomic.Pointer[error]
	free   *semaphore.Weighted
	packer packer

	slab     *slab
	answered func(*kgo.Record, error) // for the records of slab
	topic    string                   // of the last record
}

func newWindow(ctx context.Context, s *Sink) *window {
	w := &window{s: s, p: s.producer, free: semaphore.NewWeighted(windowSlabs), packer: packer{}}
	w.ctx, w.cancel = context.WithCancelCause(ctx)
	return w
}

// add copies a message and sends it. It waits while the window is full.
func (w *window) add(m *message) error {
	if m.Topic != w.topic {
		if err := w.p.writesTo(m.Topic); err != nil {
			return w.s.writing(m.Topic, err)
		}
		w.topic = m.Topic
	}
	if w.s.packing == packByHand {
		if err := w.packer.makeRoom(w.ctx, w.p, m); err != nil {
			return w.s.writing(m.Topic, err)
		}
	}
	need := m.size + headerBytes*len(m.Headers)
	if b := w.slab; b == nil || b.room < need || len(b.records) == cap(b.records) {
		if err := w.nextSlab(need); err != nil {
			return err
		}
	}
	w.slab.room -= need
	w.slab.holders.Add(1)
	w.p.Produce(w.ctx, w.slab.add(m), w.answered)
	return nil
}

func (w *window) nextSlab(need int) error {
	w.releaseCurrent()
	weight := int64(min((need+slabBytes-1)/slabBytes, windowSlabs))
	if err := w.free.Acquire(w.ctx, weight); err != nil {
		return fmt.Errorf("waiting for the brokers at %s to accept records: %w", w.s.brokers(), err)
	}
	var b *slab
	if weight > 1 {
		b = newSlab(need, 1)
	} else if b, _ = w.s.slabs.Get().(*slab); b == nil {
		b = newSlab(slabBytes, slabRecords)
	}
	b.data, b.records, b.headers = b.data[:0], b.records[:0], b.headers[:0]
	b.room, b.weight = cap(b.data), weight
	b.holders.Store(1)
	w.slab = b
	w.answered = func(r *kgo.Record, err error) {
		if err != nil {
			w.fail(r.Topic, err)
		}
		w.release(b)
	}
	return nil
}

func (w *window) fail(topic string, err error) {
	if w.failed.Load() == nil {
		err = w.s.writing(topic, err)
		w.failed.CompareAndSwap(nil, &err)
		w.cancel(err)
	}
}

func (w *window) releaseCurrent() {
	if w.slab != nil {
		w.release(w.slab)
		w.slab = nil
	}
}

func (w *window) release(b *slab) {
	if b.holders.Add(-1) > 0 {
		return
	}
	w.free.Release(b.weight)
	if b.weight == 1 && w.failed.Load() == nil { // the library may still read failed records
		w.s.slabs.Put(b)
	}
}

// finish returns nil once every record is acknowledged. err is the result of reading the batch.
func (w *window) finish(err error) error {
	w.releaseCurrent()
	if err == nil {
		if err = w.p.Flush(w.ctx); err != nil {
			err = fmt.Errorf("waiting for the brokers at %s to accept records: %w", w.s.brokers(), err)
		}
	}
	if failed := w.failed.Load(); failed != nil {
		return *failed
	}
	return err
}

func newSlab(bytes, records int) *slab {
	return &slab{data: make([]byte, 0, bytes), records: make([]kgo.Record, 0, records)}
}

// add copies a message into the slab, which must have room for it.
func (b *slab) add(m *message) *kgo.Record {
	first := len(b.headers)
	for _, h := range m.Headers {
		b.headers = append(b.headers, kgo.RecordHeader{Key: h.Key, Value: b.copyOf(h.Value)})
	}
	b.records = append(b.records, kgo.Record{
		Topic: m.Topic, Partition: m.Partition, Timestamp: m.Timestamp,
		Key: b.copyOf(m.Key), Value: b.copyOf(m.Value), Headers: b.headers[first:],
	})
	return &b.records[len(b.records)-1]
}

// copyOf keeps nil and empty apart.
func (b *slab) copyOf(data []byte) []byte {
	if data == nil {
		return nil
	}
	first := len(b.data)
	b.data = append(b.data, data...)
	return b.data[first:]
}
