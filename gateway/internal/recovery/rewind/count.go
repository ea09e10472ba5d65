package rewind

import (
	"context"
	"errors"
	"strings"

	"forebay/internal/readback"
	"forebay/sinks"
)

// countByReading counts the deletion of a table without a ledger, through the reader of the audit.
// Each record is taken to have written what today's mapping gives, and at least one row.
func (l *Local) countByReading(ctx context.Context, lanes []Answer) (*deletion, error) {
	d := newDeletion(lanes)
	if !d.Complete {
		return nil, errors.New("the offset ranges do not cover all of the rows")
	}
	reader, err := l.Built.ReadBack.Rows.ReadBack(ctx)
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	records := l.newSource()
	defer records.close()
	spans := streamSpans{}
	evaluator := readback.EvaluatorOf(reader)
	var outcome readback.Outcome
	for k := range lanes {
		err := records.read(ctx, k, &lanes[k].Survey, inRange, func(rec placed) error {
			if err := evaluator.Try(ctx, rec.Record, &outcome); err != nil {
				return err
			}
			if !rec.Refused {
				d.written += int64(max(1, outcome.Rows))
			}
			spans.add(outcome.Stream, rec.Offset)
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	err = reader.Scan(ctx, readback.Scope{Spans: spans}, func(row readback.Row) error {
		if spans.has(row.Stream, row.Offset) {
			d.Matches++
		}
		return nil
	})
	for _, name := range reader.Traits().UnsetColumns {
		d.Unrestorable = append(d.Unrestorable, sinks.NamedRows{Name: name, Rows: -1})
	}
	return d, err
}

// streamSpans holds the offsets of a range, by the names that a table has for its partitions.
type streamSpans map[readback.Stream]readback.Span

func (s streamSpans) add(stream readback.Stream, offset int64) {
	span, known := s[stream]
	if !known {
		span.First = offset
	}
	stream.Receiver = strings.Clone(stream.Receiver)
	stream.Topic = strings.Clone(stream.Topic)
	s[stream] = readback.Span{First: min(span.First, offset), Last: max(span.Last, offset)}
}

func (s streamSpans) has(stream readback.Stream, offset int64) bool {
	span, known := s[stream]
	return known && span.First <= offset && offset <= span.Last
}
