package rewind

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/api"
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
	// isEstimate says that no ledger knows the rows of the range, as is always true if they are fromKafka.
	isEstimate, fromKafka bool
	// byLedger is true if the ledger has lowered that estimate.
	byLedger bool
	// sparesExpired is true if the spans omit the offsets of expired records.
	sparesExpired bool
	// thinned and edge are those of the KafkaRanges.
	thinned string
	edge    backfill.Edge
}

// isUncounted reports whether the ledger lacks the number of rows that the lane's range has written.
func (s *Survey) isUncounted() bool {
	return s.Kafka != nil || s.isNarrowed() || s.Applied == 0 || s.From < s.Planned.Uncounted
}

func newDeletion(lanes []Answer) *deletion {
	d := &deletion{Deletion: sinks.Deletion{Redelivery: redelivery(lanes)}, oldest: fromOldest(lanes)}
	for _, l := range lanes {
		d.isEstimate = d.isEstimate || l.isUncounted()
		if l.Kafka != nil {
			d.fromKafka = true
			d.thinned = cmp.Or(d.thinned, l.Kafka.Thinned)
			d.edge = d.edge.Join(l.Kafka.Edge)
		}
	}
	return d
}

// countDeletion counts the table before the ledger, so that a running sink adds no unexplained rows.
// found may be nil, in which case every column that only records can fill counts as unrestorable.
func (l *Local) countDeletion(ctx context.Context, lanes []Answer, found *forecast) (*deletion, error) {
	return l.count(ctx, newDeletion(lanes), lanes, found)
}

func (l *Local) count(ctx context.Context, d *deletion, lanes []Answer, found *forecast) (_ *deletion, err error) {
	form, _ := l.Lanes[0].Identity()
	d.LogID = form.LogID.String()
	d.posted = slices.ContainsFunc(d.Spans, func(s sinks.Span) bool { return !l.Config.ReadsFromKafka(s.Topic) })
	d.Filled, d.Remapped = map[string][]string{}, l.remapped()
	if found != nil {
		d.Tables, d.Filled = found.tables, found.filled
	}
	var inLedger, later []sinks.BatchRange
	for k, lane := range lanes {
		all := sinks.BatchRange{Lane: uint32(k), From: lane.From, Until: lane.until()}
		d.Batches = append(d.Batches, all)
		later = append(later, sinks.BatchRange{Lane: all.Lane, From: all.Until, Until: math.MaxInt64})
		if lane.isUncounted() {
			d.written += lane.Records - lane.Refused
			continue
		}
		d.written += lane.Planned.Rows
		inLedger = append(inLedger, sinks.BatchRange{Lane: all.Lane, From: all.From, Until: cmp.Or(lane.Planned.RowsFrom, all.Until)})
	}
	if d.isEstimate && found != nil {
		d.written, inLedger = found.rows+found.rowless, nil
	}
	deleter := l.Built.Repair.Table.Deleter()
	if d.RowCount, err = deleter.CountRows(ctx, d.Deletion); err != nil {
		return nil, err
	}
	d.written += d.unspared(found) // a ledger does not count the rows that an earlier rewind has spared
	if d.fromKafka && d.Empties == "" && positions.Adoption(l.Lanes[0]) > 0 {
		d.Inherited = false // the earlier log read the same records, or else Unsure says so
	}
	rows, err := deleter.WrittenRows(ctx, d.LogID, inLedger)
	d.written += rows
	if err == nil && d.Empties != "" {
		d.newer, err = deleter.WrittenRows(ctx, d.LogID, later)
	}
	if err == nil && d.fromKafka && d.Empties != "" && l.mode() == readback.Appends {
		err = d.limitToLedger(ctx, deleter)
	}
	return d, err
}

// limitToLedger replaces the estimate for a table whose rows name no records. Kafka may have records that
// the sink never received, and another writer's rows would pass for theirs.
func (d *deletion) limitToLedger(ctx context.Context, deleter sinks.RowDeleter) error {
	all := slices.Clone(d.Batches)
	for k := range all {
		all[k].From = 0
	}
	rows, err := deleter.WrittenRows(ctx, d.LogID, all)
	if rows < d.written {
		d.written, d.byLedger = rows, true
	}
	return err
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
	case d.Matches > d.written+d.newer && d.byLedger:
		why = "it empties the table, because " + d.Empties + ", and the extra rows are either older than the log or from another writer"
	case d.Matches > d.written+d.newer:
		why = "the extra rows are older rows with the same offsets, duplicates, or rows from another writer"
	default:
		return ""
	}
	return fmt.Sprintf("The DELETE matches %d rows, and %s. The DELETE may remove rows that will not be redelivered: %s.", d.Matches, d.explained(), why)
}

// explained says in a clause how many rows are those of the range.
func (d *deletion) explained() string {
	if d.byLedger {
		return fmt.Sprintf("the sink's ledger accounts for %d", d.written)
	}
	if d.fromKafka {
		return fmt.Sprintf("the records in Kafka account for %d", d.written)
	}
	if d.isEstimate {
		return fmt.Sprintf("the records to be redelivered account for %d", d.written)
	}
	return fmt.Sprintf("the batches to be redelivered wrote %d", d.written)
}

// shortfall says why fewer rows would come back through the file's mapping, or returns "".
func (d *deletion) shortfall(mode readback.Mode, found *forecast) string {
	keyless := found.keys.Unexplained
	keyless.Add(found.keys.Stale.Count, found.keys.Stale.Example)
	switch {
	case d.Matches == 0:
	case mode == readback.Appends && min(d.Matches, d.written) > found.rows+found.refused.Count+d.unspared(found):
		return fmt.Sprintf("The DELETE matches %d rows, but the mapping in the configuration file produces only %d for the same records, "+
			"because it filters out more of them.", d.Matches, found.rows)
	case mode == readback.Combines && keyless.Count > 0:
		return fmt.Sprintf("The DELETE matches %d rows, and for %d of them, such as %s, "+
			"the mapping in the configuration file does not produce the row's key from any record.", d.Matches, keyless.Count, keyless.Example)
	}
	return ""
}

// concerns lists what the deletion may cost, whatever the mapping writes afterwards.
func (d *deletion) concerns(c command) []concern {
	return []concern{{api.RiskRows, d.danger()}, {api.RiskValues, d.unrestorable()}, {api.RiskLinked, d.linked()}, {api.RiskExpiring, d.expiring(c)}}
}

// expiring says that Kafka may delete records between the DELETE and their redelivery, or returns "".
func (d *deletion) expiring(c command) string {
	const why = "The oldest records are about to expire, so Kafka may delete them after their rows are deleted and before they are redelivered. "
	switch {
	case d.Matches == 0 || d.edge == backfill.Edge{}:
		return ""
	case d.edge.SafeFrom.IsZero():
		return why + "Topic " + d.edge.Full + " sets retention.bytes, and Kafka has begun to delete its records. Remove that limit until the backfill has finished, or start at a later time."
	case d.Empties != "":
		return why + "Raise the topic's retention.ms until the backfill has finished."
	}
	return why + "Raise the topic's retention.ms, or leave the oldest rows as they are with " + c.to(d.edge.SafeFrom.Format(time.RFC3339)).String() + "."
}

// unrestorable names the values that only the table has, or returns "".
func (d *deletion) unrestorable() string {
	if len(d.Unrestorable) == 0 {
		return ""
	}
	found := "The rows that would be deleted have values that no record sets, in " + listRows("column", d.Unrestorable) + ". "
	if d.OnlyGenerated {
		return found + "The database generates those values, by a serial ID, a default or a trigger, so the redelivered rows would receive new ones."
	}
	return found + "Those values come from an application, a default such as a serial ID, or an earlier mapping, and the redelivery would not restore them."
}

// linked says how the deletion may affect other rows, or returns "".
func (d *deletion) linked() string {
	switch {
	case len(d.Referring) > 0:
		return "Foreign keys refer to the rows that would be deleted, from " + listRows("table", d.Referring) + ". " +
			"The DELETE would fail, or would delete, change or orphan those rows."
	case d.Linked && d.Matches > 0:
		return "The table has triggers, or foreign keys in other tables refer to it, so the DELETE may change rows that will not be redelivered."
	}
	return ""
}

func listRows(noun string, all []sinks.NamedRows) string {
	const shown = 10
	var parts []string
	for _, one := range all[:min(len(all), shown)] {
		part := noun + " " + one.Name
		if one.Rows > 0 {
			part += fmt.Sprintf(" (rows: %d)", one.Rows)
		}
		parts = append(parts, part)
	}
	if len(all) > shown {
		parts = append(parts, fmt.Sprintf("and %d more", len(all)-shown))
	}
	return strings.Join(parts, ", ")
}
