package rewind

import (
	"fmt"

	"forebay/gateway/internal/upserts"
)

// keyVerdict puts the findings about an upsert into words.
type keyVerdict struct {
	upserts.Findings
	command  command
	lanes    []Answer
	remapped bool
}

// split says why older records may overtake newer ones, or returns "".
func (v keyVerdict) split() string {
	if v.Split == 0 {
		return ""
	}
	after := batchList(len(v.lanes), func(k int) uint64 { return max(v.lanes[k].From, v.SplitUntil[uint32(k)]) })
	return fmt.Sprintf("%d keys have records in several lanes, as after partitions were added, so an older record could be written last. "+
		"Rewind only to after their move: %s. Or give the table a version that grows across partitions, such as the timestamp. "+
		"--accept-missing takes the risk.", v.Split, v.command.to(after))
}

// outdated says why stored rows would stay wrong, or returns "".
func (v keyVerdict) outdated() string {
	const byHand = " Delete those rows, and repeat the command."
	switch {
	case v.remapped && v.Overwritten.Count > 0:
		return fmt.Sprintf("%d rows, such as %s, need records from before the range. Rewind further: %s.",
			v.Overwritten.Count, v.Overwritten.Example, v.command.to("oldest"))
	case v.remapped && v.Ahead.Count > 0:
		return v.ahead() + " Delete them or lower their versions, and repeat the command. If they are right, --accept-missing leaves them."
	case v.BlockingOlder.Count > 0:
		return blocking(v.BlockingOlder) + " Change that value in those rows, and repeat the command."
	case v.mayDelete():
		return fmt.Sprintf("%s Or have all rows of the range deleted and written anew, without the values that it lacks: %s.",
			v.ofRange()+byHand, v.command.applied().acceptingMissing())
	case v.ofRange() != "":
		return v.ofRange() + byHand + " --accept-missing leaves them."
	}
	return ""
}

// mayDelete tells whether deleting the rows of the range is needed, and lets all its records in.
func (v keyVerdict) mayDelete() bool { return v.ofRange() != "" && v.Partial == 0 }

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
	return fmt.Sprintf("%d rows, such as %s, have a greater version than any record of their key in the log, so they are not replaced.",
		v.Ahead.Count, v.Ahead.Example)
}

// warnings lists what may be wrong, and may as well be right.
func (v keyVerdict) warnings() (all []string) {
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
