// Package rehearsal compares what a sink would write for some records with what another program, such as
// a Kafka Connect connector, has stored for them. It only reads, and only through [readback.Viewer].
// DESIGN.md explains how it pairs records with rows, and why a difference is not a false alarm.
package rehearsal

import (
	"context"
	"maps"
	"slices"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/sinks"
)

// Input is what one rehearsal compares.
type Input struct {
	Viewer readback.Viewer
	// Records has the newest records before the committed offsets, without gaps and in the order of each
	// partition.
	Records []record.Record
	// Later passes on the records from the committed offsets to the present end of their partitions. It
	// is called at most once, after the rows have been read. An error means that it may have missed some.
	Later func(ctx context.Context, each func(*record.Record) error) error
	// Mapping may be nil.
	Mapping *sinks.Mapping
	// Tolerates is true if the sink skips a record that it cannot store, so its predecessor may have too.
	Tolerates bool
}

// sampled is one of the records, with what became of it.
type sampled struct {
	*record.Record
	view readback.View
	// isCompared is true if one of its rows was compared, and excuse says why another was not.
	isCompared  bool
	excuse      string
	differences []Difference
	// doubtful has what seems to differ, although another record may explain it.
	doubtful []Difference
}

func (s *sampled) id() record.RecordID {
	return record.RecordID{Topic: s.Topic, Partition: s.Partition, Offset: s.Offset}
}

func (s *sampled) partition() partition { return partition{s.Topic, s.Partition} }

type partition struct {
	topic  string
	number int32
}

// rehearsal is one call of [Run].
type rehearsal struct {
	Input
	records []*sampled
	tables  map[string]*table
	// oldest has the first sampled record of each partition.
	oldest map[partition]*sampled
	fields *fields
	// unfilled has the columns that have stored values, but that the sink would leave alone.
	unfilled map[string]bool
}

// Run compares the records with the destination.
func Run(ctx context.Context, in Input) (Result, error) {
	r := &rehearsal{Input: in, tables: map[string]*table{}, oldest: map[partition]*sampled{}, unfilled: map[string]bool{}}
	var err error
	if r.fields, err = newFields(ctx, in.Mapping, in.Records); err != nil {
		return Result{}, err
	}
	for i := range in.Records {
		if err := r.add(ctx, &in.Records[i]); err != nil {
			return Result{}, err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.tables)) {
		t := r.tables[name]
		if t.Found, err = in.Viewer.Find(ctx, name, t.views()); err != nil {
			return Result{}, err
		}
		t.pair()
		r.examine(ctx, t)
	}
	r.consultLater(ctx)
	for _, t := range r.tables {
		r.judge(t)
	}
	r.judgeRefusals()
	return r.result(), nil
}

func (r *rehearsal) add(ctx context.Context, rec *record.Record) error {
	view, err := r.Viewer.View(ctx, rec)
	if err != nil {
		return err
	}
	s := &sampled{Record: rec, view: view}
	r.records = append(r.records, s)
	if r.oldest[s.partition()] == nil {
		r.oldest[s.partition()] = s
	}
	if view.Truncates || (len(view.Rows) == 0 && view.Refused == nil) {
		s.excuse = "the sink writes no row for them"
		return nil
	}
	if r.tables[view.Table] == nil {
		r.tables[view.Table] = &table{name: view.Table}
	}
	t := r.tables[view.Table]
	for i := range view.Rows {
		view.Rows[i].Record = s.id()
		t.rows = append(t.rows, &row{RowView: &view.Rows[i], from: s})
	}
	return nil
}

// judgeRefusals decides on the refused records whose rows are unknown. The connector has passed them, so it
// has stored them unless it skips such records.
func (r *rehearsal) judgeRefusals() {
	maySkip := r.mayHaveSkipped()
	for _, s := range r.records {
		switch {
		case s.view.Refused == nil || s.view.Truncates || len(s.view.Rows) > 0:
		case r.tables[s.view.Table].IsEmpty:
			s.excuse = noData
		case maySkip:
			s.excuse = "the sink would refuse them, and the connector may have skipped them too"
		default:
			s.isCompared = true
			s.differences = []Difference{{Kind: Refused, Table: s.view.Table, Reason: s.view.Refused.Error()}}
		}
	}
}

// mayHaveSkipped reports whether the connector may have skipped the records that the sink refuses. It has not
// skipped all records, or the destination would have no data.
func (r *rehearsal) mayHaveSkipped() bool {
	isAccepted := func(s *sampled) bool { return s.view.Refused == nil && len(s.view.Rows) > 0 }
	return r.Tolerates && slices.ContainsFunc(r.records, isAccepted)
}

func (r *rehearsal) isEmpty() bool {
	for _, t := range r.tables {
		if !t.IsEmpty {
			return false
		}
	}
	return true
}
