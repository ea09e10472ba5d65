package rewind

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"forebay/gateway/internal/delivery/upserts"
)

// keyVerdict puts the findings about an upsert into words.
type keyVerdict struct {
	upserts.Findings
	command  command
	lanes    []Answer
	remapped bool
	// refusedBefore is true if the sink has dropped records, or sent dead letters.
	refusedBefore bool
	// undeletable says why the rows of the range must not be deleted as a whole, or is "".
	undeletable string
}

func (l *Local) judgeKeys(ctx context.Context, c command, lanes []Answer, found *forecast) keyVerdict {
	v := keyVerdict{Findings: found.keys, command: c, lanes: lanes, remapped: l.remapped(), refusedBefore: l.refusedBefore()}
	if v.ofRange() == "" {
		return v
	}
	if l.Built.Repair.Table.Deleter() == nil {
		v.undeletable = "The sink cannot delete them itself."
		return v
	}
	switch d, err := l.countDeletion(ctx, lanes, found); {
	case err != nil:
		v.undeletable = uncounted(err)
	case d.Inherited || d.Empties != "" || (d.Unsure != "" && !d.Whole):
		v.undeletable = "Offsets may name earlier rows too, so some of these may be right."
	case d.Linked:
		v.undeletable = "Mind the table's triggers and foreign keys."
	case v.Partial > 0:
		v.undeletable = "Mind that some events need the stored row, for an unchanged value or a soft delete."
	}
	return v
}

// sentences joins the texts that are not empty. One flag accepts them all, so the operator must see
// them all.
func sentences(texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), " ")
}

// split says why older records may overtake newer ones, or returns "".
func (v keyVerdict) split() string {
	if v.Split == 0 {
		return ""
	}
	if v.command.backfills() {
		return fmt.Sprintf("%d keys have records in several partitions, and a backfill keeps only each partition's order, so an older record could be written last. "+
			"If partitions were added, backfill from a later time. Or give the table a version that grows across partitions, such as the timestamp. "+
			"--accept-missing takes the risk.", v.Split)
	}
	after := batchList(len(v.lanes), func(k int) uint64 { return max(v.lanes[k].From, v.SplitUntil[uint32(k)]) })
	return fmt.Sprintf("%d keys have records in several lanes, as after partitions were added, so an older record could be written last. "+
		"Rewind only to after their move: %s. Or give the table a version that grows across partitions, such as the timestamp. "+
		"--accept-missing takes the risk.", v.Split, v.command.to(after))
}

// parked says why a backfill with a corrected mapping would leave rows outdated, or returns "".
func (v keyVerdict) parked() string {
	n := staysParked(v.lanes)
	if n == 0 || !v.remapped || v.command.AcceptRefusals {
		return ""
	}
	with := v.command
	with.WithRefused = true
	return fmt.Sprintf("%d parked records would stay out, and a redrive would put them over newer ones. To get them in their places: %s. "+
		"If they are to stay out, add --accept-refusals.", n, with)
}

// outdated says why stored rows would stay wrong, or returns "".
func (v keyVerdict) outdated() string {
	if v.remapped && v.Overwritten.Count > 0 {
		return v.overwritten() + " Rewind further: " + v.command.to("oldest").String() + "."
	}
	if v.Duplicates > 0 {
		return v.duplicates()
	}
	if v.BlockingOlder.Count > 0 {
		return blocking(v.BlockingOlder) + " Change that value in those rows, and repeat the command."
	}
	var all []string
	if v.remapped && v.Ahead.Count > 0 {
		all = append(all, v.ahead(), "Delete them or lower their versions, and repeat the command. If they are right, --accept-missing leaves them.")
	}
	if v.mayDelete() {
		all = append(all, v.ofRange(), "Delete those rows, and repeat the command. Or have all rows of the range deleted and written anew, "+
			"without the values that it lacks: "+v.command.applied().acceptingMissing().String()+".")
		if !v.command.backfills() && fromOldest(v.lanes) && !redelivery(v.lanes).Whole {
			all = append(all, adviceToBackfill(v.command.sink))
		}
	} else if v.ofRange() != "" {
		all = append(all, v.ofRange(), v.undeletable, "Correct or delete the wrong ones, and repeat the command. --accept-missing leaves them.")
	}
	return sentences(all...)
}

func (v keyVerdict) duplicates() string {
	text := fmt.Sprintf("The last records of %d keys have a unique value that another key's last has too, so they would be refused. "+
		"Correct the mapping or the index.", v.Duplicates)
	if slices.ContainsFunc(v.lanes, func(l Answer) bool { return l.Retriable > 0 && !l.Planned.WithRefused }) {
		text += " Or add --with-refused, since a refused record may free the value."
	}
	return text
}

func (v keyVerdict) overwritten() string {
	return fmt.Sprintf("%d rows, such as %s, need records from before the range.", v.Overwritten.Count, v.Overwritten.Example)
}

// mayDelete tells whether deleting the rows of the range is needed, and is enough.
func (v keyVerdict) mayDelete() bool {
	needsMore := (v.remapped && v.Overwritten.Count > 0) || v.BlockingOlder.Count > 0 || v.Duplicates > 0
	return v.ofRange() != "" && v.undeletable == "" && !needsMore
}

// ofRange says why rows that the range has written must go, or returns "".
func (v keyVerdict) ofRange() string {
	if v.remapped && v.Stale.Count > 0 {
		return fmt.Sprintf("%d rows, such as %s, would not be replaced: the former mapping gave them a greater version or another key, "+
			"or they are now filtered out.", v.Stale.Count, v.Stale.Example)
	}
	return blocking(v.Blocking)
}

func blocking(rows upserts.Cases) string {
	if rows.Count == 0 {
		return ""
	}
	return fmt.Sprintf("%d rows, such as %s, hold a unique value that the last record of another key needs, so that would be refused.", rows.Count, rows.Example)
}

func (v keyVerdict) ahead() string {
	return fmt.Sprintf("%d rows, such as %s, have a greater version than any record of their key in %s, so they are not replaced.",
		v.Ahead.Count, v.Ahead.Example, v.command.source())
}

// warnings lists what may be wrong, and what the operator has accepted.
func (v keyVerdict) warnings() (all []string) {
	if v.command.backfills() && (v.refusedBefore || v.command.AcceptRefusals) {
		all = append(all, "Records that were refused before come again. If the database refuses the last record of a key, no earlier one is written in its place.")
	}
	if v.command.AcceptMissing && v.ofRange() != "" && !v.mayDelete() {
		all = append(all, v.ofRange())
	}
	if v.command.AcceptMissing && v.remapped && v.Overwritten.Count > 0 {
		all = append(all, v.overwritten())
	}
	if v.Ahead.Count > 0 && (!v.remapped || v.command.AcceptMissing) {
		all = append(all, v.ahead())
	}
	if v.remapped && v.Unexplained.Count > 0 && redelivery(v.lanes).Whole {
		all = append(all, fmt.Sprintf("No record gives the key of %d rows, such as %s. They stay. Delete them if a wrong mapping has made them.",
			v.Unexplained.Count, v.Unexplained.Example))
	}
	if v.remapped && v.HeldBack > 0 {
		all = append(all, fmt.Sprintf("For %d keys the version lets only the last record in, which may not set all columns. "+
			"If an audit finds such rows wrong, delete them and rewind again.", v.HeldBack))
	}
	return all
}
