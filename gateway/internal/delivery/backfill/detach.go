package backfill

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate"
)

// Detachment takes a sink off the log in one lane, at its present offsets.
type Detachment struct {
	term     *replicate.Term
	sink     record.SinkState
	progress Progress
	// next is the number of the delivery at the cursor.
	next uint64
}

// PlanDetachment reads where a sink stands, and changes nothing.
func PlanDetachment(ctx context.Context, lane *replicate.Lane, term *replicate.Term, name string, topics []string) (_ *Detachment, err error) {
	sink, _ := lane.Sink(name)
	d := &Detachment{term: term, sink: sink, progress: Progress{Cause: Detached, Topics: topics}}
	if sink.Detached {
		d.progress, err = Of(sink)
		return d, err
	}
	if d.progress.Start, err = d.before(ctx, lane, sink.Cursor); err != nil {
		return nil, err
	}
	d.progress.At = maps.Clone(d.progress.Start)
	_, d.next = lane.RunOf(name, sink.Cursor)
	if sink.Behind == 0 {
		return d, nil
	}
	// The destination may have that delivery, and knows it only by its number.
	ends, err := d.before(ctx, lane, d.next+1)
	maps.DeleteFunc(ends, func(p positions.Partition, end record.Position) bool {
		at, known := d.progress.At[p]
		return !known || end.Next <= at.Next || isPosted(p, end)
	})
	d.progress.Chunk = &Chunk{Seq: d.next, Ends: ends}
	return d, err
}

func (d *Detachment) before(ctx context.Context, lane *replicate.Lane, seq uint64) (positions.Offsets, error) {
	at, err := positions.Before(ctx, lane, seq)
	if err != nil {
		return nil, err
	}
	gets := d.progress.Gets()
	maps.DeleteFunc(at, func(p positions.Partition, _ record.Position) bool { return !gets(p.Topic) })
	adopted, err := positions.AdoptedBy(lane, d.sink.Name)
	adopted.Raise(at)
	return at, err
}

// Outlook says whether Kafka can bring what a detachment gives up.
type Outlook struct {
	// Offsets counts what the sink lacks so far.
	Offsets int64
	// Expires is when Kafka may delete the first of those, or is zero.
	Expires time.Time
	// Tombstones is nil unless a topic is known to be compacted.
	Tombstones *api.TombstoneDeadline
	// Risks says in whole sentences what the sink may never get.
	Risks    []string
	Warnings []string
}

func (o *Outlook) risk(format string, args ...any) {
	o.Risks = append(o.Risks, fmt.Sprintf(format, args...))
}

// Look compares the sink's offsets with Kafka. A Kafka that does not answer is a risk.
func (d *Detachment) Look(ctx context.Context, kafka *Kafka) (o Outlook) {
	at := d.progress.At
	ends := offsetsOf(d.term.Positions(), d.progress.Gets())
	for p, from := range at {
		o.Offsets += max(0, ends[p].Next-from.Next)
	}
	d.lookInLog(&o)
	has, err := kafka.Extents(ctx, at)
	if err == nil {
		err = checkSource(d.term, has)
	}
	if err != nil {
		o.risk("Forebay cannot verify that Kafka still has the records: %v.", err)
		return o
	}
	c := &comparison{log: d.term, has: has, omitted: OmissionsOf(d.term, d.sink.Name), at: maps.Clone(at), until: ends}
	c.findMissing()
	if ranges, n := c.describe(Expired); n > 0 {
		o.risk("Kafka no longer has %d offsets that the sink has not received: %s.", n, ranges)
	}
	if ranges, n := c.describe(Posted); n > 0 {
		o.risk("The sink has not received %d records that arrived over HTTP and exist only in the log: %s.", n, ranges)
	}
	d.lookAtRetention(ctx, kafka, c.at, &o)
	return o
}

// lookInLog finds undelivered records that no offset in Kafka names.
func (d *Detachment) lookInLog(o *Outlook) {
	var letters int64
	for _, parcel := range d.term.OpenParcels() {
		if parcel.To == d.sink.Name {
			letters += parcel.Records
		}
	}
	if letters > 0 {
		o.risk("The sink has not received %d redriven records or dead letters that exist only in the log.", letters)
	}
	oldest, waits := d.term.Batch(d.sink.Needs())
	if !waits {
		return
	}
	const slack = 1000 // ms by which a cut's time may be raised
	since, gets := oldest.CutAt-slack, d.progress.Gets()
	for _, move := range movesBack(d.term, since) {
		if gets(move.Topic) {
			o.risk("The offsets of %v moved backward, so some records that the sink has not received may exist only in the log.", move.partition())
		}
	}
	for _, change := range d.term.TopicChanges() {
		if change.At > since && gets(change.Topic) {
			o.risk("Topic %s was recreated, so some records that the sink has not received may exist only in the log.", change.Topic)
		}
	}
}

func (d *Detachment) lookAtRetention(ctx context.Context, kafka *Kafka, at positions.Offsets, o *Outlook) {
	retentions, err := kafka.Retentions(ctx, at)
	if err != nil {
		o.risk("Forebay cannot determine whether the sink's topics are compacted: %v.", err)
		return
	}
	for _, topic := range slices.Sorted(maps.Keys(retentions)) {
		if retentions[topic].Compacted {
			o.risk("Topic %s is compacted, so the sink may miss earlier values of a key, as well as deletes whose tombstones expire.", topic)
		}
		if retentions[topic].BySize {
			o.Warnings = append(o.Warnings, fmt.Sprintf("Topic %s has retention.bytes set, so its records may expire at any time.", topic))
		}
	}
	timestamps := kafka.Timestamps(ctx, at)
	o.Expires, o.Tombstones = retentions.Expiry(timestamps), DeadlineOf(d.term, d.sink.Name)
	if o.Tombstones == nil {
		o.Tombstones = retentions.TombstoneDeadline(at, d.behindSince(), timestamps)
	}
}

// behindSince returns when the log had the first record that the sink lacks, as far as the log tells.
func (d *Detachment) behindSince() time.Time {
	if d.sink.Detached {
		return d.progress.Began
	}
	if oldest, waits := d.term.Batch(d.sink.Needs()); waits {
		return time.UnixMilli(oldest.CutAt)
	}
	return time.Now()
}

// Apply detaches the sink, which must have been closed since the plan. One that was about to join
// lets go of the log again.
func (d *Detachment) Apply(withoutPosts bool) error {
	d.progress.WithoutPosts = d.progress.WithoutPosts || withoutPosts
	if !d.sink.Detached {
		return Begin(d.term, d.sink.Name, d.next, d.progress)
	}
	d.sink.Joined = 0
	return d.term.Backfill(d.progress.entry(d.sink))
}

// MoveTo has a detached sink go on at the positions of its destination, with a number that no
// delivery has had. The sink must be closed.
func MoveTo(term *replicate.Term, name string, stored positions.Offsets) error {
	sink, _ := term.Sink(name)
	p, err := Of(sink)
	if err != nil {
		return err
	}
	at := p.AfterChunk()
	maps.DeleteFunc(at, func(p positions.Partition, own record.Position) bool { return !isPosted(p, own) })
	if p.Start == nil {
		p.Start = positions.Offsets{}
	}
	gets := p.Gets()
	for partition, has := range stored {
		if !gets(partition.Topic) {
			continue
		}
		at[partition] = has
		if start, known := p.Start[partition]; !known || has.Next < start.Next {
			p.Start[partition] = has
		}
	}
	p.At, p.Chunk = at, nil
	p.Gaps.forgetFrom(at)
	e := p.entry(sink)
	e.Next, e.Joined = term.LastSeq()+1, 0
	return term.Backfill(e)
}
