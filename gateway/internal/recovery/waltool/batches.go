package waltool

import (
	"context"
	"errors"
	"fmt"

	"forebay/internal/record"
	"forebay/internal/storage/datadir"
	"forebay/internal/storage/repair"
	"forebay/replicate/state"
)

// View is a lane's state at one moment, with the log that holds its batches. It needs no closing.
// Several goroutines may read it, each with its own BatchReader.
type View struct {
	*state.State
	Form state.Form
	lane *Lane
}

// OpenViews opens all lanes of a running, stopped or copied data directory, by number. It takes no
// lock and changes nothing. A missing lane is an error.
func OpenViews(dataDir string) ([]*View, error) {
	var views []*View
	for k := uint32(0); k == 0 || k < views[0].Form.Lanes; k++ {
		v, err := openView(datadir.LanePath(dataDir, k))
		if err != nil {
			return nil, inLane(err, k)
		}
		if _, formed := v.Identity(); !formed {
			return nil, fmt.Errorf("%w in %s, because the lane has not been initialized: specify the data directory of a node that has run before", ErrNoLog, v.lane.Dir)
		}
		if v.Form.Lane != k {
			return nil, fmt.Errorf("%s contains the log of a different lane (lane %d)", v.lane.Dir, v.Form.Lane)
		}
		views = append(views, v)
	}
	return views, nil
}

// viewTries bounds the readings of a lane. A running node may spoil one, by removing a snapshot or
// a segment at that moment.
const viewTries = 3

func openView(dir string) (v *View, err error) {
	for range viewTries {
		var lane *Lane
		if lane, err = OpenLane(dir); err != nil {
			return nil, err
		}
		if v, err = lane.view(); err == nil {
			break
		}
	}
	return v, err
}

func (l *Lane) view() (*View, error) {
	st, err := l.State()
	if err != nil {
		return nil, fmt.Errorf("cannot determine which entries belong to each batch: %w", err)
	}
	// The state may come from a snapshot that is newer than l's list of segments.
	now, err := OpenLane(l.Dir)
	if err != nil {
		return nil, err
	}
	form, _ := st.Identity()
	return &View{State: st, Form: form, lane: now}, l.Reader.Unchanged()
}

// Committed is the last batch that no later leader can cut differently. The end of a node's log
// may be uncommitted. But a leader delivers a batch, or cuts the next, only after the commit.
func (v *View) Committed() uint64 {
	last := v.LastSeq()
	if _, kept := v.Batch(last); kept && len(v.Dones(last)) == 0 {
		return last - 1
	}
	return last
}

// BatchReader streams the batches of a View, in bounded memory. It is fast if batches are read in
// order, each any number of times.
type BatchReader struct {
	view    *View
	walk    *Walk
	decoder record.Decoder
	entry   uint64 // the entry that holds the current record
}

// NewBatchReader returns a reader for one goroutine. Close it.
func (v *View) NewBatchReader() *BatchReader {
	return &BatchReader{view: v, walk: NewWalk(v.lane.Reader)}
}

// Close releases the segment that is being read.
func (r *BatchReader) Close() { r.walk.Close() }

// ReadBatch calls fn for the records of a batch in the order of the log, without its letters. want
// selects topics, and nil selects all. A record is valid only during the call. An error of fn is
// returned unchanged. The error wraps record.ErrReleased if the log no longer has the batch.
func (r *BatchReader) ReadBatch(ctx context.Context, seq uint64, want func(topic string) bool, fn func(*record.Record) error) error {
	layout, err := r.layout(seq)
	if err != nil {
		return err
	}
	var records int64
	err = layout.Blocks(r.fetcher(ctx), func(indexes []uint64, block []byte) error {
		sum, err := record.ParseSummary(block)
		if err != nil {
			return err
		}
		records += sum.Records
		r.entry = indexes[len(indexes)-1]
		for i := range sum.Spans {
			if want == nil || want(sum.Spans[i].Topic) {
				return decode(&r.decoder, blockAt{r.entry, block}, want, fn)
			}
		}
		return nil
	})
	if info, _ := r.view.Batch(seq); err == nil && records != info.Records {
		return fmt.Errorf("the batch's entries contain %d records, but the lane's state expects %d", records, info.Records)
	}
	return err
}

// ReadLetters is ReadBatch for the dead letters and redriven records that a batch has for one sink.
func (r *BatchReader) ReadLetters(ctx context.Context, seq uint64, sink string, fn func(*record.Record) error) error {
	layout, err := r.layout(seq)
	for _, p := range layout.Parcels {
		if err == nil && p.To == sink {
			err = r.readParcel(ctx, p, fn)
		}
	}
	return err
}

// ReadParked returns a copy of a parked record, without the headers that say why it was refused.
func (r *BatchReader) ReadParked(ctx context.Context, id uint64) (_ record.Parked, found *record.Record, _ error) {
	ref, isParked := r.view.ParkedRecord(id)
	if !isParked {
		return ref.Parked, nil, fmt.Errorf("parked record %d: %w", id, record.ErrReleased)
	}
	block, err := ref.Block(r.fetcher(ctx))
	if err != nil {
		return ref.Parked, nil, err
	}
	err = decode(&r.decoder, blockAt{ref.Indexes[0], block}, nil, func(rec *record.Record) error {
		if rec.Offset == ref.Record.Offset && record.IDOf(rec) == ref.Record {
			found = record.Clone(rec)
			found.Topic = ref.Record.Topic
		}
		return nil
	})
	if err == nil && found == nil {
		err = fmt.Errorf("the entries of parked record %d do not contain it", id)
	}
	return ref.Parked, found, err
}

func (r *BatchReader) readParcel(ctx context.Context, p state.Parcel, fn func(*record.Record) error) error {
	r.entry = p.Index
	return p.Read(r.fetcher(ctx), &r.decoder, r.view.Form.Lane, fn)
}

func (r *BatchReader) layout(seq uint64) (state.Layout, error) {
	layout, kept := r.view.Layout(seq)
	switch {
	case kept:
		return layout, nil
	case seq > r.view.LastSeq():
		return layout, fmt.Errorf("batch %s has not been cut", shortID(r.view.Form, seq))
	}
	return layout, fmt.Errorf("cannot read batch %s: %w", shortID(r.view.Form, seq), record.ErrReleased)
}

func (r *BatchReader) fetcher(ctx context.Context) state.Fetch {
	return func(index uint64) ([]byte, error) {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		data, err := r.walk.Fetch(index)
		if errors.Is(err, repair.ErrTrimmed) {
			return nil, fmt.Errorf("cannot read entry %d: %w (see wal.retention)", index, record.ErrReleased)
		}
		return data, err
	}
}

// blockAt is a block, and the entry that completes it.
type blockAt struct {
	index uint64
	data  []byte
}

// decode passes on the records of a block's wanted topics.
func decode(d *record.Decoder, b blockAt, want func(string) bool, fn func(*record.Record) error) error {
	if err := d.Open(b.data, want); err != nil {
		return fmt.Errorf("entry %d: %w", b.index, err)
	}
	var r record.Record
	for {
		ok, err := d.Next(&r)
		if err != nil {
			return fmt.Errorf("entry %d: %w", b.index, err)
		}
		if !ok {
			return nil
		}
		if err := fn(&r); err != nil {
			return err
		}
	}
}
