package audit

import (
	"cmp"
	"context"
	"errors"

	"forebay/internal/readback"
	"forebay/internal/record"
)

// directOffsets compares Kafka with a destination in which each record has rows of its own.
type directOffsets struct {
	*directCheck
	// streams has an item for each table that gets records of a partition.
	streams []*share
	numbers map[readback.Stream]uint32
	// anonymous takes the items first, if rows do not name their records.
	items, anonymous *sorter
	expected         readback.Expected
	// routes is the result of routesTo.
	routes int64
	// ambiguous is true if rows name no record, and some may be of records that were not read.
	ambiguous bool
	// otherFormat is true once a file was passed over. compacted counts rows.
	otherFormat bool
	compacted   int64
}

func newDirectOffsets(s *directCheck) *directOffsets {
	return &directOffsets{
		directCheck: s, numbers: map[readback.Stream]uint32{}, routes: routesTo(s.audit.File, s.Sink),
		items: newSorter(byOffset), anonymous: newSorter(byContentNewestFirst),
	}
}

// byContentNewestFirst gives equal rows to the newest records, which a late sink has got.
func byContentNewestFirst(a, b item) int {
	return cmp.Or(cmp.Compare(a.digest, b.digest), cmp.Compare(a.role, b.role), cmp.Compare(b.timestamp, a.timestamp), byOffset(b, a))
}

func (s *directOffsets) close() {
	s.items.Close()
	s.anonymous.Close()
}

func (s *directOffsets) expect(ctx context.Context, sh *share, rec *record.Record) error {
	e := &s.expected
	if err := s.reader.Expect(ctx, rec, e); err != nil {
		return err
	}
	number, known := s.numbers[e.Stream]
	if !known {
		number = uint32(len(s.streams))
		s.numbers[e.Stream] = number
		s.streams = append(s.streams, sh)
	}
	if other := s.streams[number]; other != sh {
		return errConfused(other.Topic, sh.Topic)
	}
	it := item{role: roleOf(len(e.Digests), e.Refused), stream: number, offset: rec.Offset, timestamp: rec.Timestamp}
	if len(e.Digests) == 0 {
		return s.items.Add(it)
	}
	into := s.items
	if s.traits.Anonymous {
		into = s.anonymous
	}
	for _, it.digest = range e.Digests {
		if err := into.Add(it); err != nil {
			return err
		}
	}
	return nil
}

func (s *directOffsets) compare(ctx context.Context) error {
	if len(s.streams) == 0 {
		return nil
	}
	s.ambiguous = s.traits.Anonymous && (s.getsMore || s.detached() || s.hasPast() || s.mayBeCompacted())
	if err := s.scan(ctx); err != nil {
		return err
	}
	if err := locate(ctx, s.anonymous, s.add, s.unmatched); err != nil {
		return err
	}
	step := s.audit.counter("comparing the rows of sink " + s.Sink)
	covered := func(it item) bool { return s.streams[it.stream].covers(it.offset) }
	err := groups(ctx, s.items, covered, func(g *group) {
		step()
		s.judge(s.streams[g.stream], g)
	})
	s.noteCount("Rows whose records Kafka no longer has, as after its compaction, not compared", s.compacted)
	if err == nil && s.otherFormat && (s.has(Absent) || s.lack.early > 0) {
		return errors.New("records are absent, but some files have another format: begin after the change, with --since")
	}
	return err
}

// add takes an item that has its offset. A row shows that the sink had begun by then.
func (s *directOffsets) add(it item) error {
	if sh := s.streams[it.stream]; it.role == found && !sh.reused {
		sh.began = min(sh.began, it.offset)
	}
	return s.items.Add(it)
}

func (s *directOffsets) scan(ctx context.Context) error {
	scope := readback.Scope{
		Spans: map[readback.Stream]readback.Span{},
		Has:   s.wantsFile,
		Skip:  func(record.BatchID) { s.otherFormat = true },
	}
	for name, number := range s.numbers {
		sh := s.streams[number]
		scope.Spans[name] = readback.Span{First: sh.first, Last: sh.end - 1}
	}
	step := s.audit.counter("reading the rows of sink " + s.Sink)
	return s.reader.Scan(ctx, scope, func(row readback.Row) error {
		step()
		number, known := s.numbers[row.Stream]
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case row.Garbled:
			s.countUnproved("lines or files that cannot be decoded", 1)
		case s.traits.Anonymous:
			return s.anonymous.Add(item{role: found, digest: row.Digest})
		case known && s.streams[number].covers(row.Offset):
			return s.add(item{role: found, stream: number, offset: row.Offset, digest: row.Digest})
		}
		return nil
	})
}

// wantsFile leaves out the files that come during the audit, if their rows do not show that. An
// earlier log may have had more lanes.
func (s *directOffsets) wantsFile(id record.BatchID) bool {
	return !s.traits.Anonymous || int(id.Lane) >= len(s.undelivered) || id.Seq < s.undelivered[id.Lane]
}

// unmatched takes anonymous rows for which no record is left.
func (s *directOffsets) unmatched(_ record.BatchID, rows int64) {
	if !s.ambiguous {
		s.difference(Unknown).Count += rows
		return
	}
	for range rows {
		s.leaveUnproved("", doubt{
			"rows beyond Kafka's records",
			"In this format rows do not name their records. So a further row may be wrong, or belong to a record that was not read.",
		})
	}
}

func sharedDoubt() doubt {
	return doubt{
		"offsets that also have other rows",
		"Some offsets have further rows, as after a second reading, a dead letter or a topic made anew.",
	}
}

// judge counts one offset.
func (s *directOffsets) judge(sh *share, g *group) {
	at := spot{share: sh, offset: g.offset, timestamp: g.timestamp}
	if g.matched > 0 {
		sh.began = min(sh.began, g.offset)
	}
	switch kind := g.atSink(0); {
	case g.logged() == 0:
		s.judgeStray(sh, g)
	case kind == "" && g.count[refused] > 0:
		s.leaveUnproved("", refusedDoubt())
	case kind == "" && g.matched > 0:
		s.equal()
	case kind == "":
	case g.count[found] == 0:
		s.judgeAbsent(at)
	case kind == Repeated && s.ambiguous:
		s.unmatched(record.BatchID{}, g.count[found]-g.count[wanted])
	case g.atSink(s.spare(sh, g)) == "":
		s.leaveUnproved("", sharedDoubt())
	default:
		s.differsAt(kind, at)
	}
}

// spare is the number of rows that other deliveries may have written for an offset.
func (s *directOffsets) spare(sh *share, g *group) int64 {
	deliveries := s.routes * s.audit.history.readings(sh.lane, sh.partition, g.offset)
	rows := (deliveries - 1) * max(1, g.count[wanted])
	if sh.reused {
		return max(rows, g.strange)
	}
	return rows
}

func (s *directOffsets) judgeAbsent(at spot) {
	switch excuse := at.share.excuse(at.offset); {
	case excuse != doubt{}:
		s.leaveUnproved("", excuse)
		s.open = nil
	case at.offset < at.share.began:
		s.lack.addEarly(at)
	default:
		s.differsAt(Absent, at)
	}
}

// judgeStray counts the rows of an offset at which Kafka has no record for their table.
func (s *directOffsets) judgeStray(sh *share, g *group) {
	switch {
	case sh.cleanup == compacts:
		s.compacted += g.count[found]
	case sh.reused:
		s.leaveUnproved("", sharedDoubt())
	case sh.cleanup == unknownCleanup:
		s.leaveUnproved("", doubt{
			"offsets with a row and no record",
			"A row without a record is right only in a compacted topic. To find that out, the receiver's user needs DescribeConfigs.",
		})
	default:
		s.differs(Unknown, sh.partition, g.offset)
		s.difference(Unknown).Count += g.count[found] - 1
	}
}
