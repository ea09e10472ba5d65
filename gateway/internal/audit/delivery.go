package audit

import (
	"context"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/destinations"
	"forebay/internal/record"
	"forebay/sinks"
)

// delivery picks the records that a sink was given with one batch. today tests the topics that a
// replay would take. The other tests may be nil.
type delivery struct {
	to      *sinkCheck
	batch   record.BatchID
	gets    func(topic string) bool
	today   func(topic string) bool
	omitted func(*record.Record) bool
	refused func(record.RecordID) bool
}

// exempt counts what a sink's check leaves out.
type exempt struct {
	// These count batches.
	early, late, forgotten, otherFormat, partial int64
	// These count records.
	adopted, refused, unmappable, excused int64
}

func (e *exempt) addTo(c *Check) {
	c.noteCount("Batches from before its start or its renaming, not compared", e.early)
	c.noteCount("Batches still to be delivered, not compared", e.late)
	c.noteCount("Batches whose refusals the log has forgotten, not compared", e.forgotten)
	c.noteCount("Batches that were gathered with one outside the audit, not compared", e.partial)
	c.noteCount("Batches with files of another format, not compared", e.otherFormat)
	c.noteCount("Records that it had before the adoption, not compared", e.adopted)
	c.noteCount("Records that it refused, not compared unless they were redriven", e.refused)
	c.noteCount("Records without a row that today's mapping would refuse", e.unmappable)
	c.noteCount("Records with further rows, as after a second reading or a second dead letter", e.excused)
}

// deliveryOf returns nil if the batch is not compared for this sink.
func (s *sinkCheck) deliveryOf(id record.BatchID) *delivery {
	v, settings := s.audit.views[id.Lane], s.audit.File.Sinks[s.Sink]
	state, _ := v.Sink(s.Sink)
	done := doneOf(v, s.Sink, id.Seq)
	refused, known := v.RefusedIn(s.Sink, id.Seq)
	first, last := v.RunOf(s.Sink, id.Seq)
	// At-most-once writes the done entry first.
	underWay := settings.Delivery == sinks.AtMostOnce.String() && v.After(last) == state.Cursor &&
		time.Since(time.UnixMilli(done.DoneAt)) < time.Duration(settings.Timeout)
	name := id
	if s.traits.Files { // the files of a run have the name of its last batch
		name.Seq = last
	}
	switch {
	case !s.pending():
	case id.Seq >= state.Cursor || underWay:
		s.exempt.late++
	case done.Seq == 0:
		s.exempt.early++
	case !known:
		s.exempt.forgotten++
		delete(s.batches, name)
	case s.traits.Files && first < id.Seq && !s.batches[name]:
		s.exempt.partial++
	default:
		today := s.audit.File.SinkGets(s.Sink)
		gets, recorded := destinations.TopicsAt(v, s.Sink, id.Seq)
		if !recorded {
			gets = today
		}
		s.batches[name] = true
		return &delivery{to: s, batch: name, gets: gets, today: today, omitted: s.adopted[id.Lane].Omits(id.Seq), refused: refused}
	}
	return nil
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

func (d *delivery) record(ctx context.Context, rec *record.Record) error {
	given := d.gets == nil || d.gets(rec.Topic)
	if given && d.omitted != nil && d.omitted(rec) {
		d.to.exempt.adopted++
		given = false
	}
	if given != d.today(rec.Topic) {
		d.to.unlike[d.batch] = true
	}
	if !given {
		return nil
	}
	return d.give(ctx, rec)
}

func (d *delivery) letter(ctx context.Context, rec *record.Record) error {
	d.to.unlike[d.batch] = true
	return d.give(ctx, rec)
}

func (d *delivery) give(ctx context.Context, rec *record.Record) error {
	if d.refused != nil && d.refused(record.RecordID{Topic: rec.Topic, Partition: rec.Partition, Offset: rec.Offset}) {
		d.to.exempt.refused++
		d.to.unlike[d.batch] = true
		return nil
	}
	if !d.to.pending() {
		return nil
	}
	return d.to.failed(ctx, d.to.expect(ctx, d.batch, rec))
}
