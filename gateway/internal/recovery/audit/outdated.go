package audit

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/internal/record"
)

// sinkEpoch is what an audit remembers of a sink's state in one lane, to notice an operator's commands.
type sinkEpoch struct {
	rewind        string
	backfillBegan time.Time
	mappings      []destinations.Mapped
	// newest is the sink's newest done entry, or is zero.
	newest record.Done
	// firstKept is the lane's oldest batch at that time.
	firstKept uint64
}

func epochOf(v *view, sink string) sinkEpoch {
	state, _ := v.Sink(sink)
	progress, _ := backfill.Of(state) // one that cannot be read differs from all others
	e := sinkEpoch{rewind: destinations.RewindOf(v, sink).ID, backfillBegan: progress.Began, mappings: destinations.MappingsOf(v, sink)}
	e.firstKept = v.FirstSeq()
	for _, b := range v.BatchesBefore(state.Cursor, 1) {
		e.newest = doneOf(v, sink, b.ID.Seq)
	}
	return e
}

// checkUnchanged fails if the sink's state in the lane has left the epoch.
func (e *sinkEpoch) checkUnchanged(v *view, sink string) error {
	now := epochOf(v, sink)
	isUndone := doneOf(v, sink, e.newest.Seq) != e.newest && e.newest.Seq >= v.FirstSeq()
	switch {
	case !now.backfillBegan.Equal(e.backfillBegan):
		return errors.New("a backfill of the sink started during the audit: run the audit again")
	case now.rewind != e.rewind, isUndone:
		return errors.New("the sink was rewound or removed during the audit: run the audit again")
	case !slices.Equal(now.mappings, e.mappings):
		return errors.New("the sink's mapping changed during the audit: run the audit again")
	}
	return nil
}

// dropOutdated takes back the differences that an operator's command during the audit may explain.
func (a *audit) dropOutdated(checks []*Check) error {
	now, err := a.openViews()
	if err != nil {
		return err
	}
	var restarted error
	if historyOf(now).restarts != a.history.restarts {
		restarted = errors.New("offsets moved backward during the audit: run the audit again")
	}
	for _, s := range a.sinks {
		for k, v := range now {
			if err := cmp.Or(restarted, s.epochs[k].checkUnchanged(v, s.Sink)); err != nil && (s.Verdict == Differs || s.missing != nil) {
				s.abandon(err)
			}
		}
	}
	for _, c := range checks {
		if c.Verdict == Differs && restarted != nil {
			c.giveUp("%v", restarted)
		}
	}
	return nil
}
