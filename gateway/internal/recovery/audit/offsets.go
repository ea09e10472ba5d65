package audit

import (
	"context"
	"strings"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/aging"
	"forebay/internal/readback"
	"forebay/internal/record"
)

// offsetComparison is the comparison for a destination in which each record has rows of its own.
type offsetComparison struct {
	*sinkCheck
	streams []stream
	numbers map[readback.Stream]uint32
	// anonymous takes the items first, if rows do not name their records.
	items, anonymous *sorter
	evaluator        readback.Evaluator
	outcome          readback.Outcome
	// noteDelivery is nil unless the reader looks only where the deliveries can have written.
	noteDelivery func(readback.Delivery)
	// routes is the result of routesTo.
	routes int64
	// surplus holds the batches whose offsets have more rows than their records give.
	surplus damage
}

// stream is the part of a share that goes into one table.
type stream struct {
	*share
	name readback.Stream
	// span has the offsets of its records, and from the scan on those at which rows are compared.
	span readback.Span
	// firstRead is its first offset without dead letters and redriven records.
	firstRead int64
	// batch is that of the last offset that was judged.
	batch record.BatchID
}

func newOffsetComparison(s *sinkCheck) *offsetComparison {
	return &offsetComparison{
		sinkCheck: s, numbers: map[readback.Stream]uint32{}, routes: routesTo(s.audit.File, s.Sink), surplus: damage{},
		items: s.audit.scratch.newSorter(byOffset), anonymous: s.audit.scratch.newSorter(byContent), evaluator: readback.EvaluatorOf(s.reader),
		noteDelivery: s.audit.live.useDeliveries(s.abilities),
	}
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

func (c *offsetComparison) close() {
	c.items.Close()
	c.anonymous.Close()
}

func (c *offsetComparison) try(ctx context.Context, g given) (role, error) {
	err := c.evaluator.Try(ctx, g.Record, &c.outcome)
	return roleOf(len(c.outcome.Digests), c.outcome.Refused != nil), err
}

func (c *offsetComparison) expect(ctx context.Context, g given) error {
	fate, err := c.try(ctx, g)
	if err != nil {
		return err
	}
	c.hasFiltered = c.hasFiltered || fate == filtered
	if c.noteDelivery != nil {
		isEarly := g.place.CutAt < c.audit.live.window.SettingsKnownFrom
		c.noteDelivery(readback.Delivery{Batch: g.batch, CutAt: g.place.CutAt, MayHaveOtherSettings: isEarly})
	}
	e := &c.outcome
	number, err := c.streamOf(e.Stream, g)
	if err != nil {
		return err
	}
	it := item{role: fate, stream: number, offset: g.Offset, lane: g.batch.Lane, seq: g.batch.Seq}
	if !c.knowsBatches {
		it.timestamp = g.Timestamp
	}
	as := c.countWaived(g)
	if len(e.Digests) == 0 {
		if as != wanted {
			it.role = as
		}
		return c.items.Add(it)
	}
	it.rest = c.missing.hashText(g.Record)
	into := c.items
	if c.traits.Anonymous {
		into = c.anonymous
	}
	for i := 0; i < len(e.Digests) && err == nil; i++ {
		it.role = as
		it.digest = e.Digests[i]
		if err = into.Add(it); err == nil && i > 0 && as == wanted {
			it.role = further
			err = c.items.Add(it)
		}
	}
	return err
}

// countWaived returns the role for the rows of a record, and counts the record unless that is wanted.
func (c *offsetComparison) countWaived(g given) role {
	switch {
	case g.isDeleted:
		c.excused.add(deletedRecord, 1)
		return deleted
	case g.age == aging.Expired:
		c.excused.add(expiredRecord, 1)
		return expired
	}
	return wanted
}

// streamOf numbers a record's stream, and widens the stream's span.
func (c *offsetComparison) streamOf(name readback.Stream, g given) (uint32, error) {
	number, known := c.numbers[name]
	if !known {
		name = cloneStream(name)
		number = uint32(len(c.streams))
		c.numbers[name] = number
		c.streams = append(c.streams, stream{share: g.share, name: name, span: noOffsets(), firstRead: never})
	}
	st := &c.streams[number]
	if st.share != g.share {
		return 0, errConfused(st.Topic, g.Topic)
	}
	widen(&st.span, g.Offset)
	if !g.letter {
		st.firstRead = min(st.firstRead, g.Offset)
	}
	return number, nil
}

// cloneStream copies the names that may point into a record's buffer.
func cloneStream(name readback.Stream) readback.Stream {
	name.Receiver = strings.Clone(name.Receiver)
	name.Topic = strings.Clone(name.Topic)
	return name
}

func (c *offsetComparison) compare(ctx context.Context) error {
	if err := c.scan(ctx); err != nil {
		return err
	}
	step := c.audit.counter("comparing the rows of sink " + c.Sink)
	located := func(it item) error {
		step()
		return c.add(it)
	}
	unmatched := func(batch record.BatchID, rows int64) { c.judgeStray(stray{spot: spot{batch: batch}, count: rows}) }
	if err := locate(ctx, c.anonymous, located, unmatched); err != nil {
		return err
	}
	included := func(it item) bool { return c.includes(c.streams[it.stream].share, it) }
	return groups(ctx, c.items, included, func(g *group) {
		step()
		c.judge(&c.streams[g.stream], g)
	})
}

// add takes an item that has its offset. A row shows that the sink had begun by that offset, unless
// another record may have written it.
func (c *offsetComparison) add(it item) error {
	if sh := c.streams[it.stream].share; it.role == found && !sh.reused {
		sh.began = min(sh.began, it.offset)
	}
	return c.items.Add(it)
}

func (c *offsetComparison) scan(ctx context.Context) error {
	defer c.audit.live.timeScan()()
	scope := c.source.scope(c.streams)
	for i := range c.streams {
		c.streams[i].span = scope.Spans[c.streams[i].name]
	}
	step := c.audit.counter("reading the rows of sink " + c.Sink)
	return c.reader.Scan(ctx, scope, func(row readback.Row) error {
		step()
		number, known := c.numbers[row.Stream]
		it := item{role: found, stream: number, offset: row.Offset, digest: row.Digest}
		if c.knowsBatches {
			it.lane = row.Batch.Lane
			it.seq = row.Batch.Seq
		}
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case c.traits.Anonymous && !row.Garbled:
			return c.anonymous.Add(it)
		case !row.Garbled && known && c.streams[number].compares(row.Offset):
			return c.add(it)
		}
		c.judgeStray(stray{spot: spot{batch: row.Batch}, count: 1, garbled: row.Garbled})
		return nil
	})
}

func (st *stream) compares(offset int64) bool { return spans(st.span, offset) && st.covers(offset) }

// judge counts one offset.
func (c *offsetComparison) judge(st *stream, g *group) {
	c.noteSurplus(st, g)
	at := spot{share: st.share, offset: g.offset, timestamp: g.timestamp, batch: g.first}
	if g.count[deleted] > 0 {
		st.began = min(st.began, g.offset)
	}
	if g.records() == 0 && g.waived() > 0 {
		c.judgeWaived(g)
		return
	}
	if g.records() == 0 {
		c.judgeStray(stray{spot: at, count: g.count[found]})
		return
	}
	if g.matched > 0 {
		st.began = min(st.began, g.offset)
	}
	repeats, strangers := c.spareRows(st.share, g)
	kind := g.atSink(repeats + strangers + g.waived())
	if kind == Absent {
		c.missing.addOffset(st.share, g)
	}
	if kind == "" {
		c.accept(g, repeats)
		return
	}
	if c.excuse(kind, at, g) {
		c.open = nil // a range of differences must not span an excused offset
		return
	}
	c.differs(kind, st.partition, g.offset)
	c.source.noteDamage(kind, at)
	at.batch = g.last
	c.source.noteDamage(kind, at)
}

// judgeWaived takes an offset whose rows are not required.
func (c *offsetComparison) judgeWaived(g *group) {
	c.open = nil
	if g.count[deleted] > 0 && g.count[found] > g.strange {
		c.excused.add(deletedButPresent, 1)
	}
}

// spareRows returns how many further rows an offset may have: from other deliveries of its record,
// and from other records that have had the offset. A row in a known batch's file has neither excuse.
func (c *offsetComparison) spareRows(sh *share, g *group) (repeats, strangers int64) {
	if g.count[found] <= g.count[wanted] || (c.traits.Files && c.knowsBatches) {
		return 0, 0
	}
	repeats = g.spare(c.routes * c.audit.history.readings(sh.lane, sh.partition, g.offset))
	// After a change of the mapping, a row at an offset that gives none today is probably the record's own.
	if sh.reused && (g.count[wanted] > 0 || !c.remapped) {
		strangers = g.strange
	}
	return repeats, strangers
}

// accept counts an offset that has all its rows, and no more than the spare ones.
func (c *offsetComparison) accept(g *group, repeats int64) {
	if g.matched > 0 {
		c.equal()
	}
	c.excused.add(c.whyRefused, g.count[refused])
	switch extra := g.count[found] - g.count[wanted] - g.waived(); {
	case extra > repeats:
		c.excused.add(sharedOffset, 1)
	case extra > 0:
		c.excused.add(c.whyRepeated, 1)
	}
}

// excuse counts a mismatch under the source's reason for it, and reports whether there is one.
func (c *offsetComparison) excuse(kind Kind, at spot, g *group) bool {
	switch {
	case g.count[found] == 0:
		if why := at.share.whyUnwritten(at.offset); why != noReason {
			c.excused.add(why, 1)
			return true
		}
		return c.excuseIfEarly(at)
	case kind == Repeated && c.traits.Anonymous:
		// Only their content ties the further rows to this offset, so they may belong to other records.
		rows := stray{spot: spot{batch: at.batch}, count: g.count[found] - g.count[wanted]}
		if why := c.source.whyStray(rows); why != noReason {
			c.excused.add(why, rows.count)
			return true
		}
	}
	return false
}

// judgeStray counts rows that match no record, and names them as exactly as it can.
func (c *offsetComparison) judgeStray(rows stray) {
	if why := c.source.whyStray(rows); why != noReason {
		c.excused.add(why, rows.count)
		return
	}
	switch {
	case rows.batch.Seq > 0:
		c.unknown(rows.batch, rows.count)
	case rows.share != nil:
		c.differs(Unknown, rows.share.partition, rows.offset)
		c.difference(Unknown).Count += rows.count - 1
	default:
		c.difference(Unknown).Count += rows.count
	}
	c.source.noteDamage(Unknown, rows.spot)
}

func (c *offsetComparison) noteSurplus(st *stream, g *group) {
	if g.records()+g.waived() > 0 {
		st.batch = g.last
	} else if g.offset < st.firstRead {
		return
	}
	if st.batch.Seq > 0 && g.count[found] > g.records()+g.count[further]+g.waived() {
		c.surplus.add(st.batch)
	}
}
