package audit

import (
	"context"
	"math"
	"strings"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/sinks"
)

// offsetCheck is the comparison for a destination in which each record has rows of its own.
type offsetCheck struct {
	*sinkCheck
	streams []stream
	numbers map[readback.Stream]uint32
	// anonymous takes the items first, if rows do not name their records.
	items, anonymous *sorter
	expected         readback.Expected
	// surplus holds the batches whose offsets have rows that a rewind would not bring again.
	surplus  damage
	deletion sinks.RowCount
}

// stream is a partition of the log, with the offsets that the sink was given.
type stream struct {
	partition
	readback.Span
	// firstRead is First without dead letters and redriven records.
	firstRead int64
	// batch is that of the last offset that was judged.
	batch record.BatchID
}

func newOffsetCheck(s *sinkCheck) *offsetCheck {
	return &offsetCheck{
		sinkCheck: s, numbers: map[readback.Stream]uint32{}, surplus: damage{},
		items: newSorter(byOffset), anonymous: newSorter(byContent),
	}
}

func (s *offsetCheck) close() {
	s.items.Close()
	s.anonymous.Close()
}

func (s *offsetCheck) try(ctx context.Context, g given) (role, error) {
	err := s.reader.Expect(ctx, g.Record, &s.expected)
	return roleOf(len(s.expected.Digests), s.expected.Refused), err
}

func (s *offsetCheck) expect(ctx context.Context, g given) error {
	fate, err := s.try(ctx, g)
	if err != nil {
		return err
	}
	e := &s.expected
	number, err := s.streamOf(e.Stream, g)
	if err != nil {
		return err
	}
	it := item{role: fate, stream: number, offset: g.Offset, lane: g.batch.Lane, seq: g.batch.Seq}
	if len(e.Digests) == 0 {
		return s.items.Add(it)
	}
	into := s.items
	if s.traits.Anonymous {
		into = s.anonymous
	}
	for i := 0; i < len(e.Digests) && err == nil; i++ {
		it.role, it.digest = wanted, e.Digests[i]
		if err = into.Add(it); err == nil && i > 0 {
			it.role = further
			err = s.items.Add(it)
		}
	}
	return err
}

// streamOf numbers a record's stream, and widens the stream's span.
func (s *offsetCheck) streamOf(name readback.Stream, rec given) (uint32, error) {
	number, known := s.numbers[name]
	if !known {
		name.Receiver, name.Topic, number = strings.Clone(name.Receiver), strings.Clone(name.Topic), uint32(len(s.streams))
		s.numbers[name] = number
		s.streams = append(s.streams, stream{
			partition: partition{Topic: strings.Clone(rec.Topic), Number: rec.Partition},
			Span:      readback.Span{First: rec.Offset}, firstRead: math.MaxInt64,
		})
	}
	st := &s.streams[number]
	if st.Topic != rec.Topic {
		return 0, errConfused(st.Topic, rec.Topic)
	}
	st.First, st.Last = min(st.First, rec.Offset), max(st.Last, rec.Offset)
	if !rec.letter {
		st.firstRead = min(st.firstRead, rec.Offset)
	}
	return number, nil
}

func (s *offsetCheck) compare(ctx context.Context) error {
	if err := s.scan(ctx); err != nil {
		return err
	}
	s.traits = s.currentTraits()
	step, routes := s.audit.counter("comparing the rows of sink "+s.Sink), routesTo(s.audit.File, s.Sink)
	add := func(it item) error {
		step()
		return s.items.Add(it)
	}
	if err := locate(ctx, s.anonymous, add, s.stray); err != nil {
		return err
	}
	err := groups(ctx, s.items, func(it item) bool { return it.seq == 0 || s.batches[it.batch()] }, func(g *group) {
		step()
		s.judge(g, routes)
	})
	if err != nil {
		return err
	}
	return s.countDeletion(ctx)
}

func (s *offsetCheck) scan(ctx context.Context) error {
	scope := readback.Scope{
		Spans: map[readback.Stream]readback.Span{},
		Has:   func(id record.BatchID) bool { return s.batches[id] },
		Skip: func(id record.BatchID) {
			delete(s.batches, id)
			s.exempt.otherFormat++
		},
	}
	for name, number := range s.numbers {
		scope.Spans[name] = s.streams[number].Span
	}
	step := s.audit.counter("reading the rows of sink " + s.Sink)
	return s.reader.Scan(ctx, scope, func(row readback.Row) error {
		step()
		number, known := s.numbers[row.Stream]
		it := item{role: found, stream: number, offset: row.Offset, digest: row.Digest, lane: row.Batch.Lane, seq: row.Batch.Seq}
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case s.traits.Anonymous && !row.Garbled:
			return s.anonymous.Add(it)
		case known && s.streams[number].First <= row.Offset && row.Offset <= s.streams[number].Last:
			return s.items.Add(it)
		}
		s.stray(row.Batch, 1)
		return nil
	})
}

// stray takes rows that belong to no record of the audit. They count only in a batch's file. A
// table may have them from any other time.
func (s *offsetCheck) stray(batch record.BatchID, rows int64) {
	if s.batches[batch] {
		s.unknown(batch, rows)
		s.damage.add(batch)
	}
}

// judge counts one offset. routes is the result of routesTo.
func (s *offsetCheck) judge(g *group, routes int64) {
	st := &s.streams[g.stream]
	s.noteSurplus(st, g)
	if g.logged() == 0 {
		s.stray(g.first, g.count[found])
		return
	}
	var spare, older int64
	if !s.traits.Files && g.count[found] > g.count[wanted] {
		spare = g.spare(routes * s.audit.history.readings(g.first.Lane, st.partition, g.offset))
		if s.audit.mayShareOffsets(g.first.Lane, st.Topic) && (g.count[wanted] > 0 || !s.remapped) {
			older = g.strange
		}
	}
	if kind := g.atSink(spare + older); kind != "" {
		s.differs(kind, st.partition, g.offset)
		s.damage.add(g.first)
		s.damage.add(g.last)
		return
	}
	if g.matched > 0 {
		s.equal()
	}
	s.exempt.unmappable += g.count[refused]
	switch {
	case g.count[found] > g.count[wanted]+spare:
		s.exempt.shared++
	case spare > 0:
		s.exempt.excused++
		if s.remapped || !s.expectsOlderRows() {
			s.countUnproved("records with further rows", 1)
		}
	}
}

func (s *offsetCheck) noteSurplus(st *stream, g *group) {
	if g.logged() > 0 {
		st.batch = g.last
	} else if g.offset < st.firstRead || st.batch.Seq == 0 {
		return
	}
	if g.count[found] > g.logged()+g.count[further] {
		s.surplus.add(st.batch)
	}
}
