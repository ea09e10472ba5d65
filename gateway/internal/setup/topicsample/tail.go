package topicsample

import (
	"context"

	"forebay/internal/record"
	"forebay/receiver"
)

// tail reads one topic backwards from the ends of its partitions.
type tail struct {
	// unread is a queue of the partitions that have more.
	unread []partition
	// wanted and room are the records and bytes that may still be taken.
	wanted  int
	room    int64
	records []record.Record
}

// partition holds the offsets that were not read yet.
type partition struct {
	record.Range
	// reach is how many offsets the next step reads. It grows with each step, because markers,
	// aborted transactions and compaction leave offsets without a record.
	reach int64
}

// tailsOf groups ranges, which are sorted by topic.
func tailsOf(ranges []record.Range, records int, size int64) []*tail {
	var tails []*tail
	for i, r := range ranges {
		if i == 0 || r.Topic != ranges[i-1].Topic {
			tails = append(tails, &tail{wanted: records})
		}
		t := tails[len(tails)-1]
		t.unread = append(t.unread, partition{Range: r})
	}
	for _, t := range tails {
		t.room = size / int64(len(tails))
		for i := range t.unread {
			t.unread[i].reach = int64(max(1, records/len(t.unread)))
		}
	}
	return tails
}

func (t *tail) done() bool { return len(t.unread) == 0 || t.wanted == 0 || t.room <= 0 }

// step reads the end of what is left of the next partition.
func (t *tail) step(ctx context.Context, brokers *receiver.Rereader) error {
	p := t.unread[0]
	t.unread = t.unread[1:]
	want := p.Range
	want.First = max(p.First, p.Last-p.reach+1)
	w := window{records: t.wanted, room: t.room}
	err := brokers.Read(ctx, want, func(rec *record.Record) error {
		own := record.Clone(rec)
		own.Topic = p.Topic
		own.Partition = p.Partition
		w.add(*own)
		return nil
	})
	t.take(&w)
	if want.First > p.First {
		p.Last, p.reach = want.First-1, 2*p.reach
		t.unread = append(t.unread, p)
	}
	return err
}

func (t *tail) take(w *window) {
	if w.size <= t.room || len(t.records) == 0 {
		t.records = append(t.records, w.kept...)
	}
	t.wanted -= len(w.kept)
	t.room -= w.size
	if w.overflowed {
		t.room = 0
	}
}

// window keeps the last records that fit its bounds, and at least one.
type window struct {
	records int
	room    int64

	kept       []record.Record
	size       int64
	overflowed bool
}

func (w *window) add(rec record.Record) {
	w.kept = append(w.kept, rec)
	w.size += rec.Size()
	for len(w.kept) > 1 && (len(w.kept) > w.records || w.size > w.room) {
		w.size -= w.kept[0].Size()
		w.kept[0] = record.Record{}
		w.kept, w.overflowed = w.kept[1:], true
	}
}
