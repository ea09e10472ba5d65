package audit

import "strings"

// reason says why a batch, a record or a row is not counted as a difference, although it was not
// found to be equal. The report lists the reasons in this order.
type reason uint8

const (
	// noReason means that a mismatch is a difference.
	noReason reason = iota
	outsideRange

	// These concern batches.
	beforeStart
	beforeJoin
	notDelivered
	forgottenRefusals
	partialRun
	otherFormat

	// These concern records.
	adoptedRecord
	recordedRefusal
	unmappable
	lackedRefusal
	lackedGap
	beforeFirstRows
	deletedRecord
	expiredRecord
	deletedButPresent

	// These concern rows that are compared by offset.
	olderDelivery
	doubtfulDelivery
	sharedOffset
	compactedAway
	maybeCompacted
	beyondKafka
	undecodable

	// These concern keys.
	olderKey
	othersValues
	unsetValues
	keptValues
	olderCameLast
	uncertainOrder
	similarKey
	truncatedByHand
	expiredKey
	expiredValues
	unknownAge
	strayKey
	strayOrOlderKey

	reasons
)

// refusedRecords is the entry in [Check.Unproved] for the records that a sink has not accepted.
const refusedRecords = "refused records"

// wording is how a reason appears in the report. Each part is optional.
type wording struct {
	// counted begins a note that ends with the count. RANGE stands for batches or offsets.
	counted string
	// unproved is the entry in [Check.Unproved]. A reason without one does not fail a strict audit.
	unproved string
	// note explains the reason to the operator.
	note string
	// older sets [Check.Older].
	older bool
}

func (r reason) wording() wording {
	const furtherRows = "Records with additional rows, for example because an offset was consumed twice or a dead letter was sent twice"
	return [reasons]wording{
		beforeStart:       {counted: "Batches from before the sink started or was renamed, not compared", older: true},
		beforeJoin:        {unproved: "batches before the end of its backfill, which --from-kafka covers"},
		notDelivered:      {counted: "Batches that have not been delivered yet, not compared"},
		forgottenRefusals: {counted: "Batches whose refusals are no longer recorded in the log, not compared", unproved: "batches whose refusals are forgotten"},
		partialRun:        {counted: "Batches that were gathered together with a batch outside the audited range, not compared", older: true},
		otherFormat:       {counted: "Batches whose files have a different format, not compared", unproved: "batches in another format"},

		adoptedRecord:   {counted: "Records that the sink received before the adoption, not compared"},
		recordedRefusal: {counted: "Records that the sink refused, not compared unless they were redriven"},
		unmappable:      {counted: "Records that the current mapping would refuse", unproved: "records that today's mapping refuses"},
		lackedRefusal:   {unproved: refusedRecords, note: "The destination is missing records that the sink refused, or that the current mapping refuses."},
		lackedGap: {
			unproved: "records in recorded gaps",
			note:     "The destination is missing records that Kafka has, because they were skipped. `forebay gaps list` shows them.",
		},
		beforeFirstRows: {unproved: "records before its first rows"},
		deletedRecord:   {counted: "Records whose rows were deleted on purpose"},
		expiredRecord:   {counted: "Records that are older than expiresAfter, not compared"},
		deletedButPresent: {
			unproved: "rows that were deleted on purpose and exist again",
			note: "Rows that were accepted as deleted exist again, for example because a backup was restored. " +
				"Delete them again, or run `forebay deletions list` and revoke their deletion.",
		},

		olderDelivery:    {counted: furtherRows, older: true},
		doubtfulDelivery: {counted: furtherRows, older: true, unproved: "records with further rows"},
		sharedOffset: {
			unproved: "offsets that also have other rows",
			note:     "Some offsets have additional rows. They may come from an offset that was consumed twice, a dead letter, an earlier log or a recreated topic.",
		},
		compactedAway: {counted: "Rows whose records are no longer in Kafka, for example because of compaction, not compared"},
		maybeCompacted: {
			unproved: "offsets with a row and no record",
			note:     "A row without a record is expected only if the topic is compacted. To check that, the receiver's Kafka user needs the DescribeConfigs permission.",
		},
		beyondKafka: {
			unproved: "rows beyond Kafka's records",
			note:     "In this file format, rows do not identify their records, so an additional row may either be wrong or belong to a record that was not read.",
		},
		undecodable: {
			unproved: "lines or files that cannot be decoded",
			note:     "Some files cannot be decoded completely, but they may belong to records that were not compared.",
		},

		olderKey:     {counted: "Rows that are older than these RANGE or retain older values, not compared", older: true},
		othersValues: {counted: "Rows that also contain values that are not set by any record in these RANGE"},
		unsetValues: {
			unproved: "rows with values that no record sets",
			note: "A value that no record sets is older than the range, was written by another application, or was left by an earlier mapping. " +
				"Neither a rewind nor a backfill removes it.",
		},
		keptValues: {
			unproved: "rows that keep other values than their records have",
			note: "A row retains its values if it has a higher version than the record, or because of ignoreDuplicates or preserve. " +
				"If those values were written by mistake, delete the row or lower its version; otherwise a rewind cannot correct it.",
		},
		olderCameLast: {
			unproved: "keys whose older record came last",
			note:     "A redriven record, or a record from another partition, was delivered after a newer record with the same key. Send the newer record again.",
		},
		uncertainOrder: {
			unproved: "keys whose records have no certain order",
			note: "The order of a key's records is uncertain if they are in different lanes, " +
				"if they are in different partitions and --from-kafka is used, if the version is a text value, or while the records are being delivered.",
		},
		similarKey: {
			unproved: "keys that the destination may take for others",
			note:     "Keys that differ only in case, accents or spaces may share a row, as may keys of a type that the server normalizes.",
		},
		truncatedByHand: {
			unproved: "absent rows from before a refused truncate",
			note:     "The sink has refused a truncate event, so the rows from before that event may have been deleted on purpose.",
		},
		expiredKey:    {counted: "Keys whose rows are older than expiresAfter, not compared"},
		expiredValues: {counted: "Rows that lack values from records older than expiresAfter, not compared"},
		unknownAge: {
			unproved: "absent rows whose age is unknown",
			note:     "The records of these rows do not set the column in expiresBy, so the rows may have expired.",
		},
		strayKey: {
			unproved: "rows whose key no record has",
			note: "A row whose key matches no record is older than the range, was written by another application, " +
				"was left by an earlier mapping or filter, or missed a tombstone that Kafka no longer has. " +
				"Delete any such rows that are wrong, because neither a rewind nor a backfill removes them.",
		},
		strayOrOlderKey: {
			unproved: "rows whose key no record has",
			note: "A row whose key matches no record may be from before the sink took over the table, or may have been left by an earlier mapping or filter. " +
				"To leave out the time of the earlier mapping, start the audit later with --since.",
		},
	}[r]
}

// excuses counts how often each reason applies, and names the first keys.
type excuses struct {
	count [reasons]int64
	keys  [reasons]Keys
}

func (e *excuses) add(why reason, n int64) { e.count[why] += n }

func (e *excuses) addKey(why reason, key string) {
	e.count[why]++
	e.keys[why].add(key)
}

func (e *excuses) has(why reason) bool { return e.count[why] > 0 }

// addTo writes the reasons into a check. unit is what the audit's range consists of.
func (e *excuses) addTo(c *Check, unit string) {
	for why := range reasons {
		if !e.has(why) {
			continue
		}
		w := why.wording()
		if w.counted != "" {
			c.noteCount(strings.ReplaceAll(w.counted, "RANGE", unit), e.count[why])
		}
		if w.unproved != "" {
			c.Unproved = append(c.Unproved, &Unproved{What: w.unproved, Count: e.count[why], Keys: e.keys[why]})
		}
		if w.note != "" {
			c.Notes = append(c.Notes, w.note)
		}
		c.Older = c.Older || w.older
	}
}
