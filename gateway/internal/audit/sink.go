package audit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/destinations"
	"forebay/gateway/internal/offline"
	"forebay/gateway/internal/positions"
	"forebay/gateway/internal/sinkbuild"
	"forebay/internal/readback"
	"forebay/internal/record"
)

// sinkCheck compares one sink's destination with the log.
type sinkCheck struct {
	tally
	audit   *audit
	reader  readback.Reader
	traits  readback.Traits
	adopted []positions.Adopted // by lane
	// batches holds the batches that are compared.
	batches map[record.BatchID]bool
	// unlike holds those of which a replay would bring other records than the sink got.
	unlike  map[record.BatchID]bool
	streams []stream
	numbers map[readback.Stream]uint32
	// anonymous takes the items first, if rows do not name their records.
	items, anonymous *sorter
	expected         readback.Expected
	exempt           exempt
	damage           damage
}

// stream is a partition of the log, with the offsets that the sink was given.
type stream struct {
	partition
	readback.Span
}

func newSinkCheck(ctx context.Context, a *audit, name string) *sinkCheck {
	s := &sinkCheck{
		tally: tally{Check: &Check{Sink: name}}, audit: a, batches: map[record.BatchID]bool{}, numbers: map[readback.Stream]uint32{},
		items: newSorter(byOffset), anonymous: newSorter(byContent), damage: damage{}, unlike: map[record.BatchID]bool{},
	}
	if err := s.connect(ctx); err != nil {
		s.giveUp("%v", err)
	}
	return s
}

func (s *sinkCheck) connect(ctx context.Context) error {
	for _, v := range s.audit.views {
		adopted, err := positions.AdoptedBy(v, s.Sink)
		if err != nil {
			return err
		}
		s.adopted = append(s.adopted, adopted)
	}
	settings := s.audit.File.Sinks[s.Sink]
	build := func(c config.Sink) (*sinkbuild.Sink, error) {
		return sinkbuild.New(s.Sink, c, io.Discard, slog.New(slog.DiscardHandler))
	}
	sink, err := build(settings)
	if err == nil && sinkbuild.LacksColumns(settings) {
		sink, err = (&sinkbuild.Completer{Settings: settings, Build: build}).Complete(ctx)
	}
	switch {
	case err != nil:
		return err
	case sink.Auditable == nil:
		return fmt.Errorf("a sink of the kind %s cannot be read back", settings.Kind())
	case s.audit.File.WritesPerNode(s.Sink):
		return errors.New("each node has a destination of its own, and the log does not say which has which batch")
	}
	if s.reader, err = sink.Auditable.ReadBack(ctx); err != nil {
		return err
	}
	s.traits = s.reader.Traits()
	return s.checkTopics()
}

// checkTopics fails if rows do not tell the sink's topics apart. Topics without a record in the
// audit count too, because their older rows are in the table.
func (s *sinkCheck) checkTopics() error {
	if s.traits.Confuses == nil {
		return nil
	}
	gets := s.audit.File.SinkGets(s.Sink)
	var topics []string
	for _, v := range s.audit.views {
		got, recorded := destinations.TopicsAt(v, s.Sink, v.FirstSeq())
		for _, topic := range v.Topics() {
			former := recorded && (got == nil || got(topic))
			if !gets(topic) && !former || slices.Contains(topics, topic) {
				continue
			}
			if i := slices.IndexFunc(topics, func(other string) bool { return s.traits.Confuses(topic, other) }); i >= 0 {
				return errConfused(topics[i], topic)
			}
			topics = append(topics, topic)
		}
	}
	return nil
}

func errConfused(a, b string) error {
	return fmt.Errorf("its rows do not tell the topics %s and %s apart: add columns with the values topic and receiver to the mapping", a, b)
}

func (s *sinkCheck) close() {
	s.items.close()
	s.anonymous.close()
	if s.reader != nil {
		s.reader.Close()
	}
}

// failed ends the check after an error. It returns only an error that ends the whole audit.
func (s *sinkCheck) failed(ctx context.Context, err error) error {
	if err == nil || endsAudit(ctx, err) {
		return err
	}
	s.giveUp("%s", record.Reveal(err.Error()))
	return nil
}

// forget leaves out a batch that could not be read, and all before it.
func (s *sinkCheck) forget(id record.BatchID) {
	maps.DeleteFunc(s.batches, func(b record.BatchID, _ bool) bool { return b.Lane == id.Lane })
}

// expect notes what the destination should have of a record.
func (s *sinkCheck) expect(ctx context.Context, batch record.BatchID, rec *record.Record) error {
	e := &s.expected
	if err := s.reader.Expect(ctx, rec, e); err != nil {
		return err
	}
	number, err := s.streamOf(e.Stream, rec)
	if err != nil {
		return err
	}
	it := item{role: filtered, stream: number, offset: rec.Offset, lane: batch.Lane, seq: batch.Seq}
	if e.Refused {
		it.role = refused
	}
	if len(e.Digests) == 0 {
		return s.items.add(it)
	}
	into := s.items
	if s.traits.Anonymous {
		into = s.anonymous
	}
	for i := 0; i < len(e.Digests) && err == nil; i++ {
		it.role, it.digest = wanted, e.Digests[i]
		if err = into.add(it); err == nil && i > 0 {
			it.role = further
			err = s.items.add(it)
		}
	}
	return err
}

// streamOf numbers a record's stream, and widens the stream's span.
func (s *sinkCheck) streamOf(name readback.Stream, rec *record.Record) (uint32, error) {
	number, known := s.numbers[name]
	if !known {
		name.Receiver, name.Topic, number = strings.Clone(name.Receiver), strings.Clone(name.Topic), uint32(len(s.streams))
		s.numbers[name] = number
		s.streams = append(s.streams, stream{partition{Topic: strings.Clone(rec.Topic), Number: rec.Partition}, readback.Span{First: rec.Offset}})
	}
	st := &s.streams[number]
	if st.Topic != rec.Topic {
		return 0, errConfused(st.Topic, rec.Topic)
	}
	st.First, st.Last = min(st.First, rec.Offset), max(st.Last, rec.Offset)
	return number, nil
}

// compare reads the destination, and gives the verdict.
func (s *sinkCheck) compare(ctx context.Context) error {
	if s.pending() && len(s.batches) > 0 {
		if err := s.failed(ctx, s.scan(ctx)); err != nil {
			return err
		}
	}
	if !s.pending() {
		return nil
	}
	step, routes := s.audit.counter("comparing the rows of sink "+s.Sink), routesTo(s.audit.File, s.Sink)
	add := func(it item) error {
		step()
		return s.items.add(it)
	}
	if err := locate(ctx, s.anonymous, add, s.stray); err != nil {
		return err
	}
	err := groups(ctx, s.items, func(it item) bool { return it.seq == 0 || s.batches[it.batch()] }, func(g *group) {
		step()
		s.judge(g, routes)
	})
	s.Notes = slices.Clone(s.reader.Traits().Notes)
	s.exempt.addTo(s.Check)
	s.conclude("it has no rows of these batches that can be compared")
	if s.Verdict == Differs {
		s.advise()
	} else if s.rewinding() {
		s.giveUp("its rewind is not finished: `forebay status` shows how far it is")
	}
	return err
}

// rewinding tells whether batches have yet to come again. Their rows may be wrong or deleted.
func (s *sinkCheck) rewinding() bool {
	return slices.ContainsFunc(s.audit.views, func(v *offline.View) bool {
		state, _ := v.Sink(s.Sink)
		r := destinations.RewindOf(v, s.Sink)
		return r.Holds() || r.Repeats(state.Cursor)
	})
}

func (s *sinkCheck) scan(ctx context.Context) error {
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
			return s.anonymous.add(it)
		case known && s.streams[number].First <= row.Offset && row.Offset <= s.streams[number].Last:
			return s.items.add(it)
		}
		s.stray(row.Batch, 1)
		return nil
	})
}

// stray takes rows that belong to no record of the audit. They count only in a batch's file. A
// table may have them from any other time.
func (s *sinkCheck) stray(batch record.BatchID, rows int64) {
	if s.batches[batch] {
		s.unknown(batch, rows)
		s.damage.add(batch)
	}
}

// judge counts one offset. routes is the result of routesTo.
func (s *sinkCheck) judge(g *group, routes int64) {
	p := s.streams[g.stream].partition
	if g.logged() == 0 {
		s.stray(g.first, g.count[found])
		return
	}
	var spare int64
	if !s.traits.Files && g.count[found] > g.count[wanted] {
		spare = g.spare(routes * s.audit.history.readings(g.first.Lane, p, g.offset))
	}
	if kind := g.atSink(spare); kind != "" {
		s.differs(kind, p, g.offset)
		s.damage.add(g.first)
		s.damage.add(g.last)
		return
	}
	if g.matched > 0 {
		s.equal()
	} else if g.count[refused] > 0 {
		s.exempt.unmappable++
	}
	if spare > 0 {
		s.exempt.excused++
	}
}
