package selection

import (
	"context"

	"forebay/internal/record"
)

// Item is a record of a selection. It is valid only as long as its record.
type Item struct {
	*record.Record
	// Index counts the items before this one, including refused ones. It is the Index of record.Slot,
	// from which some sinks derive their ids, so it must be the same in every reading.
	Index int64
	// Letter is true for a dead letter and for a redriven record.
	Letter bool
	// Refused is true if the test of [Selection.WithRefusals] says that the sink has refused the record.
	Refused bool
}

// Log streams the contents of a batch in the order of the log. A record is valid only during the
// call that receives it, and an error of that call is returned unchanged.
type Log interface {
	// ReadBatch streams the records of the wanted topics, without letters. A nil test accepts all.
	ReadBatch(ctx context.Context, seq uint64, want func(topic string) bool, fn func(*record.Record) error) error
	// ReadLetters streams the letters that the batch carries for a sink.
	ReadLetters(ctx context.Context, seq uint64, sink string, fn func(*record.Record) error) error
}

// Read streams the selection in the order of its delivery.
func (s *Selection) Read(ctx context.Context, log Log, fn func(Item) error) error {
	pass := s.Begin()
	err := log.ReadBatch(ctx, s.seq, s.topics, func(rec *record.Record) error {
		if s.isAdopted(rec) {
			return nil
		}
		return fn(pass.item(rec, false))
	})
	if err != nil {
		return err
	}
	return log.ReadLetters(ctx, s.seq, s.sink, func(rec *record.Record) error { return fn(pass.Letter(rec)) })
}

// Pass gives the same items as [Selection.Read], to a caller that reads a batch once for several
// sinks. The caller must pass every record of the batch in order, and then the sink's letters.
type Pass struct {
	selection *Selection
	next      int64
}

// Begin starts a pass over the batch.
func (s *Selection) Begin() *Pass { return &Pass{selection: s} }

// Record judges the next record of the batch. The item is zero unless the verdict is Included.
func (p *Pass) Record(rec *record.Record) (Item, Verdict) {
	if verdict := p.selection.Judge(rec); verdict != Included {
		return Item{}, verdict
	}
	return p.item(rec, false), Included
}

// Letter returns the item of the sink's next letter.
func (p *Pass) Letter(rec *record.Record) Item { return p.item(rec, true) }

func (p *Pass) item(rec *record.Record, letter bool) Item {
	item := Item{Record: rec, Index: p.next, Letter: letter}
	p.next++
	if refused := p.selection.refused; refused != nil {
		item.Refused = refused(record.RecordID{Topic: rec.Topic, Partition: rec.Partition, Offset: rec.Offset})
	}
	return item
}
