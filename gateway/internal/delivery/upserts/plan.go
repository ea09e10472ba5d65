package upserts

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"forebay/gateway/internal/delivery/aging"
	"forebay/internal/base/extsort"
	"forebay/internal/readback"
	"forebay/internal/record"
)

// Plan lists the superseded rows of one lane, in the order of the log. It is safe for concurrent
// use.
type Plan struct {
	// file has each item behind one byte for its size.
	file    *os.File
	batches map[uint64]extent
	// partitions is that of the Planner.
	partitions Partitions
}

// extent is where the file has the items of a batch.
type extent struct{ start, size int64 }

func writePlan(ctx context.Context, dir string, superseded *extsort.Sorter[item], partitions Partitions) (*Plan, error) {
	file, err := extsort.TempFile(dir)
	if err != nil {
		return nil, err
	}
	p := &Plan{file: file, batches: map[uint64]extent{}, partitions: partitions}
	out := bufio.NewWriter(file)
	var end int64
	err = superseded.Drain(ctx, func(it item) error {
		b := appendItem(append(out.AvailableBuffer(), 0), it)
		b[0] = byte(len(b) - 1)
		before := p.batches[it.Seq].size
		p.batches[it.Seq] = extent{start: end - before, size: before + int64(len(b))}
		end += int64(len(b))
		_, err := out.Write(b)
		return err
	})
	if err = errors.Join(err, out.Flush()); err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

// Close frees the plan's file.
func (p *Plan) Close() { _ = p.file.Close() } // nothing in it is needed

// Attach gives a batch its Superseded, and omits the records whose rows have all expired.
func (p *Plan) Attach(b *record.Batch) {
	inner := *b
	slot := p.partitions.slot
	if p.partitions == nil {
		slot = func(*record.Record) record.Slot { return inner.Slot() }
	}
	rows := map[int]record.Superseded{}
	b.Superseded = func(row int) record.Superseded { return rows[row] }
	b.SetReader(func(ctx context.Context, fn func(*record.Record, record.Presence) error) error {
		r := planReader{plan: p, in: bufio.NewReader(nil)}
		return inner.Each(ctx, func(rec *record.Record, presence record.Presence) error {
			clear(rows)
			isExpired, err := r.rowsAt(slot(rec), rec.Offset, rows)
			if err != nil {
				return fmt.Errorf("looking up the later records of a key: %w", err)
			}
			if isExpired {
				presence = record.Excluded
			}
			return fn(rec, presence)
		})
	})
}

// planReader follows one reading of a batch or run.
type planReader struct {
	plan *Plan
	seq  uint64
	in   *bufio.Reader
}

// rowsAt also reports whether all rows of the record have expired.
func (r *planReader) rowsAt(slot record.Slot, offset int64, into map[int]record.Superseded) (isExpired bool, _ error) {
	if slot.Seq != r.seq {
		r.seq = slot.Seq
		where := r.plan.batches[r.seq]
		r.in.Reset(io.NewSectionReader(r.plan.file, where.start, where.size))
	}
	var expired uint32
	for {
		b, err := r.in.Peek(1)
		if errors.Is(err, io.EOF) {
			return isExpired, nil
		}
		if err == nil {
			b, err = r.in.Peek(1 + int(b[0]))
		}
		if err != nil {
			return false, err
		}
		switch it := parseItem(b[1:]); {
		case it.Index > slot.Index:
			return isExpired, nil
		case it.Index < slot.Index:
		case it.Offset != offset:
			return false, fmt.Errorf("read offset %d but expected offset %d; please report this as a bug", offset, it.Offset)
		case it.age == aging.Expired:
			expired++
			isExpired = expired == it.rows
			into[int(it.Row)] = record.Superseded{Whole: true}
		case !into[int(it.Row)].Whole:
			into[int(it.Row)] = record.Superseded{Whole: it.Is(readback.Whole), Columns: it.Columns}
		}
		_, _ = r.in.Discard(len(b)) // the bytes are buffered
	}
}
