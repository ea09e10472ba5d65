package audit

import (
	"context"
	"math"
	"strings"

	"forebay/gateway/internal/delivery/aging"
	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/sinks"
)

// source is the log or Kafka, as the check of one sink sees it. It passes the records that the sink
// should have to [comparison.expect], and supplies the reasons why a mismatch may be no difference.
// It never compares a record with a row.
type source interface {
	// prepare follows the last record. It completes the premises and the shares.
	prepare(ctx context.Context) error
	offsetSource
	keySource
	// finish follows the comparison, and adds what only this source knows to be missing or unproved.
	finish(ctx context.Context) error
	// advise follows the verdict, and adds the steps that repair the destination.
	advise()
}

// offsetSource is what the comparison by offset needs from a source.
type offsetSource interface {
	// scope selects the rows and files that are read back.
	scope(streams []stream) readback.Scope
	// whyStray returns the reason why rows may be right although they match no record.
	whyStray(rows stray) reason
	// noteDamage notes a difference, so that the advice covers its record.
	noteDamage(kind Kind, at spot)
}

// keySource is what the comparison by key needs from a source.
type keySource interface {
	// originOf classifies the record that a row names. The share is nil if no compared record has
	// that stream.
	originOf(sh *share, named *readback.Origin) origin
	// readLater follows the scan. It passes on every record that the sink may have delivered since
	// the audit began.
	readLater(ctx context.Context, each func(given) error) error
	// deliveredBy returns the test for the later records that a destination with some marks has.
	deliveredBy(ctx context.Context, marks []sinks.Mark) (func(given) bool, error)
	// noteDamagedKey notes a key that differs, so that the advice covers the records that restore it.
	noteDamagedKey(key *keyHistory)
}

// premises are what a source knows about a sink's records as a whole.
type premises struct {
	// knowsBatches is true if the source knows the batch with which the sink got each record.
	knowsBatches bool
	// empty is true if the range has nothing for the sink, so that its destination need not be read.
	empty bool
	// past is true if the destination may have rows of records from before the range.
	past bool
	// takenOver is true if another writer may have filled the destination before the sink began.
	takenOver bool
	// holes is true if the source may have lost records within the range that the sink has written.
	holes bool
	// remapped is true if another mapping than today's may have written rows of the range.
	remapped bool
	// whyRefused is the reason for a record that today's mapping refuses, and that has no row.
	whyRefused reason
	// whyRepeated is the reason for further rows that other deliveries of an offset may have written.
	whyRepeated reason
}

// never is above every offset.
const never = math.MaxInt64

// share is what one sink should have of one partition.
type share struct {
	partition
	// number is the share's index in its check.
	number uint32
	lane   uint32
	// The compared offsets begin at first and stop before end, and do not include unread. They have
	// no bounds if the source selects the records by their batches.
	first, end int64
	unread     offsetSet
	// began is the lowest offset that the sink is known to have got.
	began int64
	// logged spans the offsets that the sink got with batches of the log that the source has seen.
	logged readback.Span
	// refused and skipped have the offsets of records that the source supplies although the sink was
	// not to write them.
	refused, skipped offsetSet
	// reused is true if other records may have had the same offsets.
	reused bool
	// tables has the tables to which its records write, in a destination with keys.
	tables map[string]bool
}

func (sh *share) noteTable(name string) {
	if sh.tables == nil {
		sh.tables = map[string]bool{}
	}
	if !sh.tables[name] {
		sh.tables[strings.Clone(name)] = true
	}
}

// noOffsets is the span that any first offset replaces.
func noOffsets() readback.Span { return readback.Span{First: never, Last: -1} }

func widen(span *readback.Span, offset int64) {
	span.First = min(span.First, offset)
	span.Last = max(span.Last, offset)
}

func spans(span readback.Span, offset int64) bool { return span.First <= offset && offset <= span.Last }

// covers reports whether an offset is compared.
func (sh *share) covers(offset int64) bool {
	return sh.first <= offset && offset < sh.end && !sh.unread.has(offset)
}

// whyUnwritten returns the reason why the sink was not to write a record.
func (sh *share) whyUnwritten(offset int64) reason {
	switch {
	case sh.refused.has(offset):
		return lackedRefusal
	case sh.skipped.has(offset):
		return lackedGap
	}
	return noReason
}

// given is a record that a sink should have.
type given struct {
	*record.Record
	share *share
	// batch and place are zero unless the source knows the batches.
	batch record.BatchID
	place readback.Place
	// letter is true for a dead letter and for a redriven record.
	letter bool
	// refused is true if the log says that the sink has refused the record.
	refused bool
	// later is true if the sink had not delivered the record when the audit began.
	later bool
	// certain is true for a later record that the destination is known to have had before the scan.
	certain bool
	// earlier is true for a record from just before the range. It counts as later, because its lane
	// may have delivered it after a record of another lane that is in the range.
	earlier bool
	// isDeleted and age say whether the record's rows may be missing on purpose.
	isDeleted bool
	age       aging.Age
}

// spot names a record for a repair, which finds it by its batch in the log or by its timestamp in Kafka.
type spot struct {
	share             *share
	offset, timestamp int64
	batch             record.BatchID
}

// stray describes rows that match no record. Its share is nil unless they name a compared offset.
type stray struct {
	spot
	count int64
	// garbled is true for a line, or the rest of a file, that cannot be decoded.
	garbled bool
}

// origin classifies the record that a keyed row names as its writer.
type origin uint8

const (
	// unnamed means that the row does not identify a record, so it may be older than the range.
	unnamed origin = iota
	// outside means that the row belongs to a record which the audit leaves out.
	outside
	// doubtful means that the row is not older than the range, but the source cannot vouch for its record.
	doubtful
	// audited means that the row names a compared record, and no other record has had that offset.
	audited
)
