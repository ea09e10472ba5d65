package audit

import (
	"context"
	"errors"
	"fmt"
	"time"

	"forebay/gateway/internal/delivery/aging"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/internal/selection"
)

// logPass reads the log once, for all sinks and for the comparison of the topics with Kafka.
type logPass struct {
	*audit
	// firsts has each lane's first audited batch, and before says what precedes those.
	firsts []uint64
	before Past
	// overtaken is true if retention has released a batch before it was read.
	overtaken bool
	// adopted is true if the log began with an adoption.
	adopted bool
	kafka   *kafkaCheck
	sources []*logSource
}

func newLogPass(ctx context.Context, a *audit) (_ *logPass, err error) {
	p := &logPass{audit: a, firsts: make([]uint64, len(a.views)), adopted: positions.Adoption(a.views[0]) > 0}
	for k, v := range a.views {
		if a.live != nil {
			p.firsts[k] = a.live.window.Spans[k].First
		} else if p.firsts[k], err = firstBatch(a.Since, v); err != nil {
			return nil, err
		}
	}
	p.before = pastOf(a.views, p.firsts)
	p.kafka = newKafkaCheck(p)
	for _, name := range a.sinkNames() {
		p.sources = append(p.sources, newLogSource(ctx, p, name))
	}
	return p, nil
}

func (p *logPass) close() {
	p.kafka.items.Close()
	for _, s := range p.sources {
		s.refusals.items.Close()
	}
}

func (p *logPass) read(ctx context.Context, report *Report) (err error) {
	for k, v := range p.views {
		read, err := p.readLane(ctx, v, p.firsts[k])
		if err != nil {
			return err
		}
		if read.First != "" {
			report.Lanes = append(report.Lanes, read)
		}
	}
	report.NotCompared = p.before
	report.Checks, err = p.kafka.compare(ctx)
	return err
}

func (p *logPass) readLane(ctx context.Context, v *view, first uint64) (read Batches, err error) {
	reader := v.newReader()
	defer reader.Close()
	last := v.LastSeq()
	if p.live != nil {
		last = p.live.window.Spans[v.Form.Lane].End - 1
	}
	for seq := first; seq <= last; seq = v.After(seq) {
		b, kept := v.Batch(seq)
		if !kept && seq >= v.FirstSeq() {
			continue // the number was given up
		}
		b.ID = record.BatchID{Lane: v.Form.Lane, Seq: seq}
		p.Progress("reading the log: lane %d, batch %d of %d", b.ID.Lane, seq, last)
		switch err := p.readBatch(ctx, reader, &b); {
		case errors.Is(err, record.ErrReleased) && p.Since.Oldest: // retention was faster
			p.kafka.forget(b.ID)
			for _, s := range p.sources {
				s.forget(b.ID.Lane)
			}
			read = Batches{}
			p.before, p.overtaken = BeforeLog, true
		case err != nil:
			return read, fmt.Errorf("reading batch %v: %w", record.ShortBatch(b.ID), err)
		default:
			read.Last = b.ID.String()
			read.To = time.UnixMilli(b.CutAt).UTC()
			if read.First == "" {
				read.Lane = b.ID.Lane
				read.First = read.Last
				read.From = read.To
			}
		}
	}
	return read, nil
}

func (p *logPass) readBatch(ctx context.Context, reader batchReader, b *record.BatchInfo) error {
	var deliveries []*delivery
	for _, s := range p.sources {
		if d := s.deliveryOf(b.ID); d != nil {
			deliveries = append(deliveries, d)
		}
	}
	var want func(topic string) bool
	if p.live != nil && len(deliveries) == 1 { // nothing is compared with Kafka
		want = deliveries[0].selection.Topics()
	}
	err := reader.ReadBatch(ctx, b.ID.Seq, want, func(rec *record.Record) error {
		for _, d := range deliveries {
			if err := d.record(ctx, rec); err != nil {
				return err
			}
		}
		return p.kafka.record(b, rec)
	})
	for _, d := range deliveries {
		if err == nil {
			err = reader.ReadLetters(ctx, b.ID.Seq, d.to.Sink, func(rec *record.Record) error { return d.letter(ctx, rec) })
		}
	}
	return err
}

// delivery supplies the records that one sink got with one batch.
type delivery struct {
	to        *logSource
	selection selection.Selection
	pass      *selection.Pass
	// batch is the name under which the destination has the records.
	batch record.BatchID
	place readback.Place
	// redrives is true if the batch has redriven records for the sink.
	redrives bool
}

func (s *logSource) newDelivery(v *view, rules selection.Rules, seq uint64) *delivery {
	b, _ := v.Batch(seq)
	refused, _ := v.RefusedIn(s.Sink, seq)
	d := &delivery{
		to: s, selection: rules.At(seq).WithRefusals(refused), batch: record.BatchID{Lane: v.Form.Lane, Seq: seq},
		place: readback.Place{LogID: v.Form.LogID.String(), Lane: v.Form.Lane, Slot: record.Slot{Seq: seq, CutAt: b.CutAt}},
	}
	d.place.Rewinds = s.rewinds[v.Form.Lane]
	d.pass = d.selection.Begin()
	for _, letters := range b.Letters {
		d.redrives = d.redrives || (letters.Sink == s.Sink && letters.Redriven > 0)
	}
	return d
}

func (d *delivery) given(it selection.Item) given {
	g := given{Record: it.Record, share: d.to.shareOf(d.batch.Lane, it.Record), batch: d.batch, place: d.place, letter: it.Letter, refused: it.Refused}
	g.place.Index = it.Index
	return g
}

func (d *delivery) record(ctx context.Context, rec *record.Record) error {
	it, verdict := d.pass.Record(rec)
	if verdict == selection.Adopted {
		d.to.excused.add(adoptedRecord, 1)
	}
	if verdict != selection.Included {
		return nil
	}
	return d.give(ctx, it)
}

func (d *delivery) letter(ctx context.Context, rec *record.Record) error {
	it := d.pass.Letter(rec)
	if d.redrives {
		if err := d.to.refusals.add(d.given(it), found); err != nil {
			return err
		}
	}
	return d.give(ctx, it)
}

// give returns only an error that ends the whole audit.
func (d *delivery) give(ctx context.Context, it selection.Item) error {
	s := d.to
	if !s.pending() {
		return nil
	}
	g := d.given(it)
	if !it.Refused {
		if !g.letter {
			widen(&g.share.logged, g.Offset)
		}
		return s.failed(ctx, s.supply(ctx, g))
	}
	s.excused.add(recordedRefusal, 1)
	today, err := s.comparison.try(ctx, g)
	if err == nil {
		err = s.removals.classify(ctx, &g)
	}
	if err == nil {
		err = s.addUnwritten(ctx, g)
	}
	if err != nil {
		return s.failed(ctx, err)
	}
	if g.isDeleted || g.age == aging.Expired { // no repair would deliver it
		today = filtered
	}
	return s.refusals.add(g, today)
}
