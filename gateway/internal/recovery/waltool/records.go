package waltool

import (
	"context"
	"fmt"

	"github.com/hashicorp/raft"

	"forebay/internal/record"
	"forebay/internal/storage/repair"
)

// Selection says which records Lane.Records reads. All ranges include both ends.
type Selection struct {
	// ByBatch reads batches that were cut, as sinks get them. Otherwise all blocks of the log are
	// read, including those that the state machine refused.
	ByBatch bool
	// From and To are entries, without ByBatch. To 0 is the end of the log.
	From, To uint64
	// FirstBatch and LastBatch are batch numbers. With MustBeKept both batches must be in the log.
	FirstBatch, LastBatch uint64
	MustBeKept            bool
	// Since and Before bound the time of a batch's cut, in Unix milliseconds. Before is excluded.
	Since, Before int64
	// Topic, if not "", and Partition, with OnePartition, leave out all other records.
	Topic        string
	Partition    int32
	OnePartition bool
	// FirstOffset and LastOffset bound the offsets.
	FirstOffset, LastOffset int64
}

func (s *Selection) wants(r *record.Record) bool {
	return (!s.OnePartition || r.Partition == s.Partition) &&
		s.FirstOffset <= r.Offset && r.Offset <= s.LastOffset
}

// topics returns the filter of topics to decode. Nil is all topics.
func (s *Selection) topics() func(string) bool {
	if s.Topic == "" {
		return nil
	}
	return record.SelectTopics([]string{s.Topic})
}

// RecordFunc takes a record, the entry that holds it, and the name of its batch. The name is ""
// without Selection.ByBatch. sink is "" unless the batch has the record for that sink alone. The
// record is valid only during the call.
type RecordFunc func(index uint64, batch, sink string, r *record.Record) error

// Records passes the selected records to each, in the order of the log.
func (l *Lane) Records(ctx context.Context, what *Selection, each RecordFunc) error {
	rr := &recordReader{what: what, each: each}
	if what.ByBatch {
		return rr.batches(ctx, l)
	}
	return rr.entries(l.Reader)
}

// recordReader decodes blocks that come in order.
type recordReader struct {
	what    *Selection
	each    RecordFunc
	decoder record.Decoder
	joiner  record.Joiner
}

// entries reads the blocks in a range of entries.
func (rr *recordReader) entries(reader *repair.Reader) error {
	for entry, err := range reader.Entries(rr.what.From) {
		if err != nil {
			return err
		}
		if rr.what.To > 0 && entry.Index > rr.what.To {
			return nil
		}
		if err := rr.entry(&entry); err != nil {
			return err
		}
	}
	return nil
}

func (rr *recordReader) entry(entry *repair.Entry) error {
	if entry.Type != raft.LogCommand || len(entry.Data) == 0 {
		return nil
	}
	block := entry.Data
	switch block[0] {
	case record.TagBlock:
	case record.TagPart:
		whole, done, err := rr.joiner.Add(block)
		if !done || err != nil {
			return nil // an incomplete block, or one that began before From
		}
		block = whole
	default:
		return nil
	}
	return decode(&rr.decoder, blockAt{entry.Index, block}, rr.what.topics(), func(r *record.Record) error {
		if !rr.what.wants(r) {
			return nil
		}
		return rr.each(entry.Index, "", "", r)
	})
}

// batches reads the selected batches.
func (rr *recordReader) batches(ctx context.Context, lane *Lane) error {
	v, err := lane.view()
	if err != nil {
		return err
	}
	if rr.what.MustBeKept {
		for _, seq := range []uint64{rr.what.FirstBatch, rr.what.LastBatch} {
			if _, ok := v.Layout(seq); !ok {
				return fmt.Errorf("batch %s is not in the log: %s", shortID(v.Form, seq), keptText(v.State))
			}
		}
	}
	reader := v.NewBatchReader()
	defer reader.Close()
	for seq := v.After(max(rr.what.FirstBatch, 1) - 1); seq <= min(rr.what.LastBatch, v.LastSeq()); seq = v.After(seq) {
		info, _ := v.Batch(seq)
		if info.CutAt < rr.what.Since || info.CutAt >= rr.what.Before {
			continue
		}
		if err := rr.batch(ctx, reader, info.ID); err != nil {
			return fmt.Errorf("batch %s: %w", record.ShortBatch(info.ID), err)
		}
	}
	return nil
}

// batch reads one batch, and then its letters for all sinks.
func (rr *recordReader) batch(ctx context.Context, reader *BatchReader, id record.BatchID) error {
	name, topics, sink := id.String(), rr.what.topics(), ""
	each := func(r *record.Record) error {
		if !rr.what.wants(r) || (sink != "" && topics != nil && !topics(r.Topic)) {
			return nil
		}
		return rr.each(reader.entry, name, sink, r)
	}
	err := reader.ReadBatch(ctx, id.Seq, topics, each)
	layout, _ := reader.view.Layout(id.Seq)
	for _, p := range layout.Parcels {
		if sink = p.To; err == nil && sink != "" {
			err = reader.readParcel(ctx, p, each)
		}
	}
	return err
}
