package dryrun

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// Log selects the newest records of a node's log.
type Log struct {
	// DataDir is the node's data directory.
	DataDir string
	// Sink names the sink in errors.
	Sink string
	// Wants tells whether the records of a topic count.
	Wants func(topic string) bool
	// Last is the number of records. They are held in memory.
	Last int
	// Open opens the directory of one lane for reading.
	Open func(dir string) (Lane, error)
}

// Lane is the log of one lane, open for reading.
type Lane struct {
	State *state.State
	Fetch state.Fetch
	Close func()
}

// logged is a copy of a record of the log, with the time at which its batch was cut.
type logged struct {
	record.Record
	cutAt int64
}

// Newest tries the newest records of all lanes, oldest first. It is an error if there are none.
func (r *Run) Newest(ctx context.Context, log Log) error {
	search := logSearch{Log: log}
	dir := filepath.Join(log.DataDir, "lanes")
	lanes, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("reading the log: %w", err)
	}
	var all []logged
	for _, lane := range lanes {
		if _, err := strconv.ParseUint(lane.Name(), 10, 32); err != nil {
			continue
		}
		records, err := search.ofLane(ctx, filepath.Join(dir, lane.Name()))
		if err != nil {
			return fmt.Errorf("reading lane %s: %w", lane.Name(), err)
		}
		all = append(all, records...)
	}
	if len(all) == 0 {
		return fmt.Errorf("the log in %s has no records for sink %s: give lines on stdin instead", log.DataDir, log.Sink)
	}
	slices.SortStableFunc(all, func(a, b logged) int { return cmp.Compare(a.cutAt, b.cutAt) })
	for _, rec := range all[max(0, len(all)-log.Last):] {
		if err := r.try(ctx, fmt.Sprintf("%s/%d@%d", rec.Topic, rec.Partition, rec.Offset), &rec.Record); err != nil {
			return err
		}
	}
	return nil
}

// logSearch finds the records that a Log selects.
type logSearch struct {
	Log
	decoder record.Decoder
}

// ofLane goes backwards from the open batch until it has enough records.
func (s *logSearch) ofLane(ctx context.Context, dir string) ([]logged, error) {
	lane, err := s.Open(dir)
	if err != nil {
		return nil, err
	}
	defer lane.Close()
	st := lane.State
	var found []logged
	open, _ := st.Growing(st.LastSeq()+1, 0)
	read := func(each func([]byte) error) error {
		_, _, err := open.WholeBlocks(lane.Fetch, each)
		return err
	}
	cutAt := int64(math.MaxInt64) // the open batch is the newest
	for before := st.LastSeq() + 1; ctx.Err() == nil; {
		last, err := s.lastOf(read, s.Last-len(found), cutAt)
		if err != nil {
			return nil, err
		}
		found = append(last, found...)
		older := st.BatchesBefore(before, 1)
		if len(found) == s.Last || len(older) == 0 {
			return found, nil
		}
		before, cutAt = older[0].ID.Seq, older[0].CutAt
		layout, _ := st.Layout(before)
		read = func(each func([]byte) error) error {
			return layout.Blocks(lane.Fetch, func(_ []uint64, block []byte) error { return each(block) })
		}
	}
	return nil, context.Cause(ctx)
}

// lastOf returns the last records of one batch, in their order.
func (s *logSearch) lastOf(read func(each func(block []byte) error) error, want int, cutAt int64) ([]logged, error) {
	var last []logged
	err := read(func(block []byte) error {
		if err := s.decoder.Open(block, s.Wants); err != nil {
			return err
		}
		for {
			var r record.Record
			if ok, err := s.decoder.Next(&r); err != nil || !ok {
				return err
			}
			r.Key, r.Value, r.Headers = bytes.Clone(r.Key), bytes.Clone(r.Value), slices.Clone(r.Headers)
			for i, h := range r.Headers {
				r.Headers[i] = record.Header{Key: bytes.Clone(h.Key), Value: bytes.Clone(h.Value)}
			}
			if last = append(last, logged{r, cutAt}); len(last) > want {
				last[0], last = logged{}, last[1:]
			}
		}
	})
	return last, err
}
