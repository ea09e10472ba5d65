package offline

import (
	"fmt"

	"github.com/hashicorp/raft"

	"forebay/internal/record"
	"forebay/internal/storage/repair"
	"forebay/replicate/state"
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
func (l *Lane) Records(what *Selection, each RecordFunc) error {
	rr := &recordReader{what: what, each: each}
	if what.ByBatch {
		return rr.batches(l)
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
	return rr.block(entry.Index, "", block)
}

// batches reads the selected batches.
func (rr *recordReader) batches(lane *Lane) error {
	st, err := lane.State()
	if err != nil {
		return fmt.Errorf("which entries make up a batch is not known: %w", err)
	}
	id, _ := st.Identity()
	if rr.what.MustBeKept {
		for _, seq := range []uint64{rr.what.FirstBatch, rr.what.LastBatch} {
			if _, ok := st.Layout(seq); !ok {
				return fmt.Errorf("batch %s is not kept: %s", batchID(id, seq), keptText(st))
			}
		}
	}
	walk := NewWalk(lane.Reader)
	defer walk.Close()
	for seq := st.After(max(rr.what.FirstBatch, 1) - 1); seq <= min(rr.what.LastBatch, st.LastSeq()); seq = st.After(seq) {
		info, _ := st.Batch(seq)
		if info.CutAt < rr.what.Since || info.CutAt >= rr.what.Before {
			continue
		}
		if err := rr.batchOf(walk, st, info); err != nil {
			return fmt.Errorf("batch %s: %w", info.ID, err)
		}
	}
	return nil
}

func (rr *recordReader) batchOf(walk *Walk, st *state.State, info record.BatchInfo) error {
	layout, _ := st.Layout(info.ID.Seq)
	var records int64
	err := layout.Blocks(walk.Fetch, func(indexes []uint64, block []byte) error {
		sum, err := record.ParseSummary(block)
		if err != nil {
			return err
		}
		records += sum.Records
		return rr.block(indexes[len(indexes)-1], info.ID.String(), block)
	})
	if err == nil && records != info.Records {
		err = fmt.Errorf("its entries hold %d records, and the state says %d", records, info.Records)
	}
	for _, p := range layout.Parcels {
		if err != nil || p.To == "" {
			continue
		}
		err = p.Read(walk.Fetch, &rr.decoder, info.ID.Lane, func(r *record.Record) error {
			if !rr.what.wants(r) || rr.what.Topic != "" && !rr.what.topics()(r.Topic) {
				return nil
			}
			return rr.each(p.Index, info.ID.String(), p.To, r)
		})
	}
	return err
}

// block passes on the selected records of one block.
func (rr *recordReader) block(index uint64, batch string, block []byte) error {
	if err := rr.decoder.Open(block, rr.what.topics()); err != nil {
		return fmt.Errorf("entry %d: %w", index, err)
	}
	var r record.Record
	for {
		ok, err := rr.decoder.Next(&r)
		if err != nil {
			return fmt.Errorf("entry %d: %w", index, err)
		}
		if !ok {
			return nil
		}
		if !rr.what.wants(&r) {
			continue
		}
		if err := rr.each(index, batch, "", &r); err != nil {
			return err
		}
	}
}
