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
	// bufferedOverhead and headerOverhead are the memory of a buffered record and header, besides their bytes.
	bufferedOverhead, headerOverhead = 160, 48
)

var errOtherRecords = errors.New("two reads of the same batch returned different records; please report this as a bug")

// routing knows the table of each record of a batch.
type routing struct {
	batch *record.Batch
	// reading allows one read of the batch at a time.
	reading  sync.Mutex
	portions []*portion
	// runs has pairs of varints: an index of portions plus one, or 0 for none, and a number of records.
	runs []byte
	// refusals has the records that name no table, and tally those that were left out.
	refusals sinks.Refusals
	tally    record.Tally
}

// route reads a batch once.
func route(ctx context.Context, b *record.Batch, names *router) (*routing, error) {
	r := &routing{batch: b}
	numbers, counted := map[state.MemberName]uint64{"": 0}, r.tally.Attach(ctx)
	var current, length uint64
	endRun := func() { r.runs = binary.AppendUvarint(binary.AppendUvarint(r.runs, current), length) }
	err := b.Read(ctx, func(rec *record.Record) error {
		name, refused, err := names.route(counted, rec)
		number, known := numbers[name]
		switch {
		case err != nil:
			return err
		case known:
		case len(r.portions) == maxTables:
			refused = fmt.Errorf("one delivery can write to at most %d tables; check the table setting, or divide the topics among several sinks", maxTables)
		default:
			r.portions = append(r.portions, &portion{name: name})
			number = uint64(len(r.portions))
			numbers[name] = number
		}
		if number != current {
			endRun()
			current, length = number, 0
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
	p.bytes += rec.Size() + bufferedOverhead + headerOverhead*int64(len(rec.Headers))
	if at, known := slices.BinarySearch(p.topics, rec.Topic); !known {
		p.topics = slices.Insert(p.topics, at, strings.Clone(rec.Topic))
	}
}

// read passes on each record with its portion, which is nil for a record without a table.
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

// bufferedRecord is a copy of a record that has at most one row if it is superseded.
type bufferedRecord struct {
	record.Record
	superseded record.Superseded
}

// fill reads the records of some portions into memory.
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
		own.Topic, own.Key, own.Value, own.Headers = p.topics[at], bytes.Clone(rec.Key), bytes.Clone(rec.Value), slices.Clone(rec.Headers)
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

// batchOf returns a portion's records. They come from its buffer as long as it has one.
func (r *routing) batchOf(p *portion) *record.Batch {
	b := &record.Batch{ID: r.batch.ID, Gateway: r.batch.Gateway, LogID: r.batch.LogID, Term: r.batch.Term, CutAt: r.batch.CutAt}
	var current bufferedRecord // a copy, because a table's mapper keeps its last record, and would keep the whole buffer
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

// groupByMemory divides portions into groups that fit in memory, and those that must be read from the batch.
func groupByMemory(portions []*portion, limit int64) (buffered [][]*portion, large []*portion) {
	room := int64(0)
	for _, p := range portions {
		switch {
		case p.bytes > limit:
			large = append(large, p)
			continue
		case p.bytes > room:
			buffered, room = append(buffered, nil), limit
		}
		buffered[len(buffered)-1] = append(buffered[len(buffered)-1], p)
		room -= p.bytes
	}
	return buffered, large
}

// allRefusals returns those of all tables in the order of the batch.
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
		if reason, refused := reasons[record.RecordID{Topic: rec.Topic, Partition: rec.Partition, Offset: rec.Offset}]; refused {
			return all.Add(rec, errors.New(reason))
		}
		return nil
	})
	return all.List(), err
}

// reportCounts passes on what the mappers have noted for the whole batch.
func (r *routing) reportCounts(ctx context.Context) {
	leftOut := r.tally.LeftOut()
	for _, p := range r.portions {
		if p.unfit != nil { // its records were counted when they were refused
			continue
		}
		leftOut += p.tally.LeftOut()
		found := p.tally.Findings()
		found.Table = nil // it would be taken for the sink's only table
		record.NoteFindings(ctx, &found)
	}
	record.AddLeftOut(ctx, leftOut)
}
