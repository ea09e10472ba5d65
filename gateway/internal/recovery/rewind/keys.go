package rewind

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"forebay/gateway/internal/delivery/upserts"
	"forebay/internal/api"
)

// keyVerdict puts the findings about an upsert into words.
type keyVerdict struct {
	upserts.Findings
	command  command
	lanes    []Answer
	remapped bool
	// refusedBefore is true if the sink has dropped records, or sent dead letters.
	refusedBefore bool
	// overwritesPosts is true if a backfill may replace rows that records received over HTTP have written.
	overwritesPosts bool
	// resetsOnlyGenerated is that of the [forecast].
	resetsOnlyGenerated bool
	// undeletable says why the rows of the range must not be deleted as a whole, or is "".
	undeletable string
}

func (l *Local) judgeKeys(ctx context.Context, c command, lanes []Answer, found *forecast) keyVerdict {
	v := keyVerdict{Findings: found.keys, command: c, lanes: lanes, remapped: l.remapped(), refusedBefore: l.refusedBefore()}
	v.overwritesPosts = c.backfills() && found.isUnversioned && l.hasPosts(c.Topics)
	v.resetsOnlyGenerated = found.resetsOnlyGenerated
	if v.ofRange() == "" {
		return v
	}
	if l.Built.Repair.Table.Deleter() == nil {
		v.undeletable = "This sink cannot delete those rows itself."
		return v
	}
	switch d, err := l.countDeletion(ctx, lanes, found); {
	case err != nil:
		v.undeletable = uncounted(err)
	case d.Inherited || d.Empties != "" || (d.Unsure != "" && !d.Whole):
		v.undeletable = "Their offsets may also match older rows, so some of those rows may be correct."
	case d.linked() != "":
		v.undeletable = "Before you delete rows, check the effect of the table's triggers and foreign keys."
	case v.Partial > 0:
		v.undeletable = "Before you delete rows, note that some events depend on the stored row, because they omit an unchanged value or are soft deletes."
	}
	return v
}

// sentences joins the texts that are not empty.
func sentences(texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), " ")
}

// disorder says why older records may overtake newer ones, or returns "".
func (v keyVerdict) disorder() string {
	if !v.overwritesPosts {
		return v.split()
	}
	return sentences(v.split(), "The sink has also received records over HTTP. If those have the same keys as records in Kafka, a backfill overwrites their values with older ones. "+
		"`"+api.RewindOrder{To: "oldest", Topics: v.command.Topics}.Command(v.command.sink)+" --apply` redelivers both in their original order. To accept the risk, add --accept=order.")
}

func (v keyVerdict) split() string {
	if v.Split == 0 {
		return ""
	}
	if v.command.backfills() {
		later := "If partitions were added to the topic, backfill from a time after that."
		if moved := v.Moves.Time(); !moved.IsZero() {
			later = "To backfill only the records since those keys moved, run " + v.command.to(moved.Format(time.RFC3339Nano)).String() + "."
		}
		return fmt.Sprintf("%d keys have records in several partitions. A backfill preserves order only within a partition, so an older record could overwrite a newer one. %s "+
			"Alternatively, give the table a version that increases across partitions, such as the timestamp. To accept the risk, add --accept=order.", v.Split, later)
	}
	after := batchList(len(v.lanes), func(k int) uint64 { return max(v.lanes[k].From, v.SplitUntil[uint32(k)]) })
	return fmt.Sprintf("%d keys have records in several lanes, for example because partitions were added, so an older record could overwrite a newer one. "+
		"To rewind only as far as the point where those keys moved, run %s. "+
		"Alternatively, give the table a version that increases across partitions, such as the timestamp. To accept the risk, add --accept=order.", v.Split, v.command.to(after))
}

// parked says why a backfill with a corrected mapping would leave rows outdated, or returns "".
func (v keyVerdict) parked() string {
	n := staysParked(v.lanes)
	if n == 0 || !v.remapped || v.command.AcceptRefusals {
		return ""
	}
	with := v.command
	with.WithRefused = true
	return fmt.Sprintf("%d parked records would be skipped, so their rows could stay outdated. "+
		"To deliver them in their original order, run %s. To skip them, add --accept-refusals.", n, with)
}

// outdated says why stored rows would stay wrong, or returns "".
func (v keyVerdict) outdated() string { return sentences(v.unrepaired(), v.rewrite()) }

// reset describes the values that the redelivery would erase without any deletion, or returns "".
func (v keyVerdict) reset() string {
	if v.Reset.Count == 0 {
		return ""
	}
	return fmt.Sprintf("%d rows have values that no record sets, such as %s, and the upsert would reset them. "+
		`To keep them, set absent = "keep" and reload the configuration.`, v.Reset.Count, v.Reset.Example)
}

// resetConcern is reset as a reason to reject the command.
func (v keyVerdict) resetConcern() concern {
	if v.Reset.Count == 0 {
		return concern{risk: api.RiskValues}
	}
	return concern{api.RiskValues, v.reset() + " To accept that loss, add --accept=values."}
}

// unrepaired describes the wrong rows that no deletion of the range would repair, or returns "".
func (v keyVerdict) unrepaired() string {
	if v.remapped && v.Overwritten.Count > 0 {
		return v.overwritten() + " To include those records, run " + v.command.to("oldest").String() + "."
	}
	if v.Duplicates > 0 {
		return v.duplicates()
	}
	if v.BlockingOlder.Count > 0 {
		return blocking(v.BlockingOlder) + " Change that value in those rows, and run the command again."
	}
	var all []string
	if v.remapped && v.Ahead.Count > 0 {
		all = append(all, v.ahead(), "Delete those rows or lower their versions, and run the command again. If the rows are correct, add --accept=outdated to keep them.")
	}
	if v.ofRange() != "" && !v.mayDelete() {
		all = append(all, v.ofRange(), v.undeletable, "Correct or delete the rows that are wrong, and run the command again. To leave them unchanged, add --accept=outdated.")
	}
	return sentences(all...)
}

// rewrite describes the wrong rows that a deletion of the whole range would repair, or returns "".
func (v keyVerdict) rewrite() string {
	if !v.mayDelete() {
		return ""
	}
	text := v.ofRange() + " Delete those rows, and run the command again. Alternatively, to delete and rewrite all rows of the range, " +
		"losing any values that the range does not contain, run " + v.command.applied().accepting(api.RiskRewrite).String() + "."
	if !v.command.backfills() && fromOldest(v.lanes) && !redelivery(v.lanes).Whole {
		return sentences(text, adviceToBackfill(v.command.sink, v.command.Topics))
	}
	return text
}

func (v keyVerdict) duplicates() string {
	text := fmt.Sprintf("The latest records of %d keys would be refused, because each has the same value in a unique index as the latest record of another key. "+
		"Correct the mapping or the index.", v.Duplicates)
	if slices.ContainsFunc(v.lanes, func(l Answer) bool { return l.Retriable > 0 && !l.Planned.WithRefused }) {
		text += " Alternatively, add --with-refused, because a previously refused record may release the value."
	}
	return text
}

func (v keyVerdict) overwritten() string {
	return fmt.Sprintf("%d rows, such as %s, can be corrected only by records from before the range.", v.Overwritten.Count, v.Overwritten.Example)
}

// mayDelete tells whether deleting the rows of the range is needed, and is enough.
func (v keyVerdict) mayDelete() bool {
	needsMore := (v.remapped && v.Overwritten.Count > 0) || v.BlockingOlder.Count > 0 || v.Duplicates > 0
	return v.ofRange() != "" && v.undeletable == "" && !needsMore
}

// ofRange says why rows that the range has written must go, or returns "".
func (v keyVerdict) ofRange() string {
	if v.remapped && v.Stale.Count > 0 {
		return fmt.Sprintf("%d rows, such as %s, would not be replaced, because the previous mapping gave them a higher version or a different key, "+
			"or because their records are now filtered out.", v.Stale.Count, v.Stale.Example)
	}
	return blocking(v.Blocking)
}

func blocking(rows upserts.Cases) string {
	if rows.Count == 0 {
		return ""
	}
	return fmt.Sprintf("%d rows, such as %s, contain a unique value that the latest record of another key needs, so that record would be refused.", rows.Count, rows.Example)
}

func (v keyVerdict) ahead() string {
	return fmt.Sprintf("%d rows, such as %s, have a higher version than any record for their key in %s, so they will not be replaced.",
		v.Ahead.Count, v.Ahead.Example, v.command.source())
}

// warnings lists what may be wrong, and what the operator has accepted.
func (v keyVerdict) warnings() (all []string) {
	if v.command.backfills() && (v.refusedBefore || v.command.AcceptRefusals) {
		all = append(all, "Previously refused records will be redelivered. If the database refuses the latest record of a key, no earlier record is written in its place.")
	}
	if v.command.Accepts(api.RiskOutdated) && v.ofRange() != "" && !v.mayDelete() {
		all = append(all, v.ofRange())
	}
	if v.command.Accepts(api.RiskOutdated) && v.remapped && v.Overwritten.Count > 0 {
		all = append(all, v.overwritten())
	}
	if v.Ahead.Count > 0 && (!v.remapped || v.command.Accepts(api.RiskOutdated)) {
		all = append(all, v.ahead())
	}
	if v.remapped && v.Unexplained.Count > 0 && redelivery(v.lanes).Whole {
		all = append(all, fmt.Sprintf("%d rows, such as %s, have a key that no record produces, and will be left unchanged. Delete them if an incorrect mapping created them.",
			v.Unexplained.Count, v.Unexplained.Example))
	}
	if v.remapped && v.HeldBack > 0 {
		all = append(all, fmt.Sprintf("For %d keys, the stored version allows only the latest record to be applied, and that record may not set every column. "+
			"If an audit reports such rows as different, delete them and rewind again.", v.HeldBack))
	}
	return all
}
