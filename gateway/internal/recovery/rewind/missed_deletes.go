package rewind

import (
	"context"
	"fmt"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/upserts"
	"forebay/internal/api"
)

// ForgetMissedDeletes ends the warning that follows a missed deadline for tombstones.
func (s Sink) ForgetMissedDeletes(ctx context.Context) error {
	_, err := s.all(ctx, Request{Verb: forgetDeletes})
	return err
}

// missedDeletes returns the earliest deadline that the sink has missed in any lane, or nil.
func (l *Local) missedDeletes() (first *api.TombstoneDeadline) {
	for _, lane := range l.Lanes {
		first = first.Earlier(backfill.MissedDeletes(lane, l.Name))
	}
	return first
}

// undeleted says why the table may have rows whose tombstones the sink has missed, or returns "". Compaction
// removes the values of a key before its tombstone, so Kafka has no record for such a row.
func (r *repair) undeleted(keys upserts.Findings) string {
	deadline := r.local.missedDeletes()
	rows := keys.Unexplained
	rows.Add(keys.Stale.Count, keys.Stale.Example)
	switch {
	case deadline == nil:
		return ""
	case !r.command.backfills():
		return fmt.Sprintf("%s A rewind cannot find those rows, so run `%s --apply` instead. To rewind anyway, add --accept=outdated.",
			deadline.Missed(r.Name), api.RewindOrder{From: "oldest"}.Command(r.Name))
	case rows.Count == 0:
		return ""
	}
	return fmt.Sprintf("%s %d rows, such as %s, match no record in Kafka. Delete those rows, and run the command again. "+
		"To find them all, backfill a new sink into an empty table, and compare the keys. If they belong to another writer or to records that have expired, add --accept=outdated.",
		deadline.Missed(r.Name), rows.Count, rows.Example)
}

// settleDeletes follows a backfill. The table is checked again, because a tombstone may have expired
// between the first check and its delivery.
func (r *repair) settleDeletes(ctx context.Context, isNarrowed bool) error {
	if r.local.missedDeletes() == nil || isNarrowed { // the other topics may have missed deletes too
		return nil
	}
	if !r.command.Accepts(api.RiskOutdated) {
		r.progress.say("looking for rows whose deletes were missed")
		_, found, err := r.tryAfresh(ctx, true)
		if err != nil {
			return fmt.Errorf("the backfill has finished, but the search for rows whose deletes were missed has failed: %w. Run the command again", err)
		}
		if why := r.undeleted(found.keys); why != "" {
			return conflict("the backfill has finished, but the table may not be correct. %s", why)
		}
	}
	return r.ForgetMissedDeletes(ctx)
}
