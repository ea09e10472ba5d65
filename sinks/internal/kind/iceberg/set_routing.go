package iceberg

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/state"
)

const (
	// maxTables bounds the tables of one delivery, as in the SQL sinks.
	maxTables = 1000
	// bufferBytes bounds the records that are held in memory, so that one read of a batch serves many tables.
	bufferBytes = 32 << 20
	// recordsPerCheck is the number of buffered records after which a read checks its context.
	recordsPerCheck = 1024
	// bufferedOverhead and headerOverhead are the memory that a buffered record and each of its
	// headers use in addition to their contents.
	bufferedOverhead = 160
	headerOverhead   = 48
)

var errOtherRecords = errors.New("two reads of the same batch returned different records; please report this as a bug")

// routing records the table of each record in a batch.
type routing struct {
	batch *record.Batch
	// reading ensures that only one goroutine reads the batch at a time.
	reading  sync.Mutex
	portions []*portion
	// runs is a run-length encoding of the records' tables, as pairs of varints. The first is an
	// index into portions plus one, or 0 for no table. The second is the number of records.
	runs []byte
	// refusals lists the records that have no valid table, and tally counts those that were
	// filtered out.
	refusals sinks.Refusals
	tally    record.Tally
}

// route reads a batch once, to determine the table of each record.
func route(ctx context.Context, b *record.Batch, names *router) (*routing, error) {
	r := &routing{batch: b}
	numbers := map[state.MemberName]uint64{"": 0}
	counted := r.tally.Attach(ctx)
	var current, length uint64
	endRun := func() { r.runs = binary.AppendUvarint(binary.AppendUvarint(r.runs, current), length) }
	err := b.Read(ctx, func(rec *record.Record) error {
		name, refused, err := names.route(counted, rec)
		if err != nil {
			return err
		}
		number, known := numbers[name]
		switch {
		case !known && len(r.portions) == maxTables:
			refused = fmt.Errorf("one delivery can write to at most %d tables; check the table setting, or divide the topics among several sinks", maxTables)
		case !known:
			r.portions = append(r.portions, &portion{name: name})
			number = uint64(len(r.portions))
			numbers[name] = number
		}
		if number != current {
			endRun()
			current = number
			length = 0
		}
		length++
		if number > 0 {
			r.portions[number-1].count(rec)
		}
		if refused != nil {
			return r.refusals.Add(rec, refused)
		}
		return nil
	})
	endRun()
	return r, err
}

func (p *portion) count(rec *record.Record) {
	p.records++
	p.bytes += rec.Size() + bufferedOverhead + headerOverhead*int64(len(rec.Headers))
	if at, known := slices.BinarySearch(p.topics, rec.Topic); !known {
		p.topics = slices.Insert(p.topics, at, strings.Clone(rec.Topic))
	}
}

// read calls each for every record with its portion, which is nil if the record has no table.
func (r *routing) read(ctx context.Context, each func(*portion, *record.Record) error) error {
	r.reading.Lock()
	defer r.reading.Unlock()
	runs := bytes.NewReader(r.runs)
	var number, left uint64
	return r.batch.Read(ctx, func(rec *record.Record) (err error) {
		for left == 0 {
			if number, err = binary.ReadUvarint(runs); err == nil {
				left, err = binary.ReadUvarint(runs)
			}
			if err != nil {
				return errOtherRecords
			}
		}
		left--
		if number == 0 {
			return each(nil, rec)
		}
		return each(r.portions[number-1], rec)
	})
}

// bufferedRecord is a copy of a record. If superseded is set, the record has at most one row.
type bufferedRecord struct {
	record.Record
	superseded record.Superseded
}

// fill reads the records of the given portions into memory.
func (r *routing) fill(ctx context.Context, group []*portion) error {
	for _, p := range group {
		p.buffer = []bufferedRecord{}
	}
	return r.read(ctx, func(p *portion, rec *record.Record) error {
		if p == nil || p.buffer == nil {
			return nil
		}
		at, _ := slices.BinarySearch(p.topics, rec.Topic)
		own := bufferedRecord{Record: *rec}
		own.Topic = p.topics[at]
		own.Key = bytes.Clone(rec.Key)
		own.Value = bytes.Clone(rec.Value)
		own.Headers = slices.Clone(rec.Headers)
		for i, h := range own.Headers {
			own.Headers[i] = record.Header{Key: bytes.Clone(h.Key), Value: bytes.Clone(h.Value)}
		}
		if r.batch.Superseded != nil {
			own.superseded = r.batch.Superseded(0)
		}
		p.buffer = append(p.buffer, own)
		return nil
	})
}

// batchOf returns a batch with a portion's records. The batch reads from the portion's buffer while
// there is one, and otherwise from the original batch.
func (r *routing) batchOf(p *portion) *record.Batch {
	b := &record.Batch{
		ID:      r.batch.ID,
		Gateway: r.batch.Gateway,
		LogID:   r.batch.LogID,
		Term:    r.batch.Term,
		CutAt:   r.batch.CutAt,
	}
	// current is a copy, because a table's mapper retains its last record, and a pointer into the
	// buffer would retain the whole buffer.
	var current bufferedRecord
	if r.batch.Superseded != nil {
		b.Superseded = func(row int) record.Superseded {
			if p.buffer != nil {
				return current.superseded
			}
			return r.batch.Superseded(row)
		}
	}
	b.Read = func(ctx context.Context, fn func(*record.Record) error) error {
		p.tally.BeginReading()
		if p.buffer == nil {
			return r.read(ctx, func(of *portion, rec *record.Record) error {
				if of != p {
					return nil
				}
				return fn(rec)
			})
		}
		defer func() { current = bufferedRecord{} }()
		for i := range p.buffer {
			if i%recordsPerCheck == 0 && ctx.Err() != nil {
				return context.Cause(ctx)
			}
			current = p.buffer[i]
			if err := fn(&current.Record); err != nil {
				return err
			}
		}
		return nil
	}
	return b
}

// groupByMemory divides portions into groups that each fit within limit. It returns a portion that
// exceeds limit in large, because its records must be read from the batch.
func groupByMemory(portions []*portion, limit int64) (buffered [][]*portion, large []*portion) {
	room := int64(0)
	for _, p := range portions {
		switch {
		case p.bytes > limit:
			large = append(large, p)
			continue
		case p.bytes > room:
			buffered = append(buffered, nil)
			room = limit
		}
		buffered[len(buffered)-1] = append(buffered[len(buffered)-1], p)
		room -= p.bytes
	}
	return buffered, large
}

// allRefusals returns the refusals of all tables, in the order of the batch.
func (r *routing) allRefusals(ctx context.Context) ([]record.Refusal, error) {
	reasons := map[record.RecordID]string{}
	add := func(list []record.Refusal) {
		for _, refusal := range list {
			reasons[refusal.RecordID] = refusal.Reason
		}
	}
	add(r.refusals.List())
	for _, p := range r.portions {
		add(p.refusals)
	}
	if len(reasons) == 0 && !slices.ContainsFunc(r.portions, func(p *portion) bool { return p.unfit != nil }) {
		return nil, nil
	}
	var all sinks.Refusals
	counted := r.tally.Attach(ctx)
	err := r.read(ctx, func(p *portion, rec *record.Record) error {
		if p != nil && p.unfit != nil {
			return p.refuse(counted, rec, &all)
		}
		id := record.RecordID{Topic: rec.Topic, Partition: rec.Partition, Offset: rec.Offset}
		if reason, refused := reasons[id]; refused {
			return all.Add(rec, errors.New(reason))
		}
		return nil
	})
	return all.List(), err
}

// reportCounts reports the counts and findings of all tables for the batch as a whole.
func (r *routing) reportCounts(ctx context.Context) {
	leftOut := r.tally.LeftOut()
	for _, p := range r.portions {
		// The records of such a table were counted when they were refused.
		if p.unfit != nil {
			continue
		}
		leftOut += p.tally.LeftOut()
		found := p.tally.Findings()
		// The columns would be mistaken for those of the sink's only table.
		found.Table = nil
		record.NoteFindings(ctx, &found)
	}
	record.AddLeftOut(ctx, leftOut)
}
