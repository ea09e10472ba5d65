package audit

import (
	"context"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/readback"
	"forebay/internal/record"
)

// delivery picks the records that a sink was given with one batch. Its tests may be nil.
type delivery struct {
	to      *sinkCheck
	batch   record.BatchID
	gets    func(topic string) bool
	omitted func(*record.Record) bool
	refused func(record.RecordID) bool
	// next is the place of the next record. redrives is true if the batch has redriven ones.
	next     readback.Place
	redrives bool
}

// given is a record as a sink got it.
type given struct {
	*record.Record
	batch record.BatchID
	place readback.Place
	// letter is true for a dead letter and for a redriven record.
	letter bool
}

// exempt counts what a sink's check leaves out.
type exempt struct {
	// These count batches.
	early, backfilled, late, forgotten, otherFormat, partial int64
	// These count records.
	adopted, refused, unmappable, excused, shared int64
}

func (e *exempt) addTo(c *Check) {
	c.noteCount("Batches from before its start or its renaming, not compared", e.early)
	c.noteCount("Batches still to be delivered, not compared", e.late)
	c.noteCount("Batches whose refusals the log has forgotten, not compared", e.forgotten)
	c.noteCount("Batches that were gathered with one outside the audit, not compared", e.partial)
	c.noteCount("Batches with files of another format, not compared", e.otherFormat)
	c.noteCount("Records that it had before the adoption, not compared", e.adopted)
	c.noteCount("Records that it refused, not compared unless they were redriven", e.refused)
	c.noteCount("Records that today's mapping would refuse", e.unmappable)
	c.noteCount("Records with further rows, as after a second reading or a second dead letter", e.excused)
	c.noteCount("Records beside a row with their offset and other values, as from an earlier log or a topic made anew", e.shared)
	c.countUnproved("batches before the end of its backfill, which --from-kafka covers", e.backfilled)
	c.countUnproved("batches whose refusals are forgotten", e.forgotten)
	c.countUnproved("batches in another format", e.otherFormat)
	c.countUnproved("records that today's mapping refuses", e.unmappable)
	c.countUnproved("offsets that also have other rows", e.shared)
	c.Older = c.Older || e.early+e.partial+e.excused > 0
}

// deliveryOf returns nil if the batch is not compared for this sink.
func (s *sinkCheck) deliveryOf(id record.BatchID) *delivery {
	v := s.audit.views[id.Lane]
	state, _ := v.Sink(s.Sink)
	done := doneOf(v, s.Sink, id.Seq)
	_, known := v.RefusedIn(s.Sink, id.Seq)
	first, last := v.RunOf(s.Sink, id.Seq)
	name := id
	if s.traits.Files { // the files of a run have the name of its last batch
		name.Seq = last
	}
	switch {
	case !s.pending():
	case id.Seq >= s.undelivered[id.Lane]:
		s.exempt.late++
	case id.Seq < state.Joined:
		s.exempt.backfilled++
	case done.Seq == 0:
		s.exempt.early++
	case !known:
		s.exempt.forgotten++
		delete(s.batches, name)
	case s.traits.Files && first < id.Seq && !s.batches[name]:
		s.exempt.partial++
	default:
		s.batches[name] = true
		d := s.newDelivery(v, id)
		d.batch = name
		return d
	}
	return nil
}

func (s *sinkCheck) newDelivery(v *waltool.View, id record.BatchID) *delivery {
	d := &delivery{to: s, batch: id, omitted: s.adopted[id.Lane].Omits(id.Seq)}
	d.refused, _ = v.RefusedIn(s.Sink, id.Seq)
	var recorded bool
	if d.gets, recorded = destinations.TopicsAt(v, s.Sink, id.Seq); !recorded {
		d.gets = s.audit.File.SinkGets(s.Sink)
	}
	b, _ := v.Batch(id.Seq)
	d.next = readback.Place{LogID: v.Form.LogID.String(), Lane: id.Lane, Slot: record.Slot{Seq: id.Seq, CutAt: b.CutAt}}
	for _, letters := range b.Letters {
		d.redrives = d.redrives || (letters.Sink == s.Sink && letters.Redriven > 0)
	}
	return d
}

// routesTo counts the ways in which one record can reach a sink: by its topic, and as a dead
// letter of each other sink. The configuration allows no circles.
func routesTo(f *config.File, sink string) (n int64) {
	if !f.LettersOnly(sink) {
		n++
	}
	for name, other := range f.Sinks {
		if to, sends := record.DeadLetterSink(other.Refused); sends && to == sink {
			n += routesTo(f, name)
		}
	}
	return n
}

func (d *delivery) omits(rec *record.Record) bool { return d.omitted != nil && d.omitted(rec) }

func (d *delivery) refuses(rec *record.Record) bool {
	return d.refused != nil && d.refused(record.RecordID{Topic: rec.Topic, Partition: rec.Partition, Offset: rec.Offset})
}

// take gives a record the next place.
func (d *delivery) take(rec *record.Record, letter bool) given {
	g := given{Record: rec, batch: d.batch, place: d.next, letter: letter}
	d.next.Index++
	return g
}

func (d *delivery) record(ctx context.Context, rec *record.Record) error {
	got := d.gets == nil || d.gets(rec.Topic)
	if got && d.omits(rec) {
		d.to.exempt.adopted++
		got = false
	}
	if !got {
		return nil
	}
	return d.give(ctx, d.take(rec, false))
}

func (d *delivery) letter(ctx context.Context, rec *record.Record) error {
	g := d.take(rec, true)
	if d.redrives {
		if err := d.to.refusals.add(g, found); err != nil {
			return err
		}
	}
	return d.give(ctx, g)
}

func (d *delivery) give(ctx context.Context, g given) error {
	s := d.to
	if !s.pending() {
		return nil
	}
	if !d.refuses(g.Record) {
		return s.failed(ctx, s.comparison.expect(ctx, g))
	}
	s.exempt.refused++
	today, err := s.comparison.try(ctx, g)
	if err != nil {
		return s.failed(ctx, err)
	}
	return s.refusals.add(g, today)
}
