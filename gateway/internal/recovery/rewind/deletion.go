package rewind

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/readback"
	"forebay/sinks"
)

// deletion is the counted DELETE of an SQL sink.
type deletion struct {
	sinks.Deletion
	sinks.RowCount
	// written counts the rows that the range has written, and newer those of later batches.
	written, newer int64
	oldest, posted bool
	// fromKafka says that no ledger knows the rows, so that written is an estimate.
	fromKafka bool
	// thinned is KafkaRange.Thinned.
	thinned string
}

func newDeletion(lanes []Answer) *deletion {
	d := &deletion{Deletion: sinks.Deletion{Redelivery: redelivery(lanes)}, oldest: fromOldest(lanes)}
	for _, l := range lanes {
		if l.Kafka != nil {
			d.fromKafka = true
			d.thinned = cmp.Or(d.thinned, l.Kafka.Thinned)
		}
	}
	return d
}

// countDeletion counts the table before the ledger, so that a running sink adds no unexplained rows.
// found may be nil.
func (l *Local) countDeletion(ctx context.Context, lanes []Answer, found *forecast) (_ *deletion, err error) {
	form, _ := l.Lanes[0].Identity()
	d := newDeletion(lanes)
	d.LogID = form.LogID.String()
	d.posted = slices.ContainsFunc(d.Spans, func(s sinks.Span) bool { return !l.Config.ReadsFromKafka(s.Topic) })
	if found != nil {
		d.Tables = found.tables
	}
	var inLedger, later []sinks.BatchRange
	for k, lane := range lanes {
		all := sinks.BatchRange{Lane: uint32(k), From: lane.From, Until: lane.until()}
		d.Batches = append(d.Batches, all)
		later = append(later, sinks.BatchRange{Lane: all.Lane, From: all.Until, Until: math.MaxInt64})
		if d.fromKafka || lane.Applied == 0 || lane.From < lane.Planned.Uncounted {
			d.written += lane.Records - lane.Refused
			continue
		}
		d.written += lane.Planned.Rows
		inLedger = append(inLedger, sinks.BatchRange{Lane: all.Lane, From: all.From, Until: cmp.Or(lane.Planned.RowsFrom, all.Until)})
	}
	if d.fromKafka && found != nil {
		d.written = found.rows + found.rowless
	}
	deleter := l.Built.Repair.Table.Deleter()
	if d.RowCount, err = deleter.CountRows(ctx, d.Deletion); err != nil {
		return nil, err
	}
	if d.fromKafka && d.Empties == "" && positions.Adoption(l.Lanes[0]) > 0 {
		d.Inherited = false // the earlier log read the same records, or else Unsure says so
	}
	rows, err := deleter.WrittenRows(ctx, d.LogID, inLedger)
	d.written += rows
	if err == nil && d.Empties != "" {
		d.newer, err = deleter.WrittenRows(ctx, d.LogID, later)
	}
	return d, err
}

// tooShort tells whether the table would be emptied although the source has more for it.
func (d *deletion) tooShort() bool {
	return d.Empties != "" && !d.oldest && (!d.fromKafka || d.Matches > 0)
}

// danger says why the deletion may take rows that do not come again, or returns "".
func (d *deletion) danger() string {
	var why string
	switch bare := d.Empties != ""; {
	case d.Matches == 0:
		return ""
	case d.Inherited && (bare || d.posted || d.Matches != d.written):
		why = "the table contains older rows from another log or another writer"
	case d.thinned != "":
		why = d.thinned + ", so Kafka may no longer have the records for some rows"
	case bare && !d.Whole && d.fromKafka:
		why = "it empties the table, because " + d.Empties + ", and Kafka does not have all of the sink's records"
	case bare && !d.Whole:
		why = "it empties the table, because " + d.Empties + ", and the log does not have the older records"
	case d.Unsure != "" && !d.Whole:
		why = "its offsets may also match older rows, because " + d.Unsure
	case d.Matches > d.written+d.newer:
		why = "the extra rows are older rows with the same offsets, duplicates, or rows from another writer"
	default:
		return ""
	}
	return fmt.Sprintf("The DELETE matches %d rows, and %s. The DELETE may remove rows that will not be redelivered: %s.", d.Matches, d.explained(), why)
}

// explained says in a clause how many rows are those of the range.
func (d *deletion) explained() string {
	if d.fromKafka {
		return fmt.Sprintf("the records in Kafka account for %d", d.written)
	}
	return fmt.Sprintf("the batches to be redelivered wrote %d", d.written)
}

// shortfall says why fewer rows would come back through the file's mapping, or returns "".
func (d *deletion) shortfall(mode readback.Mode, found *forecast) string {
	keyless := found.keys.Unexplained
	keyless.Add(found.keys.Stale.Count, found.keys.Stale.Example)
	switch {
	case d.Matches == 0:
	case mode == readback.Appends && min(d.Matches, d.written) > found.rows+found.refused.Count:
		return fmt.Sprintf("The DELETE matches %d rows, but the mapping in the configuration file produces only %d for the same records, "+
			"because it filters out more of them.", d.Matches, found.rows)
	case mode == readback.Combines && keyless.Count > 0:
		return fmt.Sprintf("The DELETE matches %d rows, and for %d of them, such as %s, "+
			"the mapping in the configuration file does not produce the row's key from any record.", d.Matches, keyless.Count, keyless.Example)
	}
	return ""
}

const noteLinked = "The table has triggers, or foreign keys in other tables refer to it, so the DELETE may change rows that will not be redelivered."
