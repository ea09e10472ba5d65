package redrive

import (
	"fmt"
	"slices"
	"strings"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/readback"
	"forebay/internal/record"
)

// emptiesTable reports whether a record deletes all rows of outcome.Table.
func emptiesTable(outcome *readback.Outcome) bool { return readback.Truncation(outcome) != nil }

// place orders a record among the others of its table.
type place struct {
	record.RecordID
	timestamp int64
	// isOffsetReused is true if Kafka has since assigned the offset to another record.
	isOffsetReused bool
}

func (p *place) partition() positions.Partition {
	return positions.Partition{Topic: p.Topic, Number: p.Partition}
}

// follows compares offsets where they are comparable, and otherwise timestamps.
func (p *place) follows(other *place) bool {
	if p.partition() == other.partition() && !p.isOffsetReused && !other.isOffsetReused {
		return p.Offset > other.Offset
	}
	return p.timestamp > other.timestamp
}

func (p *place) String() string { return fmt.Sprintf("%v@%d", p.partition(), p.Offset) }

// candidate is a parked record that an operator wants to redrive.
type candidate struct {
	place
	id, batch uint64
	// mayBeLetter is true if the record may have been parked in a later batch than its own.
	mayBeLetter bool
	// isForeign is true if the sink does not receive the record's topic, as with a dead letter.
	isForeign bool
	// isInKafka is true once a scan has found the record there.
	isInKafka bool

	// table, rows and empties describe what the current mapping does with the record.
	table   string
	rows    []row
	empties bool
	// isRowUnknown is true if the mapping yields no key, although it does not filter out the record.
	isRowUnknown bool

	// isEmptied is true if a later record has emptied the table, or if an operator has deleted the row on purpose.
	isEmptied bool
	// conflict says why the record must stay parked, and doubt why it cannot be verified. Each is a
	// clause, or "".
	conflict, doubt string
	// undelivered has, by lane, the last batch with a later record that the sink had not delivered.
	undelivered map[uint32]uint64
}

// row is a write of a candidate.
type row struct {
	rowKey
	version    readback.Version
	flags      readback.WriteFlags
	isReplaced bool
}

// rowKey names a row. Keys that differ only in their spelling may name the same row.
type rowKey struct {
	digest   uint64
	spelling [2]uint64
}

func keyOf(w *readback.Write) rowKey { return rowKey{w.Key.Digest, [2]uint64{w.Key.Spelling, w.Exact}} }

func (c *candidate) setOutcome(outcome *readback.Outcome) {
	c.table, c.empties = strings.Clone(outcome.Table), emptiesTable(outcome)
	if c.empties {
		return
	}
	for i := range outcome.Writes {
		w := &outcome.Writes[i]
		c.rows = append(c.rows, row{rowKey: keyOf(w), version: w.Version, flags: w.Flags})
	}
	if c.isRowUnknown = hasUnknownRows(outcome); c.isRowUnknown {
		c.doubt = "the current mapping cannot compute the key of its row"
	}
}

func hasUnknownRows(outcome *readback.Outcome) bool {
	isFiltered := outcome.Refused == nil && outcome.Rows == 0
	return len(outcome.Writes) == 0 && !isFiltered && !emptiesTable(outcome)
}

func (c *candidate) hasKnownEffect() bool { return len(c.rows) > 0 || c.empties }

func (c *candidate) isObsolete() bool {
	return c.isEmptied || (len(c.rows) > 0 && !slices.ContainsFunc(c.rows, func(r row) bool { return !r.isReplaced }))
}

// noteDoubt keeps the first reason. A record that the mapping filters out cannot change any row.
func (c *candidate) noteDoubt(reason string) {
	if c.doubt == "" && c.hasKnownEffect() {
		c.doubt = reason
	}
}

func (c *candidate) noteConflict(e *event, what string) {
	if c.conflict == "" {
		c.conflict = fmt.Sprintf("the later record %v %s", &e.place, what)
	}
}

// acceptance says what the sink has done with a later record.
type acceptance uint8

const (
	omitted acceptance = iota
	accepted
	// perhapsAccepted means that the log no longer records whether the sink has omitted the record.
	perhapsAccepted
	undelivered
)

// event is a record that may follow some candidates.
type event struct {
	place
	batch      record.BatchID
	outcome    *readback.Outcome
	acceptance acceptance
}

// effect is what a later write means for an earlier one that was never delivered.
type effect uint8

const (
	// none means that the earlier write can still be delivered.
	none effect = iota
	replaces
	replacesPart
	// unordered means that only the database can compare the versions of the two writes.
	unordered
)

// effectOf follows the rules by which a rewind skips superseded rows.
func effectOf(later *readback.Write, earlier *row) effect {
	hasVersion := later.Version != ""
	isIncomparable := later.Is(readback.Unordered) || (hasVersion && (earlier.version == "" || earlier.flags&readback.Unordered != 0))
	switch {
	case earlier.flags&readback.Yields != 0 && !later.Is(readback.Deletes):
		return none
	case isIncomparable:
		return unordered
	case hasVersion && later.Version < earlier.version:
		return none
	case later.Is(readback.Whole | readback.Deletes), later.Is(readback.SoftDeletes) && earlier.flags&readback.SoftDeletes != 0:
		return replaces
	}
	return replacesPart
}

// candidates finds the parked records that a later record affects.
type candidates struct {
	all []*candidate
	// byTopic has the candidates whose rows the records of a topic may write.
	byTopic map[string][]*candidate
	// byRow omits the candidates that are known to be obsolete.
	byRow map[uint64][]*candidate
	// emptying has those that empty their tables.
	emptying []*candidate
	// lastUnknown has the last record of each partition that may have written an unknown row.
	lastUnknown map[positions.Partition]place
}

// newCandidates takes the other topics that share the table of each topic.
func newCandidates(all []*candidate, sharing map[string][]string) *candidates {
	set := &candidates{all: all, byTopic: map[string][]*candidate{}, byRow: map[uint64][]*candidate{}, lastUnknown: map[positions.Partition]place{}}
	for _, c := range all {
		set.byTopic[c.Topic] = append(set.byTopic[c.Topic], c)
		for _, topic := range sharing[c.Topic] {
			set.byTopic[topic] = append(set.byTopic[topic], c)
		}
		for _, r := range c.rows {
			set.byRow[r.digest] = append(set.byRow[r.digest], c)
		}
		if c.empties {
			set.emptying = append(set.emptying, c)
		}
	}
	return set
}

// mayBeAffected reports whether observe can have any use for a record with this outcome.
func (set *candidates) mayBeAffected(outcome *readback.Outcome) bool {
	isParkedRow := func(w readback.Write) bool { return len(set.byRow[w.Key.Digest]) > 0 }
	return len(outcome.Writes) == 0 || len(set.emptying) > 0 || emptiesTable(outcome) || slices.ContainsFunc(outcome.Writes, isParkedRow)
}

// observe notes the effects of a record that the sink has not omitted. A repetition changes nothing.
func (set *candidates) observe(e *event) {
	if emptiesTable(e.outcome) {
		set.observeEmptying(e)
		return
	}
	for _, c := range set.emptying {
		if len(e.outcome.Writes) > 0 && c.table == e.outcome.Table && e.follows(&c.place) && c.isAffectedBy(e) {
			c.noteConflict(e, "has written a row that it would delete")
		}
	}
	for i := range e.outcome.Writes {
		w := &e.outcome.Writes[i]
		if earlier := set.byRow[w.Key.Digest]; len(earlier) > 0 {
			for _, c := range earlier {
				c.observe(e, w)
			}
			set.byRow[w.Key.Digest] = slices.DeleteFunc(earlier, (*candidate).isObsolete)
		}
	}
}

func (set *candidates) observeEmptying(e *event) {
	isSoft := slices.ContainsFunc(e.outcome.Writes, func(w readback.Write) bool { return w.Is(readback.SoftDeletes) })
	for _, c := range set.all {
		if c.table != e.outcome.Table || !e.follows(&c.place) || !c.isAffectedBy(e) {
			continue
		}
		if isSoft {
			c.noteConflict(e, "has marked all rows of its table as deleted")
		} else {
			c.isEmptied = true
		}
	}
}

// observeRefusedTruncate notes a truncate that the sink has not applied. The source no longer has the
// earlier rows, and an operator may have deleted them from the table. Only offsets are certain enough
// to discard a record.
func (set *candidates) observeRefusedTruncate(e *event) {
	for _, c := range set.all {
		switch {
		case c.table != e.outcome.Table || len(c.rows) == 0 || !e.follows(&c.place):
			continue
		case c.partition() == e.partition() && !c.isOffsetReused && !e.isOffsetReused:
			c.isEmptied = true
		default:
			c.noteDoubt(fmt.Sprintf("the source has truncated its table in the later record %v, which the sink has refused", &e.place))
		}
	}
}

// observeUnknown notes a record that may have written a row whose key cannot be computed.
func (set *candidates) observeUnknown(at place) {
	if last, found := set.lastUnknown[at.partition()]; !found || at.follows(&last) {
		set.lastUnknown[at.partition()] = at
	}
}

// doubtBeforeUnknown passes the findings of observeUnknown on to the candidates.
func (set *candidates) doubtBeforeUnknown() {
	for _, at := range set.lastUnknown {
		reason := fmt.Sprintf("the current mapping cannot compute which row the later record %v has written", &at)
		for _, c := range set.byTopic[at.Topic] {
			if at.follows(&c.place) {
				c.noteDoubt(reason)
			}
		}
	}
	clear(set.lastUnknown)
}

func (c *candidate) observe(e *event, w *readback.Write) {
	if !e.follows(&c.place) {
		return
	}
	for i := range c.rows {
		r := &c.rows[i]
		if r.digest != w.Key.Digest {
			continue
		}
		result := effectOf(w, r)
		switch {
		case result == none:
			continue
		case r.rowKey != keyOf(w):
			c.noteDoubt(fmt.Sprintf("the later record %v has a key that the database's collation may treat as the same", &e.place))
		case !c.isAffectedBy(e):
			continue
		case result == replaces:
			r.isReplaced = true
			if !c.isObsolete() {
				c.noteConflict(e, "has replaced only some of its rows")
			}
		case result == unordered:
			c.noteConflict(e, "has written the same row with a version that Forebay cannot compare")
		default:
			c.noteConflict(e, "has replaced only a part of its row")
		}
	}
}

// isAffectedBy reports whether a later record of the same row is known to be in the destination.
// Otherwise it notes why the candidate has to stay parked.
func (c *candidate) isAffectedBy(e *event) bool {
	switch e.acceptance {
	case undelivered:
		if c.undelivered == nil {
			c.undelivered = map[uint32]uint64{}
		}
		c.undelivered[e.batch.Lane] = max(c.undelivered[e.batch.Lane], e.batch.Seq)
	case perhapsAccepted:
		c.noteConflict(e, "belongs to the same row, and the log does not record whether the sink has written it")
	}
	return e.acceptance == accepted
}
