package page

import (
	"math"

	"forebay/internal/record"
)

// gatherSlack is how long after gather.time a run may be delivered and still be on time, in
// milliseconds.
const gatherSlack = 10_000

// sinkCounter counts a sink's own records in one lane: those of its topics, and its letters.
//
// A sink takes a batch at its delivery. One that gathers takes it at the cut, unless it is late.
// Otherwise its rate would be zero for minutes, and then a spike.
type sinkCounter struct {
	meter
	// found is the newest taken batch that is known to have a record for the sink.
	found cut
	blind blindSpot
	// total counts the records that were taken since the node started.
	total    int64
	received receipts

	// next is the first batch that is not taken. reached is the highest value that it has had.
	next, reached uint64
	// cursor and doneAt are the sink's cursor, and the time of its newest delivery, at the last pass.
	cursor uint64
	doneAt int64
	// took is the period of the newest taken batch. The batches of a run share theirs.
	took period
	// detached says that the sink's records do not pass through the log, and cannot be counted.
	detached bool
}

// sinkPass is a pass for one sink.
type sinkPass struct {
	*pass
	record.SinkState
	// routes returns the test for the sink's topics in a batch, or nil for all topics.
	routes func(seq uint64) func(topic string) bool
	gather int64 // gather.time, or 0
	// plot adds to the sink's timeline. Without known, it makes a hole.
	plot func(over period, records int64, known bool)
}

// follow counts the batches that the sink has taken since the last pass.
func (c *sinkCounter) follow(p sinkPass) {
	c.detached = p.Detached
	if p.Joined > 0 { // the records of a backfill are not in the log
		c.received.Partial = true
	}
	if c.detached {
		c.miss(p, period{p.now - p.interval, p.now})
		return
	}
	if from := c.takenAgainFrom(p); from < c.cursor {
		c.next, c.found, c.blind = from, cut{}, blindBefore(p.log, from)
	}
	if c.next < p.log.FirstSeq() {
		c.next, c.blind = p.log.FirstSeq(), blindBefore(p.log, 0)
		if c.blind.seq > 0 {
			c.miss(p, period{c.took.to, c.blind.at})
		}
	}
	c.forget(p.shown())
	c.received.advance(p.Cursor)
	end := p.Cursor
	if p.gathersOnTime() {
		end = math.MaxUint64
	}
	for b := range batchesBetween(p.ctx, p.log, c.next, end) {
		first := b.ID.Seq >= c.reached
		if b.ID.Seq >= p.Cursor && !first {
			break
		}
		c.take(p, b, first)
		c.next = b.ID.Seq + 1
	}
	c.reached, c.cursor = max(c.reached, c.next), p.Cursor
	if _, done, ok := p.deliveryBefore(p.Cursor); ok {
		c.doneAt = max(c.doneAt, done.DoneAt)
	}
}

// takenAgainFrom returns the batch to which the sink was set back since the last pass, or else its
// cursor of that pass. The sink may have got some of those batches again already.
func (c *sinkCounter) takenAgainFrom(p sinkPass) uint64 {
	from := min(p.Cursor, c.cursor)
	for {
		seq, done, ok := p.deliveryBefore(from)
		if !ok || done.DoneAt <= c.doneAt {
			return from
		}
		from = seq
	}
}

// take counts one batch. first says that the sink has not taken it before.
func (c *sinkCounter) take(p sinkPass, b record.BatchInfo, first bool) {
	done, delivered := p.delivery(b.ID.Seq)
	switch {
	case !delivered && b.ID.Seq < p.Cursor: // the sink began later, or had another name
		c.blind, c.received.Partial = blindSpot{cut: cutOf(b)}, true
		return
	case !delivered || (first && p.gather > 0 && done.DoneAt-b.CutAt <= p.onTime()):
		c.took = p.arrival(b, min(c.took.to, b.CutAt))
	case done.DoneAt != c.took.to:
		c.took = period{min(max(c.took.to, min(done.StartedAt, done.DoneAt-p.interval)), done.DoneAt), done.DoneAt}
	}
	live := c.took.to >= p.began
	var counts []record.TopicCount
	known := p.routes(b.ID.Seq) == nil
	if !known {
		counts, known = p.counts(b, live)
	}
	if !known {
		c.blind = blindAt(b)
		c.miss(p, c.took)
		return
	}
	records := p.own(b, counts)
	if records > 0 {
		c.found = cutOf(b)
	}
	if !first && p.Paused && done.StartedAt == done.DoneAt { // an undone rewind has passed over it
		return
	}
	if first {
		c.received.add(batchRecords{b.ID.Seq, records}, p.Cursor)
	}
	if live {
		c.total += records
	}
	c.add(p.shown(), c.took, records)
	p.plot(c.took, records, true)
}

// miss notes a period whose records were not counted.
func (c *sinkCounter) miss(p sinkPass, over period) {
	c.blindUntil, c.received.Partial = max(c.blindUntil, over.to), true
	p.plot(over, 0, false)
}

// search looks for the sink's last record, if that may lie in an uncounted batch.
func (c *sinkCounter) search(p sinkPass) {
	wanted := func() bool {
		if c.detached || c.found.seq > c.blind.seq {
			return false
		}
		_, delivered := p.delivery(c.blind.seq)
		return delivered || c.blind.seq >= p.Cursor
	}
	c.blind.search(p.pass, wanted, func(b record.BatchInfo, counts []record.TopicCount) {
		if p.own(b, counts) > 0 {
			c.found = cutOf(b)
		}
	})
}

// own counts the sink's records in a batch. A sink of all topics needs no counts.
func (p sinkPass) own(b record.BatchInfo, counts []record.TopicCount) (records int64) {
	for _, letters := range b.Letters {
		if letters.Sink == p.Name {
			records += letters.DeadLetters + letters.Redriven
		}
	}
	gets := p.routes(b.ID.Seq)
	if gets == nil {
		return records + b.Records
	}
	for _, count := range counts {
		if gets(count.Topic) {
			records += count.Records
		}
	}
	return records
}

// onTime is the age up to which a batch is being gathered.
func (p sinkPass) onTime() int64 { return p.gather + p.interval + gatherSlack }

func (p sinkPass) gathersOnTime() bool {
	if p.gather == 0 || p.Paused {
		return false
	}
	oldest := p.log.Batches(p.Cursor, 1)
	if len(oldest) == 0 {
		return false
	}
	return p.now-oldest[0].CutAt <= p.onTime()
}

func (p sinkPass) delivery(seq uint64) (record.Done, bool) { return p.log.DoneOf(p.Name, seq) }

// deliveryBefore returns the kept batch before a number, if the sink has it.
func (p sinkPass) deliveryBefore(seq uint64) (uint64, record.Done, bool) {
	before := p.log.BatchesBefore(seq, 1)
	if len(before) == 0 {
		return 0, record.Done{}, false
	}
	done, delivered := p.delivery(before[0].ID.Seq)
	return before[0].ID.Seq, done, delivered
}
