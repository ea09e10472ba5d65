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

	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/record"
	"forebay/internal/storage/datadir"
)

// selector returns a function that tells whether the log's records of a topic count.
func (c Config) selector() func(topic string) bool {
	routed := record.SelectTopics(c.File.Sinks[c.Sink].Selectors())
	chosen := record.SelectTopics([]string{c.Topic})
	return func(topic string) bool {
		return (c.Topic == "" || chosen(topic)) && (routed == nil || routed(topic))
	}
}

// logged is a copy of a record of the log, with the time at which its batch was cut.
type logged struct {
	record.Record
	cutAt int64
}

// newest tries c.Records, or else the newest records of the log.
func (c Config) newest(ctx context.Context, try func(context.Context, string, *record.Record) error) (err error) {
	records := c.Records
	if len(records) == 0 {
		if records, err = c.readLog(ctx); err != nil {
			return err
		}
	}
	for _, rec := range records {
		if err := try(ctx, fmt.Sprintf("%s/%d@%d", rec.Topic, rec.Partition, rec.Offset), &rec); err != nil {
			return err
		}
	}
	return nil
}

// readLog returns the newest records of all lanes, oldest first. It is an error if there are none.
func (c Config) readLog(ctx context.Context) (newest []record.Record, _ error) {
	search := logSearch{last: c.Last, wants: c.selector()}
	dir := datadir.LanesPath(c.File.Node.DataDir)
	lanes, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("reading the log: %w", err)
	}
	var all []logged
	for _, lane := range lanes {
		if _, err := strconv.ParseUint(lane.Name(), 10, 32); err != nil {
			continue
		}
		records, err := search.ofLane(ctx, filepath.Join(dir, lane.Name()))
		if err != nil {
			return nil, fmt.Errorf("reading lane %s: %w", lane.Name(), err)
		}
		all = append(all, records...)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("the log in %s has no records for sink %s: provide records on stdin instead, one per line", c.File.Node.DataDir, c.Sink)
	}
	slices.SortStableFunc(all, func(a, b logged) int { return cmp.Compare(a.cutAt, b.cutAt) })
	for _, rec := range all[max(0, len(all)-c.Last):] {
		newest = append(newest, rec.Record)
	}
	return newest, nil
}

// logSearch finds the last records of the topics that it wants.
type logSearch struct {
	last    int
	wants   func(topic string) bool
	decoder record.Decoder
}

// ofLane goes backwards from the open batch until it has enough records.
func (s *logSearch) ofLane(ctx context.Context, dir string) ([]logged, error) {
	lane, err := waltool.OpenLane(dir)
	if err != nil {
		return nil, err
	}
	st, err := lane.State()
	if err != nil {
		return nil, err
	}
	walk := waltool.NewWalk(lane.Reader)
	defer walk.Close()
	var found []logged
	open, _ := st.Growing(st.LastSeq()+1, 0)
	read := func(each func([]byte) error) error {
		_, _, err := open.WholeBlocks(walk.Fetch, each)
		return err
	}
	cutAt := int64(math.MaxInt64) // the open batch is the newest
	for before := st.LastSeq() + 1; ctx.Err() == nil; {
		last, err := s.lastOf(read, s.last-len(found), cutAt)
		if err != nil {
			return nil, err
		}
		found = append(last, found...)
		older := st.BatchesBefore(before, 1)
		if len(found) == s.last || len(older) == 0 {
			return found, nil
		}
		before, cutAt = older[0].ID.Seq, older[0].CutAt
		layout, _ := st.Layout(before)
		read = func(each func([]byte) error) error {
			return layout.Blocks(walk.Fetch, func(_ []uint64, block []byte) error { return each(block) })
		}
	}
	return nil, context.Cause(ctx)
}

// lastOf returns the last records of one batch, in their order.
func (s *logSearch) lastOf(read func(each func(block []byte) error) error, want int, cutAt int64) ([]logged, error) {
	var last []logged
	err := read(func(block []byte) error {
		if err := s.decoder.Open(block, s.wants); err != nil {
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
			last = append(last, logged{r, cutAt})
			if len(last) > want {
				last[0], last = logged{}, last[1:]
			}
		}
	})
	return last, err
}
