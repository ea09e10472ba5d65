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
	strayKey

	reasons
)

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
	const furtherRows = "Records with further rows, as after a second reading or a second dead letter"
	return [reasons]wording{
		beforeStart:       {counted: "Batches from before its start or its renaming, not compared", older: true},
		beforeJoin:        {unproved: "batches before the end of its backfill, which --from-kafka covers"},
		notDelivered:      {counted: "Batches still to be delivered, not compared"},
		forgottenRefusals: {counted: "Batches whose refusals the log has forgotten, not compared", unproved: "batches whose refusals are forgotten"},
		partialRun:        {counted: "Batches that were gathered with one outside the audit, not compared", older: true},
		otherFormat:       {counted: "Batches with files of another format, not compared", unproved: "batches in another format"},

		adoptedRecord:   {counted: "Records that it had before the adoption, not compared"},
		recordedRefusal: {counted: "Records that it refused, not compared unless they were redriven"},
		unmappable:      {counted: "Records that today's mapping would refuse", unproved: "records that today's mapping refuses"},
		lackedRefusal:   {unproved: "refused records", note: "It lacks records that it refused, or that today's mapping refuses."},
		lackedGap: {
			unproved: "records in recorded gaps",
			note:     "It lacks records that Kafka has, because they were skipped: `forebay gaps list` shows them.",
		},
		beforeFirstRows: {unproved: "records before its first rows"},

		olderDelivery:    {counted: furtherRows, older: true},
		doubtfulDelivery: {counted: furtherRows, older: true, unproved: "records with further rows"},
		sharedOffset: {
			unproved: "offsets that also have other rows",
			note:     "Some offsets have further rows, which may come from a second reading, a dead letter, an earlier log or a recreated topic.",
		},
		compactedAway: {counted: "Rows whose records Kafka no longer has, as after its compaction, not compared"},
		maybeCompacted: {
			unproved: "offsets with a row and no record",
			note:     "A row without a record is right only in a compacted topic. To find that out, the receiver's user needs DescribeConfigs.",
		},
		beyondKafka: {
			unproved: "rows beyond Kafka's records",
			note:     "In this format rows do not name their records. So a further row may be wrong, or belong to a record that was not read.",
		},
		undecodable: {
			unproved: "lines or files that cannot be decoded",
			note:     "Some files cannot be decoded completely, but they may belong to records that were not compared.",
		},

		olderKey:     {counted: "Rows that are older than these RANGE or keep older values, not compared", older: true},
		othersValues: {counted: "Rows that also have values which no record of these RANGE sets"},
		unsetValues: {
			unproved: "rows with values that no record sets",
			note:     "A value that no record sets is older, another writer's, or left by an earlier mapping. A rewind or a backfill does not remove it.",
		},
		keptValues: {
			unproved: "rows that keep other values than their records have",
			note: "A row keeps its values if its version is greater, or by ignoreDuplicates or preserve. " +
				"If a mistake wrote them, a rewind corrects the row only once it is deleted or its version is lowered.",
		},
		olderCameLast: {
			unproved: "keys whose older record came last",
			note:     "A redriven record, or one of another partition, came after a newer one of its key. Send the newer one again.",
		},
		uncertainOrder: {
			unproved: "keys whose records have no certain order",
			note: "The order of a key's records is not certain between lanes, between partitions with --from-kafka, " +
				"with a text as version, or while they are delivered.",
		},
		similarKey: {
			unproved: "keys that the destination may take for others",
			note:     "Keys that differ only in case, accents or spaces may share a row. So may those of a type that the server rewrites.",
		},
		strayKey: {
			unproved: "rows whose key no record has",
			note: "A row whose key no record has is older, belongs to another writer, was left by an earlier mapping or filter, or has " +
				"missed a tombstone that Kafka no longer has. Delete the wrong ones, because a rewind or a backfill leaves them.",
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
